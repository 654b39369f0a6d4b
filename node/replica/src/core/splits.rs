//! Partitions that were split off here, until they are opened.
//!
//! ```text
//! the split is applied ──► the store has synced that ──► the child is opened: a group of its own, in the tablet of its parent
//! ```
//!
//! IMPORTANT: not before the sync. The log is synced at once. After a crash it would have the child, and the store might not have the split:
//! the parent would apply again what it wrote before, over what the child has written since.

use std::collections::VecDeque;
use std::time::Duration;

use stator_model::{LogIndex, NodeId, PartitionId, TabletId, planted};

use super::Core;
use crate::apply::{Child, CommittedEntry};
use crate::event::AppliedIndexes;
use crate::group::{Error, Incoming};
use crate::handle::ReplicaHandle;

/// Requests for votes that are kept for children which are not opened yet.
const KEPT_VOTES: usize = 16;

/// A message, with its sender and the time of its arrival.
type Received = (NodeId, Duration, Incoming);

/// A split whose child is not opened yet.
pub(super) struct PendingSplit {
    pub(super) parent: PartitionId,
    /// Where the data of both lies.
    pub(super) tablet: TabletId,
    /// The entry of the parent that did it, or a later one.
    pub(super) index: LogIndex,
    pub(super) child: Child,
}

/// See the module.
#[derive(Default)]
pub(super) struct Splits {
    /// Those that are committed, and on their way into the store: parent, tablet and child.
    committed: Vec<(PartitionId, TabletId, PartitionId)>,
    /// Those that are applied.
    pending: Vec<PendingSplit>,
    /// Those that the store has synced.
    due: Vec<PendingSplit>,
    /// Requests for votes that came before their children were opened. They would come again only after a tick, and writes wait.
    early: VecDeque<(PartitionId, Received)>,
}

impl Splits {
    /// These entries of a partition are committed.
    pub(super) fn committed(&mut self, replica: &ReplicaHandle, entries: &[CommittedEntry]) {
        let splits = entries.iter().filter_map(|entry| entry.writes()?.split());
        let place = (replica.partition(), replica.tablet());
        self.committed.extend(splits.map(|split| (place.0, place.1, split.child())));
    }

    /// A split is applied.
    pub(super) fn push(&mut self, split: PendingSplit) {
        self.committed.retain(|(_, _, child)| *child != split.child.id);
        let is_due = planted!(ChildOpenedTooEarly);
        if is_due { &mut self.due } else { &mut self.pending }.push(split);
    }

    /// Keeps a request for a vote until its child is opened.
    pub(super) fn keep(&mut self, child: PartitionId, vote: Received) {
        self.early.push_front((child, vote));
        self.early.truncate(KEPT_VOTES);
    }

    /// The store has synced this.
    pub(super) fn durable(&mut self, durable: &AppliedIndexes) {
        let is_durable = |split: &mut PendingSplit| {
            let known = durable.get(&split.parent);
            known.is_some_and(|(tablet, index)| *tablet == split.tablet && *index >= split.index)
        };
        self.due.extend(self.pending.extract_if(.., is_durable));
    }

    /// Whether this partition is about to be opened.
    pub(super) fn brings(&self, child: PartitionId) -> bool {
        self.all().any(|(_, id)| id == child)
    }

    /// Whether something of this partition is about to be opened.
    pub(super) fn is_of(&self, parent: PartitionId) -> bool {
        self.all().any(|(id, _)| id == parent)
    }

    /// A partition does not use this tablet any more. Returns what was split off there and is not opened: it never will be.
    pub(super) fn forget(&mut self, parent: PartitionId, tablet: TabletId) -> Vec<PartitionId> {
        self.committed.retain(|(id, at, _)| (*id, *at) != (parent, tablet));
        let is_there = |split: &mut PendingSplit| (split.parent, split.tablet) == (parent, tablet);
        let pending = self.pending.extract_if(.., is_there);
        let due = self.due.extract_if(.., is_there);
        pending.chain(due).map(|split| split.child.id).collect()
    }

    /// Parents and children.
    fn all(&self) -> impl Iterator<Item = (PartitionId, PartitionId)> {
        let committed = self.committed.iter().map(|(parent, _, child)| (*parent, *child));
        let applied = self.pending.iter().chain(&self.due);
        committed.chain(applied.map(|split| (split.parent, split.child.id)))
    }
}

impl Core {
    /// Whether this is the child of a planned split, and has no replica here yet.
    pub(super) fn is_planned(&self, child: PartitionId) -> bool {
        let parent = self.replicas.catalog().and_then(|it| it.catalog().parent_of(child));
        parent.is_some() && self.replicas.get(child).is_none()
    }

    /// Opens what was split off and is due.
    ///
    /// # Errors
    /// If raft refuses.
    pub(super) fn open_children(&mut self, now: Duration) -> Result<(), Error> {
        for split in std::mem::take(&mut self.splits.due) {
            let PendingSplit { parent, tablet, child, .. } = split;
            let here = self.replicas.get(parent).filter(|it| it.group.tablet() == tablet);
            let is_new = self.replicas.get(child.id).is_none() && !self.log.had(child.id);
            let Some(here) = here.filter(|_| is_new) else {
                // IMPORTANT: its data goes only after the log shows why. Otherwise a start could open what is left of it.
                self.log.close(child.id, tablet);
                continue;
            };
            // The replica beside the leader is the first to stand for election: it has all that there was.
            let (replica, stands_first) = (here.group.replica(), here.group.is_leading());
            let (members, damage) = (self.members_of(parent), here.group.handle().damage());
            let place = ((child.id, replica), tablet);
            let (start, record) = self.factory.split_off(place, &child.state, stands_first, now);
            self.log.installed(record);
            let machine = self.factory.table_machine(child.id);
            self.open(start, child.state, &members, machine)?;
            if let Some((child, damage)) = self.replicas.get(child.id).zip(damage) {
                child.group.handle().mark_damaged(damage);
            }
            let early = self.splits.early.iter().position(|(id, _)| *id == child.id);
            if let Some((_, (from, at, vote))) = early.and_then(|at| self.splits.early.remove(at)) {
                self.incoming(from, at, child.id.get(), vote);
            }
        }
        Ok(())
    }
}
