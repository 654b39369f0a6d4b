//! What an operator has a cluster do.

use serde::{Deserialize, Serialize};
use stator_model::{NodeId, PartitionId};

use super::{Id, NodeState, Throughput};

/// A command, in JSON an object with one field that says which: `{"remove": {"node": "n3", "generation": 7}}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum Command {
    /// Put a node into another state: drain it, take that back, or declare it lost.
    SetState(SetState),
    /// Declare a node lost, but only if each of its groups has a healthy majority elsewhere, and no other node is being replaced. It needs
    /// feature level 14.
    Replace(Replace),
    /// Forget a node that is drained or lost and holds nothing.
    Remove(Remove),
    /// Move a replica of a partition from one node to another.
    Move(Move),
    /// Give a change of a partition's replicas up.
    Cancel(Cancel),
    /// Have another replica lead a partition, now. After a while the one leads that is preferred.
    Lead(Lead),
    /// Prefer another replica of a partition as its leader. It will lead before long, whenever it can. From feature level 14 on this pins it:
    /// balancing moves neither that replica nor the leadership.
    Prefer(Prefer),
    /// Leave the leader of a partition to balancing again.
    Unpin(Unpin),
    /// Pause balancing (`true`), or resume it. Repairs go on, and so do moves that have begun.
    PauseBalance(bool),
    /// Accept the step of the clocks that is held, if one is.
    AcceptClock,
    /// Split a partition in two, each with half of its bytes. They share its nodes at first, and are moved like any others.
    Split(Split),
    /// Let nodes write what is newer. There is no way back.
    RaiseLevel(RaiseLevel),
    /// Enforce these limits of throughput.
    SetThroughput(Throughput),
}

/// See [`Command::SetState`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SetState {
    /// The node.
    pub node: Id<NodeId>,
    /// Its generation.
    pub generation: u64,
    /// Its state from now on.
    pub state: NodeState,
}

/// See [`Command::Replace`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Replace {
    /// The node.
    pub node: Id<NodeId>,
    /// Its generation.
    pub generation: u64,
}

/// See [`Command::Remove`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Remove {
    /// The node.
    pub node: Id<NodeId>,
    /// Its generation.
    pub generation: u64,
}

/// See [`Command::Move`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Move {
    /// The partition.
    pub partition: Id<PartitionId>,
    /// Its epoch.
    pub epoch: u64,
    /// The node that gives its replica up.
    pub from: Id<NodeId>,
    /// The node that gets one.
    pub to: Id<NodeId>,
}

/// See [`Command::Cancel`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Cancel {
    /// The partition.
    pub partition: Id<PartitionId>,
    /// Its epoch.
    pub epoch: u64,
}

/// See [`Command::Lead`]. Leaders come and go by themselves, so there is no epoch to name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Lead {
    /// The partition; `p0` is the catalog.
    pub partition: Id<PartitionId>,
    /// The node whose replica is to lead.
    pub to: Id<NodeId>,
}

/// See [`Command::Prefer`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Prefer {
    /// The partition.
    pub partition: Id<PartitionId>,
    /// Its epoch.
    pub epoch: u64,
    /// The node whose replica is to lead.
    pub node: Id<NodeId>,
}

/// See [`Command::Unpin`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Unpin {
    /// The partition.
    pub partition: Id<PartitionId>,
    /// Its epoch.
    pub epoch: u64,
}

/// See [`Command::Split`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Split {
    /// The partition.
    pub partition: Id<PartitionId>,
    /// Its epoch.
    pub epoch: u64,
}

/// See [`Command::RaiseLevel`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RaiseLevel {
    /// The present level.
    pub from: u32,
    /// The level from now on.
    pub to: u32,
}
