//! Which node to restart next, so that it runs with its new image and configuration.

use std::cmp::Reverse;

use stator_admin::api::Node;

use super::{PoolAction, degraded};
use crate::kinds::{Reason, Verdict};
use crate::layout::Set;
use crate::node_pool::observed::{self, Observed, Pod};

/// See the module.
#[derive(Default)]
pub(super) struct Restarted {
    pub(super) actions: Vec<PoolAction>,
    /// What the pool waits for.
    pub(super) verdict: Option<Verdict>,
}

/// Decides. `is_settled`: all nodes serve.
pub(super) fn next(wanted: &[Set], observed: &Observed, is_settled: bool) -> Restarted {
    let wait = |text: String| Some(Verdict::reconciling(Reason::NodesRestarting, text));
    let outdated = outdated(wanted, observed);
    if outdated.is_empty() {
        let unknown = observed.sets.iter().find(|set| set.revision.is_none());
        let text =
            |set: &observed::Set| format!("the settings of the nodes of {} have changed", set.name);
        return Restarted { actions: Vec::new(), verdict: unknown.and_then(|set| wait(text(set))) };
    }
    // Nodes that do not run are no loss, and may need the change to run.
    let idle: Vec<PoolAction> = outdated
        .iter()
        .filter(|old| old.pod.trouble.is_some() && !old.pod.is_ready)
        .map(|old| restart(old.pod))
        .collect();
    if !idle.is_empty() {
        return Restarted { actions: idle, verdict: None };
    }
    if !is_settled {
        return Restarted {
            actions: stuck(&outdated, observed).into_iter().collect(),
            verdict: None,
        };
    }
    let left = outdated.len();
    let is_changing = observed.cluster.as_ref().is_some_and(|it| it.status.partitions.changing > 0);
    if let Some(lack) = observed.cluster.as_ref().and_then(degraded) {
        if let Some(old) = outdated.iter().find(|old| is_ailing_alone(old.pod, observed)) {
            let text = format!("{} restarts first; {}", old.pod.name, lack.message);
            return Restarted { actions: vec![restart(old.pod)], verdict: wait(text) };
        }
        let text = format!("nodes to restart: {left}, once nothing is wrong; {}", lack.message);
        return Restarted { actions: Vec::new(), verdict: wait(text) };
    }
    if is_changing {
        let text = format!("nodes to restart: {left}, once no replicas move");
        return Restarted { actions: Vec::new(), verdict: wait(text) };
    }
    let Some(old) = outdated.iter().min_by_key(|old| old.turn()) else {
        return Restarted::default();
    };
    let text = format!("{} restarts; nodes to restart: {left}", old.pod.name);
    Restarted { actions: vec![restart(old.pod)], verdict: wait(text) }
}

/// Whether any node is outdated.
pub(super) fn is_due(wanted: &[Set], observed: &Observed) -> bool {
    !outdated(wanted, observed).is_empty()
}

/// An outdated node that runs and does not serve: it may need the change. One at a time, and none while another node starts.
fn stuck(outdated: &[Old<'_>], observed: &Observed) -> Option<PoolAction> {
    let none_starts = observed.pods.iter().all(|pod| pod.is_ready || pod.is_stuck);
    // One that only turns clients away still votes.
    let votes = |pod: &Pod| {
        let mut nodes = observed.cluster.iter().flat_map(|cluster| &cluster.nodes);
        nodes.any(|node| node.name == pod.name && node.unable)
    };
    let is_spare = |pod: &Pod| !votes(pod) || is_ailing_alone(pod, observed);
    let stuck = outdated.iter().filter(|old| none_starts && old.pod.is_stuck && is_spare(old.pod));
    // The budget of disruptions counts it as down already, and may refuse for ever that it is evicted.
    let next = stuck.min_by_key(|old| old.turn())?.pod;
    Some(PoolAction::Restart { pod: next.name.clone(), uid: next.uid.clone(), runs: false })
}

/// Whether all that the cluster lacks is on a node that runs. Then its groups do without it already, and it must not block its own cure.
fn is_ailing_alone(pod: &Pod, observed: &Observed) -> bool {
    let Some(cluster) = &observed.cluster else { return false };
    let is_missed = |node: &&Node| node.is_impaired() || node.unable || node.away_since.is_some();
    let missed: Vec<_> = cluster.nodes.iter().filter(is_missed).collect();
    let counts = cluster.status.partitions;
    let is_calm = counts.without_leader == 0 && counts.changing == 0;
    is_calm && matches!(missed[..], [node] if node.name == pod.name && node.reached)
}

/// A pod of an older revision.
struct Old<'a> {
    pod: &'a Pod,
    leads_catalog: bool,
    set: usize,
    ordinal: i32,
}

impl Old<'_> {
    /// One zone after the other, and the leader of the catalog last: so another node takes over only once.
    const fn turn(&self) -> (bool, usize, Reverse<i32>) {
        (self.leads_catalog, self.set, Reverse(self.ordinal))
    }
}

fn outdated<'a>(wanted: &[Set], observed: &'a Observed) -> Vec<Old<'a>> {
    let leader = observed.cluster.as_ref().and_then(|cluster| {
        let leader = cluster.status.catalog_leader?;
        cluster.nodes.iter().find(|node| node.id == leader).map(|node| node.name.as_str())
    });
    let mut all = Vec::new();
    for (at, set) in wanted.iter().enumerate() {
        let there = observed.sets.iter().find(|it| it.name == set.name);
        let Some(revision) = there.and_then(|it| it.revision.as_ref()) else { continue };
        for pod in observed.pods.iter().filter(|pod| pod.revision.as_ref() != Some(revision)) {
            if let Some(ordinal) = set.ordinal(&pod.name) {
                let leads_catalog = leader == Some(pod.name.as_str());
                all.push(Old { pod, leads_catalog, set: at, ordinal });
            }
        }
    }
    all
}

pub(super) fn restart(pod: &Pod) -> PoolAction {
    let runs = pod.trouble.is_none();
    PoolAction::Restart { pod: pod.name.clone(), uid: pod.uid.clone(), runs }
}
