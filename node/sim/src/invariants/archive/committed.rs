//! What committed entries have made of items, and when: the truth that the archive is compared with.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use stator_catalog::Catalog;
use stator_model::{
    Commit, ItemView, KeyRange, Location, LogIndex, PartitionId, TableId, Timestamp,
};
use stator_replica::ApplyTask;
use stator_store::keys::Key;
use stator_store::{ChangeRecord, StoredItem};

/// A write of an item.
#[derive(Clone, Debug)]
pub(super) struct Version {
    /// Where the item lies.
    pub(super) location: Location,
    /// When it counts.
    pub(super) at: Timestamp,
    /// What it left.
    pub(super) item: Option<StoredItem>,
}

/// The writes of items in a committed entry.
pub struct ItemWrites {
    partition: PartitionId,
    index: LogIndex,
    versions: Vec<Version>,
}

impl ItemWrites {
    /// Those of the entries of these tasks that have any.
    pub fn of(tasks: &[ApplyTask]) -> Vec<Self> {
        let mut all = Vec::new();
        for task in tasks {
            let ApplyTask::Entries { handle, entries } = task else { continue };
            for (index, writes) in entries.iter().filter_map(|it| Some((it.index(), it.writes()?)))
            {
                let mut versions: Vec<Version> = Vec::new();
                let mut keys = writes.effects.iter().map(|it| (Key::parse(&it.key), it)).peekable();
                while let Some((key, effect)) = keys.next() {
                    let Ok(Key::Item(location)) = key else { continue };
                    let item =
                        effect.value.clone().and_then(|it| StoredItem::parse(it.into()).ok());
                    // A delete has its timestamp in its record alone. Without one, no instant inside of the entry is archived.
                    let at = match (&item, keys.peek()) {
                        (Some(item), _) => item.header().timestamp,
                        (None, Some((Ok(Key::ChangeRecord(_, at)), record))) => {
                            commit_of(record.value.clone()).map_or(*at, |commit| commit.at)
                        }
                        (None, _) => writes.highest(),
                    };
                    versions.push(Version { location, at, item });
                }
                let partition = handle.partition();
                all.extend((!versions.is_empty()).then_some(Self { partition, index, versions }));
            }
        }
        all
    }
}

/// The transaction that a record is of. Its write counts at the timestamp of that commit.
fn commit_of(record: Option<Bytes>) -> Option<Commit> {
    ChangeRecord::decode(&record?.into()).ok()?.transactions.commit
}

/// All writes of all tables, in the order in which they were committed.
#[derive(Default)]
pub(super) struct Writes {
    seen: BTreeSet<(PartitionId, LogIndex)>,
    all: Vec<(PartitionId, Version)>,
    tables: BTreeMap<PartitionId, TableId>,
}

impl Writes {
    /// Notes of which tables partitions are.
    pub(super) fn look(&mut self, catalog: &Catalog) {
        for partition in catalog.partitions() {
            self.tables.extend(partition.with_child().map(|id| (id, partition.table)));
        }
    }

    /// Notes an entry. Returns its table if the entry is new, and the table known.
    pub(super) fn add(
        &mut self,
        ItemWrites { partition, index, versions }: ItemWrites,
    ) -> Option<TableId> {
        self.seen.insert((partition, index)).then_some(())?;
        self.all.extend(versions.into_iter().map(|version| (partition, version)));
        self.tables.get(&partition).copied()
    }

    /// Those of a table.
    pub(super) fn of(&self, table: TableId) -> impl Iterator<Item = &Version> {
        let is_its = move |(id, _): &&(PartitionId, Version)| self.tables.get(id) == Some(&table);
        self.all.iter().filter(is_its).map(|(_, version)| version)
    }

    /// The items of a range with all writes up to a timestamp.
    pub(super) fn state(&self, table: TableId, range: &KeyRange, until: Timestamp) -> Items<'_> {
        let mut items = Items::new();
        for version in self.of(table).filter(|it| it.at <= until && range.contains(&it.location)) {
            match &version.item {
                Some(item) => items.insert(&version.location, item),
                None => items.remove(&version.location),
            };
        }
        items
    }
}

/// Items by their locations.
pub(super) type Items<'a> = BTreeMap<&'a Location, &'a dyn ItemView>;
