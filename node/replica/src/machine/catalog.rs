//! Evaluates commands on the catalog, and keeps the catalog as it is applied.

use std::collections::VecDeque;

use stator_catalog::{Catalog, Change, ChangeLimits, Command, FeatureLevel, PartitionDescription};
use stator_model::{DescriptionVersion, Epoch, LogIndex, NodeId, ReplicaId, UnixMillis};
use stator_store::keys;

use super::{Deferred, Draft, Fate, Staged};
use crate::core::ToCompare;
use crate::entry::{Effect, Room, WriteSet};
use crate::event::{CatalogAnswer, CatalogRequest, NotDone};

/// Commands of the catalog that share one entry, at most.
const ENTRY_COMMANDS: usize = 64;

/// The machine of the catalog.
pub(crate) struct CatalogMachine {
    /// As applied: what requests are validated against.
    applied: Catalog,
    /// Changes that are committed and on their way into the store, and the answers that wait for them.
    /// These go out from here and not from the applier: only after the new catalog was published.
    committed: VecDeque<(LogIndex, Vec<Change>, Vec<Deferred>)>,
    /// As it will be once everything proposed is applied; only a leader has it.
    proposed: Option<Catalog>,
    /// Partitions that applied changes were about.
    changed: ToCompare,
    /// Nothing was due when it was looked at last, while these nodes were full, and nothing was decided since.
    in_place: Option<Vec<NodeId>>,
    queue: VecDeque<CatalogRequest>,
    /// What a blank catalog is formed with.
    founding: Vec<Change>,
}

impl CatalogMachine {
    /// The machine of a replica whose tablet holds this catalog.
    pub(crate) fn new(applied: Catalog, founding: Vec<Change>) -> Self {
        let (committed, queue) = (VecDeque::new(), VecDeque::new());
        let changed = ToCompare::default();
        Self { applied, committed, proposed: None, changed, in_place: None, queue, founding }
    }

    /// The catalog as applied.
    pub(crate) fn catalog(&self) -> &Catalog {
        &self.applied
    }

    /// The members of the catalog's group. One that is not formed yet has the members that form it.
    pub(crate) fn members(&self) -> Vec<(NodeId, ReplicaId)> {
        if self.applied.meta().is_some() {
            return catalog_members(&self.applied);
        }
        let mut founded = Catalog::default();
        self.founding.iter().for_each(|change| founded.apply(change));
        catalog_members(&founded)
    }

    /// The catalog as it will be; `None` unless it is formed and this replica leads.
    pub(crate) fn deciding(&self) -> Option<&Catalog> {
        self.proposed.as_ref().filter(|catalog| catalog.meta().is_some())
    }

    /// What is [due](Catalog::due) by itself; nothing unless this replica leads.
    pub(crate) fn due(&mut self, full: Vec<NodeId>) -> Vec<Command> {
        let is_known = self.in_place.as_ref() == Some(&full);
        let Some(catalog) = self.deciding().filter(|_| !is_known) else { return Vec::new() };
        let due = catalog.due(ChangeLimits { full: &full, ..ChangeLimits::ONE_AT_A_TIME });
        self.in_place = due.is_empty().then_some(full);
        due
    }

    /// Queues a command.
    pub(crate) fn push(&mut self, request: CatalogRequest) {
        self.queue.push_back(request);
    }

    /// Notes the changes of a committed entry.
    ///
    /// # Errors
    /// If an effect is not a catalog record: damage, or a record of a later version.
    pub(crate) fn committed(
        &mut self,
        index: LogIndex,
        writes: &WriteSet,
        deferred: Vec<Deferred>,
    ) -> Result<(), stator_catalog::Error> {
        self.committed.push_back((index, changes_of(writes)?, deferred));
        Ok(())
    }

    /// A refusal may speak of changes that are committed and not yet shown: it waits for the
    /// newest of them.
    pub(super) fn settle(&mut self, deferred: Vec<Deferred>) {
        match self.committed.back_mut() {
            Some((_, _, waiting)) => waiting.extend(deferred),
            None => deferred.into_iter().for_each(|answer| answer.settle(Fate::Applied)),
        }
    }

    pub(super) fn has_queued(&self) -> bool {
        !self.queue.is_empty()
    }

    pub(super) fn lead(&mut self) {
        // The term's first entry is applied, and with it everything before it.
        self.proposed = Some(self.applied.clone());
        self.in_place = None;
    }

    pub(super) fn retire(&mut self, leader: Option<NodeId>) {
        self.proposed = None;
        for request in self.queue.drain(..) {
            (request.responder)(CatalogAnswer::NotDone(NotDone::NotLeader(leader)));
        }
    }

