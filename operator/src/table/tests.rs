use serde_json::json;
use stator_admin::api;

use super::decide::{Decision, decide, progress};
use super::deletion::waits_for;
use super::{backup_stores, restore, status};
use crate::annotations::ADOPT;
use crate::kinds::{Reason, Table};

/// An object of the generation 2.
fn object(status: serde_json::Value) -> Table {
    let read = serde_json::from_value(json!({
        "apiVersion": "stator.dev/v1alpha1",
        "kind": "Table",
        "metadata": {"name": "orders", "namespace": "shop", "generation": 2},
        "spec": {
            "billingMode": "PAY_PER_REQUEST",
            "attributeDefinitions": [{"attributeName": "id", "attributeType": "S"}],
            "keySchema": [{"attributeName": "id", "keyType": "HASH"}],
        },
        "status": status,
    }));
    read.expect("an object")
}

/// A table that serves.
fn table(owner: &api::Owner) -> api::Table {
    let read = serde_json::from_value(json!({
        "name": "orders", "arn": "arn", "status": "ACTIVE", "owner": owner, "partitions": 1, "withoutLeader": 0, "created": 0,
    }));
    read.expect("a table")
}

fn own() -> api::Table {
    table(&api::Owner::Object("shop/orders".to_owned()))
}

/// The status that an operator wrote which did not know `acceptedGeneration`.
fn old_status(generation: i64, reason: Reason) -> serde_json::Value {
    json!({
        "observedGeneration": generation,
        "conditions": [{
            "type": "Ready", "status": "Unknown", "reason": reason.name(), "message": "",
            "lastTransitionTime": "2026-12-24T00:00:00Z",
        }],
    })
}

#[test]
fn a_table_is_declared_until_the_nodes_have_accepted_the_object_as_it_is() {
    let there = own();
    let is_declared =
        |object: &Table| matches!(decide(object, "orders", Some(&there)), Decision::Declare(_));
    assert!(is_declared(&object(json!({}))));
    assert!(is_declared(&object(json!({"acceptedGeneration": 1}))));
    let accepted = object(json!({"acceptedGeneration": 2}));
    assert_eq!(decide(&accepted, "orders", Some(&there)), Decision::Describe(&there));
    // The table may be gone, or belong to no object any more.
    assert!(matches!(decide(&accepted, "orders", None), Decision::Declare(_)));
    let retained = table(&api::Owner::Retained);
    assert!(matches!(decide(&accepted, "orders", Some(&retained)), Decision::Declare(_)));
}

#[test]
fn the_status_of_an_older_operator_means_what_it_meant() {
    for reason in [Reason::TableActive, Reason::TableChanging, Reason::PartitionsWithoutLeader] {
        assert!(status::is_accepted(&object(old_status(2, reason))), "{reason:?}");
        assert!(
            !status::is_accepted(&object(old_status(1, reason))),
            "{reason:?}, of an older generation"
        );
    }
    for reason in [Reason::WaitingForNodes, Reason::Refused, Reason::Paused, Reason::TableBusy] {
        assert!(!status::is_accepted(&object(old_status(2, reason))), "{reason:?}");
    }
}

#[test]
fn the_status_says_that_the_object_is_accepted_only_while_the_nodes_confirm_it() {
    let accepted = object(json!({"acceptedGeneration": 2, "tableArn": "old", "itemCount": 7}));
    let mut status = crate::driver::Kind::last_known(&accepted);
    assert_eq!((status.accepted_generation, status.item_count), (None, Some(7)));
    status::describe(&own(), &accepted, &mut status);
    assert_eq!((status.accepted_generation, status.item_count), (Some(2), Some(7)));
    assert_eq!(status.table_arn.as_deref(), Some("arn"));
}

#[test]
fn a_table_of_clients_is_taken_over_only_if_the_object_says_so() {
    let there = table(&api::Owner::Api);
    let mut object = object(json!({}));
    let Decision::Report(verdict) = decide(&object, "orders", Some(&there)) else {
        panic!("it is declared");
    };
    assert!(verdict.reason == Reason::Refused && verdict.message.contains(ADOPT), "{verdict:?}");
    object.metadata.annotations = Some([(ADOPT.to_owned(), "true".to_owned())].into());
    let decision = decide(&object, "orders", Some(&there));
    assert!(matches!(decision, Decision::Declare(it) if it.adopt && it.object == "shop/orders"));
}

