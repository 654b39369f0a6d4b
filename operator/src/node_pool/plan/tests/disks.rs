//! Claims that are deleted or missing, and disks that grow.

use super::*;

#[test]
fn deleted_claims_go_one_after_the_other_once_all_else_has_its_replicas() {
    let mut observed = well(3);
    observed.disks.iter_mut().for_each(|disk| disk.is_deleted = true);
    // The leader of the catalog is the last.
    check(3, &observed, [1, 1, 1], &["restart default-b-0"], Reason::DisksReplaced);
    let problems: [fn(&mut Observed); 6] = [
        |observed| observed.pod("default-c-0").is_ready = false,
        |observed| observed.node("default-c-0").reached = false,
        |observed| observed.node("default-c-0").role = CatalogRole::Learner,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.under_replicated = 1,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.without_leader = 1,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.changing = 1,
    ];
    for (case, problem) in problems.into_iter().enumerate() {
        let mut observed = observed.clone();
        observed.disks.retain(|disk| disk.node != "default-c-0");
        problem(&mut observed);
        assert_eq!(actions(&decide(3, &observed)), [""; 0], "{case}");
    }
    observed.pod("default-b-0").is_deleted = true;
    observed.pod("default-b-0").is_ready = false;
    check(3, &observed, [1, 1, 1], &[], Reason::DisksReplaced);
    observed.pods.retain(|pod| pod.name != "default-b-0");
    observed.node("default-b-0").reached = false;
    let go = ["let go of the disk of default-b-0"];
    check(3, &observed, [1, 1, 1], &go, Reason::DisksReplaced);
}

#[test]
fn claims_that_are_needed_stay_when_their_pods_are_gone() {
    let mut observed = well(3);
    observed.disks[1].is_deleted = true;
    observed.pods.retain(|pod| pod.name != "default-b-0");
    observed.node("default-b-0").reached = false;
    // The other nodes have all its data.
    let first = ["let go of the disk of default-b-0"];
    check(3, &observed, [1, 1, 1], &first, Reason::DisksReplaced);
    observed.disks[2].is_deleted = true;
    observed.pods.retain(|pod| pod.name != "default-c-0");
    observed.node("default-c-0").reached = false;
    check(3, &observed, [1, 1, 1], &[], Reason::DisksHeld);
    assert_eq!(decide(3, &observed).verdict.phase, Phase::Stalled);
    observed.cluster = None;
    check(3, &observed, [1, 1, 1], &[], Reason::DisksHeld);
}

#[test]
fn the_claim_of_a_node_that_left_goes_at_once() {
    let mut observed = well(3);
    observed.disks.push(Disk { is_deleted: true, ..disk("default-a-1") });
    let go = ["let go of the disk of default-a-1"];
    check(3, &observed, [1, 1, 1], &go, Reason::NodesReady);
    observed.namespace_is_deleted = true;
    check(3, &observed, [1, 1, 1], &[], Reason::DisksHeld);
}

#[test]
fn a_node_with_another_disk_takes_the_place_of_the_one_that_it_had() {
    let mut observed = well(3);
    let old = observed.node("default-b-0");
    old.reached = false;
    let id = old.id;
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.namesake) = (false, Some(id));
    check(3, &observed, [1, 1, 1], &["default-b-0 LOST"], Reason::NodesStarting);

    // No node is declared lost while another one is missing, or if it is only not reached.
    let mut worse = observed.clone();
    worse.node("default-c-0").reached = false;
    check(3, &worse, [1, 1, 1], &[], Reason::NodesStarting);
    observed.pod("default-b-0").namesake = None;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);

    observed.node("default-b-0").state = NodeState::Lost;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);
    let old = observed.node("default-b-0");
    (old.replicas, old.role) = (0, CatalogRole::Learner);
    check(3, &observed, [1, 1, 1], &["forget default-b-0"], Reason::NodesStarting);
}

#[test]
fn a_pod_whose_claim_is_gone_is_replaced_with_another_claim() {
    let mut observed = well(3);
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.trouble) = (false, Some("there is no claim data-default-b-0".to_owned()));
    check(3, &observed, [1, 1, 1], &[], Reason::NodeCannotRun);
    observed.disks.retain(|disk| disk.node != "default-b-0");
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodeCannotRun);
}

#[test]
fn a_claim_that_an_older_pool_made_goes_if_its_disk_never_came() {
    let mut observed = well(3);
    observed.sets.iter_mut().for_each(|set| set.since = Some(at(2)));
    check(3, &observed, [1, 1, 1], &[], Reason::NodesReady);
    let mut disk = disk("default-b-0");
    disk.capacity = None;
    observed.disks[1] = disk;
    observed.pod("default-b-0").is_ready = false;
    check(3, &observed, [1, 1, 1], &["drop the claim of default-b-0"], Reason::NodesStarting);
    // A claim of the current set may still get its disk.
    observed.disks[1].since = Some(at(2));
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);
}

#[test]
fn a_disk_that_is_not_to_be_had_is_named() {
    let mut observed = well(3);
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.trouble) = (false, Some("unbound claims".to_owned()));
    let disk = observed.disks.iter_mut().find(|disk| disk.node == "default-b-0").expect("one");
    (disk.capacity, disk.class) = (None, Some("fast".to_owned()));
    let wanted = "default-b-0, whose disk is to come from StorageClass fast: unbound claims";
    assert!(decide(3, &observed).verdict.message.ends_with(wanted));
}

#[test]
fn disks_grow_before_the_sets_that_make_more_of_them() {
    let mut spec = spec(3, ZONES);
    spec.storage.size = Quantity("2048Mi".to_owned());
    let mut observed = well(3);
    let all = ["default-a-0 to 2048Mi", "default-b-0 to 2048Mi", "default-c-0 to 2048Mi"];
    check_for(&spec, &observed, [1, 1, 1], &all, Reason::DisksGrowing);
    observed.disks.iter_mut().for_each(|disk| "2Gi".clone_into(&mut disk.requested));
    let all = ["remake default-a", "remake default-b", "remake default-c"];
    check_for(&spec, &observed, [1, 1, 1], &all, Reason::DisksGrowing);
    observed.sets.iter_mut().for_each(|set| "2Gi".clone_into(&mut set.disk));
    check_for(&spec, &observed, [1, 1, 1], &[], Reason::DisksGrowing);
    observed.disks.iter_mut().for_each(|disk| disk.capacity = Some("2Gi".to_owned()));
    check_for(&spec, &observed, [1, 1, 1], &[], Reason::NodesReady);
}

#[test]
fn full_disks_are_named_until_they_grow() {
    let mut observed = well(3);
    observed.node("default-b-0").disk_full = true;
    check(3, &observed, [1, 1, 1], &[], Reason::DisksFull);
    let verdict = decide(3, &observed).verdict;
    assert!(verdict.message.contains("default-b-0"), "{}", verdict.message);
    assert_eq!(verdict.phase, Phase::Stalled);
    let mut larger = spec(3, ZONES);
    larger.storage.size = Quantity("2Gi".to_owned());
    assert_eq!(decide_for(&larger, &observed).verdict.reason, Reason::DisksGrowing);
    // A node that is not reached is worse.
    observed.node("default-c-0").reached = false;
    check(3, &observed, [1, 1, 1], &[], Reason::ClusterDegraded);
}
