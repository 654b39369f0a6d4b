//! Tests of single decisions, and then of all together in a simulated cluster: whatever a user changes and whenever, no node and no disk with
//! data is given up, and in the end the cluster is as the pool says.

use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::jiff::Timestamp;
use stator_admin::api::{
    Addresses, CatalogRole, Command, Counts, Id, Node, NodeState, RaiseLevel, Remove, SetState,
    Status, Throughput,
};
use stator_model::NodeId;

use super::{Plan, PoolAction, Wanted, plan};
use crate::kinds::{NodePoolSpec, Phase, Reason, WhenScaled};
use crate::layout::{self, Set, tests::spec};
use crate::node_pool::observed::{self, Asked, Cluster, Disk, Observed, Standing};

mod moves;
mod world;

const ZONES: &[&str] = &["a", "b", "c"];

fn sets(replicas: i32) -> Vec<Set> {
    layout::sets("default", &spec(replicas, ZONES))
}

/// The plan for a pool of so many nodes.
fn decide(replicas: i32, observed: &Observed) -> Plan {
    decide_for(&spec(replicas, ZONES), observed)
}

fn decide_for(spec: &NodePoolSpec, observed: &Observed) -> Plan {
    plan(Wanted { sets: &layout::sets("default", spec), spec }, observed)
}

fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).expect("in range")
}

fn disk(node: &str) -> Disk {
    let size = "1Gi".to_owned();
    Disk {
        node: node.to_owned(),
        uid: format!("claim of {node}"),
        requested: size.clone(),
        class: None,
        volume: Some(format!("volume of {node}")),
        capacity: Some(size),
        is_deleted: false,
        is_held: true,
        since: Some(at(1)),
    }
}

fn node(id: u64, name: &str) -> Node {
    Node {
        id: Id(NodeId::new(id)),
        name: name.to_owned(),
        zone: String::new(),
        pool: "default".to_owned(),
        state: NodeState::Active,
        role: if id <= 3 { CatalogRole::Voter } else { CatalogRole::Learner },
        addresses: Addresses::default(),
        reached: true,
        disk_full: false,
        troubles: Vec::new(),
        unable: false,
        catalog_index: None,
        away_since: None,
        replicas: 2,
        generation: id,
    }
}

fn pod(name: &str) -> observed::Pod {
    observed::Pod {
        name: name.to_owned(),
        uid: format!("uid of {name}"),
        revision: Some("new".to_owned()),
        is_ready: true,
        is_deleted: false,
        trouble: None,
        is_damaged: false,
        is_stuck: false,
        is_overdue: false,
        crashes: false,
        standing: Standing::Unknown,
        is_blank: false,
        namesake: None,
    }
}

/// A cluster of so many nodes without any problem.
pub(in crate::node_pool) fn well(replicas: i32) -> Observed {
    let sets = sets(replicas);
    let names = layout::nodes(&sets);
    let status = Status {
        cluster: "0".repeat(32),
        node: Id(NodeId::new(1)),
        feature_level: 1,
        possible_level: 1,
        unchecked_tables: Vec::new(),
        paused_expiry: Vec::new(),
        differences: Vec::new(),
        clocks: Default::default(),
        throughput: Throughput::Enforce,
        catalog_leader: Some(Id(NodeId::new(1))),
        partitions: Counts::default(),
    };
    let set = |set: Set| observed::Set {
        name: set.name,
        replicas: set.replicas,
        revision: Some("new".to_owned()),
        disk: "1Gi".to_owned(),
        class: None,
        is_deleted: false,
        since: Some(at(1)),
    };
    let nodes = (1..).zip(&names).map(|(id, name)| node(id, name)).collect();
    Observed {
        sets: sets.into_iter().map(set).collect(),
        pods: names.iter().map(|name| pod(name)).collect(),
        disks: names.iter().map(|name| disk(name)).collect(),
        namespace_is_deleted: false,
        cluster: Some(Cluster { status, nodes, live_bytes: Default::default() }),
        asked: Asked::default(),
    }
}

