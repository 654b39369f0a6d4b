//! What the catalog is asked to do with the replicas of partitions, and why it refuses.

use stator_model::{Epoch, NodeId, PartitionId};

use crate::NodeState;

/// What the catalog is asked to do with the replicas of a partition.
///
/// Each comes with the epoch of the partition that it was decided from. An epoch has one change at most, so
/// that a report about one that was given up is not taken for a report about the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaCommand {
    /// Add a replica, remove one, or have one take the place of another.
    ///
    /// While another change is under way this is refused, unless the replica that one adds is on a node that
    /// is LOST by now: then this takes its place.
    Change {
        /// The partition.
        partition: PartitionId,
        /// Its epoch.
        epoch: Epoch,
        /// The node that gets a replica.
        add: Option<NodeId>,
        /// The node that gives its replica up.
        remove: Option<NodeId>,
    },
    /// The leader of the partition says that the voters of its group are the partition's
    /// [`target`](crate::PartitionDescription::target), and that it has no other members. Old replicas on nodes
    /// that are LOST may be missing: they are never added again, and replaced next.
    Changed {
        /// The partition.
        partition: PartitionId,
        /// Its epoch.
        epoch: Epoch,
    },
    /// Go back to the replicas that there were. That is a change too: see
    /// [`ReplicaChange`](crate::ReplicaChange). Refused where it would bring back what is lost, unless the replica
    /// that is to take its place is on a node that is away.
    ///
    /// What [`due`](crate::Catalog::due) began it begins again once the group is back, if its reason is still
    /// there: set a node that is not to be drained ACTIVE first.
    Cancel {
        /// The partition.
        partition: PartitionId,
        /// Its epoch.
        epoch: Epoch,
    },
    /// Name a replica first: its node is where the leader would best be from now on. The leader goes there by
    /// itself. The members are the same, and so is the epoch. A pinned partition stays as it is.
    Prefer {
        /// The partition.
        partition: PartitionId,
        /// Its epoch.
        epoch: Epoch,
        /// The node that has the replica.
        node: NodeId,
    },
    /// The same for an operator, whose choice stays. Below its [level](crate::FeatureLevel::BALANCE) it is only preferred.
    Pin {
        /// The partition.
        partition: PartitionId,
        /// Its epoch.
        epoch: Epoch,
        /// The node that has the replica; `None` leaves the choice to the cluster again.
        node: Option<NodeId>,
    },
}

impl ReplicaCommand {
    /// Which partition it is about, and the epoch that it was decided from.
    pub const fn basis(self) -> (PartitionId, Epoch) {
        match self {
            Self::Change { partition, epoch, .. }
            | Self::Changed { partition, epoch }
            | Self::Cancel { partition, epoch }
            | Self::Pin { partition, epoch, .. }
            | Self::Prefer { partition, epoch, .. } => (partition, epoch),
        }
    }
}

/// Why a command about replicas is refused. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplicaRefusal {
    /// The partition was changed since: look again and decide again.
    #[error("partition {partition} is at epoch {current}, not {given}")]
    Stale {
        /// The partition.
        partition: PartitionId,
        /// The epoch that came with the command.
        given: Epoch,
        /// The one that there is.
        current: Epoch,
    },
    /// The partition had no leader yet that could change anything: wait until it is ready.
    #[error("partition {partition} is not ready yet")]
    NotReady {
        /// The partition.
        partition: PartitionId,
    },
    /// The partition's table is being deleted, and all replicas go with it.
    #[error("partition {partition} belongs to a table that is being deleted")]
    Deleting {
        /// The partition.
        partition: PartitionId,
    },
    /// One change at a time: wait for it, or cancel it. A split counts as one, and cannot be cancelled.
    #[error("the replicas of partition {partition} are being changed: wait for it, or cancel that")]
    UnderWay {
        /// The partition.
        partition: PartitionId,
    },
    /// There is nothing to confirm or to cancel.
    #[error("no change of the replicas of partition {partition} is under way")]
    NoneUnderWay {
        /// The partition.
        partition: PartitionId,
    },
    /// Nothing was asked for.
    #[error("name a node that gets a replica of partition {partition}, or one that gives it up")]
    Nothing {
        /// The partition.
        partition: PartitionId,
    },
    /// There is no such node, or not any more.
    #[error("there is no node {node}")]
    UnknownNode {
        /// The node.
        node: NodeId,
    },
    /// Only nodes that are ACTIVE get replicas.
    #[error("{node} is {} and gets no replicas", state.name())]
    NotActive {
        /// The node.
        node: NodeId,
        /// Where it is in its life.
        state: NodeState,
    },
    /// A node that is away gets none before it is back.
    #[error("{node} is away and gets no replicas until it is back")]
    Away {
        /// The node.
        node: NodeId,
    },
    /// A node has one replica of a partition at most, one that is about to go included.
    #[error("{node} has a replica of partition {partition} already")]
    AlreadyThere {
        /// The partition.
        partition: PartitionId,
        /// The node.
        node: NodeId,
    },
    /// The node has nothing to give up.
    #[error("{node} has no replica of partition {partition}")]
    NotThere {
        /// The partition.
        partition: PartitionId,
        /// The node.
        node: NodeId,
    },
    /// Too few replicas would be left: name a node that gets one too.
    #[error("partition {partition} would have {left} replicas and needs {least}: add one as well")]
    TooFew {
        /// The partition.
        partition: PartitionId,
        /// How many would be left.
        left: usize,
        /// How many have to be: three, or as many as there are.
        least: usize,
    },
    /// The change takes a replica away whose data is gone: there is nothing to go back to.
    #[error("the change replaces what partition {partition} had on {node}, which is lost")]
    ReplacesLost {
        /// The partition.
        partition: PartitionId,
        /// The node that is lost.
        node: NodeId,
    },
    /// All ids of replicas of the partition are spent.
    #[error("no id is left for a replica of partition {partition}")]
    IdsSpent {
        /// The partition.
        partition: PartitionId,
    },
}
