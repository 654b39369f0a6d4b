//! Keys and indexes in a `spec`.

#[cfg(feature = "schema")]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_model::{KeyType, definition};

use super::{AutoScaling, ContributorInsights, OnDemandThroughput, ProvisionedThroughput};

/// An attribute and its type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AttributeDefinition {
    /// The attribute's name.
    #[cfg_attr(feature = "schema", schemars(length(min = 1, max = 255)))]
    pub attribute_name: String,
    /// Its type.
    pub attribute_type: AttributeType,
}

/// The type of a key attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
pub enum AttributeType {
    /// String.
    S,
    /// Number.
    N,
    /// Binary.
    B,
}

/// An attribute of the primary key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeySchemaElement {
    /// The attribute's name.
    #[cfg_attr(feature = "schema", schemars(length(min = 1, max = 255)))]
    pub attribute_name: String,
    /// Its part in the key.
    pub key_type: KeyRole,
}

/// The part that an attribute has in a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "UPPERCASE")]
pub enum KeyRole {
    /// The partition key.
    Hash,
    /// The sort key.
    Range,
}

/// A local secondary index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LocalSecondaryIndex {
    /// Its name.
    #[cfg_attr(
        feature = "schema",
        schemars(length(min = 3, max = 255), regex(pattern = r"^[a-zA-Z0-9_.-]+$"))
    )]
    pub index_name: String,
    /// The table's partition key, then the index's sort key.
    #[cfg_attr(feature = "schema", schemars(length(min = 2, max = 2)))]
    pub key_schema: Vec<KeySchemaElement>,
    /// Which attributes it holds.
    pub projection: Projection,
}

/// A global secondary index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GlobalSecondaryIndex {
    /// Its name.
    #[cfg_attr(
        feature = "schema",
        schemars(length(min = 3, max = 255), regex(pattern = r"^[a-zA-Z0-9_.-]+$"))
    )]
    pub index_name: String,
    /// Its key: one to four attributes with HASH, which are its partition key together, then up to four with RANGE, by which it is sorted.
    #[cfg_attr(feature = "schema", schemars(length(min = 1, max = 8)))]
    pub key_schema: Vec<KeySchemaElement>,
    /// Which attributes it holds.
    pub projection: Projection,
    /// Its own units a second, if the table is PROVISIONED and only then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub provisioned_throughput: Option<ProvisionedThroughput>,
    /// How these units follow the load.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_scaling: Option<AutoScaling>,
    /// The most that it may be asked for, if the table is PAY_PER_REQUEST and only then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_demand_throughput: Option<OnDemandThroughput>,
    /// Whether its own hottest and most throttled keys are counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub contributor_insights: Option<ContributorInsights>,
}

/// Which attributes an index holds, besides keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Projection {
    /// All, none, or those that are named.
    pub projection_type: ProjectionType,
    /// Those, with INCLUDE and only then.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(
        feature = "schema",
        schemars(length(min = 1, max = 20), inner(length(min = 1, max = 255)))
    )]
    pub non_key_attributes: Option<Vec<String>>,
}

/// What an index holds besides keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ProjectionType {
    /// All attributes.
    All,
    /// None.
    KeysOnly,
    /// Those that are named.
    Include,
}

impl From<AttributeType> for KeyType {
    fn from(of: AttributeType) -> Self {
        match of {
            AttributeType::S => Self::S,
            AttributeType::N => Self::N,
            AttributeType::B => Self::B,
        }
    }
}

impl From<KeyRole> for definition::KeyRole {
    fn from(role: KeyRole) -> Self {
        match role {
            KeyRole::Hash => Self::Hash,
            KeyRole::Range => Self::Range,
        }
    }
}

impl From<ProjectionType> for definition::ProjectionType {
    fn from(kind: ProjectionType) -> Self {
        match kind {
            ProjectionType::All => Self::All,
            ProjectionType::KeysOnly => Self::KeysOnly,
            ProjectionType::Include => Self::Include,
        }
    }
}
