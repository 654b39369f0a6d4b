//! Decides what to do about the nodes of a pool: a pure function of what the pool says and what there is.
//!
//! Each plan follows from the present alone. So it does not matter when the operator was stopped, or how often a user changed the pool.
//! What must hold:
//!
//! - A node is stopped for good only if the cluster reports that it holds nothing, and three others serve.
//! - A node is restarted only if it does not run anyway, or if all others run and no partition lacks a replica on them.
//! - A disk is deleted only if its node holds nothing, and if a new node needs the place or the pool says so.
//! - A node is declared lost only if its disk is gone, and only one node at a time.
//! - A disk whose claim is deleted stays until all its data is on other disks, too.

use stator_admin::api::{Command, Node, NodeState, SetState};

use super::lost;
use super::observed::{Cluster, Move, Observed};
use crate::identity::Identity;
use crate::key_secrets;
use crate::kinds::{NodePool, NodePoolSpec, Reason, Verdict, WhenScaled, is_ready};
use crate::layout::{self, Set};

mod disks;
mod fence;
mod growth;
mod level;
mod moves;
mod replaced;
mod restart;
mod room;
mod size;
#[cfg(test)]
pub(super) mod tests;

pub(super) use size::set_state;

/// Replicas of each partition, and so the fewest nodes.
const REPLICAS: usize = 3;

/// What to do.
#[derive(Debug, PartialEq)]
pub(super) struct Plan {
    /// How many nodes each set is to have now, in the order of the sets.
    pub(super) sizes: Vec<i32>,
    pub(super) actions: Vec<PoolAction>,
    pub(super) verdict: Verdict,
    /// It is noted before anything is done.
    pub(super) under_way: Option<Move>,
}

/// What the operator does besides writing the objects of the pool.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum PoolAction {
    /// Have the cluster change the state of a node.
    Command { node: String, command: Command },
    /// Stop a pod, so that another one takes its place. One that runs is evicted, others are deleted.
    Restart { pod: String, uid: String, runs: bool },
    /// Take the finalizer off the claim of a disk, which is deleted then.
    ReleaseClaim { node: String },
    /// Delete the disk of a node that holds nothing.
    DeleteDisk { node: String },
    /// Delete a claim that never got a disk.
    DeleteUnusedClaim { node: String },
    /// Enlarge the disk of a node.
    GrowDisk { node: String, size: String },
    /// Delete a StatefulSet without its pods. It is created again, and takes them over.
    RecreateSet { set: String },
}

impl PoolAction {
    const fn stops_a_node(&self) -> bool {
        matches!(self, Self::ReleaseClaim { .. } | Self::Restart { .. })
    }
}

impl Plan {
    /// None of so many sets has a node.
    pub(super) fn stopped(sets: usize, verdict: Verdict, observed: &Observed) -> Self {
        let under_way = observed.asked.under_way;
        Self { sizes: vec![0; sets], actions: Vec::new(), verdict, under_way }
    }

    /// Stops no node while the Secret of a disk key is missing. Those that run may have the last copy of the key.
    pub(super) fn lack_key(&mut self, secret: &str) {
        self.actions.retain(|it| !it.stops_a_node());
        self.verdict = key_secrets::missing(secret, "no node can start without this disk key");
    }
}

/// The sets of a pool, and its `spec`.
#[derive(Clone, Copy)]
pub(super) struct Wanted<'a> {
    pub(super) sets: &'a [Set],
    pub(super) spec: &'a NodePoolSpec,
}

/// Decides what to do next for a pool and its cluster.
pub(super) fn next(
    pool: &NodePool,
    sets: &[Set],
    identity: &Identity,
    observed: &Observed,
) -> Plan {
    let mut plan = plan(Wanted { sets, spec: &pool.spec }, observed);
    if let Some(lost) = lost::verdict(identity, layout::nodes(sets).len(), observed) {
        plan.verdict = lost;
    }
    let is_ready = pool.status.as_ref().is_some_and(|it| is_ready(&it.conditions));
    if is_ready && plan.actions.iter().any(PoolAction::stops_a_node) {
        // First the pool reports that it is not ready: a program that waits until it is ready again must not find the old condition.
        plan.actions.clear();
    }
    plan
}