#[test]
fn a_table_is_ready_once_all_its_partitions_and_indexes_serve() {
    let reason = |table: &api::Table| progress(&object(json!({})), table).reason;
    let mut table = own();
    assert_eq!(reason(&table), Reason::TableActive);
    table.indexes =
        vec![api::Index { name: "by-day".to_owned(), partitions_left: 1, is_vector: false }];
    assert_eq!(reason(&table), Reason::TableChanging);
    table.without_leader = 1;
    assert_eq!(reason(&table), Reason::PartitionsWithoutLeader);
    table.status = api::TableStatus::Updating;
    assert_eq!(reason(&table), Reason::TableChanging);
}

#[test]
fn a_restored_table_is_declared_again_once_it_has_its_items() {
    let mut there = own();
    let restore = json!({
        "table": "old", "cluster": "c1", "moment": 0, "toTheEnd": false, "expectedItems": 9, "partitionsLeft": 1,
    });
    there.restore = serde_json::from_value(restore).expect("a restore");
    let mut object = object(json!({"acceptedGeneration": 2}));
    let mut status = crate::driver::Kind::last_known(&object);
    status::describe(&there, &object, &mut status);
    object.status = Some(status);
    assert_eq!(decide(&object, "orders", Some(&there)), Decision::Describe(&there));
    assert_eq!(progress(&object, &there).reason, Reason::Restoring);
    assert!(matches!(decide(&object, "orders", Some(&own())), Decision::Declare(_)));
}

#[test]
fn nodes_of_earlier_releases_get_no_field_that_they_do_not_know() {
    let mut object = object(json!({}));
    let plain = json!(object.spec.table);
    let off = json!({"pointInTimeRecoveryEnabled": false});
    object.spec.table.continuous_backups = serde_json::from_value(off).expect("a setting");
    let Decision::Declare(declared) = decide(&object, "orders", None) else { panic!("it is not") };
    assert_eq!(json!(declared), json!({"object": "shop/orders", "adopt": false, "spec": plain}));
}

#[test]
fn a_table_is_deleted_only_once_its_last_backup_is_available() {
    let reason = |phase: Option<&str>, deleted: Option<&str>| {
        let backup = json!({
            "metadata": {"deletionTimestamp": deleted},
            "spec": {"tableRef": {"name": "orders"}},
            "status": {"backupStatus": phase},
        });
        waits_for(&serde_json::from_value(backup).expect("a Backup")).map(|it| it.reason)
    };
    assert_eq!(reason(None, None), Some(Reason::BackingUp));
    assert_eq!(reason(Some("CREATING"), None), Some(Reason::BackingUp));
    assert_eq!(reason(Some("FAILED"), None), Some(Reason::BackupFailed));
    assert_eq!(reason(Some("AVAILABLE"), Some("2026-12-24T00:00:00Z")), Some(Reason::BackingUp));
    assert_eq!(reason(Some("AVAILABLE"), None), None);
}

#[test]
fn a_replica_that_gets_its_items_is_taken_over_only_after_that() {
    let there = api::Table { status: api::TableStatus::Creating, ..table(&api::Owner::Retained) };
    let decision = decide(&object(json!({})), "orders", Some(&there));
    assert!(
        matches!(&decision, Decision::Report(it) if it.reason == Reason::TableChanging),
        "{decision:?}"
    );
}

#[test]
fn a_new_table_waits_only_for_the_stores_of_its_own_backups() {
    let schedules = json!([
        {"metadata": {}, "spec": {"schedule": "@daily", "tableSelector": {}, "template": {"objectStoreRef": {"name": "far"}}}},
        {"metadata": {}, "spec": {"schedule": "@daily", "tableRef": {"name": "other"}}},
    ]);
    let backups = json!([
        {"metadata": {}, "spec": {"tableRef": {"name": "orders"}, "objectStoreRef": {"name": "near"}}},
        {"metadata": {}, "spec": {"tableRef": {"name": "other"}}},
    ]);
    let schedules: Vec<_> = serde_json::from_value(schedules).unwrap();
    let backups: Vec<_> = serde_json::from_value(backups).unwrap();
    assert_eq!(backup_stores::stores(&object(json!({})), &schedules, &backups), ["far", "near"]);
}

