//! `Trigger`: sends the changes of a table to a service, a function, a queue, a topic or an object store.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_admin::api::trigger::{self, TriggerState};

use super::crd::{Column, Rule};

/// Which changes go where. The settings have the names and the defaults of Lambda's event source mappings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "Trigger",
    doc = "Sends the changes of a table to an HTTP service, a function of Lambda, Kafka, Kinesis, SQS, SNS, EventBridge or an object store.",
    namespaced,
    status = "TriggerStatus",
    shortname = "strg",
    category = "stator",
    derive = "PartialEq"
)]
pub struct TriggerSpec {
    /// The settings, as the nodes take them.
    #[serde(flatten)]
    pub settings: trigger::TriggerSpec,
}

/// How a trigger is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TriggerStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// How the object is: Ready, Reconciling and Stalled.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
    /// What it does.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<TriggerState>,
    /// The age of the oldest record that waits.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lag_seconds: Option<i64>,
    /// Why it fails.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_error: Option<String>,
    /// Records that were deleted before it had read them, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lost_records: Option<i64>,
    /// Records that it has given up, and that no destination for failures has, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub discarded_records: Option<i64>,
    /// Those that it has handed to its destination for failures.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diverted_records: Option<i64>,
    /// What went wrong last, also if it works again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_failure: Option<LastFailure>,
    /// Items that its initial load has passed, while that runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loaded_items: Option<i64>,
}

/// What went wrong last.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LastFailure {
    /// When.
    pub time: Time,
    /// In which partition.
    pub partition: String,
    /// The first record that it was about.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sequence_number: Option<String>,
    /// What.
    pub message: String,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str =
    "The position in the stream, after 24 hours in which the next object goes on there.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Table", "string", ".spec.tableName"),
    Column::READY,
    Column::new("State", "string", ".status.state"),
    Column::new("Lag", "integer", ".status.lagSeconds"),
    Column::new("Discarded", "integer", ".status.discardedRecords"),
    Column::new("Diverted", "integer", ".status.divertedRecords").wide(),
    Column::new("Last error", "string", ".status.lastError"),
    Column::AGE,
    Column::REASON.wide(),
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec.tableName",
        rule: "self.spec.tableName == oldSelf.spec.tableName",
        message: "a trigger stays with its table: give the new one another name",
    },
    Rule {
        field: ".spec.target",
        rule: "[has(self.spec.target.http), has(self.spec.target.lambda), has(self.spec.target.kafka), \
               has(self.spec.target.kinesis), has(self.spec.target.sqs), has(self.spec.target.sns), \
               has(self.spec.target.eventBridge), has(self.spec.target.objectStore)].exists_one(it, it)",
        message: "a target has one of http, lambda, kafka, kinesis, sqs, sns, eventBridge and objectStore",
    },
    Rule {
        field: ".spec.tumblingWindowInSeconds",
        rule: "!has(self.spec.tumblingWindowInSeconds) || self.spec.tumblingWindowInSeconds == 0",
        message: "tumbling windows are not supported: keep the state in a table",
    },
];
