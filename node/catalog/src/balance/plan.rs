//! Which leaders and replicas move.
//!
//! A node gives to one that has much less: leaders for load, then replicas for the share of its disk, then replicas for load. Of all
//! that it could give, the one goes that gains most for the bytes that are copied.
//!
//! The **gain** is how much the sum of the squares falls of all loads and all shares, each as a part of its mean. Every move has a gain. So
//! while weights stay, balancing ends, and no move for one of the two undoes a move for the other.

use std::collections::BTreeMap;

use stator_model::{NodeId, PartitionId};

use super::weights::Weight;
use super::{Balancer, Kind, Move, Report};
use crate::{Catalog, PartitionDescription};

/// Balancing begins when a node has so many times what another has, and goes on until none has more than the second.
const BEGINS_AT: f64 = 1.15;
const ENDS_AT: f64 = 1.07;
/// A move closes at least this part of a difference, or leaves it: it must not just swap the two nodes.
const CLOSES: f64 = 0.25;
/// The least gain for copying as much as a node holds on average.
const WORTH: f64 = 0.02;
/// What a move of a replica costs apart from its bytes, in floors of bytes: about a second.
const OVERHEAD: f64 = 8.0;
/// This part of a disk stays free of moves. From there on its streams would lose records.
const SPARE: f64 = 0.1;
/// The size of a node without a disk.
const MEMORY: f64 = 1e12;
/// Moves of a plan, at most. The next plan goes on.
const MOVES: usize = 200;
/// The emptiest nodes that are tried for a replica, in its zone and likewise in all others.
const RECEIVERS: usize = 4;

/// What a node has of the partitions that are weighed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Burden {
    /// The node.
    pub node: NodeId,
    /// Their bytes.
    pub bytes: f64,
    /// The size of its disk.
    pub size: f64,
    /// Their load.
    pub load: f64,
    /// Bytes that it can take before its disk is nearly full.
    pub room: f64,
}

impl Burden {
    fn level(&self, kind: Kind) -> f64 {
        if kind == Kind::Disk { self.bytes / self.size } else { self.load }
    }

    fn plus(self, bytes: f64, load: f64) -> Self {
        // The store needs as much again to merge what comes.
        Self {
            bytes: self.bytes + bytes,
            load: self.load + load,
            room: self.room - 2.0 * bytes.max(0.0),
            ..self
        }
    }
}

struct Node<'a> {
    burden: Burden,
    zone: &'a str,
    /// Its partitions that may move, by their places in the planner.
    movable: Vec<usize>,
}

struct Movable<'a> {
    record: &'a PartitionDescription,
    weight: Weight,
    /// Its nodes, by their places in the planner.
    on: Vec<usize>,
}

/// A move, by places in the planner.
#[derive(Clone, Copy)]
struct Step {
    partition: usize,
    from: usize,
    to: usize,
    bytes: f64,
    load: f64,
}

/// Makes one plan, on a model of the nodes that changes with each move.
pub(super) struct Planner<'a> {
    balancer: &'a Balancer,
    nodes: Vec<Node<'a>>,
    partitions: Vec<Movable<'a>>,
    /// Of all nodes. Neither bytes nor load is below its floor.
    mean: (f64, f64, f64),
}

impl<'a> Planner<'a> {
    /// Nodes take part that are open and have reported. A partition may move if it is at rest, and all its nodes do.
    pub(super) fn new(
        balancer: &'a Balancer,
        catalog: &'a Catalog,
        reports: &BTreeMap<NodeId, Report>,
    ) -> Self {
        let reported = catalog.nodes().filter(|it| it.is_open()).filter_map(|node| {
            let disk = reports.get(&node.id)?.disk.filter(|disk| disk.size > 0);
            let (size, left) = disk.map_or((MEMORY, MEMORY), |it| (it.size as f64, it.left as f64));
            let burden =
                Burden { node: node.id, bytes: 0.0, size, load: 0.0, room: left - size * SPARE };
            Some(Node { burden, zone: &node.zone, movable: Vec::new() })
        });
        let mut planner = Self {
            balancer,
            nodes: reported.collect(),
            partitions: Vec::new(),
            mean: (0.0, 0.0, 0.0),
        };
        for partition in catalog.partitions().filter(|it| it.is_weighed) {
            let is_kept =
                catalog.table(&partition.table).is_some_and(|table| table.is_maintained());
            if let Some(weight) = balancer.weights.of(partition.id).filter(|_| is_kept) {
                planner.add(
                    partition,
                    Weight { bytes: weight.bytes.max(balancer.floors.bytes), ..weight },
                );
            }
        }
        let count = planner.nodes.len().max(1) as f64;
        let mean = |of: fn(&Burden) -> f64| {
            planner.nodes.iter().map(|it| of(&it.burden)).sum::<f64>() / count
        };
        let floors = balancer.floors;
        planner.mean = (
            mean(|it| it.bytes).max(floors.bytes),
            mean(|it| it.size),
            mean(|it| it.load).max(floors.load),
        );
        planner
    }

