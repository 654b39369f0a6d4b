//! What the table files of nodes hold.

use serde::{Deserialize, Serialize};
use stator_model::NodeId;

use super::Id;

/// The stores of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Storage {
    /// All nodes that are not lost, in order of their names.
    pub nodes: Vec<NodeStorage>,
}

/// That of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeStorage {
    /// The node.
    pub node: Id<NodeId>,
    /// Its name.
    pub name: String,
    /// `null` if the node does not answer.
    pub store: Option<StoreUsage>,
}

/// Bytes are estimates from samples, and up to a minute old. A node that keeps its data in memory has none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct StoreUsage {
    /// The number of the node's start. A restart forgets a request to compact.
    pub start: u32,
    /// Bytes of what can be read.
    pub live_bytes: u64,
    /// Bytes of what is deleted or replaced, also of tables and replicas that are gone.
    pub dead_bytes: u64,
    /// The 1,000 largest tables, each with its indexes and its stream. Only one if that was asked for.
    pub tables: Vec<TableUsage>,
}

/// What a node has of one table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct TableUsage {
    /// Its name.
    pub name: String,
    /// Bytes of what can be read.
    pub live_bytes: u64,
    /// Bytes of what is deleted or replaced.
    pub dead_bytes: u64,
    /// Whether a keyspace that holds a part of it is being compacted, or is about to be.
    pub is_compacting: bool,
    /// How far the merges in those keyspaces are, in percent; `null` if none runs. A compaction takes several.
    pub merged_percent: Option<u64>,
    /// What has prevented a compaction in the last minute.
    pub problem: Option<String>,
}
