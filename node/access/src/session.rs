//! Temporary credentials.
//!
//! ```text
//! token  = base64(claims) "." base64(HMAC(secret of the role, "token" │ base64(claims)))
//! secret = base64(HMAC(secret of the role, "secret" │ base64(claims))), cut to 40 characters
//! ```
//!
//! Tokens outlive upgrades: a later version must open those of this one.

use std::sync::Arc;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use serde::{Deserialize, Serialize};
use stator_catalog::AccessKey;
use stator_policy::{Kind, Policy};

const SECRET_CHARS: usize = 40;

/// What a token says. One that has more is from a later version, and may be limited in a way that this one does not know.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Claims {
    /// The id of the role.
    pub(crate) role: String,
    /// The access key id of the session.
    pub(crate) id: String,
    pub(crate) name: String,
    /// Of the web identity.
    pub(crate) subject: String,
    /// Unix milliseconds.
    pub(crate) issued: u64,
    pub(crate) expires: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) policy: Option<String>,
}

pub(crate) struct Session {
    pub(crate) claims: Claims,
    pub(crate) token: String,
    pub(crate) secret: String,
    pub(crate) policy: Option<Policy>,
}

/// The token and the secret of a session.
pub(crate) fn seal(claims: &Claims, role: &AccessKey) -> (String, String) {
    let claims = BASE64.encode(serde_json::to_vec(claims).expect("it has no map"));
    let seal = hmac::sign(&key_of(role), &message("token", &claims));
    (format!("{claims}.{}", BASE64.encode(seal)), secret(&claims, role))
}

impl Session {
    /// The session of a token, and its role; `None` unless that has sealed it, and still trusts its subject.
    pub(crate) fn open(
        token: &str,
        key: impl Fn(&str) -> Option<Arc<AccessKey>>,
    ) -> Option<(Self, Arc<AccessKey>)> {
        let (encoded, seal) = token.split_once('.')?;
        let claims: Claims = serde_json::from_slice(&BASE64.decode(encoded).ok()?).ok()?;
        let role = key(&claims.role)?;
        hmac::verify(&key_of(&role), &message("token", encoded), &BASE64.decode(seal).ok()?)
            .ok()?;
        role.grant.trust.as_ref().filter(|trust| trust.subjects.contains(&claims.subject))?;
        let policy = claims
            .policy
            .as_ref()
            .map(|text| Policy::stored(text, Kind::Identity))
            .transpose()
            .ok()?;
        Some((
            Self { claims, token: token.to_owned(), secret: secret(encoded, &role), policy },
            role,
        ))
    }
}

fn secret(claims: &str, role: &AccessKey) -> String {
    let mut secret = BASE64.encode(hmac::sign(&key_of(role), &message("secret", claims)));
    secret.truncate(SECRET_CHARS);
    secret
}

fn key_of(role: &AccessKey) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, role.secret.reveal().as_bytes())
}

fn message(purpose: &str, claims: &str) -> Vec<u8> {
    format!("{purpose}\0{claims}").into_bytes()
}
