//! The fields of a `Table` about its archive: from where it is restored, and to when it can be.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The condition of a table with point-in-time recovery that says whether its changes reach the object store.
pub const BACKUPS_HEALTHY: &str = "BackupsHealthy";

/// Another object of the same namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Reference {
    /// Its name.
    #[schemars(length(max = 253), regex(pattern = r"^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$"))]
    pub name: String,
}

/// The source of a table's first items: exactly one of the fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoreFrom {
    /// A Backup object.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup_ref: Option<Reference>,
    /// A table of this database that has point-in-time recovery.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub point_in_time: Option<PointInTime>,
    /// A table in an object store. It may be deleted, or of another cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object_store: Option<StoredTable>,
}

/// A table as it was at a second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PointInTime {
    /// The name of the table.
    #[schemars(length(min = 3, max = 255), regex(pattern = r"^[a-zA-Z0-9_.-]+$"))]
    pub table_name: String,
    /// The second, such as `"2026-11-20T10:00:00Z"`; the latest if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 40), extend("format" = "date-time"))]
    pub restore_date_time: Option<String>,
}

/// A table in an object store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredTable {
    /// The name of the ObjectStore; `default` if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63))]
    pub name: Option<String>,
    /// The id of the cluster that had the table, as in `status.cluster` of its NodePool.
    #[schemars(length(max = 32), regex(pattern = r"^[0-9a-f]{32}$"))]
    pub cluster: String,
    /// The table, and the second.
    #[serde(flatten)]
    pub at: PointInTime,
    /// The id of a backup of the table, in place of `restoreDateTime`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 23), regex(pattern = r"^[0-9]{14}-[0-9a-f]{8}$"))]
    pub backup_id: Option<String>,
}

/// To which seconds a table can be restored.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecoveryStatus {
    /// The earliest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub earliest_restorable_date_time: Option<Time>,
    /// The latest, updated every few minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latest_restorable_date_time: Option<Time>,
    /// The last time of which the archive lacks changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_gap: Option<GapStatus>,
    /// All partitions of the table were found equal to the archive at this time, or later.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_proved_date_time: Option<Time>,
}

/// A time to which a table cannot be restored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct GapStatus {
    /// Its beginning.
    pub from: Time,
    /// Its end.
    pub to: Time,
}

/// The restore that fills a table, or has filled it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoreStatus {
    /// The table whose items these were.
    pub source_table_name: String,
    /// The id of the cluster that had it.
    pub source_cluster: String,
    /// The id of the backup, if the source is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source_backup_id: Option<String>,
    /// The second up to which the table has all changes of the source.
    pub restore_date_time: Time,
    /// Whether items are still being restored.
    pub restore_in_progress: bool,
    /// About how many items there will be. `itemCount` says how many there are.
    pub expected_item_count: i64,
    /// How many items the table had when this object first found the restore complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restored_item_count: Option<i64>,
    /// How many partitions still lack items.
    pub partitions_left: i64,
}
