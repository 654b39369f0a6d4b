//! A scrub that an operator has asked for.

use serde::{Deserialize, Serialize};
use stator_model::NodeId;

use super::Id;

/// The last such scrub of each node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Scrub {
    /// All nodes that are not lost, in order of their names.
    pub nodes: Vec<NodeScrub>,
}

/// That of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeScrub {
    /// The node.
    pub node: Id<NodeId>,
    /// Its name.
    pub name: String,
    /// `null` if the node does not answer, or was not asked since it started.
    pub progress: Option<ScrubProgress>,
}

/// How far a node is. It reads its own files, and compares the replicas of the partitions that it leads with each other
/// and with the archive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ScrubProgress {
    /// Whether it goes on.
    pub is_running: bool,
    /// Files and partitions that it has been through.
    pub done: u64,
    /// All of them.
    pub total: u64,
    /// Damage that it has found and handed to the repair; the first hundred cases.
    pub found: Vec<String>,
    /// What it could not check or decide; likewise.
    pub problems: Vec<String>,
}
