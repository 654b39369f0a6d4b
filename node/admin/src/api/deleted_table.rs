//! Deleted tables that are kept for their streams.

use serde::{Deserialize, Serialize};

/// A page of them, in the order of their ids.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DeletedTables {
    /// The tables.
    pub tables: Vec<DeletedTable>,
    /// Whether more follow the last one.
    pub more: bool,
}

/// One of them. Moments are Unix milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct DeletedTable {
    /// Its `TableId`.
    pub id: String,
    /// The name that it had.
    pub name: String,
    /// When it was deleted.
    pub deleted: u64,
    /// When its records and its data keys are destroyed.
    pub expires: u64,
    /// The ARNs of its streams that can be read.
    pub streams: Vec<String>,
}
