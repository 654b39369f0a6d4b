//! Which statements decide a request. The request is not carried out.

use serde::{Deserialize, Serialize};

/// A request of the holder of an access key, or of a session of a role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Explain {
    /// Such as `GetItem`.
    pub operation: String,
    /// Its body.
    pub request: String,
    /// Condition keys and their values, which count instead of what follows from the request.
    #[serde(default)]
    pub context: Vec<(String, String)>,
}

/// How it would be decided now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    /// Whether the key is accepted, and all permissions are granted.
    pub allowed: bool,
    /// Whether the key has expired.
    pub expired: bool,
    /// What the request needs.
    pub permissions: Vec<Permission>,
}

/// One action on one resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Permission {
    /// The action.
    pub action: String,
    /// The ARN of the resource, or `*`.
    pub resource: String,
    /// Whether it is granted.
    pub allowed: bool,
    /// The statement that allows or denies; absent if none does, or none is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub decided_by: Option<PolicyStatement>,
    /// If nothing allows it, the statements that would, but for their conditions or variables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmet: Vec<PolicyStatement>,
}

/// A statement of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PolicyStatement {
    /// `identity` or `resource`.
    pub policy: String,
    /// Its `Sid`, or its number.
    pub statement: String,
}
