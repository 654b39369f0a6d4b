use std::time::{Duration, UNIX_EPOCH};

use aws_credential_types::Credentials as Identity;
use aws_sigv4::http_request::{
    PayloadChecksumKind, SignableBody, SignableRequest, SigningSettings, sign,
};
use aws_sigv4::sign::v4;
use stator_model::UnixMillis;

use super::{BodyHash, Received, Signed, Signer, SigningKey};
use crate::{ApiError, ErrorCode};

const SECRET: &str = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY";
const REGION: &str = "us-east-1";
/// 2015-08-30, 12:36:00.
const NOW: UnixMillis = UnixMillis(1_440_938_160_000);
const MINUTE: u64 = 60_000;
const BODY: &[u8] = br#"{"TableName":"music","Key":{"artist":{"S":"Nina Simone"}}}"#;

/// A request as the signer of the AWS SDK for Rust makes it, to be changed.
#[derive(Clone)]
struct Request {
    path: &'static str,
    query: Option<&'static str>,
    headers: Vec<(String, Vec<u8>)>,
    body: Vec<u8>,
}

impl Request {
    fn signed() -> Self {
        Self::signed_by(NOW, REGION, "dynamodb", None, SigningSettings::default())
    }

    fn signed_by(
        time: UnixMillis,
        region: &str,
        service: &str,
        session: Option<&str>,
        settings: SigningSettings,
    ) -> Self {
        let own = [
            ("host", "127.0.0.1:8000"),
            ("content-type", "application/x-amz-json-1.0"),
            ("x-amz-target", "DynamoDB_20120810.GetItem"),
            ("x-amz-user-agent", "aws-sdk  with   blanks"),
        ];
        let session = session.map(str::to_owned);
        let identity = Identity::new("AKIDEXAMPLE", SECRET, session, None, "test").into();
        let params = v4::SigningParams::builder()
            .identity(&identity)
            .region(region)
            .name(service)
            .time(UNIX_EPOCH + Duration::from_millis(time.0))
            .settings(settings)
            .build()
            .unwrap()
            .into();
        let uri = "http://127.0.0.1:8000/";
        let body = SignableBody::Bytes(BODY);
        let request = SignableRequest::new("POST", uri, own.into_iter(), body).unwrap();
        let (made, _) = sign(request, &params).unwrap().into_parts();
        let made = made.headers().map(|(name, value)| (name.to_owned(), value.into()));
        let own = own.map(|(name, value)| (name.to_owned(), value.into()));
        let headers = own.into_iter().chain(made).collect();
        Self { path: "/", query: None, headers, body: BODY.to_vec() }
    }

    /// With this value of a header in place of the one that it has, if any.
    fn with(mut self, name: &str, value: &str) -> Self {
        self.headers.retain(|(have, _)| have != name);
        self.and(name, value)
    }

    /// With one more header.
    fn and(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.into()));
        self
    }

    /// With another text in its `Authorization`.
    fn rewritten(self, from: &str, to: &str) -> Self {
        let value = self.header("authorization");
        assert!(value.contains(from), "{value}");
        self.with("authorization", &value.replacen(from, to, 1))
    }

    fn header(&self, name: &str) -> String {
        let (_, value) = self.headers.iter().find(|(have, _)| have == name).unwrap();
        String::from_utf8(value.clone()).unwrap()
    }

    fn verify_at(&self, now: UnixMillis, secret: &str) -> Result<(), ApiError> {
        self.verify_in(&[REGION.to_owned()], now, secret)
    }

    /// Likewise, by a server that accepts these regions.
    fn verify_in(&self, regions: &[String], now: UnixMillis, secret: &str) -> Result<(), ApiError> {
        let headers: Vec<_> =
            self.headers.iter().map(|(name, value)| (name.as_str(), value.as_slice())).collect();
        let Self { path, query, body, .. } = self;
        let received = Received { path, query: *query, headers: &headers };
        let signed = Signed::read(received, regions, now)?;
        assert_eq!(signed.access_key(), "AKIDEXAMPLE");
        signed.verify(&SigningKey::derive(secret, signed.scope()), &BodyHash::of(body))
    }

    #[track_caller]
    fn refused(&self, code: ErrorCode, text: &str) {
        let error = self.verify_at(NOW, SECRET).unwrap_err();
        assert_eq!((error.code(), error.message()), (code, Some(text)));
    }

    #[track_caller]
    fn mismatch(&self) {
        self.refused(
            ErrorCode::InvalidSignatureException,
            "The request signature we calculated does not match the signature you provided. Check your AWS \
             Secret Access Key and signing method. Consult the service documentation for details.",
        );
    }

    #[track_caller]
    fn unsigned(&self, name: &str) {
        let text = format!("'{name}' must be a 'SignedHeader' in the AWS Authorization.");
        self.refused(ErrorCode::InvalidSignatureException, &text);
    }
}

