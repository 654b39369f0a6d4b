//! The background tasks of nodes.

use serde::{Deserialize, Serialize};
use stator_model::NodeId;

use super::Id;

/// The tasks of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Tasks {
    /// All nodes, in order of their names.
    pub nodes: Vec<NodeTasks>,
}

/// The tasks of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeTasks {
    /// The node.
    pub node: Id<NodeId>,
    /// Its name.
    pub name: String,
    /// Up to 1,000, those that fail first. `null` if the node does not answer, or the feature level is below 14.
    pub tasks: Option<Vec<Task>>,
    /// Whether it has more.
    pub more: bool,
}

/// A task that runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Task {
    /// What it does, such as `feed` or `upload`.
    pub kind: String,
    /// What it is about, such as a table and a partition; empty if it is about the whole node or cluster.
    pub subject: String,
    /// How much it has done since it began on this node. The unit depends on its kind.
    pub done: u64,
    /// How much there is to do, if that is known.
    pub total: Option<u64>,
    /// The age of the oldest change that it is working on.
    pub lag_millis: u64,
    /// Its failures since its last success.
    pub failures: u64,
    /// The last of them.
    pub last_error: Option<String>,
}
