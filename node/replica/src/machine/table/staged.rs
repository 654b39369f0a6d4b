//! What the commands of one draft have written, and the partition's counters after them.

use std::collections::BTreeMap;

use bytes::Bytes;
use stator_model::{
    ItemSize, ItemView, LastWrite, PartitionId, SharedItem, Stamp, Timestamp, UnixMillis, planted,
};
use stator_operation::{EntryWrite, ItemWrite, LocalWrites};
use stator_store::item::{self, ItemHeader};
use stator_store::state::{IndexTotals, OpenShard};
use stator_store::{collection, keys};

use super::Configuration;
use crate::entry::{IndexCount, ShardCount, WriteSet};
use crate::intents::Intents;
use crate::machine::{self, Deferred, Draft, changes};

/// The partition's counters once everything proposed is applied.
#[derive(Clone)]
pub(super) struct Totals {
    pub(super) items: u64,
    pub(super) bytes: u64,
    pub(super) local_indexes: Vec<IndexTotals>,
    pub(super) highest: Timestamp,
    pub(super) shard: Option<OpenShard>,
}

/// What commands of a draft wrote. Ordered, so that the overlay forgets in an order that a replay of the
/// same events repeats.
pub(in crate::machine) struct Staged {
    pub(super) items: BTreeMap<Bytes, Option<SharedItem>>,
    pub(super) collections: BTreeMap<Bytes, u64>,
    pub(super) last_writes: BTreeMap<Bytes, LastWrite>,
    pub(super) totals: Totals,
    pub(super) intents: Intents,
    /// Bytes of changes that global indexes have to apply.
    pub(super) recorded: u64,
    pub(super) configures: bool,
    /// Whether upkeep has raised the highest timestamp.
    pub(in crate::machine) closes: bool,
}

impl Staged {
    /// The entry with these effects, and with the counters as they are afterwards.
    pub(super) fn draft(self, mut writes: WriteSet, deferred: Vec<Deferred>) -> Draft {
        writes.items = self.totals.items;
        writes.bytes = self.totals.bytes;
        writes.local_indexes = self.totals.local_indexes.iter().map(IndexCount::from).collect();
        writes.shard = self.totals.shard.map(ShardCount::from);
        writes.raise(self.totals.highest);
        Draft { writes, deferred, staged: machine::Staged::Table(self) }
    }

    /// Has the partition run under another version.
    pub(super) fn configure(
        &mut self,
        partition: PartitionId,
        wanted: &Configuration,
        now: UnixMillis,
        writes: &mut WriteSet,
    ) {
        writes.configure(wanted.version);
        self.configures = true;
        self.totals.highest = self.totals.highest.max(wanted.floor);
        if wanted.stream != self.totals.shard.map(|open| open.shard.stream) {
            self.begin_shard(partition, wanted.stream, now, writes);
        }
        if *wanted == Configuration::LAST {
            (self.totals.items, self.totals.bytes) = (0, 0);
            self.totals.local_indexes.iter_mut().for_each(|it| (it.entries, it.bytes) = (0, 0));
        }
    }

    /// Has changes go to a new shard of this stream, if there is one.
    pub(super) fn begin_shard(
        &mut self,
        partition: PartitionId,
        stream: Option<UnixMillis>,
        now: UnixMillis,
        writes: &mut WriteSet,
    ) {
        let at = changes::turn(self.totals.highest, now);
        self.totals.highest = at;
        changes::begin_shard(partition, &mut self.totals.shard, stream, at, writes);
    }
}

impl Totals {
    /// Counts an item that had `before` bytes and has `after`; `None` is no item. Wraps below zero: see [`Split`](crate::entry::Split).
    pub(super) fn count(&mut self, before: Option<u64>, after: Option<u64>) {
        let (came, went) = (u64::from(after.is_some()), u64::from(before.is_some()));
        self.items = self.items.wrapping_add(came).wrapping_sub(went);
        self.bytes = self.bytes.wrapping_add(after.unwrap_or(0)).wrapping_sub(before.unwrap_or(0));
    }

    /// Counts an entry that is written.
    pub(super) fn count_entry(&mut self, write: &EntryWrite) {
        let known = self.local_indexes.iter().position(|totals| totals.index == write.index);
        let at = known.unwrap_or_else(|| {
            let totals = IndexTotals { index: write.index, entries: 0, bytes: 0 };
            self.local_indexes.push(totals);
            self.local_indexes.len() - 1
        });
        let Some(totals) = self.local_indexes.get_mut(at) else { return };
        let size = |size: ItemSize| u64::from(size.0);
        let (came, went) = (u64::from(write.after.is_some()), u64::from(write.before.is_some()));
        totals.entries = totals.entries.wrapping_add(came).wrapping_sub(went);
        let came = write.after.as_ref().map_or(0, |entry| size(entry.size()));
        totals.bytes = totals.bytes.wrapping_add(came).wrapping_sub(write.before.map_or(0, size));
    }
}

/// Stages what a write changes beside its item. Entries need no place in the overlay: they follow from the
/// items, which have one.
pub(super) fn stage_local(
    local: LocalWrites,
    timestamp: Timestamp,
    staged: &mut Staged,
    writes: &mut WriteSet,
) {
    for write in &local.entries {
        let key = keys::entry_bound(write.location.as_bytes());
        let header = ItemHeader { timestamp, ..ItemHeader::default() };
        let value = write.after.as_ref().map(|entry| item::encode(entry, header).into());
        if value.is_some() || !planted!(IndexEntryKept) {
            writes.push(key.into(), value);
        }
        staged.totals.count_entry(write);
    }
    let key = Bytes::from(keys::collection_key(&local.collection));
    let bytes = local.collection_bytes;
    let value = (bytes > 0).then(|| Bytes::copy_from_slice(&collection::encode(bytes)));
    writes.push(key.clone(), value);
    staged.collections.insert(key, bytes);
}

impl From<&IndexTotals> for IndexCount {
    fn from(totals: &IndexTotals) -> Self {
        let IndexTotals { index, entries, bytes } = *totals;
        Self { index: index.0.into(), entries, bytes }
    }
}

/// Stages a write; returns the bytes of the item that it leaves.
pub(super) fn stage(
    write: ItemWrite,
    stamp: Stamp,
    key: Bytes,
    staged: &mut Staged,
    writes: &mut WriteSet,
) -> Option<u64> {
    match write {
        ItemWrite::Delete => {
            writes.push(key.clone(), None);
            staged.items.insert(key, None);
            None
        }
        ItemWrite::Put(item) => {
            let header = ItemHeader::stamped(stamp);
            let after = u64::from(item.size().0);
            writes.push(key.clone(), Some(item::encode(item.as_ref(), header).into()));
            staged.items.insert(key, Some(item));
            Some(after)
        }
    }
}
