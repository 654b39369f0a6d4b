//! The hottest keys of a table and of its global indexes.

use serde::{Deserialize, Serialize};

/// What all nodes have counted in the last 60 to 75 seconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HotKeys {
    /// The table.
    pub table: String,
    /// The table and its indexes, as far as their keys are counted.
    pub counted: Vec<KeyRankings>,
    /// The names of the nodes whose counts are missing, because they have not answered.
    pub missing_nodes: Vec<String>,
}

/// Up to 25 keys in each list, the hottest first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct KeyRankings {
    /// The global index; `null` for the table.
    pub index: Option<String>,
    /// Partition keys by read units + 3 × write units.
    pub accessed_partition_keys: Vec<HotKey>,
    /// Whole keys likewise; empty without a sort key. A Query counts only for its partition key.
    pub accessed_keys: Vec<HotKey>,
    /// Partition keys by throttled reads and writes.
    pub throttled_partition_keys: Vec<HotKey>,
    /// Whole keys likewise.
    pub throttled_keys: Vec<HotKey>,
}

/// A key with its units, or with its throttles. Neither number is ever too high.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct HotKey {
    /// The values of its attributes, in the order of the key schema; a binary in Base64.
    pub values: Vec<String>,
    /// Whether these are only the beginning of a long key.
    pub is_truncated: bool,
    /// Of reads.
    pub reads: f64,
    /// Of writes.
    pub writes: f64,
}
