//! The operations of the Security Token Service that SDKs need: forms in, XML out.

use std::collections::BTreeMap;

use stator_protocol::{ApiError, ErrorCode};

pub use self::form::Assume;
use crate::Caller;

mod form;
mod grant;

/// The most bytes of a request, which anybody may send.
pub const BODY_BYTES: usize = 32 * 1024;
const NAMESPACE: &str = "https://sts.amazonaws.com/doc/2011-06-15/";

/// What a form asks for.
pub enum Request {
    /// AssumeRoleWithWebIdentity with its token. It is not signed.
    WebIdentity(Assume, String),
    /// AssumeRole.
    Role(Assume),
    /// GetCallerIdentity.
    Identity,
}

/// A session that was made.
pub struct Assumed {
    /// Its ARN.
    pub arn: String,
    /// That of the web identity which it goes back to.
    pub subject: Option<String>,
    /// The answer. It has the secret.
    pub answer: Answer,
}

/// What an operation answers.
pub struct Answer {
    /// The name of the operation.
    pub action: &'static str,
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
            "AssumeRoleWithWebIdentity" => form::with_web_identity(form),
            "AssumeRole" => form::with_tags(form),
            "GetCallerIdentity" => Ok(Self::Identity),
            _ => Err(Error::new(
                400,
                "InvalidAction",
                "This server has AssumeRole, AssumeRoleWithWebIdentity and GetCallerIdentity",
            )),
        })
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

fn elements(all: &[(&str, &str)]) -> String {
    let escaped = |text: &str| {
        text.replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;")
            .replace(char::is_control, " ")
    };
    all.iter().map(|(name, text)| format!("<{name}>{}</{name}>", escaped(text))).collect()
}
