use serde_json::{Value, json};

use super::*;
use crate::kinds::Table;

/// An hour of the first day of 1970, and seconds after it.
fn at(hour: i64, second: i64) -> Timestamp {
    Timestamp::from_second(hour * 3_600 + second).unwrap()
}

/// A schedule that was created at half past midnight, for the tables with a label.
fn hourly(more: Value) -> BackupSchedule {
    let mut spec =
        json!({"schedule": "@hourly", "tableSelector": {"matchLabels": {"keep": "yes"}}});
    spec.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let metadata = json!({"name": "hourly", "creationTimestamp": at(0, 1_800)});
    serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
}

fn tables() -> Vec<Arc<Table>> {
    let table = |(name, keep)| {
        let spec = json!({"attributeDefinitions": [], "keySchema": []});
        let table = json!({"metadata": {"name": name, "labels": {"keep": keep}}, "spec": spec});
        Arc::new(serde_json::from_value(table).unwrap())
    };
    [("orders", "yes"), ("sessions", "no")].map(table).into()
}

/// Backups of `orders`, one for each hour from 1 on, named by it.
fn backups(phases: &[&str]) -> Vec<Arc<Backup>> {
    let backup = |(hour, phase): (i64, &&str)| {
        let backup = json!({
            "metadata": {"name": hour.to_string(), "creationTimestamp": at(hour, 0), "labels": {SCHEDULE: "hourly"}},
            "spec": {"tableRef": {"name": "orders"}},
            "status": {"backupStatus": phase, "failure": (*phase == "FAILED").then_some("no room")},
        });
        Arc::new(serde_json::from_value(backup).unwrap())
    };
    (1..).zip(phases).map(backup).collect()
}

fn created(plan: &Plan) -> Vec<String> {
    plan.create.iter().map(ResourceExt::name_any).collect()
}

#[test]
fn each_time_has_one_backup_of_each_selected_table() {
    let mut schedule = hourly(json!({"template": {"retention": "1d", "deadlineSeconds": 9}}));
    let early = plan(&schedule, &tables(), &[], at(1, -1));
    assert!(early.create.is_empty() && early.verdict.reason == Reason::Scheduled, "{early:?}");
    assert_eq!(early.status.next_schedule_time.unwrap().0, at(1, 0));
    // The operator was away for hours.
    let due = plan(&schedule, &tables(), &[], at(5, 100));
    assert_eq!(created(&due), ["hourly-orders-19700101-0500"]);
    let settings = &due.create[0].spec.settings;
    assert_eq!((&settings.retention, settings.deadline_seconds), (&None, Some(9)));
    schedule.status = Some(due.status);
    assert_eq!(created(&plan(&schedule, &tables(), &[], at(5, 101))), [""; 0]);
}

#[test]
fn a_time_is_skipped_as_the_schedule_says() {
    let under_way = backups(&["CREATING"]);
    let counts = |more| {
        let plan = plan(&hourly(more), &tables(), &under_way, at(2, 100));
        [plan.create.len(), plan.delete.len(), plan.skipped.len()]
    };
    assert_eq!(counts(json!({"startingDeadlineSeconds": 100})), [1, 0, 0]);
    assert_eq!(counts(json!({"startingDeadlineSeconds": 99})), [0, 0, 1]);
    assert_eq!(counts(json!({"concurrencyPolicy": "Forbid"})), [0, 0, 1]);
    assert_eq!(counts(json!({"concurrencyPolicy": "Replace"})), [1, 1, 0]);
    assert_eq!(counts(json!({"suspend": true})), [0, 0, 0]);
}

