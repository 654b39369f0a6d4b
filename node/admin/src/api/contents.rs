//! What an object store has of each cluster, and the restore of a table from there. Moments are milliseconds since 1970,
//! and instants are timestamps of writes: 65,536 for each millisecond.

use serde::{Deserialize, Serialize};
use stator_model::Timestamp;

use super::{Backup, Period};

/// The clusters that have written to a store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Clusters {
    /// Their ids, in order.
    pub clusters: Vec<String>,
}

/// What a store has of one cluster. All of it was just verified, by the bucket alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Contents {
    /// The id of the cluster.
    pub cluster: String,
    /// What it had last. Only in the first page, and only from feature level 12 on.
    pub inventory: Option<Inventory>,
    /// Its tables, also deleted ones, in order of their names.
    pub tables: Vec<ArchivedTable>,
    /// Its backups, the oldest first.
    pub backups: Vec<Backup>,
    /// What the next page is `after`; `null` in the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// What a cluster had, archived or not.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Inventory {
    /// Its tables, in order of their names.
    pub tables: Vec<InventoryTable>,
    /// The names of its access keys and roles.
    pub access_keys: Vec<String>,
    /// The regions of its remote clusters.
    pub regions: Vec<String>,
    /// Whether its nodes encrypted their disks.
    #[serde(default)]
    pub is_encrypted: bool,
    /// The times that its timestamps cannot tell apart, for its clocks made a step.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unclear: Vec<Period>,
}

impl Period {
    /// Whether the state at the beginning of a millisecond is unclear, if that of this period is.
    pub const fn blurs(&self, moment: u64) -> bool {
        self.from < moment && moment <= self.to
    }
}

/// A table that a cluster had.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct InventoryTable {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// Whether it had point-in-time recovery.
    pub has_recovery: bool,
    /// The names of its triggers, and the ARNs of its live destinations in Kinesis.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subscribers: Vec<String>,
}

/// The archive of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct ArchivedTable {
    /// Its name.
    pub name: String,
    /// Its id. Tables that were deleted may have had the same name.
    pub id: String,
    /// When it was made; 0 if its description cannot be read.
    pub created: u64,
    /// Whether it had point-in-time recovery when it was archived last.
    pub has_recovery: bool,
    /// The instants that can be restored, in order.
    pub restorable: Vec<Instants>,
    /// If its latest state can be restored: up to when all its partitions have their changes then.
    pub latest: Option<u64>,
    /// Up to when any of its partitions has its changes.
    pub last_change: Option<u64>,
    /// The first object that is damaged or missing, or why nothing can be read.
    pub problem: Option<String>,
    /// The names of its triggers, and the ARNs of its live destinations in Kinesis.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subscribers: Vec<String>,
}

impl ArchivedTable {
    /// Whether an instant can be restored.
    pub fn has(&self, instant: u64) -> bool {
        self.restorable.iter().any(|it| (it.from..=it.to).contains(&instant))
    }
}

/// Two instants, and all between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Instants {
    /// The first.
    pub from: u64,
    /// The last.
    pub to: u64,
}

impl Instants {
    /// The moment in which an instant lies.
    pub const fn moment(instant: u64) -> u64 {
        Timestamp::from_bits(instant).millis().0
    }
}

/// One step of bringing a table of a lost cluster back, under its name and with its settings. Each step may be repeated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RestoreArchived {
    /// The object store.
    pub object_store: String,
    /// The cluster that had the table.
    pub cluster: String,
    /// Its id there.
    pub table_id: String,
    /// Which of its states.
    pub state: ArchivedState,
    /// What is to be done.
    pub step: RestoreStep,
}

/// A step of a restore would be taken.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RestoreCheck {
    /// What the table would lose in this cluster.
    pub warnings: Vec<String>,
}

/// A state of an archived table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum ArchivedState {
    /// That at this instant. Tables that are restored to the same one have each transaction whole or not at all.
    Instant(u64),
    /// All that the archive has of each partition.
    Latest,
    /// That of the backup with this id.
    Backup(String),
}

/// The steps, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum RestoreStep {
    /// Makes the table and begins to fill it. Refused if another table has its name.
    Begin,
    /// Enables its stream and its recovery, once it is ACTIVE. They would else record the restore itself.
    Finish,
    /// Enables its time to live.
    ReleaseExpiry,
}
