//! What is due once nothing is wrong: nodes hold equally many replicas, and lead equally many partitions. So a node
//! that joins, or comes back, gets its share.
//!
//! Partitions that are weighed count, but only the [balancer](crate::balance) moves them. Beside such partitions the others move only
//! to a node that has fewer of their own kind too: they would have to move back once the balancer has done its part.

use std::collections::BTreeSet;
use std::sync::Arc;

use stator_model::NodeId;

use super::Planner;
use crate::evenness::{Move, next_move};
use crate::holdings::Places;
use crate::placement::{Candidate, crowd};
use crate::{Command, PartitionDescription, REPLICAS, ReplicaCommand};

/// A partition, and the nodes that it is on, in the order of its replicas.
type Placed<'p, 'a> = (&'p Arc<PartitionDescription>, Vec<Candidate<'a>>);

impl<'a> Planner<'a> {
    /// One step towards evenness, if there is any. `still` are the partitions that are at rest; `is_calm` says
    /// whether all are. Replicas move first, and then leaders, which have to be where replicas are.
    pub(super) fn even_out(
        &mut self,
        still: &[&Arc<PartitionDescription>],
        is_calm: bool,
    ) -> Option<Command> {
        // One of which a replica is to go, and cannot, has other cares.
        let placed = still.iter().filter(|it| !it.is_weighed).filter_map(|it| {
            let on = it.replicas.iter().map(|(node, _)| self.placement.candidate(*node));
            Some((*it, on.collect::<Option<_>>()?))
        });
        let placed: Vec<Placed<'_, 'a>> = placed.collect();
        if let Some((partition, from, to)) = self.replica_to_move(&placed, is_calm) {
            return Some(self.change(partition, Some(to.node), Some(from.node)));
        }
        if !is_calm {
            return None;
        }
        let (partition, _, to) = self.lead_to_move(&placed)?;
        let (partition, epoch, node) = (partition.id, partition.epoch, to.node);
        Some(Command::Replicas(ReplicaCommand::Prefer { partition, epoch, node }))
    }

    /// A replica that goes from a fuller node to an emptier one, and leaves its partition in as many zones.
    fn replica_to_move<'p>(
        &self,
        placed: &[Placed<'p, 'a>],
        is_calm: bool,
    ) -> Option<Move<'a, &'p Arc<PartitionDescription>>> {
        let nodes = self.placement.candidates();
        let zones: BTreeSet<_> = nodes.iter().map(|it| it.zone).collect();
        let may_cross = zones.len() != REPLICAS || placed.iter().any(|(it, _)| !self.is_spread(it));
        let is_uneven = |zone: &str| {
            let held = nodes.iter().filter(|it| it.zone == zone).map(|it| it.replicas);
            may_cross || held.clone().max() > held.min().map(|least| least + 1)
        };
        let into = |to: Candidate<'a>| {
            let mut givers = self.givers(to, |it| it.replicas);
            givers.retain(|from| {
                may_cross || self.placement.candidate(*from).is_some_and(|it| it.zone == to.zone)
            });
            // Most nodes have nothing to get, and the search through all partitions is spared.
            let may_get_any =
                !givers.is_empty() && is_uneven(to.zone) && !self.full.contains(&to.node);
            let may_get = move |(partition, on): &&Placed<'p, 'a>| {
                on.iter().all(|it| it.node != to.node) && self.has_time(partition, to.node)
            };
            let searched = if may_get_any { placed } else { &[] };
            let moves = searched.iter().filter(may_get).flat_map(move |(partition, on)| {
                let stays_spread = move |from: &&Candidate<'a>| {
                    from.zone == to.zone || crowd(to.zone, on) < crowd(from.zone, on)
                };
                let movable = on.iter().skip(usize::from(partition.is_pinned));
                movable.filter(stays_spread).map(move |from| (*partition, *from))
            });
            moves.filter(move |(_, from)| givers.contains(&from.node))
        };
        next_move(nodes, |it| it.replicas, is_calm && !self.has_weighed(), into)
    }

    fn has_weighed(&self) -> bool {
        let mut holdings =
            self.placement.candidates().iter().map(|it| self.catalog.holding(it.node));
        holdings.any(|it| it.all != it.unweighed)
    }

    /// The nodes that may give to this one. See the module.
    fn givers(&self, to: Candidate<'a>, count: fn(Places) -> u64) -> BTreeSet<NodeId> {
        let (has_weighed, own) = (self.has_weighed(), self.catalog.holding(to.node));
        let has_more = |from: &NodeId| {
            let other = self.catalog.holding(*from);
            count(other.all) >= count(own.all) + 2
                && count(other.unweighed) >= count(own.unweighed) + 2
        };
        let nodes = self.placement.candidates().iter().map(|it| it.node);
        nodes.filter(|from| !has_weighed || has_more(from)).collect()
    }

    /// A partition whose first replica, the one that is to lead, is to be another of those that it has.
    fn lead_to_move<'p>(
        &self,
        placed: &[Placed<'p, 'a>],
    ) -> Option<Move<'a, &'p Arc<PartitionDescription>>> {
        let into = |to: Candidate<'a>| {
            let givers = self.givers(to, |it| it.first);
            let searched = if givers.is_empty() { &[] } else { placed };
            searched.iter().filter_map(move |(partition, on)| {
                let (first, others) = on.split_first().filter(|_| !partition.is_pinned)?;
                let may_get =
                    others.iter().any(|it| it.node == to.node) && givers.contains(&first.node);
                may_get.then_some((*partition, *first))
            })
        };
        next_move(self.placement.candidates(), |it| it.first, !self.has_weighed(), into)
    }

    /// Whether a node may get a replica of a partition now, and another send it.
    fn has_time(&self, partition: &PartitionDescription, to: NodeId) -> bool {
        let sender = self.sender(partition);
        !self.is_busy(to) && sender.is_some_and(|sender| !self.is_busy(sender))
    }
}
