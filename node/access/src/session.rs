//! Temporary credentials.
//!
//! ```text
//! token  = base64(claims) "." base64(HMAC(secret of the role, "token" │ base64(claims)))
//! secret = base64(HMAC(secret of the role, "secret" │ base64(claims))), cut to 40 characters
//! ```
//!
//! After AssumeRole the secret of the assumer follows that of the role, so the session ends with either.
//!
//! Tokens outlive upgrades: a later version must open those of this one.

use std::collections::BTreeMap;
use std::sync::Arc;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use serde::{Deserialize, Serialize};
use stator_catalog::AccessKey;
use stator_policy::{Key, Kind, Policy};

const SECRET_CHARS: usize = 40;

/// What a token says. One that has more is from a later version, and may be limited in a way that this one does not know.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Claims {
    /// The id of the role.
    pub(crate) role: String,
    /// The access key id of the session.
    pub(crate) id: String,
    pub(crate) name: String,
    /// Of the web identity that it goes back to; empty if there is none.
    pub(crate) subject: String,
    /// Unix milliseconds.
    pub(crate) issued: u64,
    pub(crate) expires: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) policy: Option<String>,
    /// The id of the access key or the role that has called AssumeRole.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) assumer: Option<String>,
    /// Their keys are in lower case.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) tags: BTreeMap<String, String>,
}

#[derive(Default)]
pub(crate) struct Session {
    pub(crate) claims: Claims,
    pub(crate) policy: Option<Policy>,
    pub(crate) assumer: Option<Arc<AccessKey>>,
    /// The condition key that has its subject.
    pub(crate) subject_key: Option<Key>,
    /// `None` if it was not opened from a token, and signs nothing.
    pub(crate) credentials: Option<Credentials>,
}

pub(crate) struct Credentials {
    pub(crate) token: String,
    pub(crate) secret: String,
}

pub(crate) fn seal(claims: &Claims, role: &AccessKey, assumer: Option<&AccessKey>) -> Credentials {
    let claims = BASE64.encode(serde_json::to_vec(claims).expect("all names are texts"));
    let key = key_of(role, assumer);
    let seal = hmac::sign(&key, &message("token", &claims));
    Credentials {
        token: format!("{claims}.{}", BASE64.encode(seal)),
        secret: secret(&claims, &key),
    }
}

/// Whether a role lets the holder of a key assume it with these tags.
pub(crate) fn may_assume(
    role: &AccessKey,
    key: &AccessKey,
    tags: &BTreeMap<String, String>,
) -> bool {
    role.grant.assumers.as_ref().is_some_and(|allowed| {
        let may_set =
            |tag: &String| allowed.session_tags.iter().any(|it| it.to_lowercase() == *tag);
        allowed.names.iter().any(|name| name == key.name()) && tags.keys().all(may_set)
    })
}

impl Session {
    /// The session of a token, and its role; `None` unless that has sealed it, and would do so again.
    pub(crate) fn open(
        token: &str,
        key: impl Fn(&str) -> Option<Arc<AccessKey>>,
    ) -> Option<(Self, Arc<AccessKey>)> {
        let (encoded, seal) = token.split_once('.')?;
        let claims: Claims = serde_json::from_slice(&BASE64.decode(encoded).ok()?).ok()?;
        let (role, assumer) = (key(&claims.role)?, claims.assumer.as_deref().and_then(&key));
        let sealing = key_of(&role, assumer.as_deref());
        hmac::verify(&sealing, &message("token", encoded), &BASE64.decode(seal).ok()?).ok()?;
        let credentials =
            Credentials { token: token.to_owned(), secret: secret(encoded, &sealing) };
        Some((Self { credentials: Some(credentials), ..Self::of(claims, &role, assumer)? }, role))
    }

    /// The session of claims that are known to be true; `None` if its role would not grant it any more.
    pub(crate) fn of(
        claims: Claims,
        role: &AccessKey,
        assumer: Option<Arc<AccessKey>>,
    ) -> Option<Self> {
        let trusts = |role: &AccessKey| {
            role.grant.trust.as_ref().is_some_and(|trust| trust.subjects.contains(&claims.subject))
        };
        let is_granted = match &assumer {
            None => claims.assumer.is_none() && trusts(role),
            Some(key) => {
                may_assume(role, key, &claims.tags) && (!key.grant.is_role() || trusts(key))
            }
        };
        let trust = role.grant.trust.as_ref().filter(|_| assumer.is_none());
        let subject_key = trust.map(|trust| Key::subject_of(&trust.issuer));
        let policy = claims.policy.as_ref().map(|text| Policy::stored(text, Kind::Identity));
        let policy = policy.transpose().ok()?;
        is_granted.then_some(Self { claims, policy, assumer, subject_key, credentials: None })
    }

    pub(crate) fn token(&self) -> Option<&str> {
        self.credentials.as_ref().map(|it| &*it.token)
    }
}

fn secret(claims: &str, key: &hmac::Key) -> String {
    let mut secret = BASE64.encode(hmac::sign(key, &message("secret", claims)));
    secret.truncate(SECRET_CHARS);
    secret
}

/// No secret has a blank.
fn key_of(role: &AccessKey, assumer: Option<&AccessKey>) -> hmac::Key {
    let secrets: Vec<&str> =
        [role].into_iter().chain(assumer).map(|it| it.secret.reveal()).collect();
    hmac::Key::new(hmac::HMAC_SHA256, secrets.join(" ").as_bytes())
}

fn message(purpose: &str, claims: &str) -> Vec<u8> {
    format!("{purpose}\0{claims}").into_bytes()
}