#[test]
fn old_backups_are_deleted_but_never_the_last_good_one() {
    let all = backups(&["AVAILABLE", "AVAILABLE", "AVAILABLE", "DELETED", "FAILED", "CREATING"]);
    let deleted = |more, hour| plan(&hourly(more), &tables(), &all, at(hour, 0)).delete;
    assert_eq!(deleted(json!({}), 7), ["4"]);
    assert_eq!(deleted(json!({"successfulBackupsHistoryLimit": 2}), 7), ["1", "4"]);
    let retention = || json!({"template": {"retention": "6h"}, "failedBackupsHistoryLimit": 2});
    assert_eq!(deleted(retention(), 7), ["1"]);
    assert_eq!(deleted(retention(), 1_000), ["2", "1"]);
    let other = BackupSchedule::new("other", hourly(retention()).spec);
    assert_eq!(plan(&other, &tables(), &all, at(1_000, 0)).delete, [""; 0]);
}

#[test]
fn a_schedule_that_makes_no_backups_is_not_ready() {
    let reason = |more, phases: &[&str]| {
        plan(&hourly(more), &tables(), &backups(phases), at(9, 0)).verdict.reason
    };
    assert_eq!(reason(json!({}), &["FAILED", "AVAILABLE"]), Reason::Scheduled);
    assert_eq!(reason(json!({}), &["AVAILABLE", "FAILED", "CREATING"]), Reason::BackupFailed);
    let none = json!({"tableSelector": null, "tableRef": {"name": "other"}});
    assert_eq!(reason(none, &[]), Reason::WaitingForTable);
    for schedule in ["0 0 30 2 *", "daily"] {
        assert_eq!(reason(json!({"schedule": schedule}), &[]), Reason::InvalidSpec);
    }
}

#[test]
fn a_damaged_backup_has_its_time_and_does_not_replace_the_last_good_one() {
    let all = backups(&["AVAILABLE", "AVAILABLE", "DAMAGED", "DAMAGED", "DAMAGED"]);
    let plan = |more| plan(&hourly(more), &tables(), &all, at(6, 0));
    assert_eq!(plan(json!({})).delete, [""; 0]);
    assert_eq!(plan(json!({"successfulBackupsHistoryLimit": 2})).delete, ["3", "1"]);
    assert_eq!(plan(json!({})).verdict.reason, Reason::BackupDamaged);
}

#[test]
fn backups_carry_their_retention_and_expire_without_their_schedule() {
    let schedule = hourly(json!({"template": {"retention": "6h"}}));
    let mut all = backups(&["AVAILABLE", "AVAILABLE", "AVAILABLE", "FAILED"]);
    let first = plan(&schedule, &tables(), &all, at(5, 0));
    assert_eq!(first.annotate.len(), 4);
    for backup in &mut all {
        Arc::make_mut(backup).annotations_mut().clone_from(first.create[0].annotations());
    }
    assert_eq!(plan(&schedule, &tables(), &all, at(5, 0)).annotate, [""; 0]);
    let expired = |schedules: &[Arc<BackupSchedule>], hour| -> Vec<_> {
        orphans::expired(schedules, &all, at(hour, 0)).iter().map(|it| it.name_any()).collect()
    };
    assert_eq!(expired(&[], 7), ["1"]);
    assert_eq!(expired(&[], 1_000), ["1", "2"]);
    assert_eq!(expired(&[Arc::new(schedule)], 1_000), [""; 0]);
}

#[test]
fn a_backup_that_is_to_be_verified_counts_only_once_it_has_passed() {
    let schedule = hourly(json!({"verify": true, "successfulBackupsHistoryLimit": 1}));
    let new = plan(&schedule, &tables(), &[], at(2, 0)).create.remove(0);
    let mut all = backups(&["AVAILABLE", "AVAILABLE"]);
    Arc::make_mut(&mut all[1]).annotations_mut().clone_from(new.annotations());
    let before = plan(&schedule, &tables(), &all, at(2, 5));
    assert_eq!((before.delete.len(), before.status.last_verified_time), (0, None));
    let passed = json!({"request": "true", "completionTime": at(2, 9), "objects": 1, "bytes": 1});
    Arc::make_mut(&mut all[1]).status.as_mut().unwrap().verification =
        serde_json::from_value(passed).unwrap();
    let after = plan(&schedule, &tables(), &all, at(2, 10));
    assert_eq!(after.delete, ["1"]);
    assert_eq!(after.status.last_verified_time.unwrap().0, at(2, 9));
}
