//! The two operations of the Security Token Service that SDKs need: forms in, XML out.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use stator_catalog::AccessKey;
use stator_model::UnixMillis;
use stator_policy::{Kind, Policy, Principal};
use stator_protocol::{ApiError, ErrorCode};

use crate::Caller;
use crate::session::{self, Claims};
use crate::web_identity::{self, Distrust};

/// The most bytes of a request, which anybody may send.
pub const BODY_BYTES: usize = 32 * 1024;
/// The longest is also the default.
const SECONDS: RangeInclusive<u64> = 900..=3600;
const POLICY_BYTES: usize = 2048;
const NAMESPACE: &str = "https://sts.amazonaws.com/doc/2011-06-15/";

/// What a form asks for.
pub enum Request {
    /// AssumeRoleWithWebIdentity, which is not signed.
    Assume(Assume),
    /// GetCallerIdentity.
    Identity,
}

/// AssumeRoleWithWebIdentity, checked.
pub struct Assume {
    /// The ARN of the role.
    pub role: String,
    name: String,
    token: String,
    seconds: u64,
    policy: Option<Policy>,
}

/// A session that was made.
pub struct Assumed {
    /// Its ARN.
    pub arn: String,
    /// That of the web identity.
    pub subject: String,
    /// The answer. It has the secret.
    pub answer: Answer,
}

/// What an operation answers.
pub struct Answer {
    action: &'static str,
    result: String,
}

/// An error of the service.
#[derive(Debug, PartialEq, Eq)]
pub struct Error {
    /// Of HTTP.
    pub status: u16,
    /// Its name.
    pub code: &'static str,
    /// Its text.
    pub message: String,
}

impl Request {
    /// Reads a form; `None` if it names no action.
    pub fn parse(body: &[u8]) -> Option<Result<Self, Error>> {
        let mut form: BTreeMap<String, String> =
            form_urlencoded::parse(body).into_owned().collect();
        Some(match &*form.remove("Action")? {
            "AssumeRoleWithWebIdentity" => Assume::parse(form).map(Self::Assume),
            "GetCallerIdentity" => Ok(Self::Identity),
            _ => Err(Error::new(
                400,
                "InvalidAction",
                "This server has AssumeRoleWithWebIdentity and GetCallerIdentity",
            )),
        })
    }
}

impl Assume {
    fn parse(mut form: BTreeMap<String, String>) -> Result<Self, Error> {
        let mut required =
            |name: &str| form.remove(name).ok_or_else(|| invalid(format!("{name} is required")));
        let (role, name, token) =
            (required("RoleArn")?, required("RoleSessionName")?, required("WebIdentityToken")?);
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_+=,.@-".contains(&byte);
        if !(2..=64).contains(&name.len()) || !name.bytes().all(is_plain) {
            return Err(invalid(
                "RoleSessionName has 2 to 64 letters, digits and characters of _+=,.@-",
            ));
        }
        let seconds =
            form.remove("DurationSeconds").map_or(Some(*SECONDS.end()), |it| it.parse().ok());
        let seconds = seconds.filter(|it| SECONDS.contains(it));
        let seconds = seconds.ok_or_else(|| invalid("DurationSeconds is 900 to 3600"))?;
        let policy = form.remove("Policy").map(|text| {
            if text.len() > POLICY_BYTES {
                return Err(invalid(format!("Policy has at most {POLICY_BYTES} bytes")));
            }
            Policy::parse(&text, Kind::Identity)
                .map_err(|why| Error::new(400, "MalformedPolicyDocument", why.to_string()))
        });
        let refused = ["PolicyArns.member", "ProviderId"];
        if let Some(name) =
            refused.into_iter().find(|name| form.keys().any(|key| key.starts_with(name)))
        {
            return Err(invalid(format!("{name} is not supported by this server")));
        }
        Ok(Self { role, name, token, seconds, policy: policy.transpose()? })
    }

    /// The name of the role, if it is one of this account.
    pub fn role_name(&self, account: &str) -> Option<&str> {
        self.role.strip_prefix("arn:aws:iam::")?.strip_prefix(account)?.strip_prefix(":role/")
    }

    /// Makes a session of one of these keys, which have the name of the role.
    ///
    /// # Errors
    /// If none trusts the token.
    pub fn grant(
        &self,
        roles: &[Arc<AccessKey>],
        account: &str,
        (now, random): (UnixMillis, [u8; 16]),
    ) -> Result<Assumed, Error> {
        let mut furthest = None;
        for role in roles.iter().filter(|role| role.grant.expires.is_none_or(|end| now < end)) {
            let Some(trust) = &role.grant.trust else { continue };
            match web_identity::subject(&self.token, trust, now) {
                Ok(subject) => return Ok(self.session(role, subject, account, (now, random))),
                Err(why) => furthest = furthest.max(Some(why)),
            }
        }
        let invalid_token = |text| Error::new(400, "InvalidIdentityToken", text);
        Err(match furthest {
            Some(Distrust::Malformed) => invalid_token("The ID Token provided is not a valid JWT."),
            Some(Distrust::Signature) => {
                invalid_token("No key of the identity provider has signed the token.")
            }
            Some(Distrust::Issuer) => {
                invalid_token("The token is of another issuer than the role trusts.")
            }
            Some(Distrust::Audience) => invalid_token("Incorrect token audience"),
            Some(Distrust::Expired) => {
                Error::new(400, "ExpiredTokenException", "Token expired, or not valid yet")
            }
            Some(Distrust::Subject) | None => Error::new(
                403,
                "AccessDenied",
                "Not authorized to perform sts:AssumeRoleWithWebIdentity",
            ),
        })
    }

