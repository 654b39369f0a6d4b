//! How data moves off disks that the pool does not want any more: of another StorageClass, too large, or of a node that is to leave.
//!
//! The names of a StatefulSet have no gaps, so a node comes back under its name. One set after the other:
//!
//! 1. The set gets a spare node.
//! 2. A node with such a disk is drained. Its claim is deleted, its pod stopped, and the cluster forgets it.
//! 3. A node on a new disk takes its name. The next one follows.
//! 4. The spare node leaves, as when a pool gets smaller.
//!
//! A replica is added before one is removed, and only empty nodes stop. A revert ends it at any step.

use stator_admin::api::{Node, NodeState};

use super::size::{forget, is_empty, set_state};
use super::{PoolAction, REPLICAS, Wanted, degraded, restart, room};
use crate::kinds::{Reason, Storage, Verdict};
use crate::layout::Set;
use crate::node_pool::observed::{self, Disk, Move, Observed};
use crate::quantity::compare;

/// See the module.
pub(super) struct Moves<'a> {
    /// The sets of the pool, one of them perhaps with a spare node.
    pub(super) sets: Vec<Set>,
    /// The disks that are to go.
    pub(super) unwanted: Vec<&'a Disk>,
    /// Nodes that stay drained, although the pool has their names.
    pub(super) drained: Vec<&'a str>,
    /// What is under way after this plan.
    pub(super) under_way: Option<Move>,
    pub(super) actions: Vec<PoolAction>,
    /// What the pool waits for.
    pub(super) verdict: Option<Verdict>,
    /// Why nothing moves. That holds nothing else up.
    pub(super) obstacle: Option<Verdict>,
}

/// Decides.
pub(super) fn next<'a>(Wanted { sets, spec }: Wanted<'_>, observed: &'a Observed) -> Moves<'a> {
    let storage = &spec.storage;
    let is_larger = |size: &str| compare(size, &storage.size.0).is_some_and(|it| it.is_gt());
    let staying = || observed.disks.iter().filter(|disk| sets.iter().any(|it| it.has(&disk.node)));
    // A claim that a user has enlarged by hand stays, until the size of the pool is lowered.
    let shrinks = observed.sets.iter().any(|set| is_larger(&set.disk))
        || (observed.asked.under_way == Some(Move::Shrink)
            && observed.disks.iter().any(|disk| is_larger(&disk.requested)));
    let is_unwanted = |disk: &&Disk| {
        is_other_class(disk, storage)
            || (shrinks && is_larger(&disk.requested))
            || observed.asked.leaving.as_ref() == Some(&disk.node)
    };
    let unwanted: Vec<&Disk> = staying().filter(is_unwanted).collect();
    let has_leftovers = observed.asked.under_way.is_some()
        && (staying().count() < observed.disks.len()
            || sets.iter().any(|set| has_spare(set, observed)));
    let mut moves = Moves {
        sets: sets.to_vec(),
        under_way: match shrinks {
            true => Some(Move::Shrink),
            false => (!unwanted.is_empty() || has_leftovers).then_some(Move::Replace),
        },
        unwanted,
        drained: Vec::new(),
        actions: Vec::new(),
        verdict: None,
        obstacle: None,
    };
    moves.let_empty_nodes_go(sets, observed);
    if moves.under_way.is_none() {
        moves.renew_sets(storage, observed);
        return moves;
    }
    let begun = sets.iter().position(|it| has_spare(it, observed) && !moves.is_done(it, observed));
    // While replicas move they count twice.
    let has_begun = begun.is_some() && !observed.sets.iter().any(|set| is_larger(&set.disk));
    if shrinks && !has_begun {
        moves.obstacle = room::lacks(sets, &storage.size.0, observed);
    }
    if moves.obstacle.is_some() {
        return moves;
    }
    let are_sets_current = moves.renew_sets(storage, observed);
    let turn = begun.or_else(|| moves.next_set(observed).filter(|_| are_sets_current));
    if let Some(set) = turn.and_then(|at| moves.sets.get_mut(at)) {
        let without_spare = set.clone();
        set.replicas += 1;
        moves.vacate(&without_spare, observed);
    } else if moves.verdict.is_none() && (!moves.unwanted.is_empty() || has_leftovers) {
        moves.obstacle = Some(moves.progress("the next step follows when the nodes are at rest"));
    }
    moves
}

