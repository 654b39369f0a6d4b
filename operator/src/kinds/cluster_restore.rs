//! `ClusterRestore`: brings the tables of a lost cluster back.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_model::DEFAULT_STORE;

use super::Reference;
use super::crd::{Column, Rule};

/// Which tables come back, and with which state.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, CustomResource,
)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "ClusterRestore",
    doc = "Restores the tables of another cluster into the database of its namespace, once, at one instant and with whole transactions.",
    namespaced,
    status = "ClusterRestoreStatus",
    shortname = "scr",
    category = "stator",
    derive = "PartialEq"
)]
pub struct ClusterRestoreSpec {
    /// The id of the cluster that had the tables. If absent, the conditions list the ids in the store.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32), regex(pattern = r"^[0-9a-f]{32}$"))]
    pub cluster: Option<String>,
    /// The ObjectStore with its archive; `default` if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object_store_ref: Option<Reference>,
    /// The names of the tables, which may be deleted ones; all others if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 2500), inner(length(min = 3, max = 255)))]
    pub tables: Option<Vec<String>>,
    /// If true, the status shows the plan and the backups of the cluster, and nothing is restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
    /// Restores the tables that there were at this second, as they were then. The last common instant if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 40), extend("format" = "date-time"))]
    pub restore_date_time: Option<String>,
    /// If true, each table gets all that the archive has of it. The last transactions may be incomplete.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latest: Option<bool>,
    /// Accepts a common instant that gives up more than a minute or that a table lacks, and that some tables do not come back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accept_loss: Option<bool>,
    /// No item of a restored table expires until this is true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release_expiry: Option<bool>,
}

impl ClusterRestoreSpec {
    /// The name of the object store.
    pub fn store(&self) -> &str {
        self.object_store_ref.as_ref().map_or(DEFAULT_STORE, |it| &it.name)
    }
}

/// The plan, and how far it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClusterRestoreStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The id of the cluster that gets the tables. Once it is set, the restore has begun, and its plan is fixed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target_cluster: Option<String>,
    /// The second of the common instant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore_date_time: Option<Time>,
    /// How many tables are back, such as `12/30`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<String>,
    /// The tables that come back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tables: Vec<RestoredTable>,
    /// Those that do not.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_tables: Vec<LostTable>,
    /// What limits the instant, and what else does not come back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// In a dry run: the newest 1,000 backups of the chosen tables.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub backups: Vec<StoredBackup>,
    /// How the object is: Ready, Reconciling and Stalled.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// A table that comes back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestoredTable {
    /// Its name.
    pub table_name: String,
    /// Its id in the lost cluster.
    pub table_id: String,
    /// The second up to which it has all changes.
    pub restore_date_time: Time,
    /// The exact timestamp, if it is restored to an instant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instant: Option<String>,
    /// The backup, if it is restored from one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backup_id: Option<String>,
    /// How far it is.
    pub phase: RestorePhase,
    /// How many items it has got.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub item_count: Option<i64>,
    /// What is in its way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// How far a table is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum RestorePhase {
    /// It is not created yet.
    Pending,
    /// It gets its items.
    Filling,
    /// It gets its stream and its recovery.
    Finishing,
    /// It serves, and its items do not expire.
    Restored,
    /// It has its time to live, too.
    Released,
}

impl RestorePhase {
    /// Whether the table is back.
    pub const fn is_back(self) -> bool {
        matches!(self, Self::Restored | Self::Released)
    }
}

/// A table that does not come back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LostTable {
    /// Its name.
    pub table_name: String,
    /// Why.
    pub problem: String,
}

/// A backup in an object store.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StoredBackup {
    /// Its id, for `restoreFrom.objectStore` of a Table.
    pub backup_id: String,
    /// Its name.
    pub backup_name: String,
    /// The name of its table.
    pub table_name: String,
    /// When it was taken.
    pub backup_creation_date_time: Time,
    /// AVAILABLE if it can be restored.
    pub backup_status: String,
    /// About how many items it has.
    pub item_count: i64,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str = "Nothing: restored tables stay.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Tables", "string", ".status.progress"),
    Column::new("Instant", "string", ".status.restoreDateTime"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec",
        rule: "!has(oldSelf.status) || !has(oldSelf.status.targetCluster) || (\
               has(self.spec.cluster) && self.spec.cluster == oldSelf.spec.cluster && \
               has(self.spec.objectStoreRef) == has(oldSelf.spec.objectStoreRef) && \
               (!has(self.spec.objectStoreRef) || self.spec.objectStoreRef == oldSelf.spec.objectStoreRef) && \
               has(self.spec.tables) == has(oldSelf.spec.tables) && (!has(self.spec.tables) || self.spec.tables == oldSelf.spec.tables) && \
               has(self.spec.restoreDateTime) == has(oldSelf.spec.restoreDateTime) && \
               (!has(self.spec.restoreDateTime) || self.spec.restoreDateTime == oldSelf.spec.restoreDateTime) && \
               (has(self.spec.latest) && self.spec.latest) == (has(oldSelf.spec.latest) && oldSelf.spec.latest) && \
               !self.spec.?dryRun.orValue(false))",
        message: "the restore has begun, and only acceptLoss and releaseExpiry can be changed: make another ClusterRestore",
    },
    Rule {
        field: ".spec.releaseExpiry",
        rule: "!has(oldSelf.status) || !has(oldSelf.status.targetCluster) || \
               self.spec.?releaseExpiry.orValue(false) || !oldSelf.spec.?releaseExpiry.orValue(false)",
        message: "releaseExpiry cannot be taken back: disable the time to live of each table",
    },
];
