//! What the leader of the catalog does on its own: replicas and votes go where they belong.
//!
//! Nothing is remembered of what was begun. Each time the levels are compared, nodes as they are against
//! partitions as they are, so that a crash, a new leader or a lost command needs no care. Commands come with
//! the epoch or generation that they were decided from; those that are late are refused.
//!
//! What is wrong comes first, the worst of it before all else. Only then are nodes made even (`even`).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;

use stator_model::{NodeId, UnixMillis};

use crate::placement::{Candidate, Placement, best, crowd};
use crate::{
    Catalog, Command, FeatureLevel, NodeCommand, NodeDescription, NodeState, PartitionDescription,
    REPLICAS, ReplicaCommand,
};

mod even;
#[cfg(test)]
mod tests;

/// How much is changed at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeLimits<'a> {
    /// The nodes whose disks are nearly full. They get no replica.
    pub full: &'a [NodeId],
    /// For how many partitions a node may send or receive a replica at once. The sender is taken to be the
    /// first replica that is neither lost nor away: where the leader would best be.
    pub per_node: NonZeroUsize,
}

impl ChangeLimits<'_> {
    /// One partition after the other: moves must not take the disks and the network from clients.
    pub const ONE_AT_A_TIME: Self = Self { full: &[], per_node: NonZeroUsize::MIN };
}

/// What is wrong with where the replicas of a partition are; the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Flaw {
    /// The node of one is LOST.
    Lost(NodeId),
    /// The node of one is away.
    Away(NodeId),
    /// There are fewer than [`REPLICAS`].
    Few,
    /// The node of one is DRAINING.
    Draining(NodeId),
    /// One could be in a zone that has none, and is in one with another.
    Crowded(NodeId),
}

impl Catalog {
    /// What is to be done now so that votes and replicas are where they belong: off nodes that are LOST, away or
    /// DRAINING, as many as there are to be, in different zones, and equally many on each node. Decide and apply
    /// all of it in this order, and ask again when the catalog has changed. Nothing is due once all is as well as
    /// these nodes allow.
    pub fn due(&self, limits: ChangeLimits<'_>) -> Vec<Command> {
        if !self.has_level(FeatureLevel::NODES) {
            return Vec::new();
        }
        let mut planner = Planner::new(self, limits);
        let (mut due, at_rest) = self.repairs(&mut planner);
        if let Some((still, is_calm)) = at_rest.filter(|_| !self.is_balance_paused()) {
            due.extend(planner.even_out(&still, is_calm));
        }
        due
    }

    /// Whether repairs are due or under way, which come before all balancing.
    pub(crate) fn is_repairing(&self, full: &[NodeId]) -> bool {
        let limits = ChangeLimits { full, ..ChangeLimits::ONE_AT_A_TIME };
        self.repairs(&mut Planner::new(self, limits)).1.is_none()
    }

    /// The commands that mend what is wrong. If there is time for more: the partitions that are at rest, and whether all are.
    fn repairs(&self, planner: &mut Planner<'_>) -> (Vec<Command>, Option<(Partitions<'_>, bool)>) {
        let mut due: Vec<_> = self.vote_due().into_iter().collect();
        let serving = self.partitions().filter(|partition| {
            let table = self.table(&partition.table);
            partition.ready && table.is_some_and(|table| table.is_maintained())
        });
        let (changing, still): (Vec<_>, Vec<_>) =
            serving.partition(|partition| partition.is_changing());
        due.extend(changing.iter().filter_map(|partition| planner.rescue(partition)));
        let flawed = still.iter().filter_map(|partition| {
            planner.flaw(partition).map(|flaw| (flaw, partition.id, partition))
        });
        let mut flawed: Vec<_> = flawed.collect();
        flawed.sort_by_key(|(flaw, id, _)| (*flaw, *id));
        // What nothing can be done about holds nothing else up.
        let is_calm = changing.is_empty();
        let has_time = flawed.is_empty() || is_calm;
        due.extend(
            flawed.into_iter().filter_map(|(flaw, _, partition)| planner.mend(partition, flaw)),
        );
        let at_rest = (due.is_empty() && has_time).then_some((still, is_calm));
        (due, at_rest)
    }

    /// The first node whose state would move a vote if it were declared again: when it was, no other node could
    /// take the vote.
    fn vote_due(&self) -> Option<Command> {
        // All open nodes would give the same answer.
        let first_open = self.nodes().find(|node| node.is_open()).map(|node| node.id);
        let mut asked = self.nodes().filter(|node| !node.is_open() || Some(node.id) == first_open);
        asked.find_map(|node| {
            let (node, generation, state) = (node.id, node.generation, node.state);
            let again = Command::Node(NodeCommand::SetState { node, generation, state });
            let decided = self.decide(&again, UnixMillis(0)).ok()?;
            (!decided.changes.is_empty()).then_some(again)
        })
    }
}

