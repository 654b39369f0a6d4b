//! The access keys that a cluster accepts at its client ports.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// All access keys, in order of their ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct AccessKeys {
    /// The keys.
    pub access_keys: Vec<AccessKey>,
}

/// An access key, without its secret: no node ever returns that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AccessKey {
    /// What clients call `AWS_ACCESS_KEY_ID`.
    pub id: String,
    /// Absent for a key that may do everything for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grant: Option<Grant>,
    /// That of its user or role.
    #[serde(default)]
    pub arn: String,
    /// What does not work as it seems to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A key that is to be accepted from now on. If there is one with its id, what is absent stays as it is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NewAccessKey {
    /// What clients call `AWS_SECRET_ACCESS_KEY`. A new role gets a random one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<SecretKey>,
    /// What it stands for, whole: a [`KeyChange`](super::KeyChange) changes single fields. A new key without it may do everything for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grant: Option<Grant>,
}

/// The feature level from which keys have a [`Grant`], and tables resource policies.
pub const POLICIES_LEVEL: u32 = 11;
/// That from which a cluster may have an account, and roles [`Assumers`].
pub const AWS_POLICIES_LEVEL: u32 = 14;

/// What an access key stands for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Grant {
    /// The name of the user or the role; the id of the key if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Its identity policy, in JSON. It may do everything if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
    /// What policies know as `aws:PrincipalTag`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<String, String>,
    /// From when on it is not accepted, in Unix milliseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires: Option<u64>,
    /// Makes it a role, which gives temporary credentials for these tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust: Option<Trust>,
    /// Makes it a role, which gives temporary credentials to these callers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assumers: Option<Assumers>,
}

impl Grant {
    /// Whether it gives temporary credentials, and signs nothing.
    pub const fn is_role(&self) -> bool {
        self.trust.is_some() || self.assumers.is_some()
    }
}

/// The callers that may call AssumeRole.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Assumers {
    /// The names of their users and roles.
    pub names: Vec<String>,
    /// The keys of the tags that they may give a session.
    pub session_tags: Vec<String>,
}

/// Tokens of an OpenID Connect provider.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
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

/// A secret. It is written as JSON, and nowhere else: not into a log, and not into an error.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(transparent)]
pub struct SecretKey(pub String);

impl fmt::Debug for SecretKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretKey(…)")
    }
}
