//! `Table`: a table of the cluster that its namespace has.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_admin::TableSpec;

use super::crd::{Column, Rule};
use super::{RecoveryStatus, RestoreFrom, RestoreStatus, SCALING_ACTIVE, ScaledTable};

/// A table, with the fields of the AWS controllers for Kubernetes (ACK), and what happens to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "Table",
    doc = "A DynamoDB-compatible table. If its namespace has no NodePool, one is created.",
    namespaced,
    status = "TableObjectStatus",
    shortname = "stb",
    category = "stator",
    derive = "PartialEq"
)]
pub struct TableObjectSpec {
    /// The table.
    #[serde(flatten)]
    pub table: TableSpec,
    /// From where the table gets its first items: one of three sources, with the same key. A table that exists is taken over only if it
    /// came from that source. Can be removed, but not changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore_from: Option<RestoreFrom>,
    /// What happens to the table when this object is deleted; Retain if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deletion_policy: Option<DeletionPolicy>,
}

/// What happens to a table whose object is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeletionPolicy {
    /// It continues to serve. A new object for the same table takes it over.
    #[default]
    Retain,
    /// It is deleted with all its items.
    Delete,
    /// It is deleted once a Backup of it is available.
    BackupThenDelete,
}

/// How a table is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TableObjectStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The generation of the object that the nodes have accepted. Absent while that is uncertain, for example because no node answers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_generation: Option<i64>,
    /// The status of the table, as in DescribeTable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table_status: Option<String>,
    /// The table's ARN.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table_arn: Option<String>,
    /// How many items it has, updated from time to time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub item_count: Option<i64>,
    /// Their size in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table_size_bytes: Option<i64>,
    /// Its partitions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partitions: Option<Partitions>,
    /// Its global secondary indexes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub global_secondary_indexes: Vec<IndexStatus>,
    /// Its vector indexes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub vector_indexes: Vec<IndexStatus>,
    /// To which seconds it can be restored, with point-in-time recovery.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub continuous_backups: Option<RecoveryStatus>,
    /// The restore that fills it, or has filled it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restore_summary: Option<RestoreStatus>,
    /// The URL for clients in this Kubernetes cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// What auto-scaling has decided.
    #[serde(flatten)]
    pub scaled: ScaledTable,
    /// How the object is: Ready, Reconciling and Stalled; with autoScaling also ScalingActive, with point-in-time recovery BackupsHealthy.
    /// PolicyWarning is there while its policies have warnings.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

impl Table {
    /// Whether it asks for auto-scaling, or its status still shows some.
    pub fn is_scaled(&self) -> bool {
        let spec = &self.spec.table;
        spec.auto_scaling.is_some()
            || spec.global_secondary_indexes.iter().any(|index| index.auto_scaling.is_some())
            || self.status.as_ref().is_some_and(|it| it.scaled != ScaledTable::default())
    }
}

impl TableObjectStatus {
    /// The part that the controller of tables writes.
    #[must_use]
    pub fn without_scaling(mut self) -> Self {
        self.conditions.retain(|condition| condition.type_ != SCALING_ACTIVE);
        Self { scaled: ScaledTable::default(), ..self }
    }
}

/// A global secondary index of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IndexStatus {
    /// Its name.
    pub index_name: String,
    /// CREATING, or ACTIVE once it can be read.
    pub index_status: String,
    /// How many partitions of the table may have items that it still lacks.
    pub partitions_left: i64,
}

/// Partitions of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Partitions {
    /// How many there are.
    pub count: i64,
    /// How many of them have no leader now.
    pub without_leader: i64,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str =
    "Nothing, unless `deletionPolicy` says so: the table stays for the next object.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Status", "string", ".status.tableStatus"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::new("Items", "integer", ".status.itemCount").wide(),
    Column::MESSAGE,
];

