//! `BackupSchedule`: creates `Backup` objects at set times, and deletes old ones.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, LabelSelector, Time};
use kube::core::{Selector, SelectorExt};
use kube::{CustomResource, ResourceExt};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::crd::{Column, Rule};
use super::{BackupSettings, Reference, Table};

/// Which tables are backed up when, with the fields of a CronJob.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "BackupSchedule",
    doc = "Creates Backups at set times, and deletes old ones. It never deletes the newest one of a table that can be restored.",
    namespaced,
    status = "BackupScheduleStatus",
    shortname = "sbs",
    category = "stator",
    derive = "PartialEq"
)]
pub struct BackupScheduleSpec {
    /// When, in the format of cron: `15 2 * * *`, or `@daily`.
    #[schemars(length(min = 1, max = 256))]
    pub schedule: String,
    /// The time zone of the schedule, such as `Europe/Dublin`; UTC if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub time_zone: Option<String>,
    /// One Table object.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table_ref: Option<Reference>,
    /// The Table objects with these labels; `{}` selects all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub table_selector: Option<LabelSelector>,
    /// What happens if the last backup of a table is still being made; Allow if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub concurrency_policy: Option<ConcurrencyPolicy>,
    /// A time that was missed by more seconds is skipped. If absent, the last missed time is made up for.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10))]
    pub starting_deadline_seconds: Option<i64>,
    /// If true, no Backups are created or deleted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suspend: Option<bool>,
    /// If true, each new Backup is read back from its store before it is Ready. That reads the whole archive of its table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verify: Option<bool>,
    /// How many available Backups of each table are kept. If absent, 7, or all within `template.retention` if that is set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10_000))]
    pub successful_backups_history_limit: Option<i64>,
    /// How many failed Backups of each table are kept; 1 if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 10_000))]
    pub failed_backups_history_limit: Option<i64>,
    /// The Backups. Their `retention` is applied by the schedule, so that the newest one stays.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub template: Option<BackupSettings>,
}

impl BackupScheduleSpec {
    /// The retention of its Backups.
    pub fn retention(&self) -> Option<&String> {
        self.template.as_ref()?.retention.as_ref()
    }

    /// Whether it backs up this table. A selector that is not valid selects none.
    pub fn selects(&self, table: &Table) -> bool {
        let selector = self.table_selector.clone().and_then(|it| Selector::try_from(it).ok());
        selector.is_some_and(|it| it.matches(table.labels()))
            || self.table_ref.as_ref().is_some_and(|it| it.name == table.name_any())
    }
}

/// What happens if the last backup of a table is still being made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ConcurrencyPolicy {
    /// Another one is begun.
    #[default]
    Allow,
    /// This time is skipped.
    Forbid,
    /// It is deleted, and another one is begun.
    Replace,
}

/// How a schedule is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BackupScheduleStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The last time of the schedule that has passed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_schedule_time: Option<Time>,
    /// The next one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_schedule_time: Option<Time>,
    /// When the newest of its available backups was taken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_successful_time: Option<Time>,
    /// When one of its backups last passed a verification.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_verified_time: Option<Time>,
    /// How the object is: Ready, Reconciling and Stalled.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str = "Nothing: its Backups stay until their retention ends.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Schedule", "string", ".spec.schedule"),
    Column::new("Last backup", "date", ".status.lastSuccessfulTime"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec",
        rule: "self.metadata.name.size() <= 63",
        message: "the name of a BackupSchedule has at most 63 characters",
    },
    Rule {
        field: ".spec",
        rule: "has(self.spec.tableRef) != has(self.spec.tableSelector)",
        message: "give one of tableRef and tableSelector",
    },
];