    pub(super) fn draft(&mut self, now: UnixMillis, mut room: Room) -> Option<Draft> {
        let mut draft = CatalogDraft::new(self.proposed.as_ref()?.clone());
        if draft.catalog.meta().is_none() {
            draft.push(self.founding.clone());
        }
        let mut deferred = Vec::new();
        while deferred.len() < ENTRY_COMMANDS
            && room.is_left(&draft.writes)
            && let Some(CatalogRequest { command, responder }) = self.queue.pop_front()
        {
            let outcome = draft.catalog.decide(&command, now).map(|decision| {
                draft.push(decision.changes);
                decision.outcome
            });
            deferred.push(Deferred::Catalog(responder, outcome));
        }
        if deferred.is_empty() && draft.staged.is_empty() {
            return None;
        }
        let CatalogDraft { writes, staged, .. } = draft;
        Some(Draft { writes, deferred, staged: Staged::Catalog(staged) })
    }

    pub(super) fn proposed(&mut self, changes: &[Change]) {
        if let Some(catalog) = &mut self.proposed {
            changes.iter().for_each(|change| catalog.apply(change));
            self.in_place = None;
        }
    }

    pub(super) fn applied(&mut self, index: LogIndex) -> Vec<Deferred> {
        let mut due = Vec::new();
        while let Some((_, changes, deferred)) =
            self.committed.pop_front_if(|(at, _, _)| *at <= index)
        {
            for change in &changes {
                self.note(change);
                self.applied.apply(change);
            }
            due.extend(deferred);
        }
        due
    }

    /// Partitions that changes were about which were applied since the last call.
    pub(crate) fn take_changed(&mut self) -> ToCompare {
        std::mem::take(&mut self.changed)
    }

    /// Notes which partitions a change is about, before it is made.
    fn note(&mut self, change: &Change) {
        let table = match change {
            Change::PutPartition(partition) => return self.note_partition(partition),
            Change::RemovePartition(id) => {
                let removed = self.applied.partition(*id).cloned();
                return removed.iter().for_each(|partition| self.note_partition(partition));
            }
            Change::PutTable(table) => table.id,
            Change::RemoveTable(id) => *id,
            Change::PutNode(_) | Change::RemoveNode(_) => return self.changed.add_all(),
            // Of a new partition, which has a record of its own; or all that there is from then on.
            Change::PutMeta(_) if self.applied.meta().is_some() => return,
            Change::PutMeta(_) => return self.changed.add_all(),
            Change::PutAccessKey(_)
            | Change::RemoveAccessKey(_)
            | Change::PutObjectStore(_)
            | Change::RemoveObjectStore(_)
            | Change::PutBackup(_)
            | Change::RemoveBackup(_)
            | Change::PutRemoteCluster(_)
            | Change::RemoveRemoteCluster(_)
            | Change::PutWaitingTrigger(_)
            | Change::RemoveWaitingTrigger(_)
            | Change::PutJob(_)
            | Change::RemoveJob(_) => return,
        };
        let partitions = self.applied.partitions_of(table).iter();
        partitions.for_each(|partition| self.changed.add(partition.id));
    }

    /// A partition, and what is being split off it.
    fn note_partition(&mut self, partition: &PartitionDescription) {
        self.changed.add(partition.id);
        partition.split.iter().for_each(|split| self.changed.add(split.child));
    }
}

/// What an entry of the catalog changes.
///
/// # Errors
/// If an effect is not a catalog record: damage, or a record of a later version.
pub(crate) fn changes_of(writes: &WriteSet) -> Result<Vec<Change>, stator_catalog::Error> {
    let change = |effect: &Effect| {
        let key = keys::catalog_record(&effect.key).unwrap_or(&[]);
        Change::decode(key, effect.value.as_deref())
    };
    writes.effects.iter().map(change).collect()
}

/// On which nodes the members of this catalog's group are.
pub(crate) fn catalog_members(catalog: &Catalog) -> Vec<(NodeId, ReplicaId)> {
    catalog.voters().chain(catalog.learners()).collect()
}

/// A draft of changes, and the catalog as they leave it.
struct CatalogDraft {
    catalog: Catalog,
    writes: WriteSet,
    staged: Vec<Change>,
}

impl CatalogDraft {
    fn new(catalog: Catalog) -> Self {
        let writes = WriteSet::new(Epoch::default(), DescriptionVersion::default());
        Self { catalog, writes, staged: Vec::new() }
    }

    fn push(&mut self, changes: Vec<Change>) {
        for change in changes {
            self.catalog.apply(&change);
            let level = self.catalog.meta().map_or(FeatureLevel::ONE_NODE, |meta| meta.level);
            let (key, value) = change.encode(level);
            self.writes.push(keys::catalog_key(&key).into(), value);
            self.staged.push(change);
        }
    }
}
