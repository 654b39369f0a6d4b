//! The picture of this node that edge threads use. When something has changed, a new one is made from the last one and the changes.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;

use stator_model::{LogIndex, PartitionId};

use super::clocks::Clocks;
use super::neighbours::Neighbours;
use super::replicas::LocalReplicas;
use crate::event::{Published, Replicas};
use crate::group::Group;
use crate::health::Monitor;

/// See the module.
pub(super) struct Picture {
    /// Something has changed since the last one.
    is_due: bool,
    /// Partitions whose replicas here have changed since.
    changed: BTreeSet<PartitionId>,
    /// Replicas as the last picture shows them.
    replicas: Replicas,
    /// Those of them without a leader.
    unled: BTreeSet<PartitionId>,
}

impl Picture {
    /// Of a process that begins: nothing was shown yet.
    pub(super) fn new() -> Self {
        let (changed, unled) = (BTreeSet::new(), BTreeSet::new());
        Self { is_due: true, changed, replicas: Replicas::default(), unled }
    }

    /// The replica of this partition has come or gone, or has another role or place for its data.
    pub(super) fn replica_changed(&mut self, partition: PartitionId) {
        self.is_due = true;
        self.changed.insert(partition);
    }

    /// Something else has changed that it shows.
    pub(super) fn changed(&mut self) {
        self.is_due = true;
    }

    /// The new picture, if something has changed.
    pub(super) fn publish(
        &mut self,
        here: &LocalReplicas,
        neighbours: &Neighbours,
        clocks: &Clocks,
        health: &Monitor,
    ) -> Option<Published> {
        if !mem::take(&mut self.is_due) {
            return None;
        }
        for id in mem::take(&mut self.changed) {
            match here.get(id) {
                Some(replica) => {
                    self.replicas.insert_mut(id, Arc::clone(replica.group.handle()));
                }
                None => _ = self.replicas.remove_mut(&id),
            }
            self.unled.insert(id);
        }
        self.unled.retain(|id| here.get(*id).is_some_and(|it| !it.group.is_led()));
        let catalog = here.catalog().map(|machine| machine.catalog().clone()).unwrap_or_default();
        Some(Published {
            // The catalog is there, and every group has a leader: where that is this replica, one that may answer.
            ready: self.unled.is_empty() && catalog.meta().is_some(),
            catalog: Arc::new(catalog),
            index: here.catalog_group().map_or_else(LogIndex::default, Group::taken_in),
            replicas: self.replicas.clone(),
            full: neighbours.full().collect(),
            clock: clocks.shared(),
            health: health.shared(),
        })
    }
}