impl Observed {
    pub(in crate::node_pool) fn node(&mut self, name: &str) -> &mut Node {
        let nodes = &mut self.cluster.as_mut().expect("there is a cluster").nodes;
        nodes.iter_mut().find(|node| node.name == name).expect("there is such a node")
    }

    pub(in crate::node_pool) fn pod(&mut self, name: &str) -> &mut observed::Pod {
        self.pods.iter_mut().find(|pod| pod.name == name).expect("there is such a pod")
    }
}

/// The actions of a plan, in short texts.
fn actions(plan: &Plan) -> Vec<String> {
    let text = |action: &PoolAction| match action {
        PoolAction::Command { node, command: Command::SetState(SetState { state, .. }) } => {
            format!("{node} {}", state.name())
        }
        PoolAction::Command { node, command: Command::Remove(Remove { .. }) } => {
            format!("forget {node}")
        }
        PoolAction::Command { node, command } => format!("{node} {command:?}"),
        PoolAction::Restart { pod, runs: true, .. } => format!("restart {pod}"),
        PoolAction::Restart { pod, .. } => format!("delete {pod}"),
        PoolAction::ReleaseClaim { node } => format!("let go of the disk of {node}"),
        PoolAction::DeleteDisk { node } => format!("drop the disk of {node}"),
        PoolAction::DeleteUnusedClaim { node } => format!("drop the claim of {node}"),
        PoolAction::GrowDisk { node, size } => format!("{node} to {size}"),
        PoolAction::RecreateSet { set } => format!("remake {set}"),
    };
    plan.actions.iter().map(text).collect()
}

#[track_caller]
fn check(replicas: i32, observed: &Observed, sizes: [i32; 3], wanted: &[&str], reason: Reason) {
    check_for(&spec(replicas, ZONES), observed, sizes, wanted, reason);
}

#[track_caller]
fn check_for(
    spec: &NodePoolSpec,
    observed: &Observed,
    sizes: [i32; 3],
    wanted: &[&str],
    reason: Reason,
) {
    let plan = decide_for(spec, observed);
    assert_eq!(plan.sizes, sizes);
    assert_eq!(actions(&plan), wanted);
    assert_eq!(plan.verdict.reason, reason, "{}", plan.verdict.message);
}

#[test]
fn nothing_is_done_when_all_is_well() {
    check(3, &well(3), [1, 1, 1], &[], Reason::NodesReady);
    assert_eq!(decide(3, &well(3)).verdict.phase, Phase::Ready);
}

#[test]
fn a_new_pool_has_all_its_nodes_at_once() {
    check(6, &Observed::default(), [2, 2, 2], &[], Reason::NodesStarting);
}

#[test]
fn nodes_are_added_while_the_others_serve() {
    check(5, &well(3), [2, 2, 1], &[], Reason::NodesStarting);
}

#[test]
fn no_node_is_added_or_taken_away_while_none_answers() {
    let mut observed = well(4);
    observed.cluster = None;
    check(3, &observed, [2, 1, 1], &[], Reason::NodesStarting);
    check(6, &observed, [2, 1, 1], &[], Reason::NodesStarting);
}

#[test]
fn a_node_is_drained_then_stopped_then_forgotten() {
    let mut observed = well(4);
    check(3, &observed, [2, 1, 1], &["default-a-1 DRAINING"], Reason::NodesDraining);
    observed.node("default-a-1").state = NodeState::Draining;
    check(3, &observed, [2, 1, 1], &[], Reason::NodesDraining);
    observed.node("default-a-1").replicas = 0;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesDraining);
    observed.pods.retain(|pod| pod.name != "default-a-1");
    check(3, &observed, [1, 1, 1], &["forget default-a-1"], Reason::NodesDraining);
}