    fn add(&mut self, record: &'a PartitionDescription, weight: Weight) {
        let (target, mut on) = (record.target(), Vec::new());
        for (place, replica) in target.iter().enumerate() {
            let Ok(at) = self.nodes.binary_search_by_key(&replica.0, |it| it.burden.node) else {
                continue;
            };
            let Some(Node { burden, .. }) = self.nodes.get_mut(at) else { continue };
            let (room, with) = (burden.room, burden.plus(weight.bytes, weight.at(place)));
            *burden =
                if record.replicas.contains(replica) { Burden { room, ..with } } else { with };
            on.push(at);
        }
        if on.len() == target.len() && record.ready && !record.is_changing() {
            for at in &on {
                self.nodes
                    .get_mut(*at)
                    .into_iter()
                    .for_each(|it| it.movable.push(self.partitions.len()));
            }
            self.partitions.push(Movable { record, weight, on });
        }
    }

    /// What nodes have now, and the moves.
    pub(super) fn run(mut self) -> (Vec<Burden>, Vec<Move>) {
        let (burdens, mut moves) = (self.nodes.iter().map(|it| it.burden).collect(), Vec::new());
        for kind in [Kind::Leader, Kind::Disk, Kind::Load] {
            let mut givers: Vec<usize> = (0..self.nodes.len()).collect();
            while moves.len() < MOVES {
                givers.sort_by(|one, other| {
                    self.level(*one, kind).total_cmp(&self.level(*other, kind))
                });
                let Some(&from) = givers.last() else { break };
                match self.best_step(from, kind, !moves.is_empty()) {
                    Some(step) => moves.extend(self.take(step, kind)),
                    None => _ = givers.pop(),
                }
            }
        }
        (burdens, moves)
    }

    fn level(&self, node: usize, kind: Kind) -> f64 {
        self.nodes.get(node).map_or(0.0, |it| it.burden.level(kind))
    }

