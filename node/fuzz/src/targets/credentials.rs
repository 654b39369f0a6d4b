//! Temporary credentials: the forms of STS, web identity tokens, key sets and session tokens.
//!
//! | line of an input | what it is |
//! |---|---|
//! | 1 | a form, which the key `GATEWAY` signs. `TOKEN` in it stands for the next two lines, signed by the provider: a fuzzer cannot sign |
//! | 2, 3 | the header and the claims of a web identity token |
//! | 4 | the key set that the role trusts; if empty, that of the provider |
//! | 5 | a forged session token, or its claims |

use std::sync::{Arc, LazyLock};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use serde_json::{Value, json};
use stator_access::sts::{Assume, Assumed, Error, Request};
use stator_access::{Caller, Callers, Origin, check_key_set};
use stator_catalog::{AccessKey, AccessKeyId, Assumers, Secret, Trust};
use stator_model::UnixMillis;
use stator_operation::{ServiceInfo, TableKeys};

const ACCOUNT: &str = "000000000000";
const ROLE: &str = "the-role-of-the-shop";
const GATEWAY: &str = "the-key-of-the-gateway";
const ISSUER: &str = "https://issuer.example";
const AUDIENCE: &str = "dynamodb";
const SUBJECT: &str = "system:serviceaccount:shop:web";
const NOW: UnixMillis = UnixMillis(1_700_000_000_000);
const TOMORROW: UnixMillis = UnixMillis(NOW.0 + 86_400_000);

static PROVIDER: LazyLock<EcdsaKeyPair> = LazyLock::new(|| {
    EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).expect("there is randomness")
});

pub(crate) fn assume(input: &[u8]) {
    session(&String::from_utf8_lossy(input));
}

/// The session that an input gets, if any.
fn session(input: &str) -> Option<Assumed> {
    let mut lines = input.splitn(5, '\n');
    let [form, header, claims, keys, forged] = [(); 5].map(|()| lines.next().unwrap_or_default());
    assert!(
        check_key_set(keys).is_err() || stator_protocol::is_json(keys.as_bytes()),
        "a key set is JSON"
    );
    let role = role(keys);
    let granted =
        match Request::parse(form.replacen("TOKEN", &signed(header, claims), 1).as_bytes())? {
            Ok(Request::WebIdentity(request, token)) => request
                .grant_to_token(&token, &[Arc::clone(&role)], ACCOUNT, (NOW, [0; 16]))
                .inspect(|_| {
                    assert!(form.contains("TOKEN") && keys.is_empty(), "only a trusted key signs");
                    check_claims(claims);
                }),
            Ok(Request::Role(request)) => {
                let stranger = assume_role(&request, "the-key-of-a-stranger", &role);
                assert!(stranger.is_err(), "only a key that the role names assumes it");
                assume_role(&request, GATEWAY, &role)
            }
            Ok(Request::Identity) => return None,
            Err(error) => Err(error),
        };
    let refused = granted.inspect_err(|error| {
        assert!((400..500).contains(&error.status), "{error:?}");
        assert!(!element(&error.xml("id"), "Message").contains(['<', '\0']), "texts are escaped");
    });
    let assumed = refused.ok()?;
    check_credentials(&assumed, &role, forged);
    Some(assumed)
}

fn assume_role(request: &Assume, id: &str, role: &Arc<AccessKey>) -> Result<Assumed, Error> {
    let caller = Caller::of_key(ACCOUNT, Arc::new(access_key(id)), NOW);
    let origin = Origin { address: None, is_secure: true, user_agent: None, at: NOW };
    let (region, account) = ("us-east-1".to_owned(), ACCOUNT.to_owned());
    let service = ServiceInfo { region, account, keys: TableKeys::Any };
    request.grant_to_caller((&caller, &origin), &[Arc::clone(role)], &service, [0; 16])
}

/// Claims that were trusted, by another reader.
fn check_claims(claims: &str) {
    let Ok(Value::Object(claims)) = serde_json::from_str(claims) else { return };
    let claim = |name| claims.get(name).unwrap_or(&Value::Null);
    assert_eq!((claim("iss").as_str(), claim("sub").as_str()), (Some(ISSUER), Some(SUBJECT)));
    assert!(
        claim("aud") == AUDIENCE
            || claim("aud").as_array().is_some_and(|all| all.contains(&AUDIENCE.into()))
    );
    assert!(claim("exp").as_u64() > Some(NOW.0 / 1000));
}