#[test]
fn a_node_that_votes_is_not_stopped() {
    let mut observed = well(4);
    let node = observed.node("default-a-1");
    (node.state, node.replicas, node.role) = (NodeState::Draining, 0, CatalogRole::Voter);
    check(3, &observed, [2, 1, 1], &[], Reason::NodesDraining);
}

#[test]
fn to_raise_the_number_again_takes_a_drain_back() {
    let mut observed = well(4);
    observed.node("default-a-1").state = NodeState::Draining;
    check(4, &observed, [2, 1, 1], &["default-a-1 ACTIVE"], Reason::NodesReady);
}

#[test]
fn three_nodes_stay_whatever_the_pool_says() {
    check(2, &well(3), [1, 1, 1], &[], Reason::TooFewNodes);
    check(0, &well(3), [1, 1, 1], &[], Reason::TooFewNodes);
    assert_eq!(decide(0, &well(3)).verdict.phase, Phase::Stalled);
}

#[test]
fn no_node_leaves_until_three_that_stay_serve() {
    let mut observed = well(4);
    observed.node("default-b-0").reached = false;
    check(3, &observed, [2, 1, 1], &[], Reason::NodesDraining);
}

#[test]
fn a_forgotten_node_comes_again_with_an_empty_disk() {
    let mut observed = well(3);
    observed.disks.push(disk("default-a-1"));
    check(4, &observed, [1, 1, 1], &["drop the disk of default-a-1"], Reason::NodesStarting);
    // A node without a leader may not know all others.
    observed.cluster.as_mut().expect("there is one").status.catalog_leader = None;
    check(4, &observed, [1, 1, 1], &[], Reason::NodesStarting);
}

#[test]
fn a_node_that_the_cluster_knows_runs_with_the_disk_that_it_has() {
    let mut observed = well(4);
    observed.sets[0].replicas = 1;
    observed.pods.retain(|pod| pod.name != "default-a-1");
    observed.node("default-a-1").reached = false;
    check(4, &observed, [2, 1, 1], &[], Reason::NodesStarting);
    // Also if it leaves: its replicas must move first.
    check(3, &observed, [2, 1, 1], &["default-a-1 DRAINING"], Reason::NodesDraining);
}

#[test]
fn nodes_restart_one_after_the_other_and_the_leader_of_the_catalog_last() {
    let mut observed = well(6);
    for pod in &mut observed.pods {
        pod.revision = Some("old".to_owned());
    }
    let mut order = Vec::new();
    while let [PoolAction::Restart { pod, .. }] = decide(6, &observed).actions.as_slice() {
        order.push(pod.clone());
        observed.pod(pod).revision = Some("new".to_owned());
    }
    let wanted = ["a-1", "b-1", "b-0", "c-1", "c-0", "a-0"];
    assert_eq!(order, wanted.map(|name| format!("default-{name}")));
}

#[test]
fn nothing_restarts_while_something_is_amiss() {
    let mut old = well(3);
    old.pod("default-a-0").revision = Some("old".to_owned());
    check(3, &old, [1, 1, 1], &["restart default-a-0"], Reason::NodesRestarting);
    let problems: [fn(&mut Observed); 5] = [
        |observed| observed.pod("default-b-0").is_ready = false,
        |observed| observed.node("default-b-0").reached = false,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.under_replicated = 1,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.without_leader = 1,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.changing = 1,
    ];
    for (case, problem) in problems.into_iter().enumerate() {
        let mut observed = old.clone();
        problem(&mut observed);
        assert_eq!(actions(&decide(3, &observed)), [""; 0], "{case}");
    }
}

#[test]
fn all_is_not_well_until_it_is_known_what_nodes_are_to_be() {
    let mut observed = well(3);
    observed.sets[1].revision = None;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesRestarting);
}

