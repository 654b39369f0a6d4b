use serde_json::json;
use stator_admin::api::{DeclareReplicas, Replica, Replicas};

use super::{describe, plan};
use crate::kinds::{GlobalTableSpec, GlobalTableStatus, Reason, ReplicaDeletionPolicy};

fn names(regions: &str) -> Vec<String> {
    regions.split_whitespace().map(str::to_owned).collect()
}

fn spec(regions: &str) -> GlobalTableSpec {
    let replicas: Vec<_> = names(regions).iter().map(|it| json!({"regionName": it})).collect();
    serde_json::from_value(json!({"tableRef": {"name": "orders"}, "replicas": replicas})).unwrap()
}

/// Replicas such as `eu us=CREATING`, the one here first.
fn replicas(regions: &str) -> Replicas {
    let replica = |text: &str| {
        let (region, status) = text.split_once('=').unwrap_or((text, "ACTIVE"));
        let replica = json!({"region": region, "status": status, "isClockSkewed": false});
        serde_json::from_value(replica).unwrap()
    };
    Replicas { is_waiting: false, replicas: regions.split_whitespace().map(replica).collect() }
}

/// The replicas `eu` and `us`, of which the second is changed so.
fn pair(change: impl FnOnce(&mut Replica)) -> Replicas {
    let mut there = replicas("eu us");
    change(there.replicas.last_mut().unwrap());
    there
}

fn declared(regions: &str, remove: &str) -> DeclareReplicas {
    DeclareReplicas { regions: names(regions), remove: names(remove), delete: false }
}

#[test]
fn a_region_that_is_listed_and_missing_is_added_also_after_it_was_lost() {
    for listed in ["", "us eu"] {
        let plan = plan::next(&spec("us eu"), &names(listed), &replicas("eu"));
        assert_eq!(plan.declaration, Some(declared("us eu", "")));
        assert_eq!(plan.listed_after, names("us eu"));
    }
}

#[test]
fn a_region_that_another_cluster_has_added_stays() {
    let plan = plan::next(&spec("eu us"), &names("eu us"), &replicas("eu us ap"));
    assert_eq!(plan.declaration, None);
}

#[test]
fn a_region_that_is_taken_out_is_removed_once() {
    let there = replicas("eu us ap");
    let plan = plan::next(&spec("eu us"), &names("eu us ap"), &there);
    assert_eq!(plan.declaration, Some(declared("eu us", "ap")));
    let again = plan::next(&spec("eu us"), &plan.listed_meanwhile, &there);
    assert_eq!(again, plan, "until the nodes have accepted that");
    assert_eq!(plan::next(&spec("eu us"), &plan.listed_after, &there).declaration, None);

    let deleting = GlobalTableSpec {
        replica_deletion_policy: Some(ReplicaDeletionPolicy::Delete),
        ..spec("eu us")
    };
    assert!(plan::next(&deleting, &names("eu us ap"), &there).declaration.unwrap().delete);
}

#[test]
fn a_region_that_is_no_longer_listed_removes_only_itself() {
    let next = |there| plan::next(&spec("eu"), &names("eu us ap"), &replicas(there));
    assert_eq!(next("ap eu us").declaration, Some(declared("", "ap")));
    assert_eq!(next("ap=DELETING eu us").declaration, None);
    assert_eq!(next("ap eu=CREATION_FAILED").declaration, Some(declared("", "eu")));
    let left = next("ap");
    assert_eq!(left.declaration, None);
    assert_eq!(
        describe::verdict(&spec("eu"), &left.listed_after, &replicas("ap")).reason,
        Reason::Detached
    );
}

#[test]
fn an_object_that_never_listed_this_region_changes_nothing() {
    let (spec, there) = (spec("eu-wets us"), replicas("eu us"));
    let plan = plan::next(&spec, &[], &there);
    assert_eq!(plan.declaration, None);
    assert_eq!(describe::verdict(&spec, &plan.listed_after, &there).reason, Reason::InvalidSpec);
}

#[test]
fn each_state_of_the_replicas_has_its_reason() {
    let why = || Some("why".to_owned());
    for (there, reason) in [
        (replicas("eu us"), Reason::Replicating),
        (replicas("eu"), Reason::ReplicasChanging),
        (replicas("eu=CREATING us"), Reason::ReplicasChanging),
        (replicas("eu us ap=DELETING"), Reason::ReplicasChanging),
        (Replicas { is_waiting: true, ..replicas("eu") }, Reason::WaitingForRegion),
        (replicas("eu us=CREATION_FAILED"), Reason::CreationFailed),
        (pair(|it| it.problem = why()), Reason::ReplicaUnreachable),
        (pair(|it| (it.problem, it.is_clock_skewed) = (why(), true)), Reason::ClockSkew),
        (pair(|it| it.settings_differ = why()), Reason::SettingsDiffer),
    ] {
        let verdict = describe::verdict(&spec("us eu"), &names("us eu"), &there);
        assert_eq!(verdict.reason, reason, "{there:?}");
    }
}

#[test]
fn figures_change_only_when_they_have_doubled_or_halved() {
    let mut status = GlobalTableStatus::default();
    for (now, shown) in [
        (Some((40, 900)), (0, 0)),
        (Some((4_999, 70_000)), (0, 0)),
        (Some((10_000, 1_000)), (10, 1_000)),
        (Some((19_000, 1_900)), (10, 1_000)),
        (None, (10, 1_000)),
        (Some((20_000, 1_950)), (20, 1_000)),
        (Some((21_000, 500)), (20, 500)),
        (Some((0, 0)), (0, 0)),
    ] {
        describe::figures(&pair(|it| (it.lag_millis, it.pending_bytes) = now.unzip()), &mut status);
        let figures = status.lag_seconds.zip(status.replicas.last().unwrap().pending_bytes);
        assert_eq!(figures, Some(shown), "{now:?}");
    }
}