/// A table with 120 items that came from the second 5 of `old`, long after that.
fn restored(backup: Option<&str>) -> api::Table {
    let restore = json!({
        "table": "old", "cluster": "c1", "backup": backup, "moment": 5_000, "toTheEnd": false, "expectedItems": 9, "partitionsLeft": 0,
    });
    api::Table {
        restored: serde_json::from_value(restore).unwrap(),
        item_count: Some(120),
        created: 900_000,
        ..own()
    }
}

#[test]
fn a_table_that_exists_satisfies_only_the_source_that_it_came_from() {
    let fits = |there: api::Table, table, state| {
        let source = serde_json::from_value(json!({"table": table, "state": state})).unwrap();
        restore::mismatch(Some(&source), &there).is_none()
    };
    assert!(fits(restored(Some("7")), "old", json!({"backup": "7"})));
    assert!(!fits(restored(Some("7")), "old", json!({"backup": "8"})));
    assert!(!fits(own(), "old", json!({"backup": "7"})));
    assert!(fits(restored(None), "old", json!({"at": 5_000})));
    assert!(!fits(restored(None), "old", json!({"at": 6_000})));
    assert!(!fits(restored(None), "other", json!({"at": 5_000})));
    assert!(!fits(restored(None), "old", json!("latest")));
    assert!(fits(api::Table { created: 6_000, ..restored(None) }, "old", json!("latest")));
    assert!(restore::mismatch(None, &restored(None)).is_some());
}

#[test]
fn a_table_of_an_earlier_object_of_the_same_name_is_a_takeover() {
    let is_takeover = |status, there: api::Table| {
        let mut object = object(status);
        object.metadata.creation_timestamp = Some(crate::figures::time(1_000));
        restore::is_takeover(&object, &there)
    };
    assert!(is_takeover(json!({}), own()));
    assert!(is_takeover(json!({"tableArn": "arn"}), table(&api::Owner::Retained)));
    assert!(!is_takeover(json!({"tableArn": "arn"}), own()));
    assert!(!is_takeover(json!({}), api::Table { created: 1_001, ..own() }));
}

#[test]
fn a_restore_that_was_never_seen_under_way_is_reported_once_with_its_items() {
    let mut status = crate::driver::Kind::last_known(&object(json!({})));
    status.restore_summary = restore::summary(&restored(Some("7")), None);
    let text = "restored from the table old of the cluster c1 as it was at 1970-01-01T00:00:05Z (backup 7); it has 120 items";
    assert_eq!(restore::completion(&Default::default(), &status).as_deref(), Some(text));
    let (before, grown) =
        (status.clone(), api::Table { item_count: Some(121), ..restored(Some("7")) });
    status.restore_summary = restore::summary(&grown, status.restore_summary.take());
    assert_eq!(restore::completion(&before, &status), None);
}

#[test]
fn a_new_database_waits_for_the_stores_that_can_come() {
    let store = |name: &str, reason: &str, paused: &str| {
        let condition = json!({"type": "Ready", "status": "False", "reason": reason, "message": "", "lastTransitionTime": "2030-01-01T00:00:00Z"});
        let metadata = json!({"name": name, "annotations": {"stator.dev/paused": paused}});
        let store = json!({"metadata": metadata, "spec": {"uri": "s3://a"}, "status": {"conditions": [condition]}});
        std::sync::Arc::new(serde_json::from_value(store).unwrap())
    };
    let (waiting, other) =
        (store("default", "WaitingForSecret", "false"), store("far", "StoreFailing", "false"));
    let both = [waiting, other];
    assert_eq!(backup_stores::of_namespace(&both, false), ["default", "far"]);
    assert_eq!(backup_stores::of_namespace(&both, true), [""; 0]);
    assert_eq!(backup_stores::of_namespace(&both[1..], false), [""; 0]);
    assert_eq!(backup_stores::of_namespace(&[], true), ["default"]);
    assert_eq!(backup_stores::of_namespace(&[store("default", "Paused", "true")], false), [""; 0]);
}
