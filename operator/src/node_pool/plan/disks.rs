//! How disks are replaced whose claims were deleted.
//!
//! Kubernetes keeps such a claim while a pod or a finalizer holds it, and gives it to no new pod. So the operator stops one node after the
//! other, and then releases its claim: each only while all data of its disk is on other disks, too.

use stator_admin::api::{CatalogRole, Node, NodeState};

use super::restart::restart;
use super::size::is_empty;
use super::{PoolAction, REPLICAS};
use crate::kinds::{Reason, Verdict};
use crate::node_pool::observed::{Cluster, Disk, Observed};

/// Where a user reads how to get a disk back that the cluster needs.
const WAY_BACK: &str =
    "docs/start/kubernetes.md, \"Deleted claims that are needed\", says how to get them back";

/// See the module.
#[derive(Default)]
pub(super) struct Replaced {
    pub(super) actions: Vec<PoolAction>,
    /// What the pool waits for.
    pub(super) verdict: Option<Verdict>,
}

/// Decides.
pub(super) fn next(observed: &Observed) -> Replaced {
    let deleted: Vec<&Disk> = observed.disks.iter().filter(|disk| disk.is_deleted).collect();
    if deleted.is_empty() {
        return Replaced::default();
    }
    if observed.namespace_is_deleted {
        let text = "the namespace is being deleted: its disks stay while it has protected tables";
        return Replaced {
            actions: vec![],
            verdict: Some(Verdict::stalled(Reason::DisksHeld, text)),
        };
    }
    // The cluster forgets an empty node first.
    let (needed, free): (Vec<&Disk>, Vec<&Disk>) = deleted
        .into_iter()
        .filter(|disk| !observed.member(&disk.node).is_some_and(is_empty))
        .partition(|disk| observed.cluster.as_ref().is_none_or(|it| has_data(disk, it, observed)));
    let mut actions: Vec<PoolAction> =
        free.into_iter().flat_map(|disk| release(disk, observed)).collect();
    if needed.is_empty() {
        return Replaced { actions, verdict: None };
    }
    if let Some(verdict) = stalled(&needed, observed) {
        return Replaced { actions, verdict: Some(verdict) };
    }
    let Some(cluster) = &observed.cluster else { return Replaced { actions, verdict: None } };
    let Some(first) = needed.iter().min_by_key(|disk| turn(disk, cluster, observed)) else {
        return Replaced { actions, verdict: None };
    };
    let names: Vec<&str> = needed.iter().map(|disk| disk.node.as_str()).collect();
    let waits = match lacks(first, cluster, observed) {
        None => {
            actions.extend(replace(first, observed));
            format!("{} gets a new disk", first.node)
        }
        Some(lack) => format!("the next one once {lack}"),
    };
    let text = format!("disks to replace: {}; {waits}", names.join(", "));
    Replaced { actions, verdict: Some(Verdict::reconciling(Reason::DisksReplaced, text)) }
}

/// The next action for a disk with data. Its pod ends first: if another node fails meanwhile, the disk is still there.
fn replace(disk: &Disk, observed: &Observed) -> Option<PoolAction> {
    match observed.pods.iter().find(|pod| pod.name == disk.node) {
        Some(pod) => (!pod.is_deleted).then(|| restart(pod)),
        None => disk.is_held.then(|| PoolAction::ReleaseClaim { node: disk.node.clone() }),
    }
}

/// The next action for a disk without data.
fn release(disk: &Disk, observed: &Observed) -> Option<PoolAction> {
    if disk.is_held {
        return Some(PoolAction::ReleaseClaim { node: disk.node.clone() });
    }
    observed.pods.iter().find(|pod| pod.name == disk.node && !pod.is_deleted).map(restart)
}

/// Whether the cluster may need the data of a disk. Only a leader of the catalog knows all nodes for certain. A drained node holds
/// nothing in the end, but may be activated again until it is forgotten.
fn has_data(disk: &Disk, cluster: &Cluster, observed: &Observed) -> bool {
    let is_replaced = |node: &Node| {
        observed.pods.iter().any(|pod| pod.name == node.name && pod.namesake == Some(node.id))
    };
    let node = known(disk, cluster);
    cluster.status.catalog_leader.is_none() || node.is_some_and(|node| !is_replaced(node))
}

