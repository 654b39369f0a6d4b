//! What committed entries say of transactions: which attempts have committed, and the versions of each list in their order.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use stator_catalog::Catalog;
use stator_model::{
    AttemptId, AttributeValue, Commit, DescriptionVersion, IntentKind, ItemView, Location,
    LogIndex, PartitionId, TableId, Timestamp, to_item_of,
};
use stator_operation::transaction::Row;
use stator_replica::ApplyTask;
use stator_store::keys::Key;
use stator_store::{StoredItem, intent};

use crate::linear::Moment;
use crate::lists::{NUMBERS, SLOT};
use crate::plan::Step;

/// The effects of a committed entry.
#[derive(Clone)]
pub struct Effects {
    pub(crate) entry: (PartitionId, LogIndex),
    /// The version of the table's description under which it was evaluated.
    pub(crate) version: DescriptionVersion,
    pub(crate) effects: Vec<(Bytes, Option<Bytes>)>,
}

impl Effects {
    /// Those of the entries of these tasks.
    pub fn of(tasks: &[ApplyTask]) -> Vec<Self> {
        let mut all = Vec::new();
        for task in tasks {
            let ApplyTask::Entries { handle, entries } = task else { continue };
            all.extend(entries.iter().filter_map(|entry| {
                let (version, effects) =
                    (entry.writes()?.version(), entry.writes()?.effects.iter());
                let effects = effects.map(|it| (it.key.clone(), it.value.clone())).collect();
                Some(Self { entry: (handle.partition(), entry.index()), version, effects })
            }));
        }
        all
    }
}

/// A write of a list.
#[derive(Clone, Debug)]
pub(super) struct Version {
    /// What it left; nothing if the item went.
    pub(super) numbers: Vec<u64>,
    /// The timestamp of the item that it left.
    pub(super) stamp: Option<Timestamp>,
    /// The attempt whose finish it is.
    pub(super) attempt: Option<AttemptId>,
}

/// See the module.
#[derive(Default)]
pub struct Log {
    seen: BTreeSet<(PartitionId, LogIndex)>,
    tables: BTreeMap<PartitionId, TableId>,
    slots: BTreeMap<(TableId, Location), u64>,
    /// Intents that write.
    writing: BTreeSet<(Location, AttemptId)>,
    /// The change of each attempt that has prepared a list.
    pub(super) numbers: BTreeMap<AttemptId, u64>,
    /// In their order, each with the moment at which a node first knew it.
    pub(super) commits: Vec<(Commit, Moment)>,
    /// By table and slot.
    pub(super) versions: BTreeMap<(TableId, u64), Vec<Version>>,
}

impl Log {
    /// Notes of which tables partitions are.
    pub fn look(&mut self, catalog: &Catalog) {
        for partition in catalog.partitions() {
            self.tables.extend(partition.with_child().map(|id| (id, partition.table)));
        }
    }

    /// Notes an entry, if it is new and of rows or of one of these tables. Returns the steps that it takes.
    pub fn add(&mut self, entry: Effects, used: &BTreeSet<TableId>, moment: Moment) -> Vec<Step> {
        let table = self.tables.get(&entry.entry.0).copied();
        let table = table.filter(|it| *it == TableId::TRANSACTIONS || used.contains(it));
        let Some(table) = table.filter(|_| self.seen.insert(entry.entry)) else {
            return Vec::new();
        };
        let (mut steps, mut released) = (Vec::new(), None);
        for (key, value) in entry.effects {
            // A finish writes its item right after it has released that.
            let finished = released.take();
            let stored = || value.clone().and_then(|it| StoredItem::parse(it.into()).ok());
            match (Key::parse(&key), &value) {
                (Ok(Key::Intent(location, attempt)), Some(value)) => {
                    self.prepare(location, attempt, value);
                    steps.push(Step::Prepare);
                }
                (Ok(Key::Intent(location, attempt)), None) => {
                    let held = self.writing.take(&(location, attempt));
                    released = held.filter(|_| self.has_committed(attempt));
                    steps.push(Step::Finish);
                }
                (Ok(Key::Item(_)), _) if table == TableId::TRANSACTIONS => {
                    steps.push(self.decide(stored(), moment));
                }
                (Ok(Key::Item(location)), _) => {
                    let attempt = finished.filter(|(held, _)| *held == location).map(|(_, it)| it);
                    self.write((table, location), stored(), attempt);
                }
                _ => {}
            }
        }
        steps
    }

    fn has_committed(&self, attempt: AttemptId) -> bool {
        self.commits.iter().rev().any(|(commit, _)| commit.attempt == attempt)
    }

    fn prepare(&mut self, location: Location, attempt: AttemptId, value: &[u8]) {
        let Ok(intent) = intent::decode(attempt, value) else { return };
        if let IntentKind::Put(item) = &intent.kind {
            let last = list(item.as_ref()).and_then(|(_, numbers)| numbers.last().copied());
            self.numbers.extend(last.map(|number| (attempt, number)));
        }
        self.writing.extend(intent.writes().then_some((location, attempt)));
    }

    fn decide(&mut self, row: Option<StoredItem>, moment: Moment) -> Step {
        let Some((_, row)) = row.and_then(|row| Row::of(&row)) else { return Step::Forget };
        let commit = row.committed.map(|it| it.commit);
        let commit = commit.filter(|commit| !self.has_committed(commit.attempt));
        self.commits.extend(commit.map(|commit| (commit, moment)));
        commit.map_or(Step::Fence, |_| Step::Commit)
    }

    fn write(
        &mut self,
        at: (TableId, Location),
        item: Option<StoredItem>,
        attempt: Option<AttemptId>,
    ) {
        let (slot, numbers) = match &item {
            Some(item) => list(item).unzip(),
            None => (self.slots.get(&at).copied(), None),
        };
        let Some(slot) = slot else { return };
        let (numbers, stamp) = (numbers.unwrap_or_default(), item.map(|it| it.header().timestamp));
        self.versions.entry((at.0, slot)).or_default().push(Version { numbers, stamp, attempt });
        self.slots.insert(at, slot);
    }
}

/// The slot and the numbers of an item that is a list.
fn list(item: &dyn ItemView) -> Option<(u64, Vec<u64>)> {
    let item = to_item_of(item, &|name| name == SLOT || name == NUMBERS);
    let number = |value: &AttributeValue| {
        if let AttributeValue::N(number) = value { number.to_string().parse().ok() } else { None }
    };
    let AttributeValue::L(numbers) = item.get(NUMBERS)? else { return None };
    Some((number(item.get(SLOT)?)?, numbers.iter().map(number).collect::<Option<_>>()?))
}
