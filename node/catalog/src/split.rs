//! What the catalog is asked to do with the ranges of partitions, and why it refuses.

use bytes::Bytes;
use stator_model::{Epoch, PartitionId};

/// What the catalog is asked to do with the range of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SplitCommand {
    /// Split a partition: see [`PlannedSplit`](crate::PlannedSplit).
    Begin {
        /// The partition.
        partition: PartitionId,
        /// Its epoch, as it was when this was decided.
        epoch: Epoch,
        /// The first location of the child.
        border: Bytes,
    },
    /// The leader of the new partition says that there is one.
    Done {
        /// The partition that was split.
        partition: PartitionId,
        /// Its epoch.
        epoch: Epoch,
    },
    /// Global indexes have all that the parent of this partition wrote before the split.
    Release {
        /// The child.
        partition: PartitionId,
    },
}

/// Why a command about ranges is refused. Nothing was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SplitRefusal {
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
    /// One thing at a time: the partition is being split, or its replicas are being changed.
    #[error("partition {partition} is being split, or its replicas are being changed: wait for it")]
    UnderWay {
        /// The partition.
        partition: PartitionId,
    },
    /// There is nothing to confirm.
    #[error("partition {partition} is not being split")]
    NoneUnderWay {
        /// The partition.
        partition: PartitionId,
    },
    /// The border does not lie inside of the range, or it would part an item collection from its local indexes.
    #[error(
        "partition {partition} cannot be split: it holds one item, or one item collection with local indexes"
    )]
    Border {
        /// The partition.
        partition: PartitionId,
    },
}