    fn best_step(&self, from: usize, kind: Kind, has_begun: bool) -> Option<Step> {
        let (giver, floors) = (self.nodes.get(from)?, self.balancer.floors);
        let ratio = if has_begun || self.balancer.is_under_way { ENDS_AT } else { BEGINS_AT };
        let floor = match kind {
            Kind::Leader => floors.load / 10.0,
            Kind::Disk => floors.bytes / giver.burden.size,
            Kind::Load => floors.load,
        };
        let level = giver.burden.level(kind);
        let has_less =
            |to: &usize| level > (self.level(*to, kind) * ratio).max(self.level(*to, kind) + floor);
        let mut receivers: Vec<usize> = (0..self.nodes.len()).filter(has_less).collect();
        if kind != Kind::Leader {
            receivers = self.emptiest(receivers, giver.zone, kind);
        }
        let overhead = OVERHEAD * floors.bytes;
        let steps = giver.movable.iter().flat_map(|at| self.steps((*at, from), &receivers, kind));
        let rated =
            steps.filter_map(|step| Some((self.gain(step, kind)? / (step.bytes + overhead), step)));
        rated.max_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, step)| step)
    }

    /// The first of these nodes that have room, in a zone and outside it.
    fn emptiest(&self, mut nodes: Vec<usize>, zone: &str, kind: Kind) -> Vec<usize> {
        nodes.retain(|at| self.nodes.get(*at).is_some_and(|it| it.burden.room > 0.0));
        nodes.sort_by(|one, other| self.level(*one, kind).total_cmp(&self.level(*other, kind)));
        let (near, far): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|at| self.zone(*at) == Some(zone));
        near.into_iter().take(RECEIVERS).chain(far.into_iter().take(RECEIVERS)).collect()
    }

    fn zone(&self, node: usize) -> Option<&'a str> {
        self.nodes.get(node).map(|it| it.zone)
    }

    /// The ways in which a partition may leave a node.
    fn steps(
        &self,
        (partition, from): (usize, usize),
        receivers: &[usize],
        kind: Kind,
    ) -> Vec<Step> {
        let Some(Movable { record, weight, on }) = self.partitions.get(partition) else {
            return Vec::new();
        };
        let place = on.iter().position(|at| *at == from);
        let Some(place) = place.filter(|place| *place > 0 || !record.is_pinned) else {
            return Vec::new();
        };
        let is_leader = kind == Kind::Leader;
        let crowd = |node: usize| on.iter().filter(|at| self.zone(**at) == self.zone(node)).count();
        let may_get = |to: &usize| match is_leader {
            true => place == 0 && receivers.contains(to),
            // Zones come before evenness.
            false => {
                !on.contains(to) && (self.zone(*to) == self.zone(from) || crowd(*to) < crowd(from))
            }
        };
        let (bytes, load) =
            if is_leader { (0.0, weight.leading) } else { (weight.bytes, weight.at(place)) };
        let others =
            if is_leader { on.as_slice() } else { receivers }.iter().copied().filter(may_get);
        let others = others.filter(|to| !self.has_left(record.id, *to, is_leader));
        others.map(|to| Step { partition, from, to, bytes, load }).collect()
    }

    fn has_left(&self, partition: PartitionId, node: usize, is_leader: bool) -> bool {
        let place = self.nodes.get(node).map(|it| (partition, it.burden.node, is_leader));
        place.is_some_and(|place| self.balancer.left.contains_key(&place))
    }

    /// See the module. `None` if the move is not worth it, or does not fit.
    fn gain(&self, step: Step, kind: Kind) -> Option<f64> {
        let (from, to) = (self.nodes.get(step.from)?.burden, self.nodes.get(step.to)?.burden);
        let (less, more) = (from.plus(-step.bytes, -step.load), to.plus(step.bytes, step.load));
        let (bytes, size, load) = self.mean;
        let squares =
            |it: Burden| (it.bytes / bytes).powi(2) * size / it.size + (it.load / load).powi(2);
        let gain = squares(from) + squares(to) - squares(less) - squares(more);
        let (high, low) = (from.level(kind), to.level(kind));
        let helps = less.level(kind) < high && more.level(kind) <= high - (high - low) * CLOSES;
        let fits = if kind == Kind::Leader { to.room > -to.size * SPARE } else { more.room >= 0.0 };
        (helps && fits && gain > WORTH * step.bytes / bytes).then_some(gain)
    }

    /// Changes the model.
    fn take(&mut self, step: Step, kind: Kind) -> Option<Move> {
        let (from, to) = (self.nodes.get(step.from)?.burden, self.nodes.get(step.to)?.burden);
        let Movable { record, on, .. } = self.partitions.get_mut(step.partition)?;
        let sender = self.nodes.get(*on.first()?)?.burden.node;
        let place = |node| on.iter().position(|at| *at == node);
        match (place(step.from)?, place(step.to)) {
            (old, Some(new)) => on.swap(old, new),
            (old, None) => *on.get_mut(old)? = step.to,
        }
        let giver = self.nodes.get_mut(step.from)?;
        giver.burden = from.plus(-step.bytes, -step.load);
        // Each replica moves once in a plan, so the receiver does not list it.
        giver.movable.retain(|at| *at != step.partition || kind == Kind::Leader);
        self.nodes.get_mut(step.to)?.burden = to.plus(step.bytes, step.load);
        let (partition, epoch, before) =
            (record.id, record.epoch, (from.level(kind), to.level(kind)));
        Some(Move {
            kind,
            partition,
            from: from.node,
            to: to.node,
            bytes: step.bytes,
            before,
            epoch,
            sender,
        })
    }
}
