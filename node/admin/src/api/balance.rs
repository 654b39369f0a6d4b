//! How bytes and load are spread, and what is to move.

use serde::{Deserialize, Serialize};
use stator_model::{NodeId, PartitionId};

use super::Id;

/// The last plan of the leader of the catalog. It counts the partitions that are large or busy; all others are spread by their number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Balance {
    /// Whether an operator has paused balancing.
    pub is_paused: bool,
    /// Whether moves wait until lost, absent or draining nodes are replaced.
    pub waits_for_repairs: bool,
    /// The nodes that are ACTIVE and have answered, as they are once the moves are done that have begun.
    pub nodes: Vec<NodeBurden>,
    /// The next moves, up to 200.
    pub moves: Vec<PlannedMove>,
}

/// What a node has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct NodeBurden {
    /// The node.
    pub node: Id<NodeId>,
    /// Bytes of items.
    pub bytes: u64,
    /// The size of its disk.
    pub disk_bytes: u64,
    /// Read units a second. A write unit counts once at each replica, and twice at the leader.
    pub load: u64,
    /// Whether its disk has room for more replicas.
    pub has_room: bool,
}

/// A leader or a replica that is to move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct PlannedMove {
    /// The partition.
    pub partition: Id<PartitionId>,
    /// Whether only its leadership moves.
    pub is_leader: bool,
    /// The node that gives it up.
    pub from: Id<NodeId>,
    /// The node that gets it.
    pub to: Id<NodeId>,
    /// What is copied for it.
    pub bytes: u64,
    /// Why, in words.
    pub reason: String,
}