/// The cases for POST of the test suite that AWS publishes.
#[test]
fn published_signatures_are_verified() {
    const HOST: (&str, &[u8]) = ("host", b"example.amazonaws.com");
    const DATE: (&str, &[u8]) = ("x-amz-date", b"20150830T123600Z");
    let key = SigningKey::derive(SECRET, &format!("20150830/{REGION}/service/aws4_request"));
    let check = |more: Option<(&str, &[u8])>, query, body: &[u8], names, signature| {
        let headers: Vec<_> = [HOST, DATE].into_iter().chain(more).collect();
        let request = Received { path: "/", query, headers: &headers };
        let signed = Signed {
            request,
            access_key: "AKIDEXAMPLE",
            token: None,
            date: "20150830T123600Z",
            scope: "20150830/us-east-1/service/aws4_request",
            headers: names,
            signature,
        };
        assert_eq!(signed.verify(&key, &BodyHash::of(body)), Ok(()), "{signature}");
    };
    let (plain, own) = ("host;x-amz-date", "host;my-header1;x-amz-date");
    // post-vanilla
    let signature = "5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b";
    check(None, None, b"", plain, signature);
    // post-vanilla-query
    let signature = "28038455d6de14eafc1f9222cf5aa6f1a96197d7deb8263271d420d138af7f11";
    check(None, Some("Param1=value1"), b"", plain, signature);
    // post-header-key-sort
    let signature = "c5410059b04c1ee005303aed430f6e6645f61f4dc9e1461ec8f8916fdf18852c";
    check(Some(("my-header1", b"value1")), None, b"", own, signature);
    // post-x-www-form-urlencoded
    let signature = "ff11897932ad3f4e8b18135d722051e5ac45fc38421b1da7b9d196a0fe09473a";
    let content: (&str, &[u8]) = ("content-type", b"application/x-www-form-urlencoded");
    check(Some(content), None, b"Param1=value1", "content-type;host;x-amz-date", signature);
}

// Rule: wire.signature
#[test]
fn what_the_sdk_signs_is_verified() {
    assert_eq!(Request::signed().verify_at(NOW, SECRET), Ok(()));
    let mut settings = SigningSettings::default();
    settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
    let request = Request::signed_by(NOW, REGION, "dynamodb", None, settings);
    assert_eq!(request.header("x-amz-content-sha256").len(), 64);
    assert_eq!(request.verify_at(NOW, SECRET), Ok(()));
    // Proxies add headers of their own.
    let traced = request.and("x-amzn-trace-id", "1").and("x-forwarded-for", "10.0.0.1");
    assert_eq!(traced.verify_at(NOW, SECRET), Ok(()));
}

#[test]
fn another_secret_does_not_fit() {
    let error = Request::signed().verify_at(NOW, "another").unwrap_err();
    assert_eq!(error, ApiError::signature_mismatch());
}