#[test]
fn a_pod_that_does_not_run_is_replaced_at_once() {
    let mut observed = well(3);
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.trouble) = (false, Some("ImagePullBackOff".to_owned()));
    check(3, &observed, [1, 1, 1], &[], Reason::NodeCannotRun);
    assert!(decide(3, &observed).verdict.message.contains("default-b-0: ImagePullBackOff"));
    observed.pod("default-b-0").revision = Some("old".to_owned());
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodeCannotRun);
}

#[test]
fn outdated_nodes_that_do_not_serve_are_replaced_one_at_a_time_after_a_while() {
    let mut observed = well(3);
    for name in ["default-b-0", "default-c-0"] {
        let pod = observed.pod(name);
        (pod.is_ready, pod.revision) = (false, Some("old".to_owned()));
    }
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);
    observed.pod("default-c-0").is_stuck = true;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);
    observed.pod("default-b-0").is_stuck = true;
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodesStarting);
}

impl Observed {
    fn ail(&mut self, name: &str, cause: &str) {
        let (cause, message) = (cause.to_owned(), format!("it has {cause}"));
        let trouble = stator_admin::api::Trouble { cause, peer: None, since: 0, message };
        self.node(name).troubles.push(trouble);
    }
}

#[test]
fn a_node_in_trouble_is_named_and_no_other_is_restarted_unless_it_is_only_slow() {
    for (cause, restarts) in [("disk-stalled", &[][..]), ("slow-disk", &["restart default-c-0"])] {
        let mut observed = well(3);
        observed.ail("default-b-0", cause);
        check(3, &observed, [1, 1, 1], &[], Reason::ClusterDegraded);
        let message = decide(3, &observed).verdict.message;
        assert!(
            message.starts_with(&format!("default-b-0: it has {cause}, since 1970")),
            "{message}"
        );
        observed.pod("default-c-0").revision = Some("old".to_owned());
        check(3, &observed, [1, 1, 1], restarts, Reason::NodesRestarting);
    }
}

#[test]
fn a_node_in_trouble_does_not_block_its_own_restart_but_a_second_one_does() {
    let mut observed = well(3);
    observed.pods.iter_mut().for_each(|pod| pod.revision = Some("old".to_owned()));
    observed.cluster.as_mut().unwrap().status.partitions.under_replicated = 2;
    observed.ail("default-a-0", "lagging");
    check(3, &observed, [1, 1, 1], &["restart default-a-0"], Reason::NodesRestarting);

    observed.node("default-a-0").unable = true;
    let pod = observed.pod("default-a-0");
    (pod.is_ready, pod.is_stuck) = (false, true);
    check(3, &observed, [1, 1, 1], &["delete default-a-0"], Reason::ClusterDegraded);
    observed.ail("default-b-0", "link-cut");
    check(3, &observed, [1, 1, 1], &[], Reason::ClusterDegraded);
}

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
fn a_node_that_cannot_run_for_minutes_needs_a_user() {
    let mut observed = well(3);
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.trouble) = (false, Some("no host has room".to_owned()));
    assert_eq!(decide(3, &observed).verdict.phase, Phase::Reconciling);
    observed.pod("default-b-0").is_overdue = true;
    let verdict = decide(3, &observed).verdict;
    assert_eq!((verdict.phase, verdict.reason), (Phase::Stalled, Reason::NodeCannotRun));
}

#[test]
fn a_node_restarts_to_be_fenced_and_to_come_back_and_no_other_meanwhile() {
    let (mut observed, name) = (well(3), "default-b-0");
    observed.asked.fenced = Some(name.to_owned());
    check(3, &observed, [1, 1, 1], &["restart default-b-0"], Reason::NodesRestarting);
    (observed.pod(name).is_ready, observed.node(name).reached) = (false, false);
    check(3, &observed, [1, 1, 1], &[], Reason::NodesRestarting);
    observed.pod(name).crashes = true;
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodesRestarting);
    observed.pod(name).standing = Standing::Fenced;
    observed.pod("default-a-0").revision = Some("old".to_owned());
    check(3, &observed, [1, 1, 1], &[], Reason::NodeFenced);
    observed.asked.fenced = None;
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodesStarting);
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