fn known<'a>(disk: &Disk, cluster: &'a Cluster) -> Option<&'a Node> {
    cluster.nodes.iter().find(|node| node.name == disk.node && node.state != NodeState::Lost)
}

/// A disk that no finalizer holds is in danger, and so comes first; then those of nodes that do not serve, and that of the catalog's leader
/// last.
fn turn<'a>(disk: &'a Disk, cluster: &Cluster, observed: &Observed) -> (bool, bool, bool, &'a str) {
    let serves = observed.pods.iter().any(|pod| pod.name == disk.node && pod.is_ready);
    let leads = known(disk, cluster).is_some_and(|it| cluster.status.catalog_leader == Some(it.id));
    (disk.is_held, serves, leads, &disk.node)
}

/// Why the cluster cannot do without a disk now.
fn lacks(disk: &Disk, cluster: &Cluster, observed: &Observed) -> Option<String> {
    let serves = |node: &Node| {
        !node.is_impaired() && observed.pods.iter().any(|pod| pod.name == node.name && pod.is_ready)
    };
    let there = |node: &&Node| node.state != NodeState::Lost && !is_empty(node);
    let mut others = cluster.nodes.iter().filter(there).filter(|node| node.name != disk.node);
    if let Some(silent) = others.clone().find(|node| !serves(node)) {
        return Some(format!("{} serves", silent.name));
    }
    if let Some(lost) = cluster.nodes.iter().find(|node| node.state == NodeState::Lost) {
        return Some(format!("all replicas of {} are rebuilt", lost.name));
    }
    // The replicas of a node that is away or impaired are not counted, so partitions lack them already.
    let is_missed =
        known(disk, cluster).is_some_and(|it| it.away_since.is_some() || it.is_impaired());
    let counts = cluster.status.partitions;
    if counts.under_replicated > 0 && !is_missed {
        return Some(format!("all partitions have {REPLICAS} replicas"));
    }
    if counts.changing > 0 || counts.without_leader > 0 || cluster.status.catalog_leader.is_none() {
        return Some("no replicas move and all partitions have leaders".to_owned());
    }
    let votes = others.by_ref().filter(|node| node.role == CatalogRole::Voter).count();
    (votes + 1 < REPLICAS).then(|| "the catalog has all its replicas".to_owned())
}

/// Whether too few nodes serve to rebuild the replicas of a lost disk.
fn are_too_few(cluster: &Cluster) -> bool {
    let serves = |node: &&Node| node.reached && node.state == NodeState::Active;
    cluster.nodes.iter().filter(serves).count() < REPLICAS
}

/// Whether a user has to act: pods are gone whose disks the cluster needs, and no new pod can use these disks.
fn stalled(needed: &[&Disk], observed: &Observed) -> Option<Verdict> {
    let is_gone =
        |disk: &&&Disk| disk.is_held && !observed.pods.iter().any(|pod| pod.name == disk.node);
    let gone: Vec<String> =
        needed.iter().filter(is_gone).map(|disk| format!("data-{}", disk.node)).collect();
    let has_leaders = observed.cluster.as_ref().is_some_and(|cluster| {
        cluster.status.catalog_leader.is_some() && cluster.status.partitions.without_leader == 0
    });
    let is_lost = |cluster: &Cluster| cluster.nodes.iter().any(|it| it.state == NodeState::Lost);
    let is_lost = observed.cluster.as_ref().is_some_and(is_lost);
    let is_empty =
        observed.pods.iter().any(|pod| pod.namesake.is_some() || (pod.is_blank && !has_leaders));
    // Another disk is lost already, or will be with its pod, and its replicas cannot be rebuilt without this one.
    let is_needed_now = is_empty
        || (is_lost && (!has_leaders || observed.cluster.as_ref().is_some_and(are_too_few)))
        || needed.iter().any(|disk| !disk.is_held);
    let text = format!(
        "claims were deleted, and then their pods, but the cluster needs these disks: {}. They are kept. {WAY_BACK}",
        gone.join(", ")
    );
    (gone.len() > 1 || (gone.len() == 1 && is_needed_now))
        .then(|| Verdict::stalled(Reason::DisksHeld, text))
}
