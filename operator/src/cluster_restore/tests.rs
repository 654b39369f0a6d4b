use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Value, from_value, json};
use stator_admin::api::{self, ArchivedState, Contents, RestoreStep};
use stator_admin_client::cluster_restore::State;

use super::*;
use crate::kinds::{RestorePhase, Table};
use crate::table::handover::{Handover, handover};

/// The archive of `busy` ends 100 seconds after that of `quiet`. `nightly` has a backup, and `cache` has nothing.
fn contents() -> Contents {
    let log = |name, end: u64| {
        json!({
            "name": name, "id": name, "created": 0, "hasRecovery": true,
            "restorable": [{"from": 0, "to": (end << 16) + 1}], "latest": end, "lastChange": end,
        })
    };
    let plain = |name| json!({"name": name, "id": name, "created": 0, "hasRecovery": false, "restorable": []});
    let backup = json!({
        "id": "7", "name": "n", "table": "nightly", "tableId": "nightly", "cluster": "lost", "objectStore": "default",
        "status": "AVAILABLE", "created": 7, "itemCount": 1, "sizeBytes": 1,
    });
    let tables = [log("busy", 200_000), plain("cache"), plain("nightly"), log("quiet", 100_000)];
    from_value(json!({"cluster": "lost", "tables": tables, "backups": [backup]})).unwrap()
}

fn planned(mut spec: Value) -> (ClusterRestoreSpec, ClusterRestoreStatus, Verdict) {
    spec["cluster"] = json!("lost");
    let (spec, mut status) = (from_value(spec).unwrap(), ClusterRestoreStatus::default());
    let verdict = match plan::draft(&spec, &contents()) {
        Ok(plan) => plan::adopt(&spec, &contents(), plan, "new", &mut status),
        Err(verdict) => verdict,
    };
    (spec, status, verdict)
}

fn busy() -> api::Table {
    from_value(json!({
        "name": "busy", "arn": "arn", "status": "ACTIVE", "owner": "api", "partitions": 1, "withoutLeader": 0, "created": 0, "itemCount": 9,
        "restored": {"table": "busy", "cluster": "lost", "moment": 0, "toTheEnd": false, "expectedItems": 0, "partitionsLeft": 0},
    })).unwrap()
}

/// A round in which `busy` takes its next step, or is refused. Returns the step.
fn round(
    spec: &ClusterRestoreSpec,
    status: &mut ClusterRestoreStatus,
    refusal: Option<&str>,
) -> (Option<RestoreStep>, Reason) {
    let here = BTreeMap::from([("busy".to_owned(), busy())]);
    let mut round = progress::next_round(spec, status, &here);
    let step = round[0].steps.first().copied();
    match (refusal, step) {
        (Some(why), _) => round[0].state = State::Failed(why.to_owned()),
        (None, Some(_)) => round[0].steps = &round[0].steps[1..],
        (None, None) => round[0].state = State::Done,
    }
    (step, progress::record(spec, &round, &here, status).reason)
}

#[test]
fn only_another_cluster_of_the_store_is_a_source() {
    let source = |cluster: Value| {
        let spec = from_value(json!({"cluster": cluster})).unwrap();
        plan::source(&spec, vec!["lost".to_owned(), "new".to_owned()], "new").map(str::to_owned)
    };
    assert_eq!(source(json!("lost")).unwrap(), "lost");
    for wrong in [Value::Null, json!("new"), json!("lots")] {
        assert!(source(wrong).unwrap_err().message.ends_with("default: lost"));
    }
}

#[test]
fn a_restore_begins_only_if_it_is_no_dry_run_and_its_cost_is_accepted() {
    for (spec, reason) in [
        (json!({}), Reason::LossNotAccepted),
        (json!({"dryRun": true, "acceptLoss": true}), Reason::DryRun),
        (json!({"tables": ["bussy"]}), Reason::InvalidSpec),
        (json!({"tables": ["cache"]}), Reason::InvalidSpec),
        (json!({"tables": ["busy"]}), Reason::Restoring),
        (json!({"acceptLoss": true}), Reason::Restoring),
        (json!({"latest": true}), Reason::Restoring),
    ] {
        let (spec, status, verdict) = planned(spec);
        assert_eq!(verdict.reason, reason, "{spec:?}");
        assert_eq!(status.target_cluster.is_some(), reason == Reason::Restoring, "{spec:?}");
        assert_eq!(status.backups.len(), usize::from(reason == Reason::DryRun), "{spec:?}");
    }
}

