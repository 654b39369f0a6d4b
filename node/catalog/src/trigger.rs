//! Commands about triggers and destinations in Kinesis, and why they are refused.

use std::sync::Arc;

use stator_model::trigger::{Precision, TRIGGERS, Trigger};
use stator_model::{DescriptionVersion, PartitionId, TableId};

use crate::decide::WAITING;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TriggerCommand {
    /// The table of this name is to have this trigger. The catalog chooses its versions, and how far its load is.
    Put {
        /// The table.
        table: String,
        /// The trigger. Its `start` counts only if it is new, or is to be replayed.
        trigger: Box<Trigger>,
        /// `since` and `spec` of the trigger that this was decided from; `None` if there was none.
        from: Option<(DescriptionVersion, String)>,
        /// Whether it is to begin again.
        replays: bool,
    },
    /// No table is to have a trigger of this name.
    Delete(String),
    /// A trigger has loaded all items of its table or, if that is deleted, delivered all its changes.
    Finish {
        /// The table.
        table: TableId,
        /// The trigger as it was seen.
        trigger: Arc<Trigger>,
        /// The partitions that have reported it, in the order of their ranges.
        partitions: Vec<PartitionId>,
    },
    /// Something about a destination in Kinesis.
    Kinesis {
        /// The table.
        table: String,
        /// The ARN of the stream.
        stream: String,
        /// What.
        change: KinesisChange,
    },
}

/// What a client asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KinesisChange {
    /// To enable it.
    Enable {
        /// `None` if it names none.
        precision: Option<Precision>,
        /// Why the stream cannot be used, if it cannot.
        problem: Option<String>,
    },
    /// To give it another precision.
    Update(Precision),
    /// To disable it.
    Disable,
}

/// Why a [`TriggerCommand`] is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TriggerRefusal {
    /// The trigger is not the one that the command was decided from.
    #[error("the trigger was changed meanwhile")]
    Stale,
    /// Its position would mean nothing there.
    #[error(
        "the trigger follows the table {0:?}: delete it first, or give the new one another name"
    )]
    OtherTable(String),
    /// A trigger gets what the stream shows.
    #[error("the table {0:?} has no stream: enable one, with the images that the target needs")]
    NoStream(String),
    /// The table has as many as it may.
    #[error("a table has {TRIGGERS} triggers at most")]
    TooMany,
    /// As many triggers wait as may.
    #[error("{WAITING} triggers wait for their tables: delete some of them")]
    TooManyWait,
    /// Another destination is live, or this one.
    #[error("the table has a destination in Kinesis already")]
    Live,
    /// The destination is not ACTIVE.
    #[error("the destination is not active")]
    NotActive,
    /// The table never had it.
    #[error("there is no such destination")]
    NoDestination,
    /// An update would change nothing.
    #[error("the destination has this precision already")]
    SamePrecision,
}