#[test]
fn a_set_that_is_created_again_has_all_nodes_with_data() {
    let mut observed = well(4);
    observed.sets.remove(0);
    check(3, &observed, [2, 1, 1], &["default-a-1 DRAINING"], Reason::NodesDraining);
    observed.cluster = None;
    check(3, &observed, [2, 1, 1], &[], Reason::NodesStarting);
}

#[test]
fn a_suspended_pool_stops_and_comes_back_with_all_its_disks() {
    let mut asleep = spec(3, ZONES);
    asleep.suspend = Some(true);
    let mut observed = well(4);
    check_for(&asleep, &observed, [0, 0, 0], &[], Reason::Suspended);
    assert_eq!(decide_for(&asleep, &observed).verdict.phase, Phase::Reconciling);
    observed.sets.iter_mut().for_each(|set| set.replicas = 0);
    observed.pods.clear();
    observed.cluster = None;
    check_for(&asleep, &observed, [0, 0, 0], &[], Reason::Suspended);
    assert_eq!(decide_for(&asleep, &observed).verdict.phase, Phase::Ready);
    check(3, &observed, [2, 1, 1], &[], Reason::NodesStarting);
}

#[test]
fn the_disk_of_a_node_that_left_goes_if_that_is_wanted() {
    let mut observed = well(3);
    observed.disks.push(disk("default-a-1"));
    check(3, &observed, [1, 1, 1], &[], Reason::NodesReady);
    let mut spec = spec(3, ZONES);
    spec.storage.when_scaled = Some(WhenScaled::Delete);
    let drop = ["drop the disk of default-a-1"];
    check_for(&spec, &observed, [1, 1, 1], &drop, Reason::NodesReady);
    observed.pods.push(pod("default-a-1"));
    check_for(&spec, &observed, [1, 1, 1], &[], Reason::NodesReady);
    let mut leaving = well(4);
    leaving.pods.retain(|pod| pod.name != "default-a-1");
    check_for(&spec, &leaving, [2, 1, 1], &["default-a-1 DRAINING"], Reason::NodesDraining);
}

#[test]
fn nodes_write_what_is_newer_once_all_can_read_it() {
    let mut observed = well(3);
    observed.cluster.as_mut().expect("one").status.possible_level = 2;
    let plan = decide(3, &observed);
    let raise = Command::RaiseLevel(RaiseLevel { from: 1, to: 2 });
    let action = PoolAction::Command { node: "the cluster".to_owned(), command: raise };
    assert_eq!((plan.actions, plan.verdict.phase), (vec![action], Phase::Ready));
    let mut held = spec(3, ZONES);
    held.hold_feature_level = Some(true);
    check_for(&held, &observed, [1, 1, 1], &[], Reason::NodesReady);
    observed.pod("default-a-0").revision = Some("old".to_owned());
    check(3, &observed, [1, 1, 1], &["restart default-a-0"], Reason::NodesRestarting);
}

#[test]
fn the_mode_of_throughput_is_set_only_if_the_pool_names_another() {
    let (mut pool, observed) = (spec(3, ZONES), well(3));
    pool.throughput = Some(Throughput::Enforce);
    check_for(&pool, &observed, [1, 1, 1], &[], Reason::NodesReady);
    pool.throughput = Some(Throughput::Strict);
    check_for(
        &pool,
        &observed,
        [1, 1, 1],
        &["the cluster SetThroughput(Strict)"],
        Reason::NodesReady,
    );
}

#[test]
fn no_node_is_restarted_while_a_disk_key_is_missing() {
    let mut observed = well(3);
    observed.pod("default-b-0").revision = Some("old".to_owned());
    let mut plan = decide(3, &observed);
    assert_eq!(plan.actions.len(), 1);
    plan.lack_key("disk-key");
    assert_eq!((plan.actions, plan.verdict.phase), (vec![], Phase::Stalled));
}