#[test]
fn a_chosen_second_is_the_instant_and_excludes_latest() {
    let (_, status, _) = planned(json!({"restoreDateTime": "1970-01-01T00:00:50Z"}));
    assert_eq!(status.restore_date_time.unwrap().0.as_second(), 50);
    assert!(status.target_cluster.is_some());
    let (_, status, _) =
        planned(json!({"restoreDateTime": "1970-01-01T00:00:50Z", "latest": true}));
    assert!(status.target_cluster.is_none());
}

#[test]
fn the_status_has_the_exact_plan_for_the_next_operator() {
    let states =
        |spec| planned(spec).1.tables.iter().map(|it| plan::planned(it).state).collect::<Vec<_>>();
    let instant = ArchivedState::Instant((100_000 << 16) + 1);
    assert_eq!(
        states(json!({})),
        [instant.clone(), ArchivedState::Backup("7".to_owned()), instant]
    );
    assert_eq!(states(json!({"latest": true}))[0], ArchivedState::Latest);
}

#[test]
fn a_refused_table_is_retried_and_expiry_waits_for_its_release() {
    let (mut spec, mut status, _) = planned(json!({"tables": ["busy", "cache"]}));
    let status = &mut status;
    assert_eq!(
        round(&spec, status, Some("taken")),
        (Some(RestoreStep::Begin), Reason::RestoreFailing)
    );
    assert_eq!(round(&spec, status, None), (Some(RestoreStep::Begin), Reason::Restoring));
    assert_eq!(round(&spec, status, None), (Some(RestoreStep::Finish), Reason::Restoring));
    assert_eq!(round(&spec, status, None), (None, Reason::LossNotAccepted));
    spec.accept_loss = Some(true);
    assert_eq!(round(&spec, status, None), (None, Reason::Restored));
    spec.release_expiry = Some(true);
    assert_eq!(round(&spec, status, None), (Some(RestoreStep::ReleaseExpiry), Reason::Restored));
    assert_eq!(round(&spec, status, None), (None, Reason::Restored));
    assert_eq!((status.progress.as_deref(), status.tables[0].item_count), (Some("1/1"), Some(9)));
}

#[test]
fn a_table_object_takes_over_once_its_table_is_back_and_may_expire() {
    let spec = json!({"attributeDefinitions": [], "keySchema": [], "timeToLive": {"enabled": true, "attributeName": "at"}});
    let object: Table = from_value(json!({"metadata": {}, "spec": spec})).unwrap();
    let check = |spec, phase, there: Option<api::Table>| {
        let (spec, mut status, _) = planned(spec);
        status.tables[0].phase = phase;
        let restore = ClusterRestore { status: Some(status), ..ClusterRestore::new("all", spec) };
        handover(&[Arc::new(restore)], &object, "busy", there.as_ref()).map(|it| match it {
            Handover::Wait(verdict) => verdict.reason,
            Handover::Adopt => Reason::TableActive,
        })
    };
    let (pending, back) = (RestorePhase::Pending, RestorePhase::Restored);
    let begun = |release| json!({"latest": true, "releaseExpiry": release});
    assert_eq!(check(json!({"dryRun": true}), pending, None), None);
    assert_eq!(check(json!({"tables": ["quiet"]}), pending, None), None);
    assert_eq!(check(json!({}), pending, None), Some(Reason::WaitingForRestore));
    assert_eq!(
        check(begun(true), RestorePhase::Finishing, Some(busy())),
        Some(Reason::WaitingForRestore)
    );
    assert_eq!(check(begun(false), back, Some(busy())), Some(Reason::ExpiryPaused));
    assert_eq!(check(begun(true), back, Some(busy())), Some(Reason::TableActive));
    assert_eq!(check(begun(true), back, Some(api::Table { restored: None, ..busy() })), None);
}
