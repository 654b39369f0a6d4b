//! `GlobalTable`: the regions that have a replica of a table.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Reference;
use super::crd::{Column, Rule};
use super::remote_cluster::REGION;

/// The table, and its regions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "GlobalTable",
    doc = "The regions that have a replica of a table. The same object is valid in each of them. If it is deleted, the replicas stay.",
    namespaced,
    status = "GlobalTableStatus",
    shortname = "sgt",
    category = "stator",
    derive = "PartialEq"
)]
pub struct GlobalTableSpec {
    /// The Table in this namespace. Cannot be changed.
    pub table_ref: Reference,
    /// EVENTUAL, also if absent. STRONG is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub consistency_mode: Option<ConsistencyMode>,
    /// The regions, this one included. Each other one needs a RemoteCluster. An empty table waits until the first region adds it.
    #[schemars(length(min = 1, max = 32))]
    pub replicas: Vec<ReplicaSpec>,
    /// What happens to the table in a region that is taken out of replicas; Detach if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replica_deletion_policy: Option<ReplicaDeletionPolicy>,
}

/// A region that is to have a replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaSpec {
    /// Its name.
    #[schemars(length(max = 32), regex(pattern = REGION))]
    pub region_name: String,
}

/// What a read in one region sees of the writes in another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum ConsistencyMode {
    /// It sees them a moment later.
    Eventual,
    /// A rule refuses it, and gives the reason.
    Strong,
}

/// What happens to the table in a region that is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ReplicaDeletionPolicy {
    /// It stays with its items, as a table of one region.
    Detach,
    /// It is deleted, unless it is protected or has a Table object there.
    Delete,
}

/// How a global table is, as this region sees it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GlobalTableStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The regions that this object has listed and not yet removed. It never removes others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub listed_regions: Vec<String>,
    /// How many replicas are ACTIVE and have no problem.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub healthy_replicas: Option<i64>,
    /// The longest lag of a replica.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag_seconds: Option<i64>,
    /// The replica in this region, then the others, also those that the object does not list.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replicas: Vec<ReplicaState>,
    /// How the object is: Ready, Reconciling and Stalled.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// How a replica is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaState {
    /// The name of its region.
    pub region_name: String,
    /// CREATING, CREATION_FAILED, ACTIVE or DELETING.
    pub replica_status: String,
    /// For how long the oldest write of this region has waited for it: 0 below 5 seconds, and renewed when it has doubled or halved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag_seconds: Option<i64>,
    /// Bytes of the changes that wait for it: 0 while the lag is, and renewed likewise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pending_bytes: Option<i64>,
    /// What is wrong with it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str = "Nothing: the replicas stay.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Table", "string", ".spec.tableRef.name"),
    Column::new("Healthy", "integer", ".status.healthyReplicas"),
    Column::new("Lag", "integer", ".status.lagSeconds"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::new("Regions", "string", ".status.listedRegions").wide(),
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec.consistencyMode",
        rule: "!has(self.spec.consistencyMode) || self.spec.consistencyMode != 'STRONG'",
        message: "STRONG is not supported, because a write never waits for another region: use EVENTUAL, and send strong reads \
                  to the region that has written",
    },
    Rule {
        field: ".spec.tableRef",
        rule: "self.spec.tableRef == oldSelf.spec.tableRef",
        message: "tableRef cannot be changed: make another GlobalTable",
    },
    // The list is no map of Kubernetes, because its order matters.
    Rule {
        field: ".spec.replicas",
        rule: "self.spec.replicas.all(r, self.spec.replicas.exists_one(o, o.regionName == r.regionName))",
        message: "each region is listed once",
    },
];