type Partitions<'a> = Vec<&'a Arc<PartitionDescription>>;

struct Planner<'a> {
    catalog: &'a Catalog,
    placement: Placement<'a>,
    /// For how many partitions a node sends or receives.
    busy: BTreeMap<NodeId, usize>,
    per_node: usize,
    full: &'a [NodeId],
}

impl<'a> Planner<'a> {
    fn new(catalog: &'a Catalog, limits: ChangeLimits<'a>) -> Self {
        let placement = Placement::new(catalog);
        let per_node = limits.per_node.get();
        let mut planner =
            Self { catalog, placement, busy: BTreeMap::new(), per_node, full: limits.full };
        for partition in catalog.partitions() {
            // One that waits for a node that is gone moves nothing, and must not keep others from its rescue.
            let add = partition.change.and_then(|change| change.add).map(|(node, _)| node);
            planner.begin(partition, add.filter(|node| !planner.is_gone(*node)));
        }
        planner
    }

    /// Another way for a change that waits for a new replica on a node that is gone since.
    fn rescue(&mut self, partition: &PartitionDescription) -> Option<Command> {
        let is_lost = |node: NodeId| self.catalog.is_lost(node);
        let change = partition.change?;
        let (added, _) = change.add.filter(|(node, _)| self.is_gone(*node))?;
        let removed = change.remove.map(|(node, _)| node);
        let replaces_lost = removed.is_some_and(is_lost);
        if !is_lost(added) {
            // It may have a vote by now, and come back with it: the group has to let it go before another comes.
            return Some(cancel(partition));
        }
        if let Some(add) = self.place(partition, removed) {
            return Some(self.change(partition, Some(add), removed));
        }
        if self.has_place(partition, removed) {
            return None;
        }
        if replaces_lost {
            let spare = partition.replicas.len() > REPLICAS;
            return spare.then(|| self.change(partition, None, removed));
        }
        Some(cancel(partition))
    }

    fn flaw(&self, partition: &PartitionDescription) -> Option<Flaw> {
        if self.is_spread(partition) {
            return None;
        }
        let on = |is: fn(&NodeDescription) -> bool| {
            let mut nodes = partition.replicas.iter().map(|(node, _)| *node);
            nodes.find(|node| self.catalog.node(*node).is_some_and(|it| is(it)))
        };
        if let Some(node) = on(|it| it.state == NodeState::Lost) {
            return Some(Flaw::Lost(node));
        }
        if let Some(node) = on(|it| it.away.is_some()) {
            return Some(Flaw::Away(node));
        }
        if partition.replicas.len() < REPLICAS {
            return Some(Flaw::Few);
        }
        let draining = on(|it| it.state == NodeState::Draining);
        draining.map(Flaw::Draining).or_else(|| self.crowded(partition))
    }

    /// Whether a partition has three replicas on open nodes in three zones, as nearly all have.
    fn is_spread(&self, partition: &PartitionDescription) -> bool {
        let [one, two, three] = partition.replicas.as_slice() else { return false };
        let zones =
            [one, two, three].map(|(node, _)| self.placement.candidate(*node).map(|it| it.zone));
        matches!(zones, [Some(one), Some(two), Some(three)] if one != two && two != three && one != three)
    }

    /// The replica that is to move to a zone that has none: of those that share a zone, the one on the fullest
    /// node.
    fn crowded(&self, partition: &PartitionDescription) -> Option<Flaw> {
        let taken = self.taken(partition, None);
        let mut free =
            self.placement.candidates().iter().filter(|it| !self.full.contains(&it.node));
        if !free.any(|candidate| crowd(candidate.zone, &taken) == 0) {
            return None;
        }
        let crowded = taken.iter().filter(|it| crowd(it.zone, &taken) > 1);
        let fullest = crowded.min_by_key(|it| (Reverse(it.replicas), it.node))?;
        Some(Flaw::Crowded(fullest.node))
    }