/// Decides from the nodes alone.
pub(super) fn plan(pool: Wanted<'_>, observed: &Observed) -> Plan {
    let spec = pool.spec;
    if spec.suspend == Some(true) {
        return suspend(pool.sets, observed);
    }
    let moves = moves::next(pool, observed);
    let (wanted, mut actions) = (&moves.sets, moves.actions);
    let sized = size::sizes(wanted, &moves.drained, observed);
    actions.extend(sized.actions);
    if spec.storage.when_scaled == Some(WhenScaled::Delete) || moves.under_way.is_some() {
        actions.extend(size::surplus(wanted, observed));
    }
    actions.extend(replaced::actions(observed));
    let disks = disks::next(observed);
    actions.extend(disks.actions);
    actions.extend(fence::actions(observed));
    let verdict = fence::verdict(observed)
        .or(disks.verdict)
        .or(sized.verdict)
        .or_else(|| starting(wanted, observed).filter(|it| it.reason == Reason::NodeCannotRun))
        .or(moves.verdict)
        .or_else(|| starting(wanted, observed));
    // One thing after the other: nodes are restarted only once all of them serve.
    let restarted = restart::next(wanted, observed, verdict.is_none());
    actions.extend(restarted.actions);
    let cluster = observed.cluster.as_ref();
    let verdict = verdict.or(restarted.verdict).or_else(|| cluster.and_then(degraded));
    let is_well = verdict.is_none() && spec.hold_feature_level != Some(true);
    actions.extend(cluster.filter(|_| is_well).and_then(level::raise));
    let mode = spec.throughput.filter(|mode| {
        verdict.is_none() && cluster.is_some_and(|it| it.status.throughput != *mode)
    });
    actions.extend(mode.map(|mode| PoolAction::Command {
        node: "the cluster".to_owned(),
        command: Command::SetThroughput(mode),
    }));
    let grown = growth::grow(&spec.storage.size.0, &moves.unwanted, observed);
    actions.extend(grown.actions);
    let verdict = verdict
        .or(moves.obstacle)
        .or(grown.verdict)
        .or_else(|| cluster.and_then(full))
        .or_else(|| cluster.and_then(slow));
    let count: i32 = wanted.iter().map(|set| set.replicas).sum();
    let ready = || Verdict::ready(Reason::NodesReady, format!("{count} nodes serve"));
    let verdict = verdict.unwrap_or_else(ready);
    Plan { sizes: sized.sizes, actions: distinct(actions), verdict, under_way: moves.under_way }
}

/// Two decisions may ask for the same.
fn distinct(actions: Vec<PoolAction>) -> Vec<PoolAction> {
    actions.into_iter().fold(Vec::new(), |mut all, action| {
        if !all.contains(&action) {
            all.push(action);
        }
        all
    })
}

/// Stops all nodes. Their disks stay, and with them all data.
fn suspend(wanted: &[Set], observed: &Observed) -> Plan {
    let verdict = match observed.pods.len() {
        0 => Verdict::ready(Reason::Suspended, "no node runs, as suspend says; their disks stay"),
        pods => Verdict::reconciling(Reason::Suspended, format!("nodes that still run: {pods}")),
    };
    Plan::stopped(wanted.len(), verdict, observed)
}

/// What a command does to a node, for an Event.
pub(super) const fn describe(command: Command) -> &'static str {
    match command {
        Command::SetState(SetState { state: NodeState::Active, .. }) => "stays",
        Command::SetState(SetState { state: NodeState::Lost, .. }) => {
            "is lost with its disk: its replicas are rebuilt on others"
        }
        Command::Replace(_) => "is damaged: its replicas are rebuilt from others",
        Command::SetState(_) => "is drained: its replicas move to other nodes",
        Command::Remove(_) => "has left, and is forgotten",
        Command::Move(_)
        | Command::Cancel(_)
        | Command::Lead(_)
        | Command::Prefer(_)
        | Command::Unpin(_)
        | Command::PauseBalance(_)
        | Command::AcceptClock
        | Command::Split(_) => "changes",
        Command::SetThroughput(_) => "enforces throughput as spec.throughput says",
        Command::RaiseLevel(_) => "writes from now on what nodes of an older version cannot read",
    }
}