/// What the API server refuses: the rules of [`TableSpec::validate`] that concern several fields.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec",
        rule: "has(self.spec.tableName) || self.metadata.name.size() >= 3",
        message: "a table's name has 3 to 255 characters: give spec.tableName, or a longer metadata.name",
    },
    Rule {
        field: ".spec.tableName",
        rule: "(has(self.spec.tableName) ? self.spec.tableName : self.metadata.name) == \
               (has(oldSelf.spec.tableName) ? oldSelf.spec.tableName : oldSelf.metadata.name)",
        message: "tableName cannot be changed: make another Table",
    },
    Rule {
        field: ".spec.restoreFrom",
        rule: "!has(self.spec.restoreFrom) || \
               (has(oldSelf.spec.restoreFrom) && self.spec.restoreFrom == oldSelf.spec.restoreFrom)",
        message: "restoreFrom cannot be changed: make another Table",
    },
    Rule {
        field: ".spec.restoreFrom",
        rule: "!has(self.spec.restoreFrom) || [has(self.spec.restoreFrom.backupRef), \
               has(self.spec.restoreFrom.pointInTime), has(self.spec.restoreFrom.objectStore)].exists_one(it, it)",
        message: "give one of backupRef, pointInTime and objectStore",
    },
    Rule {
        field: ".spec.restoreFrom",
        rule: "!has(self.spec.restoreFrom) || !has(self.spec.restoreFrom.objectStore) || \
               !has(self.spec.restoreFrom.objectStore.backupId) || \
               !has(self.spec.restoreFrom.objectStore.restoreDateTime)",
        message: "give restoreDateTime or backupId, not both",
    },
    Rule {
        field: ".spec.streamSpecification",
        rule: "!has(self.spec.streamSpecification) || self.spec.streamSpecification.streamEnabled == \
               has(self.spec.streamSpecification.streamViewType)",
        message: "a stream has a streamViewType if streamEnabled is true, and only then",
    },
    Rule {
        field: ".spec.timeToLive",
        rule: "!has(self.spec.timeToLive) || !self.spec.timeToLive.enabled || \
               has(self.spec.timeToLive.attributeName)",
        message: "timeToLive has an attributeName if enabled is true",
    },
    Rule {
        field: ".spec.keySchema",
        rule: "self.spec.keySchema == oldSelf.spec.keySchema",
        message: "keySchema cannot be changed: make another Table",
    },
    Rule {
        field: ".spec.keySchema",
        rule: "self.spec.keySchema[0].keyType == 'HASH' && \
               (self.spec.keySchema.size() < 2 || self.spec.keySchema[1].keyType == 'RANGE')",
        message: "the first attribute of a key is HASH, the second, if there is one, RANGE",
    },
    Rule {
        field: ".spec.keySchema",
        rule: "self.spec.keySchema.size() < 2 || \
               self.spec.keySchema[0].attributeName != self.spec.keySchema[1].attributeName",
        message: "the two attributes of a key have different names",
    },
    Rule {
        field: ".spec.keySchema",
        rule: "self.spec.keySchema.all(k, \
               self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName))",
        message: "define the type of each key attribute in attributeDefinitions",
    },
    Rule {
        field: ".spec.attributeDefinitions",
        rule: "self.spec.attributeDefinitions.all(d, \
               self.spec.keySchema.exists(k, k.attributeName == d.attributeName) || \
               (has(self.spec.localSecondaryIndexes) && self.spec.localSecondaryIndexes.exists(i, \
               i.keySchema.exists(k, k.attributeName == d.attributeName))) || \
               (has(self.spec.vectorIndexes) && self.spec.vectorIndexes.exists(i, has(i.searchSchema) && \
               i.searchSchema.exists(k, k.attributeName == d.attributeName))) || \
               (has(self.spec.globalSecondaryIndexes) && self.spec.globalSecondaryIndexes.exists(i, \
               i.keySchema.exists(k, k.attributeName == d.attributeName))))",
        message: "define only attributes of keys: the others need no definition",
    },
    Rule {
        field: ".spec.vectorIndexes",
        rule: "!has(self.spec.vectorIndexes) || self.spec.vectorIndexes.size() == 0 || \
               (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST')",
        message: "vector indexes require billingMode PAY_PER_REQUEST",
    },
    Rule {
        field: ".spec.vectorIndexes",
        rule: "!has(self.spec.vectorIndexes) || self.spec.vectorIndexes.all(i, \
               !self.spec.attributeDefinitions.exists(d, d.attributeName == i.vectorAttribute.attributeName) && \
               (!has(i.searchSchema) || i.searchSchema.all(k, \
               self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName))))",
        message: "define each attribute of a search schema in attributeDefinitions, and not that of the vector",
    },
    Rule {
        field: ".spec.localSecondaryIndexes",
        rule: "has(self.spec.localSecondaryIndexes) == has(oldSelf.spec.localSecondaryIndexes) && \
               (!has(self.spec.localSecondaryIndexes) || \
               self.spec.localSecondaryIndexes == oldSelf.spec.localSecondaryIndexes)",
        message: "localSecondaryIndexes cannot be changed: make another Table",
    },
    Rule {
        field: ".spec.localSecondaryIndexes",
        rule: "!has(self.spec.localSecondaryIndexes) || \
               self.spec.localSecondaryIndexes.size() == 0 || self.spec.keySchema.size() == 2",
        message: "only a table with a sort key (RANGE) has local indexes",
    },
    Rule {
        field: ".spec.localSecondaryIndexes",
        rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, \
               i.keySchema[0].keyType == 'HASH' && i.keySchema[1].keyType == 'RANGE' && \
               i.keySchema[0].attributeName == self.spec.keySchema[0].attributeName && \
               i.keySchema[1].attributeName != i.keySchema[0].attributeName)",
        message: "a local index has the table's partition key (HASH) and a sort key (RANGE) of its own",
    },
    Rule {
        field: ".spec.localSecondaryIndexes",
        rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, \
               i.keySchema.all(k, \
               self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName)))",
        message: "define the type of each key attribute of an index in attributeDefinitions",
    },
    Rule {
        field: ".spec.localSecondaryIndexes",
        rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, \
               self.spec.localSecondaryIndexes.exists_one(j, j.indexName == i.indexName))",
        message: "indexes have different names",
    },
    Rule {
        field: ".spec.localSecondaryIndexes",
        rule: "!has(self.spec.localSecondaryIndexes) || self.spec.localSecondaryIndexes.all(i, \
               (i.projection.projectionType == 'INCLUDE') == has(i.projection.nonKeyAttributes))",
        message: "nonKeyAttributes is required when projectionType is INCLUDE, and cannot be given else",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, \
               i.keySchema[0].keyType == 'HASH' && [1, 2, 3, 4, 5, 6, 7].all(n, i.keySchema.size() <= n || \
               i.keySchema[n].keyType == 'RANGE' || i.keySchema[n - 1].keyType == 'HASH') && \
               i.keySchema.filter(k, k.keyType == 'HASH').size() < 5 && \
               i.keySchema.filter(k, k.keyType == 'RANGE').size() < 5 && \
               i.keySchema.all(k, i.keySchema.exists_one(o, o.attributeName == k.attributeName)))",
        message: "the key of a global index has one to four attributes with HASH, then up to four others with RANGE",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, \
               i.keySchema.all(k, \
               self.spec.attributeDefinitions.exists(d, d.attributeName == k.attributeName)))",
        message: "define the type of each key attribute of an index in attributeDefinitions",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, \
               self.spec.globalSecondaryIndexes.exists_one(j, j.indexName == i.indexName) && \
               !(has(self.spec.localSecondaryIndexes) && \
               self.spec.localSecondaryIndexes.exists(j, j.indexName == i.indexName)))",
        message: "indexes have different names",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, \
               (i.projection.projectionType == 'INCLUDE') == has(i.projection.nonKeyAttributes))",
        message: "nonKeyAttributes is required when projectionType is INCLUDE, and cannot be given else",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || \
               self.spec.globalSecondaryIndexes.map(i, \
               has(i.projection.nonKeyAttributes) ? i.projection.nonKeyAttributes.size() : 0).sum() + \
               (has(self.spec.localSecondaryIndexes) ? self.spec.localSecondaryIndexes.map(i, \
               has(i.projection.nonKeyAttributes) ? i.projection.nonKeyAttributes.size() : 0).sum() : 0) <= 100",
        message: "all indexes together name at most 100 attributes",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || self.spec.globalSecondaryIndexes.all(i, \
               has(i.provisionedThroughput) != \
               (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST'))",
        message: "an index has provisionedThroughput unless billingMode is PAY_PER_REQUEST, and only then",
    },
    Rule {
        field: ".spec.globalSecondaryIndexes",
        rule: "!has(self.spec.globalSecondaryIndexes) || \
               (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST') || \
               self.spec.globalSecondaryIndexes.all(i, !(has(i.onDemandThroughput) && \
               (has(i.onDemandThroughput.maxReadRequestUnits) || \
               has(i.onDemandThroughput.maxWriteRequestUnits))))",
        message: "an index has no onDemandThroughput unless billingMode is PAY_PER_REQUEST",
    },
    Rule {
        field: ".spec.provisionedThroughput",
        rule: "has(self.spec.provisionedThroughput) != \
               (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST')",
        message: "provisionedThroughput is required unless billingMode is PAY_PER_REQUEST, and cannot be given then",
    },
    Rule {
        field: ".spec",
        rule: "has(self.spec.provisionedThroughput) || (!has(self.spec.autoScaling) && \
               (!has(self.spec.globalSecondaryIndexes) || \
               self.spec.globalSecondaryIndexes.all(i, !has(i.autoScaling))))",
        message: "autoScaling needs provisionedThroughput, where the units begin",
    },
    Rule {
        field: ".spec.onDemandThroughput",
        rule: "!has(self.spec.onDemandThroughput) || \
               (has(self.spec.billingMode) && self.spec.billingMode == 'PAY_PER_REQUEST') || \
               !(has(self.spec.onDemandThroughput.maxReadRequestUnits) || \
               has(self.spec.onDemandThroughput.maxWriteRequestUnits))",
        message: "onDemandThroughput cannot be given unless billingMode is PAY_PER_REQUEST",
    },
    Rule {
        field: ".spec.tags",
        rule: "!has(self.spec.tags) || self.spec.tags.all(t, !t.key.lowerAscii().startsWith('aws:'))",
        message: "keys of tags that begin with aws: are reserved",
    },
];