    fn session(
        &self,
        role: &AccessKey,
        subject: String,
        account: &str,
        (now, random): (UnixMillis, [u8; 16]),
    ) -> Assumed {
        let letters = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".iter().cycle();
        let letter = |byte: u8| letters.clone().nth(byte.into()).copied().map(char::from);
        let end = UnixMillis(now.0 + self.seconds * 1000);
        let end = role.grant.expires.map_or(end, |it| it.min(end)).whole_second();
        let claims = Claims {
            role: role.id.to_string(),
            id: "ASIA".chars().chain(random.into_iter().filter_map(letter)).collect(),
            name: self.name.clone(),
            subject: subject.clone(),
            issued: now.0,
            expires: end.0,
            policy: self.policy.as_ref().map(|policy| policy.text().to_owned()),
        };
        let (token, secret) = session::seal(&claims, role);
        let arn = Principal::session(account, role.name(), &self.name).arn().to_owned();
        let credentials = elements(&[
            ("AccessKeyId", &claims.id),
            ("SecretAccessKey", &secret),
            ("SessionToken", &token),
            ("Expiration", &end.to_string()),
        ]);
        let user =
            elements(&[("Arn", &arn), ("AssumedRoleId", &format!("{}:{}", role.id, self.name))]);
        let (issuer, audience) =
            role.grant.trust.as_ref().map_or(("", ""), |it| (&it.issuer, &it.audience));
        let about = elements(&[
            ("SubjectFromWebIdentityToken", &subject),
            ("Provider", issuer),
            ("Audience", audience),
        ]);
        let result = format!(
            "<Credentials>{credentials}</Credentials><AssumedRoleUser>{user}</AssumedRoleUser>{about}"
        );
        Assumed { arn, subject, answer: Answer { action: "AssumeRoleWithWebIdentity", result } }
    }
}

impl Answer {
    /// That of GetCallerIdentity.
    pub fn identity(caller: &Caller, account: &str) -> Self {
        let result =
            elements(&[("Arn", caller.arn()), ("UserId", &caller.user_id()), ("Account", account)]);
        Self { action: "GetCallerIdentity", result }
    }

    /// The body.
    pub fn xml(&self, request_id: &str) -> String {
        let Self { action, result } = self;
        format!(
            "<{action}Response xmlns=\"{NAMESPACE}\"><{action}Result>{result}</{action}Result>\
             <ResponseMetadata><RequestId>{request_id}</RequestId></ResponseMetadata></{action}Response>\n"
        )
    }
}

impl Error {
    fn new(status: u16, code: &'static str, message: impl Into<String>) -> Self {
        Self { status, code, message: message.into() }
    }

    /// The body.
    pub fn xml(&self, request_id: &str) -> String {
        let error =
            elements(&[("Type", "Sender"), ("Code", self.code), ("Message", &self.message)]);
        format!(
            "<ErrorResponse xmlns=\"{NAMESPACE}\"><Error>{error}</Error><RequestId>{request_id}</RequestId></ErrorResponse>\n"
        )
    }
}

/// The errors of signatures have other names in this service.
impl From<ApiError> for Error {
    fn from(error: ApiError) -> Self {
        let names = [
            (ErrorCode::MissingAuthenticationTokenException, "MissingAuthenticationToken"),
            (ErrorCode::IncompleteSignatureException, "IncompleteSignature"),
            (ErrorCode::UnrecognizedClientException, "InvalidClientTokenId"),
            (ErrorCode::ExpiredTokenException, "ExpiredToken"),
        ];
        let name = names.into_iter().find(|(code, _)| *code == error.code());
        Self::new(
            403,
            name.map_or("SignatureDoesNotMatch", |(_, name)| name),
            error.message().unwrap_or_default(),
        )
    }
}

fn invalid(message: impl Into<String>) -> Error {
    Error::new(400, "ValidationError", message)
}

fn elements(all: &[(&str, &str)]) -> String {
    let escaped = |text: &str| {
        text.replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;")
            .replace(char::is_control, " ")
    };
    all.iter().map(|(name, text)| format!("<{name}>{}</{name}>", escaped(text))).collect()
}