#[test]
fn whatever_is_signed_cannot_be_changed() {
    let request = Request::signed();
    request.clone().with("x-amz-target", "DynamoDB_20120810.DeleteItem").mismatch();
    request.clone().with("host", "127.0.0.1:8001").mismatch();
    request.clone().with("x-amz-date", "20150830T123601Z").mismatch();
    Request { path: "/x", ..request.clone() }.mismatch();
    Request { query: Some("x="), ..request.clone() }.mismatch();
    Request { body: b"{}".to_vec(), ..request.clone() }.mismatch();
    Request { body: [BODY, b" "].concat(), ..request }.mismatch();
}

#[test]
fn headers_that_say_what_is_asked_must_be_signed_each_once() {
    let request = Request::signed();
    request.clone().rewritten("host;", "").unsigned("Host");
    request.clone().rewritten(";x-amz-target", "").unsigned("x-amz-target");
    request.clone().rewritten("x-amz-date;", "").unsigned("x-amz-date");
    request.clone().and("x-amz-more", "1").unsigned("x-amz-more");
    request
        .clone()
        .and("x-amz-content-sha256", "UNSIGNED-PAYLOAD")
        .unsigned("x-amz-content-sha256");
    request.clone().and("x-amz-target", "DynamoDB_20120810.DeleteItem").mismatch();
    request.clone().and("host", "127.0.0.1:8000").mismatch();
    request.clone().rewritten("host;", "host;host;").mismatch();
    request.clone().rewritten("host;", "host;missing;").mismatch();
    request.clone().rewritten("content-type;host;", "host;content-type;").mismatch();
    request.rewritten("content-type;", "Content-Type;").mismatch();
}

#[test]
fn the_body_is_believed_for_what_it_is_and_not_for_what_is_said_of_it() {
    let mut settings = SigningSettings::default();
    settings.payload_checksum_kind = PayloadChecksumKind::XAmzSha256;
    let signed = Request::signed_by(NOW, REGION, "dynamodb", None, settings);
    Request { body: b"{}".to_vec(), ..signed.clone() }.mismatch();
    signed.with("x-amz-content-sha256", "UNSIGNED-PAYLOAD").mismatch();
}

#[test]
fn a_signature_has_one_form() {
    let request = Request::signed();
    let value = request.header("authorization");
    let (_, signature) = value.split_once("Signature=").unwrap();
    let with = |text: &str| request.clone().rewritten(signature, text);
    with(&signature.to_uppercase()).mismatch();
    with(&signature[1..]).mismatch();
    with(&format!("{signature}0")).mismatch();
    with(&format!("{signature}, Signature={signature}")).mismatch();
    with(&format!("{signature}, More=1")).mismatch();
    let missing = value.replace(signature, "");
    let text =
        format!("Authorization header requires 'Signature' parameter. Authorization={missing}");
    with("").refused(ErrorCode::IncompleteSignatureException, &text);
}

// Rule: wire.signature
#[test]
fn clocks_may_be_a_quarter_of_an_hour_apart() {
    let request = Request::signed();
    let at = |now| request.verify_at(UnixMillis(now), SECRET);
    assert_eq!(at(NOW.0 + 15 * MINUTE), Ok(()));
    assert_eq!(at(NOW.0 - 15 * MINUTE), Ok(()));
    let refused = |text: &str| Err(ApiError::invalid_signature(text.to_owned()));
    let old = "Signature expired: 20150830T123600Z is now earlier than 20150830T123601Z \
               (20150830T125101Z - 15 min.)";
    assert_eq!(at(NOW.0 + 15 * MINUTE + 1_000), refused(old));
    let early = "Signature not yet current: 20150830T123600Z is still later than 20150830T123559Z \
                 (20150830T122059Z + 15 min.)";
    assert_eq!(at(NOW.0 - 15 * MINUTE - 1_000), refused(early));
}

