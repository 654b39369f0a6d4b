//! Triggers as they are.

use std::fmt;

#[cfg(feature = "schema")]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_model::UnixMillis;

use super::TriggerSpec;

/// All triggers, in order of their names. A destination in Kinesis that a client has enabled is named `kinesis:TABLE`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
pub struct Triggers {
    /// The triggers.
    pub triggers: Vec<Trigger>,
}

/// A trigger as it is, without its secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Trigger {
    /// Its name.
    pub name: String,
    /// Its settings.
    pub spec: TriggerSpec,
    /// The object of Kubernetes that owns it.
    pub object: Option<String>,
    /// When it was released, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub released: Option<u64>,
    /// What it does.
    pub state: TriggerState,
    /// The age of the oldest record that waits.
    pub lag_millis: u64,
    /// Why it fails.
    pub last_error: Option<String>,
    /// Records that were deleted from the change log before it had read them, since it began.
    pub lost_records: u64,
    /// Records that it has given up, and that no destination for failures has. A replay keeps the count.
    #[serde(default)]
    pub discarded_records: u64,
    /// Those that it has handed to its destination for failures.
    #[serde(default)]
    pub diverted_records: u64,
    /// What went wrong last, also if it works again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<LastFailure>,
    /// Why it sends nothing although nothing fails, such as a table that does not exist yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting: Option<String>,
    /// How far its initial load is, while that runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load: Option<LoadProgress>,
}

/// What went wrong last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LastFailure {
    /// When, in milliseconds since 1970.
    pub at: u64,
    /// In which partition.
    pub partition: String,
    /// The first record that it was about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence_number: Option<String>,
    /// What.
    pub message: String,
}

impl fmt::Display for LastFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "at {} in {}", UnixMillis(self.at), self.partition)?;
        self.sequence_number.iter().try_for_each(|number| write!(f, ", record {number}"))?;
        write!(f, ": {}", self.message)
    }
}

/// How far an initial load is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct LoadProgress {
    /// Items that it has passed, about.
    pub items: u64,
    /// Partitions that have not sent all their items.
    pub partitions_left: u64,
}

/// The batches that a trigger has put into an object store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct FailedBatches {
    /// The oldest 1,000.
    pub batches: Vec<FailedBatch>,
    /// How many there are.
    pub total: u64,
}

/// One of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct FailedBatch {
    /// What names it.
    pub id: String,
    /// Its object in the store, which has the records and the last error.
    pub object: String,
    /// When its first change was made, in milliseconds since 1970. Absent for items of an initial load.
    pub first_change: Option<u64>,
    /// How many records it has. Absent if a release before feature level 15 has stored it.
    pub records: Option<u64>,
    /// Why it was given up. Likewise.
    pub cause: Option<String>,
}

/// What a trigger does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
pub enum TriggerState {
    /// It waits for its table or stream, or not all partitions work for it yet.
    Enabling,
    /// It delivers.
    Enabled,
    /// It is paused.
    Disabled,
    /// Its last call has failed, it has delivered nothing since it discarded records, or it cannot work.
    Failing,
}

/// How far the node that is asked has come with sending failed batches again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Resend {
    /// Whether it goes on.
    pub is_running: bool,
    /// Batches that the target has taken. They are deleted from the object store.
    pub sent: u64,
    /// Those that there were.
    pub total: u64,
    /// Why not all are sent: what was wrong with the first that stays.
    pub problem: Option<String>,
}