/// The token of a session opens that session until it ends, and no other token does.
fn check_credentials(assumed: &Assumed, role: &Arc<AccessKey>, forged: &str) {
    let (xml, callers) = (assumed.answer.xml("id"), Callers::new(ACCOUNT));
    let (id, token) = (element(&xml, "AccessKeyId"), element(&xml, "SessionToken"));
    let keys = [Arc::clone(role), Arc::new(access_key(GATEWAY))];
    let key = |id: &str| keys.iter().find(|key| key.id.as_str() == id).cloned();
    let find = |token: &str, now| callers.find((id, Some(token)), key, now);
    assert_eq!(find(token, NOW).expect("it was just made").arn(), assumed.arn);
    assert!(find(token, TOMORROW).is_err(), "a session ends");
    let (claims, seal) = token.rsplit_once('.').expect("a token has a seal");
    for other in [
        forged.to_owned(),
        format!("{}.{seal}", BASE64.encode(forged)),
        format!("{claims}.{forged}"),
    ] {
        assert_eq!(find(&other, NOW).is_ok(), other == token, "{other}");
    }
}

fn element<'a>(xml: &'a str, name: &str) -> &'a str {
    let rest = xml.split_once(&format!("<{name}>")).expect("it is opened").1;
    rest.rsplit_once(&format!("</{name}>")).expect("it is closed").0
}

fn signed(header: &str, claims: &str) -> String {
    let text = format!("{}.{}", BASE64.encode(header), BASE64.encode(claims));
    let signature =
        PROVIDER.sign(&SystemRandom::new(), text.as_bytes()).expect("there is randomness");
    format!("{text}.{}", BASE64.encode(signature))
}

fn access_key(id: &str) -> AccessKey {
    let id = AccessKeyId::new(id).expect("it is an id");
    AccessKey::new(id, Secret::new("sixteen-letters!").expect("it is a secret"))
}

fn role(keys: &str) -> Arc<AccessKey> {
    let (x, y) = PROVIDER.public_key().as_ref().split_at(1).1.split_at(32);
    let keys = if keys.is_empty() { key_set(x, y) } else { keys.to_owned() };
    let mut role = access_key(ROLE);
    role.grant.assumers =
        Some(Assumers { names: vec![GATEWAY.to_owned()], session_tags: vec!["team".to_owned()] });
    let subjects = vec![SUBJECT.to_owned()];
    role.grant.trust =
        Some(Trust { issuer: ISSUER.to_owned(), audience: AUDIENCE.to_owned(), subjects, keys });
    Arc::new(role)
}

fn key_set(x: &[u8], y: &[u8]) -> String {
    let curve = json!({"kty": "EC", "kid": "one", "crv": "P-256", "x": BASE64.encode(x), "y": BASE64.encode(y)});
    json!({"keys": [curve, {"kty": "RSA", "n": BASE64.encode([0xc5; 256]), "e": "AQAB"}]})
        .to_string()
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let role = format!(
        "Version=2011-06-15&RoleArn=arn%3Aaws%3Aiam%3A%3A{ACCOUNT}%3Arole%2F{ROLE}&RoleSessionName=web"
    );
    let form = format!("Action=AssumeRoleWithWebIdentity&{role}&WebIdentityToken=TOKEN");
    let policy = json!({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"}});
    let forged = json!({
        "role": ROLE, "id": "ASIAAAAAAAAAAAAAAAAA", "name": "web", "subject": SUBJECT,
        "issued": NOW.0, "expires": TOMORROW.0, "policy": policy.to_string(),
    });
    let seed = |more: &str, algorithm: &str, audience: Value, keys: &str| {
        let header = json!({"alg": algorithm, "kid": "one"});
        let claims = json!({"iss": ISSUER, "sub": SUBJECT, "aud": audience, "nbf": NOW.0 / 1000, "exp": TOMORROW.0 / 1000});
        format!("{form}{more}\n{header}\n{claims}\n{keys}\n{forged}")
    };
    let granted = [
        format!("Action=AssumeRole&{role}&Tags.member.1.Key=team&Tags.member.1.Value=shop"),
        seed("", "ES256", json!(AUDIENCE), ""),
        seed(
            &format!("&DurationSeconds=900&Policy={policy}"),
            "ES256",
            json!(["other", AUDIENCE]),
            "",
        ),
    ];
    assert!(granted.iter().all(|seed| session(seed).is_some()), "seeds reach the sessions");
    let foreign = ["ES256", "ES384", "RS256", "none"]
        .map(|it| seed("", it, json!(AUDIENCE), &key_set(&[1; 32], &[2; 32])));
    let others = [
        format!("{form}&PolicyArns.member.1.arn=a&ProviderId=b"),
        "Action=GetCallerIdentity".to_owned(),
    ];
    granted.into_iter().chain(foreign).chain(others).map(String::into_bytes).collect()
}
