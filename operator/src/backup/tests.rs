use serde_json::{Value, json};

use super::decide::rounded;
use super::*;
use crate::annotations::{ADOPT, DELETE_NOW};

/// An object that was created at the second 1,000, with a deadline of a minute.
fn object(status: Value) -> Backup {
    serde_json::from_value(json!({
        "metadata": {"name": "nightly", "namespace": "shop", "uid": "new", "creationTimestamp": at(1_000)},
        "spec": {"tableRef": {"name": "orders"}, "deadlineSeconds": 60},
        "status": status,
    }))
    .unwrap()
}

fn backup(id: &str, uid: &str, status: &str) -> api::Backup {
    serde_json::from_value(json!({
        "id": id, "name": "nightly", "table": "orders", "cluster": "c1", "objectStore": "default", "status": status,
        "object": format!("shop/nightly/{uid}"), "created": 500_999, "itemCount": 3, "sizeBytes": 20_480,
    }))
    .unwrap()
}

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap()
}

fn reason(decision: Decision<'_>) -> Reason {
    match decision {
        Decision::Report(verdict) | Decision::Gone(verdict) => verdict.reason,
        Decision::GiveUp(_) => Reason::BackupFailed,
        Decision::Describe(backup) => describe(backup, &mut BackupObjectStatus::default()).reason,
        Decision::Begin => panic!("a backup is begun"),
    }
}

#[test]
fn an_object_gets_one_backup_and_never_another() {
    assert_eq!(decide(&object(json!({})), &[], at(1_001)), Decision::Begin);
    let found = [backup("1", "old", "AVAILABLE"), backup("2", "new", "CREATING")];
    assert_eq!(decide(&object(json!({})), &found, at(1_001)), Decision::Describe(&found[1]));
    let begun = object(json!({"backupId": "2", "backupExpiryDateTime": at(1_030)}));
    assert_eq!(reason(decide(&begun, &found[..1], at(1_029))), Reason::BackupGone);
    assert_eq!(reason(decide(&begun, &[], at(1_030))), Reason::BackupExpired);
}

#[test]
fn an_object_that_is_applied_again_waits_for_a_user() {
    let found = [backup("1", "old", "AVAILABLE"), backup("2", "older", "FAILED")];
    let mut object = object(json!({}));
    let Decision::Report(verdict) = decide(&object, &found, at(9_000)) else {
        panic!("it goes on")
    };
    assert_eq!(verdict.reason, Reason::BackupFound);
    assert!(verdict.message.contains("cluster c1 had it at 1970-01-01T00:08:20Z"), "{verdict:?}");
    object.annotations_mut().insert(ADOPT.to_owned(), "true".to_owned());
    assert_eq!(decide(&object, &found, at(9_000)), Decision::Describe(&found[0]));
    assert_eq!(reason(decide(&object, &[], at(1_001))), Reason::BackupGone);
}

#[test]
fn only_a_backup_that_is_not_available_fails_at_its_deadline() {
    let begun = object(json!({"backupId": "2"}));
    let after = |status, second| reason(decide(&begun, &[backup("2", "new", status)], at(second)));
    assert_eq!(after("CREATING", 1_059), Reason::BackupCreating);
    assert_eq!(after("CREATING", 1_060), Reason::BackupFailed);
    assert_eq!(after("AVAILABLE", 1_060), Reason::BackupAvailable);
    assert_eq!(reason(decide(&object(json!({})), &[], at(1_060))), Reason::BackupFailed);
}

#[test]
fn sizes_are_rounded_for_people() {
    assert_eq!([0, 10_239, 20_480, 11 << 30].map(rounded), ["0", "10239", "20Ki", "11Gi"]);
}

#[test]
fn long_names_are_cut_and_still_differ() {
    assert_eq!(generated_name("orders", "final"), "orders-final");
    let [one, other] = ["a", "b"].map(|end| generated_name(&("x".repeat(252) + end), "final"));
    assert!(one != other && one.len() == NAME_CHARS && one.ends_with("-final"), "{one}");
}

#[test]
fn a_damaged_backup_is_stalled_and_is_not_given_up() {
    let mut status = BackupObjectStatus::default();
    let verdict = describe(&backup("2", "new", "DAMAGED"), &mut status);
    assert_eq!((verdict.phase, verdict.reason), (Phase::Stalled, Reason::BackupDamaged));
    assert_eq!((status.backup_status, status.failure), (Some(BackupPhase::Damaged), None));
}

#[test]
fn a_pruned_backup_stays_and_is_adopted_by_an_object_of_its_name_and_table() {
    let mut ready = object(json!({"backupStatus": "AVAILABLE"}));
    assert!(outlives(&ready) && !outlives(&object(json!({"backupStatus": "CREATING"}))));
    let mut scheduled = ready.clone();
    scheduled.labels_mut().insert(SCHEDULE.to_owned(), "nightly".to_owned());
    ready.annotations_mut().insert(DELETE_NOW.to_owned(), "true".to_owned());
    assert!(!outlives(&scheduled) && !outlives(&ready));

    let of_lost = api::Backup { released: true, ..backup("1", "old", "AVAILABLE") };
    let found = [api::Backup { arn: Some("arn".to_owned()), ..of_lost.clone() }, of_lost];
    assert_eq!(pruned(&object(json!({})), "orders", &found), Some(&found[0]));
    assert_eq!(pruned(&object(json!({})), "other", &found), None);
    assert_eq!(pruned(&object(json!({"backupId": "2"})), "orders", &found), None);
}
