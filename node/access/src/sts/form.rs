//! Reads and checks the forms that ask for a session.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use stator_model::limits::{TAG_KEY_CHARS, TAG_VALUE_CHARS, TAGS};
use stator_policy::{DEFAULT_ACCOUNT, Kind, Policy};

use super::{Error, Request};

/// The longest is also the default.
const SECONDS: RangeInclusive<u64> = 900..=3600;
/// Of a policy, and of all tags: each request of the session carries them.
const PACKED_BYTES: usize = 2048;
/// How the parameters begin that would limit a session in AWS, and cannot here.
const UNSUPPORTED: [&str; 8] = [
    "PolicyArns.",
    "ProviderId",
    "ExternalId",
    "SerialNumber",
    "TokenCode",
    "SourceIdentity",
    "TransitiveTagKeys.",
    "ProvidedContexts.",
];

type Form = BTreeMap<String, String>;

/// The session that a request asks for, checked.
pub struct Assume {
    /// The ARN of the role.
    pub role: String,
    pub(super) name: String,
    pub(super) seconds: u64,
    pub(super) policy: Option<Policy>,
    /// No two keys differ only in case.
    pub(super) tags: Vec<(String, String)>,
}

pub(super) fn with_web_identity(mut form: Form) -> Result<Request, Error> {
    let assume = Assume::parse(&mut form, Vec::new())?;
    Ok(Request::WebIdentity(assume, required(&mut form, "WebIdentityToken")?))
}

pub(super) fn with_tags(mut form: Form) -> Result<Request, Error> {
    let mut tags: Vec<(String, String)> = Vec::new();
    for number in 1..=TAGS {
        let Some(key) = form.remove(&format!("Tags.member.{number}.Key")) else { break };
        let value = required(&mut form, &format!("Tags.member.{number}.Value"))?;
        if !is_tag_text(&key, 1..=TAG_KEY_CHARS) || !is_tag_text(&value, 0..=TAG_VALUE_CHARS) {
            return Err(invalid(format!(
                "A tag has a key of 1 to {TAG_KEY_CHARS} and a value of at most {TAG_VALUE_CHARS} letters, digits, blanks and \
                 characters of _.:/=+-@"
            )));
        }
        if tags.iter().any(|(known, _)| known.to_lowercase() == key.to_lowercase()) {
            let text = "Duplicate tag keys found. Please note that Tag keys are case insensitive.";
            return Err(Error::new(400, "InvalidParameterValue", text));
        }
        tags.push((key, value));
    }
    if tags.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>() > PACKED_BYTES {
        let text = format!("Tags have at most {PACKED_BYTES} bytes together");
        return Err(Error::new(400, "PackedPolicyTooLarge", text));
    }
    Assume::parse(&mut form, tags).map(Request::Role)
}

impl Assume {
    fn parse(form: &mut Form, tags: Vec<(String, String)>) -> Result<Self, Error> {
        let (role, name) = (required(form, "RoleArn")?, required(form, "RoleSessionName")?);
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
        let has = |start: &str| form.keys().any(|key| key.starts_with(start));
        if let Some(name) = UNSUPPORTED.into_iter().find(|start| has(start)) {
            let name = name.trim_end_matches('.');
            return Err(invalid(format!("{name} is not supported by this server")));
        }
        if has("Tags.") {
            return Err(invalid(format!(
                "Only AssumeRole has Tags: at most {TAGS}, numbered from 1"
            )));
        }
        let policy = form.get("Policy").map(|text| policy(text)).transpose()?;
        Ok(Self { role, name, seconds, policy, tags })
    }

    /// The name of the role, if it is one of this account or of the default one.
    pub fn role_name(&self, account: &str) -> Option<&str> {
        let (named, name) = self.role.strip_prefix("arn:aws:iam::")?.split_once(":role/")?;
        [account, DEFAULT_ACCOUNT].contains(&named).then_some(name)
    }
}

fn policy(text: &str) -> Result<Policy, Error> {
    if text.len() > PACKED_BYTES {
        return Err(invalid(format!("Policy has at most {PACKED_BYTES} bytes")));
    }
    Policy::parse(text, Kind::Identity)
        .map_err(|why| Error::new(400, "MalformedPolicyDocument", why.to_string()))
}

fn is_tag_text(text: &str, length: RangeInclusive<usize>) -> bool {
    length.contains(&text.chars().count())
        && text.chars().all(|it| it.is_alphanumeric() || " _.:/=+-@".contains(it))
}

fn required(form: &mut Form, name: &str) -> Result<String, Error> {
    form.remove(name).ok_or_else(|| invalid(format!("{name} is required")))
}

fn invalid(message: impl Into<String>) -> Error {
    Error::new(400, "ValidationError", message)
}