#[test]
fn a_moment_has_one_form() {
    for date in ["", "20150830", "2015-08-30T12:36:00Z", "20150830T123600", "+0150830T123600Z"] {
        let text = format!(
            "Date must be in ISO-8601 'basic format'. Got '{date}'. See http://en.wikipedia.org/wiki/ISO_8601"
        );
        let request = Request::signed().with("x-amz-date", date);
        request.refused(ErrorCode::IncompleteSignatureException, &text);
    }
}

// Rule: wire.signature
#[test]
fn a_signature_is_for_one_region_service_and_day() {
    let invalid = ErrorCode::InvalidSignatureException;
    let signed = |region, service| {
        Request::signed_by(NOW, region, service, None, SigningSettings::default())
    };
    let region = "Credential should be scoped to a valid region, not 'eu-west-1'. ";
    signed("eu-west-1", "dynamodb").refused(invalid, region);
    let service = "Credential should be scoped to correct service: 'dynamodb'. ";
    signed(REGION, "s3").refused(invalid, service);
    let both = format!("{region}{service}");
    signed("eu-west-1", "s3").refused(invalid, &both);
    let end = "Credential should be scoped with a valid terminator: 'aws4_request', not 'x'. ";
    Request::signed().rewritten("aws4_request", "x").refused(invalid, end);
    let day = "Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: \
               '20150831' != '20150830', from '20150830T123600Z'. ";
    Request::signed().rewritten("/20150830/", "/20150831/").refused(invalid, day);
    let elements = "Credential must have exactly 5 slash-delimited elements, e.g. \
                    keyid/date/region/service/term, got 'AKIDEXAMPLE/20150830'";
    Request::signed()
        .rewritten("/us-east-1/dynamodb/aws4_request", "")
        .refused(ErrorCode::IncompleteSignatureException, elements);
}

/// Webhooks of clouds set the region of whatever runs there.
#[test]
fn any_region_is_accepted_unless_some_are_named() {
    let signed =
        |region| Request::signed_by(NOW, region, "dynamodb", None, SigningSettings::default());
    for region in [REGION, "eu-west-1", "local"] {
        assert_eq!(signed(region).verify_in(&[], NOW, SECRET), Ok(()));
        let changed = signed(region).rewritten(&format!("/{region}/"), "/us-west-2/");
        assert_eq!(changed.verify_in(&[], NOW, SECRET), Err(ApiError::signature_mismatch()));
    }
    let two = [REGION, "eu-west-1"].map(str::to_owned);
    assert_eq!(signed("eu-west-1").verify_in(&two, NOW, SECRET), Ok(()));
    assert!(signed("local").verify_in(&two, NOW, SECRET).is_err());
}

#[test]
fn what_is_not_supported_is_refused_by_name() {
    let text =
        "Unsupported AWS 'algorithm': 'AWS4-ECDSA-P256-SHA256' (only AWS4-HMAC-SHA256 for now). ";
    Request::signed()
        .rewritten("AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256")
        .refused(ErrorCode::IncompleteSignatureException, text);
    let query = "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=c&X-Amz-Date=d\
                 &X-Amz-SignedHeaders=host&X-Amz-Signature=s";
    let mut request = Request { query: Some(query), ..Request::signed() };
    request.headers.retain(|(name, _)| name != "authorization");
    let text = "Signatures in the query string are not supported: send an 'Authorization' header.";
    request.refused(ErrorCode::InvalidSignatureException, text);
}

#[test]
fn a_signer_signs_as_a_new_one_on_another_day_and_for_another_region() {
    let new = || Signer::new("AKIDEXAMPLE".to_owned(), SECRET.to_owned(), None);
    let (headers, body) = ([("host", b"localhost".as_slice())], BodyHash::of(BODY));
    let request = (headers.as_slice(), &body);
    let (mut used, tomorrow) = (new(), UnixMillis(NOW.0 + 24 * 60 * MINUTE));
    for (region, now) in [(REGION, NOW), (REGION, tomorrow), ("eu-west-1", tomorrow)] {
        assert_eq!(used.sign(request, region, now), new().sign(request, region, now));
    }
}
