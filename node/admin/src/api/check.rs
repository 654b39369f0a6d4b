//! The check of an archive, step by step. All steps of one check go to the same node, which remembers what is damaged.

use serde::{Deserialize, Serialize};

use super::{Difference, Period};

/// One step of a check. It reads objects of one table for some seconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CheckArchive {
    /// The cluster that wrote the archive; this one if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The name of the tables that are checked; all are if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table: Option<String>,
    /// The `position` of the last answer; absent in the first step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<CheckPosition>,
}

/// How far a check is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CheckPosition {
    /// The name of the table.
    pub table: String,
    /// Its id. Tables that were deleted may have had the same name.
    pub table_id: String,
    /// The last object that was read; `null` if the table is done.
    pub object: Option<String>,
}

/// What a step has found.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Checked {
    /// How far the check is now; `null` if nothing was left to read.
    pub position: Option<CheckPosition>,
    /// Objects that were read.
    pub objects: u64,
    /// Their bytes.
    pub bytes: u64,
    /// One text for each object that is damaged or missing, with its name.
    pub unreadable: Vec<String>,
    /// Once the table is done: the times in which each second can be restored.
    pub restorable: Vec<Period>,
    /// Then also: the backups of the table that the cluster has in this store, and its window of recovery.
    #[serde(default)]
    pub promises: Vec<Promise>,
    /// Then also: what a proof has found, until an operator releases it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
}

/// A backup or a window of recovery, compared with the bucket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Promise {
    /// The id of the backup; `null` for the window.
    pub backup: Option<String>,
    /// Why it cannot be restored; `null` if it can.
    pub problem: Option<String>,
}
