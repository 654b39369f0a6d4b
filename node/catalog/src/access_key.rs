//! Access keys: what clients sign their requests with.

use std::borrow::Borrow;
use std::fmt;
use std::sync::Arc;

use stator_model::{Tags, UnixMillis};
use stator_policy::Policy;

use crate::FeatureLevel;

/// Access keys of a cluster, at most: all of them are in every node's memory.
pub(crate) const ACCESS_KEYS: usize = 1_000;
/// Characters of an id.
const ID_LENGTH: std::ops::RangeInclusive<usize> = 16..=128;
/// Characters of a secret. AWS's have 40.
const SECRET_LENGTH: std::ops::RangeInclusive<usize> = 16..=128;

/// An access key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessKey {
    /// What its holder is known by.
    pub id: AccessKeyId,
    /// What only its holder and the nodes know.
    pub secret: Secret,
    /// Who holds it, and what for.
    pub grant: Grant,
}

/// What an access key stands for. The default is a user that is named like the key, and may do everything for ever.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Grant {
    /// The name of the user or the role. Keys that follow each other have the same.
    pub name: Option<String>,
    /// What it may do; `None`: everything.
    pub policy: Option<Policy>,
    /// Whether that text was first stored below [`FeatureLevel::AWS_POLICIES`], and keeps the rights that it gave then (ADR 29).
    pub is_legacy: bool,
    /// What policies know as `aws:PrincipalTag`.
    pub tags: Tags,
    /// From when on it is not accepted.
    pub expires: Option<UnixMillis>,
    /// The web identities that get sessions of this role.
    pub trust: Option<Trust>,
    /// The callers that do.
    pub assumers: Option<Assumers>,
}

/// The callers for which a role gives temporary credentials by AssumeRole.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assumers {
    /// The names of their users and roles.
    pub names: Vec<String>,
    /// The keys of the tags that they may give a session.
    pub session_tags: Vec<String>,
}

impl Grant {
    /// Whether it is a role: nothing is signed with its secret, which seals the tokens of its sessions.
    pub const fn is_role(&self) -> bool {
        self.trust.is_some() || self.assumers.is_some()
    }

    /// From which level on all nodes know what it means.
    pub(crate) fn level(&self) -> FeatureLevel {
        let is_new = |policy: &Policy| !self.is_legacy || policy.is_extended();
        if self.policy.as_ref().is_some_and(Policy::limits_searches) {
            FeatureLevel::SEARCH_CONDITIONS
        } else if self.assumers.is_some() || self.policy.as_ref().is_some_and(is_new) {
            FeatureLevel::AWS_POLICIES
        } else if *self == Self::default() {
            FeatureLevel::ACCESS_KEYS
        } else {
            FeatureLevel::POLICIES
        }
    }
}

/// The tokens of an OpenID Connect provider for which a role gives temporary credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trust {
    /// Their `iss`.
    pub issuer: String,
    /// One of their `aud`.
    pub audience: String,
    /// Their `sub` is one of these.
    pub subjects: Vec<String>,
    /// The public keys of the provider, as a JSON Web Key Set.
    pub keys: String,
}

impl AccessKey {
    /// A key that may do everything.
    pub fn new(id: AccessKeyId, secret: Secret) -> Self {
        Self { id, secret, grant: Grant::default() }
    }

    /// The name of its user or role.
    pub fn name(&self) -> &str {
        self.grant.name.as_deref().unwrap_or(self.id.as_str())
    }
}

/// The id of an access key: what clients call `AWS_ACCESS_KEY_ID`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AccessKeyId(String);

/// A text cannot be an id or a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AccessKeyError {
    /// It is no id.
    #[error("the id of an access key has 16 to 128 characters of A-Z, a-z, 0-9, _ and -")]
    Id,
    /// It is no secret.
    #[error("the secret of an access key has 16 to 128 visible characters of ASCII")]
    Secret,
}

impl AccessKeyId {
    /// The id that this text is.
    ///
    /// # Errors
    /// If it is none.
    pub fn new(text: impl Into<String>) -> Result<Self, AccessKeyError> {
        let text = text.into();
        let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
        let is_id = ID_LENGTH.contains(&text.len()) && text.bytes().all(plain);
        if is_id { Ok(Self(text)) } else { Err(AccessKeyError::Id) }
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for AccessKeyId {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for AccessKeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for AccessKeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A secret. It has no text for logs and errors.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// The secret that this text is.
    ///
    /// # Errors
    /// If it cannot be one.
    pub fn new(text: impl Into<String>) -> Result<Self, AccessKeyError> {
        let text = text.into();
        let visible = text.bytes().all(|byte| byte.is_ascii_graphic());
        let is_secret = SECRET_LENGTH.contains(&text.len()) && visible;
        if is_secret { Ok(Self(text)) } else { Err(AccessKeyError::Secret) }
    }

    /// The text, for signing and for codecs.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

/// What the catalog is asked to do with access keys. What is so already succeeds, and changes nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AccessKeyCommand {
    /// Accept a key from now on.
    Put {
        /// The key.
        key: Arc<AccessKey>,
        /// The one of its id that it was made from. If the catalog has another by now, a right that was just taken away would return.
        replaces: Option<Arc<AccessKey>>,
    },
    /// Accept the key of this id no more.
    Delete(AccessKeyId),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_and_secrets_are_plain_and_neither_short_nor_long() {
        for good in ["shop-application", "AKIA_0123456789x", &"a".repeat(128)] {
            assert_eq!(AccessKeyId::new(good).map(|id| id.to_string()), Ok(good.to_owned()));
        }
        for bad in ["", "fifteen-letters", "shop application", "shop/application", &"a".repeat(129)]
        {
            assert_eq!(AccessKeyId::new(bad), Err(AccessKeyError::Id), "{bad}");
        }
        assert!(Secret::new("wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY").is_ok());
        for bad in ["", "fifteen-letters", "sixteen letters!", "sixteen-lettersé", &"a".repeat(129)]
        {
            assert_eq!(Secret::new(bad), Err(AccessKeyError::Secret), "{bad}");
        }
    }

    #[test]
    fn a_secret_is_not_shown() {
        let secret = Secret::new("sixteen-letters!").unwrap();
        let id = AccessKeyId::new("shop-application").unwrap();
        let shown = format!("{:?}", AccessKey::new(id, secret));
        assert!(shown.contains("shop-application") && !shown.contains("sixteen"), "{shown}");
    }
}
