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

mod disks;
mod moves;
mod restarts;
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
