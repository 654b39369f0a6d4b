//! Which nodes are lost, because another disk has taken the place of theirs.
//!
//! The identity of a node is on its disk. If the claim of a disk is deleted together with the pod, a new node gets an empty disk and the old
//! name. The cluster does not let it in, because the old node might come back. On Kubernetes it cannot: the claim was the only way to its
//! disk. So the old node is declared lost, the new one joins, and the lost replicas are rebuilt from others.

use stator_admin::api::{CatalogRole, Node, NodeState};

use super::size::{forget, is_empty, set_state};
use super::{PoolAction, restart::restart};
use crate::node_pool::observed::{Cluster, Disk, Observed};

/// Decides what to do about them.
pub(super) fn actions(observed: &Observed) -> Vec<PoolAction> {
    // Kubernetes creates no claim for a pod that exists already.
    let has_disk = |name: &String| observed.disks.iter().any(|disk| disk.node == *name);
    let stuck = observed.pods.iter().filter(|pod| pod.trouble.is_some() && !has_disk(&pod.name));
    let mut actions: Vec<PoolAction> = stuck.map(restart).collect();
    actions.extend(of_another_pool(observed));
    if let Some(cluster) = &observed.cluster {
        actions.extend(forgotten(cluster));
        actions.extend(lost(cluster, observed));
    }
    actions
}

/// Claims of a pool that was deleted which never got a disk. If a user deletes a pool with its claims and applies it again, the old
/// StatefulSet may still create some. They request what the old pool said.
fn of_another_pool(observed: &Observed) -> impl Iterator<Item = PoolAction> {
    let is_older = |disk: &&Disk| {
        let set = observed.sets.iter().find(|set| {
            let number = disk.node.strip_prefix(&set.name).and_then(|it| it.strip_prefix('-'));
            number.is_some_and(|it| it.parse::<u32>().is_ok())
        });
        let made = set.filter(|set| !set.is_deleted).and_then(|set| disk.since.zip(set.since));
        made.is_some_and(|(disk, set)| disk < set)
    };
    let missing = observed.disks.iter().filter(|disk| disk.capacity.is_none() && !disk.is_deleted);
    missing.filter(is_older).map(|disk| PoolAction::DeleteUnusedClaim { node: disk.node.clone() })
}

/// Has the cluster forget lost nodes once all their replicas are rebuilt.
fn forgotten(cluster: &Cluster) -> impl Iterator<Item = PoolAction> {
    let lost = cluster.nodes.iter().filter(|node| node.state == NodeState::Lost);
    let done = lost.filter(|node| node.replicas == 0 && node.role == CatalogRole::Learner);
    done.map(forget)
}

/// Declares the next node lost. That is final: while anything else is wrong, it is left to a user.
fn lost(cluster: &Cluster, observed: &Observed) -> Option<PoolAction> {
    let is_replaced = |node: &&Node| {
        observed.pods.iter().any(|pod| pod.name == node.name && pod.namesake == Some(node.id))
    };
    // Those that hold nothing were stopped, and are forgotten next.
    let there = cluster.nodes.iter().filter(|it| it.state != NodeState::Lost && !is_empty(it));
    let silent: Vec<&Node> = there.filter(|node| !node.reached).collect();
    let may = silent.iter().all(is_replaced) && cluster.status.partitions.without_leader == 0;
    silent.first().filter(|_| may).map(|node| set_state(node, NodeState::Lost))
}
