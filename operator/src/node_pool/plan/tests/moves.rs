//! Single decisions about data that moves to other disks.

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use stator_admin::api::{CatalogRole, NodeState};

use super::{ZONES, check_for, decide_for, well};
use crate::kinds::{NodePoolSpec, Phase, Reason};
use crate::layout::tests::spec;
use crate::node_pool::observed::{Move, Observed};

const REMAKE: [&str; 3] = ["remake default-a", "remake default-b", "remake default-c"];

fn with(size: &str, class: Option<&str>) -> NodePoolSpec {
    let mut spec = spec(3, ZONES);
    spec.storage.size = Quantity(size.to_owned());
    spec.storage.storage_class_name = class.map(str::to_owned);
    spec
}

/// Three nodes on disks of 10Gi, each with so many mebibytes of data.
fn large(mebibytes: u64) -> Observed {
    let mut observed = well(3);
    observed.sets.iter_mut().for_each(|set| set.disk = "10Gi".into());
    for disk in &mut observed.disks {
        (disk.requested, disk.capacity) = ("10Gi".into(), Some("10Gi".into()));
        let cluster = observed.cluster.as_mut().expect("it answers");
        cluster.live_bytes.insert(disk.node.clone(), mebibytes << 20);
    }
    observed
}

#[test]
fn a_node_is_drained_only_beside_a_spare_one_and_forgotten_before_its_disk_goes() {
    let (fast, mut observed) = (with("1Gi", Some("fast")), well(3));
    check_for(&fast, &observed, [1, 1, 1], &REMAKE, Reason::DisksMoving);
    observed.sets.iter_mut().for_each(|set| set.class = Some("fast".into()));
    check_for(&fast, &observed, [2, 1, 1], &[], Reason::NodesStarting);

    let (mut observed, old) = (well(4), "default-a-0");
    observed.sets.iter_mut().for_each(|set| set.class = Some("fast".into()));
    observed.disks[3].class = Some("fast".into());
    check_for(&fast, &observed, [2, 1, 1], &["default-a-0 DRAINING"], Reason::DisksMoving);
    observed.node(old).state = NodeState::Draining;
    check_for(&fast, &observed, [2, 1, 1], &[], Reason::DisksMoving);
    (observed.node(old).replicas, observed.node(old).role) = (0, CatalogRole::Learner);
    check_for(&fast, &observed, [2, 1, 1], &["drop the disk of default-a-0"], Reason::DisksMoving);
    observed.disks[0].is_deleted = true;
    check_for(&fast, &observed, [2, 1, 1], &["restart default-a-0"], Reason::DisksMoving);
    observed.pods.remove(0);
    check_for(&fast, &observed, [2, 1, 1], &["forget default-a-0"], Reason::DisksMoving);
}

#[test]
fn disks_that_are_to_go_do_not_grow() {
    check_for(&with("2Gi", Some("fast")), &well(3), [1, 1, 1], &REMAKE, Reason::DisksMoving);
}

#[test]
fn a_size_without_room_for_the_data_and_a_merge_is_refused() {
    let (small, observed) = (with("2Gi", None), large(700));
    check_for(&small, &observed, [1, 1, 1], &[], Reason::DisksTooSmall);
    let verdict = decide_for(&small, &observed).verdict;
    assert!(verdict.phase == Phase::Stalled && verdict.message.contains("to 3Gi"), "{verdict:?}");
    check_for(&with("3Gi", None), &observed, [1, 1, 1], &REMAKE, Reason::DisksMoving);
    check_for(&small, &large(600), [1, 1, 1], &REMAKE, Reason::DisksMoving);

    let mut unknown = large(0);
    unknown.cluster.as_mut().expect("it answers").live_bytes.remove("default-b-0");
    check_for(&small, &unknown, [1, 1, 1], &[], Reason::DisksMoving);
}

#[test]
fn a_refused_size_holds_no_restart_up() {
    let mut observed = large(700);
    observed.pod("default-b-0").revision = Some("old".to_owned());
    let restart = ["restart default-b-0"];
    check_for(&with("2Gi", None), &observed, [1, 1, 1], &restart, Reason::NodesRestarting);
}

#[test]
fn a_claim_that_was_enlarged_by_hand_stays_unless_the_pool_shrinks() {
    let (pool, mut observed) = (with("10Gi", None), large(1));
    observed.disks[1].requested = "20Gi".into();
    check_for(&pool, &observed, [1, 1, 1], &[], Reason::NodesReady);
    observed.asked.under_way = Some(Move::Shrink);
    check_for(&pool, &observed, [1, 2, 1], &[], Reason::NodesStarting);
}

#[test]
fn a_claim_for_a_class_with_a_typing_error_is_made_again() {
    let mut observed = well(3);
    observed.cluster = None;
    observed.sets.iter_mut().for_each(|set| set.class = Some("fast".into()));
    observed.disks.truncate(1);
    let disk = &mut observed.disks[0];
    (disk.class, disk.volume, disk.capacity) = (Some("fsat".into()), None, None);
    let drop = ["drop the claim of default-a-0"];
    check_for(&with("1Gi", Some("fast")), &observed, [1, 1, 1], &drop, Reason::NodesStarting);
}