impl<'a> Moves<'a> {
    /// Has StatefulSets make disks as the pool says, and deletes claims that asked for others in vain. Returns whether all do so.
    fn renew_sets(&mut self, storage: &Storage, observed: &Observed) -> bool {
        let is_outdated = |set: &&observed::Set| {
            set.class != storage.storage_class_name
                || compare(&set.disk, &storage.size.0).is_some_and(|it| it.is_gt())
        };
        let outdated: Vec<_> = observed.sets.iter().filter(is_outdated).collect();
        let recreate = |set: &&observed::Set| PoolAction::RecreateSet { set: set.name.clone() };
        self.actions.extend(outdated.iter().filter(|set| !set.is_deleted).map(recreate));
        if !outdated.is_empty() {
            self.verdict = Some(self.progress("new nodes get disks as storage says"));
            return false;
        }
        let is_vain = |disk: &&Disk| disk.volume.is_none() && is_other_class(disk, storage);
        let vain = observed.disks.iter().filter(|disk| !disk.is_deleted).filter(is_vain);
        self.actions.extend(vain.map(|it| PoolAction::DeleteUnusedClaim { node: it.node.clone() }));
        observed.sets.len() == self.sets.len() && observed.sets.iter().all(|set| !set.is_deleted)
    }

    /// Once the claim of an empty node is deleted there is no way back, whatever the pool says by now.
    fn let_empty_nodes_go(&mut self, sets: &[Set], observed: &'a Observed) {
        let deleted = observed.disks.iter().filter(|disk| disk.is_deleted);
        for disk in deleted.filter(|disk| sets.iter().any(|set| set.has(&disk.node))) {
            let Some(node) = observed.member(&disk.node).filter(|it| is_empty(it)) else {
                continue;
            };
            self.drained.push(&disk.node);
            self.actions.extend(match observed.pods.iter().find(|pod| pod.name == disk.node) {
                Some(pod) => (!pod.is_deleted).then(|| restart::restart(pod)),
                None => Some(forget(node)),
            });
            self.verdict = Some(self.progress(&format!("{} gets a new disk", disk.node)));
        }
    }

    /// Whether a set needs no spare node any more.
    fn is_done(&self, set: &Set, observed: &Observed) -> bool {
        !self.unwanted.iter().any(|disk| set.has(&disk.node))
            && !observed.disks.iter().any(|disk| disk.is_deleted && set.has(&disk.node))
            && set.nodes().all(|name| observed.member(&name).is_some())
    }

    /// The set whose turn it is, when nodes neither leave nor restart.
    fn next_set(&self, observed: &Observed) -> Option<usize> {
        let cluster = observed.cluster.as_ref().filter(|it| it.status.catalog_leader.is_some())?;
        // Other disks may be the cure for what holds the restarts up.
        let restarts = restart::is_due(&self.sets, observed) && degraded(cluster).is_none();
        if restarts || self.sets.iter().any(|set| has_spare(set, observed)) {
            return None;
        }
        self.sets.iter().position(|set| self.unwanted.iter().any(|disk| set.has(&disk.node)))
    }

    /// Takes the next step for the first unwanted disk of a set.
    fn vacate(&mut self, set: &Set, observed: &'a Observed) {
        let candidates = self.unwanted.iter().filter(|disk| set.has(&disk.node));
        let candidates = candidates.filter_map(|disk| Some((*disk, observed.member(&disk.node)?)));
        let first = candidates.min_by_key(|(_, it)| (it.state == NodeState::Active, &it.name));
        let Some((disk, node)) = first else { return };
        let name = node.name.as_str();
        if node.state == NodeState::Draining {
            self.drained.push(name);
            if is_empty(node) && disk.is_held && !disk.is_deleted {
                self.actions.push(PoolAction::DeleteDisk { node: name.to_owned() });
            }
            let text = format!("replicas that have to move off {name}: {}", node.replicas);
            self.verdict = Some(self.progress(&text));
        } else if can_be_drained(node, set, observed) {
            self.actions.push(set_state(node, NodeState::Draining));
            self.verdict = Some(self.progress(&format!("{name} is drained")));
        } else {
            self.obstacle =
                Some(self.progress(&format!("{name} is drained once the others serve")));
        }
    }

    fn progress(&self, step: &str) -> Verdict {
        let text = format!("disks to move data off: {}; {step}", self.unwanted.len());
        Verdict::reconciling(Reason::DisksMoving, text)
    }
}

/// Without a class in the pool, a disk of any class will do.
fn is_other_class(disk: &Disk, storage: &Storage) -> bool {
    storage.storage_class_name.is_some() && disk.class != storage.storage_class_name
}

/// Whether a set has more nodes than the pool says. They count also while the StatefulSet is created again.
fn has_spare(set: &Set, observed: &Observed) -> bool {
    let spare = set.node(set.replicas);
    observed.member(&spare).is_some()
        || observed.sets.iter().any(|it| it.name == set.name && it.replicas > set.replicas)
}

/// Whether the rest of its set and the spare node serve, so that the replicas stay in their zone.
fn can_be_drained(node: &Node, set: &Set, observed: &Observed) -> bool {
    let serves = |it: &Node| it.reached && it.state == NodeState::Active;
    let mut others = set.nodes().chain([set.node(set.replicas)]).filter(|it| *it != node.name);
    let all = observed.cluster.iter().flat_map(|cluster| &cluster.nodes);
    others.all(|name| observed.member(&name).is_some_and(serves))
        && all.filter(|it| it.id != node.id && serves(it)).count() >= REPLICAS
}
