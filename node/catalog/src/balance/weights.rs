//! What partitions weigh, from what their replicas report.
//!
//! Load is counted in read units a second. A write unit counts once at each replica, and once more at the leader, which evaluates it
//! and sends it on. Reads that every replica has stay with the replica; the rest goes where the leader goes.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use stator_model::{NodeId, PartitionId};

use super::Floors;
use crate::Catalog;

/// What one node has.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// `None` if it keeps its data in memory.
    pub disk: Option<Disk>,
    /// Its replicas.
    pub replicas: Vec<(PartitionId, Usage)>,
}

/// The disk of a node, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Disk {
    /// All of it.
    pub size: u64,
    /// What can be written before the node refuses new data.
    pub left: u64,
}

/// What one replica holds and serves.
#[derive(Clone, Copy, Debug, Default)]
pub struct Usage {
    /// Of its items.
    pub bytes: u64,
    /// Read units a second.
    pub read: u64,
    /// Write units a second.
    pub write: u64,
}

/// What a partition puts on its nodes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Weight {
    pub(super) bytes: f64,
    /// The load of each replica.
    pub(super) each: f64,
    /// What the leader has beyond that.
    pub(super) leading: f64,
}

/// See the module.
#[derive(Debug)]
pub(super) struct Weights {
    span: Duration,
    measured: Duration,
    /// Each with the end of the range that it is of: after a split the past says nothing.
    all: BTreeMap<PartitionId, (Weight, Option<Bytes>)>,
}

/// The reports of the replicas of one partition.
struct Sum {
    all: Usage,
    least_read: u64,
    count: usize,
}

impl Weights {
    pub(super) const fn new(span: Duration) -> Self {
        Self { span, measured: Duration::ZERO, all: BTreeMap::new() }
    }

    pub(super) fn of(&self, partition: PartitionId) -> Option<Weight> {
        self.all.get(&partition).map(|(weight, _)| *weight)
    }

    pub(super) fn measure(
        &mut self,
        catalog: &Catalog,
        reports: &BTreeMap<NodeId, Report>,
        now: Duration,
    ) {
        let passed = now.saturating_sub(std::mem::replace(&mut self.measured, now));
        let part = passed.div_duration_f64(self.span + passed).min(1.0);
        self.all
            .retain(|id, (_, end)| catalog.partition(*id).is_some_and(|it| it.range.end == *end));
        for (id, Sum { all, least_read, count }) in sums(reports) {
            // The load of a node that is silent would be missing, and so would that of a replica that moves.
            let is_whole = |it: &&_| is_measurable(it, count, self.all.contains_key(&id));
            let Some(partition) = catalog.partition(id).map(|it| &**it).filter(is_whole) else {
                continue;
            };
            let (bytes, shared) = (all.bytes as f64, least_read as f64);
            let (write, rest) = (all.write as f64, all.read as f64 - shared * count as f64);
            let new = Weight { bytes, each: write + shared, leading: write + rest };
            let (weight, _) =
                self.all.entry(id).or_insert_with(|| (new, partition.range.end.clone()));
            weight.bytes = bytes;
            weight.each += (new.each - weight.each) * part;
            weight.leading += (new.leading - weight.leading) * part;
        }
    }

    /// The partitions that are not weighed, and should be.
    pub(super) fn newly_heavy(&self, catalog: &Catalog, floors: Floors) -> Vec<PartitionId> {
        let mut loads: BTreeMap<NodeId, f64> = BTreeMap::new();
        let measured = || catalog.partitions().filter_map(|it| Some((it, self.of(it.id)?)));
        for (partition, weight) in measured() {
            for (place, (node, _)) in partition.replicas.iter().enumerate() {
                *loads.entry(*node).or_default() += weight.at(place);
            }
        }
        let is_busy = loads.values().any(|load| *load >= floors.load);
        let is_heavy =
            |it: Weight| it.bytes >= floors.bytes || is_busy && it.at(0) >= floors.load / 100.0;
        measured()
            .filter(|(it, weight)| !it.is_weighed && is_heavy(*weight))
            .map(|(it, _)| it.id)
            .collect()
    }
}

impl Weight {
    /// The load of the replica in this place.
    pub(super) fn at(self, place: usize) -> f64 {
        if place == 0 { self.each + self.leading } else { self.each }
    }
}

/// Whether so many reports show what a partition has. Any are better than none.
fn is_measurable(partition: &crate::PartitionDescription, reports: usize, is_known: bool) -> bool {
    !is_known || reports == partition.replicas.len() && !partition.is_changing()
}

fn sums(reports: &BTreeMap<NodeId, Report>) -> BTreeMap<PartitionId, Sum> {
    let mut sums = BTreeMap::new();
    for (id, usage) in reports.values().flat_map(|report| &report.replicas) {
        let none = Sum { all: Usage::default(), least_read: u64::MAX, count: 0 };
        let Sum { all, least_read, count } = sums.entry(*id).or_insert(none);
        all.bytes = all.bytes.max(usage.bytes);
        all.read = all.read.saturating_add(usage.read);
        all.write = all.write.saturating_add(usage.write);
        (*least_read, *count) = (usage.read.min(*least_read), *count + 1);
    }
    sums
}