/// Whether nodes have yet to start.
fn starting(wanted: &[Set], observed: &Observed) -> Option<Verdict> {
    let nodes: Vec<String> = layout::nodes(wanted);
    let is_ready =
        |node: &&String| observed.pods.iter().any(|pod| pod.name == **node && pod.is_ready);
    let ready = nodes.iter().filter(is_ready).count();
    if ready < nodes.len() {
        let text = format!("{ready} of {} nodes serve", nodes.len());
        if let Some(unable) =
            observed.cluster.as_ref().and_then(|it| troubles(it, |node| node.unable))
        {
            return Some(Verdict::reconciling(
                Reason::ClusterDegraded,
                format!("{text}; {unable}"),
            ));
        }
        let is_overdue = observed.pods.iter().any(|pod| pod.is_overdue && pod.trouble.is_some());
        return Some(match cannot_run(observed).map(|why| format!("{text}; {why}")) {
            None => Verdict::reconciling(Reason::NodesStarting, text),
            Some(text) if is_overdue => Verdict::stalled(Reason::NodeCannotRun, text),
            Some(text) => Verdict::reconciling(Reason::NodeCannotRun, text),
        });
    }
    let text = "no node answers the operator yet";
    observed.cluster.is_none().then(|| Verdict::reconciling(Reason::NodesStarting, text))
}

/// Why a node does not run, if one does not.
fn cannot_run(observed: &Observed) -> Option<String> {
    let (pod, why) = observed.pods.iter().find_map(|pod| Some((pod, pod.trouble.as_ref()?)))?;
    // The scheduler does not name the disk that is missing.
    let disk = observed.disks.iter().find(|disk| disk.node == pod.name && disk.capacity.is_none());
    let disk = match disk.map(|disk| disk.class.as_deref()) {
        None => String::new(),
        Some(None) => ", whose disk has no StorageClass to come from".to_owned(),
        Some(Some(class)) => format!(", whose disk is to come from StorageClass {class}"),
    };
    Some(format!("{}{disk}: {why}", pod.name))
}

/// What is wrong with a cluster whose pods all run, so that no object of Kubernetes shows it.
pub(super) fn trouble(cluster: &Cluster) -> Option<Verdict> {
    degraded(cluster).or_else(|| full(cluster)).or_else(|| slow(cluster))
}

/// Which nodes are slow. That stops no restart: one may be the cure.
fn slow(cluster: &Cluster) -> Option<Verdict> {
    troubles(cluster, |_| true).map(|text| Verdict::reconciling(Reason::ClusterDegraded, text))
}

/// The troubles of the first of these nodes, in words.
fn troubles(cluster: &Cluster, is_meant: impl Fn(&Node) -> bool) -> Option<String> {
    const NAMED: usize = 5;
    let nodes = cluster.nodes.iter().filter(|node| is_meant(node));
    let lines: Vec<_> = nodes.flat_map(Node::trouble_lines).take(NAMED).collect();
    (!lines.is_empty()).then(|| lines.join("; "))
}

/// Which disks are nearly full.
fn full(cluster: &Cluster) -> Option<Verdict> {
    let full = cluster.nodes.iter().filter(|node| node.state != NodeState::Lost && node.disk_full);
    let full: Vec<&str> = full.map(|node| node.name.as_str()).collect();
    let text = format!(
        "disks nearly full: {}; raise storage.size or delete items: where no replica has room, new data is refused",
        full.join(", ")
    );
    (!full.is_empty()).then(|| Verdict::stalled(Reason::DisksFull, text))
}

/// Whether the cluster lacks nodes, replicas or leaders.
fn degraded(cluster: &Cluster) -> Option<Verdict> {
    let silent: Vec<&str> = cluster
        .nodes
        .iter()
        .filter(|node| node.state != NodeState::Lost && !node.reached)
        .map(|node| node.name.as_str())
        .collect();
    let counts = cluster.status.partitions;
    let what = if !silent.is_empty() {
        format!("not reached: {}", silent.join(", "))
    } else if let Some(full) = full(cluster).filter(|_| counts.under_replicated > 0) {
        // Its replicas lag for that.
        return Some(full);
    } else if let Some(troubles) = troubles(cluster, Node::is_impaired) {
        troubles
    } else if counts.under_replicated > 0 {
        format!("partitions with fewer than {REPLICAS} replicas: {}", counts.under_replicated)
    } else if counts.without_leader > 0 {
        format!("partitions without a leader: {}", counts.without_leader)
    } else {
        return None;
    };
    Some(Verdict::reconciling(Reason::ClusterDegraded, what))
}
