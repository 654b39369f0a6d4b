//! How many nodes each StatefulSet has now, on the way to the number that the pool says.

use stator_admin::api::{CatalogRole, Command, Node, NodeState, Remove, SetState};

use super::{PoolAction, REPLICAS};
use crate::kinds::{Reason, Verdict};
use crate::layout::Set;
use crate::node_pool::observed::{Cluster, Observed};

/// See the module.
pub(super) struct Sized {
    pub(super) sizes: Vec<i32>,
    pub(super) actions: Vec<PoolAction>,
    /// What the pool waits for.
    pub(super) verdict: Option<Verdict>,
}

/// Decides. The nodes `drained` stay so.
pub(super) fn sizes(wanted: &[Set], drained: &[&str], observed: &Observed) -> Sized {
    let now = |set: &Set| observed.sets.iter().find(|it| it.name == set.name).map(|it| it.replicas);
    let Some(cluster) = &observed.cluster else {
        // Without an answer of the cluster no node is added or taken away. But a missing set is created, and if no node runs, all start
        // that have a disk: only together they know what is on their disks.
        let is_stopped = observed.sets.iter().all(|set| set.replicas == 0);
        let size =
            |set| now(set).filter(|_| !is_stopped).unwrap_or_else(|| with_disks(set, observed));
        let sizes = wanted.iter().map(size).collect();
        return Sized { sizes, actions: Vec::new(), verdict: None };
    };
    let mut actions = Vec::new();
    let mut sizes = Vec::new();
    for set in wanted {
        let kept = needed(set, cluster);
        let grown = grown(set, now(set).unwrap_or(0), cluster, observed, &mut actions);
        sizes.push(kept.max(grown));
    }
    let (leaving, staying) = sides(wanted, cluster);
    // The pool may have been smaller before: nodes that stay are no longer drained.
    let draining = staying.iter().filter(|node| node.state == NodeState::Draining);
    for node in draining.filter(|node| !drained.contains(&node.name.as_str())) {
        actions.push(set_state(node, NodeState::Active));
    }
    let total: i32 = wanted.iter().map(|set| set.replicas).sum();
    let verdict = leave(&leaving, &staying, total, observed, &mut actions);
    Sized { sizes, actions, verdict }
}

/// How many nodes a set needs so that all disks have one.
fn with_disks(set: &Set, observed: &Observed) -> i32 {
    let ordinals = observed.disks.iter().filter_map(|disk| set.ordinal(&disk.node));
    ordinals.map(|ordinal| ordinal.saturating_add(1)).fold(set.replicas, i32::max)
}

/// The nodes of these sets that leave, and those that stay.
fn sides<'a>(wanted: &[Set], cluster: &'a Cluster) -> (Vec<&'a Node>, Vec<&'a Node>) {
    let place = |node: &Node| {
        wanted.iter().find_map(|set| set.ordinal(&node.name).map(|ordinal| ordinal < set.replicas))
    };
    let there = cluster.nodes.iter().filter(|node| node.state != NodeState::Lost);
    let placed = there.filter_map(|node| place(node).map(|stays| (node, stays)));
    let (staying, leaving): (Vec<_>, Vec<_>) = placed.partition(|(_, stays)| *stays);
    let nodes = |side: Vec<(&'a Node, bool)>| side.into_iter().map(|(node, _)| node).collect();
    (nodes(leaving), nodes(staying))
}

/// How many nodes a set needs so that all run that hold data.
fn needed(set: &Set, cluster: &Cluster) -> i32 {
    let there =
        cluster.nodes.iter().filter(|node| node.state != NodeState::Lost && !is_empty(node));
    let ordinals = there.filter_map(|node| set.ordinal(&node.name));
    ordinals.map(|ordinal| ordinal.saturating_add(1)).max().unwrap_or(0)
}

/// Whether a node is drained and holds nothing any more.
pub(super) fn is_empty(node: &Node) -> bool {
    node.state == NodeState::Draining && node.replicas == 0 && node.role == CatalogRole::Learner
}

/// How many nodes a set may have now of those that the pool says. If the cluster has forgotten a node, its old disk is deleted first: no
/// node is let in with it.
fn grown(
    set: &Set,
    now: i32,
    cluster: &Cluster,
    observed: &Observed,
    actions: &mut Vec<PoolAction>,
) -> i32 {
    for ordinal in now..set.replicas {
        let node = set.node(ordinal);
        if observed.disks.iter().any(|disk| disk.node == node) && observed.member(&node).is_none() {
            // A node that has no leader may not know all others.
            if cluster.status.catalog_leader.is_some() {
                actions.push(PoolAction::DeleteDisk { node });
            }
            return ordinal;
        }
    }
    set.replicas
}

/// Disks of nodes that have left the cluster and are not wanted again.
pub(super) fn surplus(wanted: &[Set], observed: &Observed) -> Vec<PoolAction> {
    if observed.cluster.as_ref().is_none_or(|it| it.status.catalog_leader.is_none()) {
        return Vec::new();
    }
    let is_surplus = |node: &String| {
        let ordinal = wanted.iter().find_map(|set| Some((set.ordinal(node)?, set.replicas)));
        ordinal.is_some_and(|(ordinal, replicas)| ordinal >= replicas)
            && observed.member(node).is_none()
            && !observed.pods.iter().any(|pod| pod.name == *node)
    };
    let nodes = observed.disks.iter().map(|disk| &disk.node).filter(|node| is_surplus(node));
    nodes.map(|node| PoolAction::DeleteDisk { node: node.clone() }).collect()
}

/// Drains nodes that leave and has the cluster forget them. Returns what that waits for.
fn leave(
    leaving: &[&Node],
    staying: &[&Node],
    total: i32,
    observed: &Observed,
    actions: &mut Vec<PoolAction>,
) -> Option<Verdict> {
    if leaving.is_empty() {
        return None;
    }
    if usize::try_from(total).unwrap_or(0) < REPLICAS {
        let text = format!(
            "a cluster keeps {REPLICAS} nodes, one for each replica: set replicas to {REPLICAS} or more"
        );
        return Some(Verdict::stalled(Reason::TooFewNodes, text));
    }
    let serve = |node: &&&Node| node.reached && node.state == NodeState::Active;
    let serving = staying.iter().filter(serve).count();
    let wait = |text: String| Some(Verdict::reconciling(Reason::NodesDraining, text));
    if serving < REPLICAS {
        return wait(format!(
            "{} nodes leave once {REPLICAS} of those that stay serve; {serving} do",
            leaving.len()
        ));
    }
    for node in leaving {
        let runs = observed.pods.iter().any(|pod| pod.name == node.name);
        match node.state {
            NodeState::Active => actions.push(set_state(node, NodeState::Draining)),
            NodeState::Draining if is_empty(node) && !runs => actions.push(forget(node)),
            NodeState::Draining | NodeState::Lost => {}
        }
    }
    let replicas: usize = leaving.iter().map(|node| node.replicas).sum();
    let names: Vec<&str> = leaving.iter().map(|node| node.name.as_str()).collect();
    wait(format!("leaving: {}; replicas that have to move: {replicas}", names.join(", ")))
}

/// Has the cluster forget a node that holds nothing.
pub(super) fn forget(node: &Node) -> PoolAction {
    let remove = Remove { node: node.id, generation: node.generation };
    PoolAction::Command { node: node.name.clone(), command: Command::Remove(remove) }
}

pub(in crate::node_pool) fn set_state(node: &Node, state: NodeState) -> PoolAction {
    let command = SetState { node: node.id, generation: node.generation, state };
    PoolAction::Command { node: node.name.clone(), command: Command::SetState(command) }
}