    /// The command that mends a flaw, if nodes and limits allow it now.
    fn mend(&mut self, partition: &PartitionDescription, flaw: Flaw) -> Option<Command> {
        let spare = partition.replicas.len() > REPLICAS;
        let (remove, adds) = match flaw {
            Flaw::Lost(node) | Flaw::Away(node) | Flaw::Draining(node) => (Some(node), !spare),
            Flaw::Few => (None, true),
            Flaw::Crowded(node) => (Some(node), true),
        };
        if !adds {
            return Some(self.change(partition, None, remove));
        }
        if self.sender(partition).is_some_and(|node| self.is_busy(node)) {
            return None;
        }
        let add = self.place(partition, remove)?;
        Some(self.change(partition, Some(add), remove))
    }

    /// The best node for a new replica of the partition; `None` if there is none, or it is busy and no other is
    /// in as good a zone.
    fn place(&self, partition: &PartitionDescription, remove: Option<NodeId>) -> Option<NodeId> {
        let taken = self.taken(partition, remove);
        let ideal = best(self.free(partition), &taken)?;
        let idle = best(self.free(partition).filter(|it| !self.is_busy(it.node)), &taken)?;
        (crowd(idle.zone, &taken) == crowd(ideal.zone, &taken)).then_some(idle.node)
    }

    /// Whether a new replica only has to wait for its place.
    fn has_place(&self, partition: &PartitionDescription, remove: Option<NodeId>) -> bool {
        best(self.free(partition), &self.taken(partition, remove)).is_some()
    }

    /// The nodes that may get a replica of the partition.
    fn free(&self, partition: &PartitionDescription) -> impl Iterator<Item = Candidate<'a>> {
        let members = partition.members();
        let candidates = self.placement.candidates().iter().copied();
        let candidates = candidates.filter(|it| !self.full.contains(&it.node));
        candidates.filter(move |it| members.iter().all(|(node, _)| *node != it.node))
    }

    /// Where the replicas are that the partition keeps.
    fn taken(
        &self,
        partition: &PartitionDescription,
        remove: Option<NodeId>,
    ) -> Vec<Candidate<'a>> {
        let kept = partition.replicas.iter().filter(|(node, _)| Some(*node) != remove);
        let nodes = kept.filter_map(|(node, _)| self.catalog.node(*node));
        let candidate = |node: &'a Arc<NodeDescription>| {
            let other = Candidate { node: node.id, zone: &node.zone, replicas: 0, first: 0 };
            self.placement.candidate(node.id).unwrap_or(other)
        };
        nodes.map(candidate).collect()
    }

    fn change(
        &mut self,
        partition: &PartitionDescription,
        add: Option<NodeId>,
        remove: Option<NodeId>,
    ) -> Command {
        self.begin(partition, add);
        self.placement.moved(remove, add);
        let (partition, epoch) = (partition.id, partition.epoch);
        Command::Replicas(ReplicaCommand::Change { partition, epoch, add, remove })
    }

    /// Counts what is sent, if a node gets a replica.
    fn begin(&mut self, partition: &PartitionDescription, add: Option<NodeId>) {
        let Some(receiver) = add else { return };
        for node in self.sender(partition).into_iter().chain([receiver]) {
            *self.busy.entry(node).or_default() += 1;
        }
    }

    fn sender(&self, partition: &PartitionDescription) -> Option<NodeId> {
        let mut nodes = partition.replicas.iter().map(|(node, _)| *node);
        nodes.find(|node| !self.is_gone(*node))
    }

    /// Whether nothing can be had from a node now.
    fn is_gone(&self, node: NodeId) -> bool {
        self.catalog.is_lost(node) || self.catalog.is_away(node)
    }

    fn is_busy(&self, node: NodeId) -> bool {
        self.busy.get(&node).is_some_and(|changes| *changes >= self.per_node)
    }
}

fn cancel(partition: &PartitionDescription) -> Command {
    let (partition, epoch) = (partition.id, partition.epoch);
    Command::Replicas(ReplicaCommand::Cancel { partition, epoch })
}
