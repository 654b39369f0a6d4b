//! Estimates how many bytes of a keyspace are dead, from a few hundred samples.
//!
//! The index of a table names the last entry of each block. The blocks at even distances are taken, so an entry is a sample with a chance
//! that follows its size. A sample is live if a read of its key finds that very entry. One rule thus covers deletions, overwrites, smaller
//! values after a change of class, and dropped tablets.

use std::collections::{BTreeMap, HashMap};
use std::fs::File;

use fjall::{AbstractTree as _, Keyspace, Slice};
use lsm_tree::table::block::decoder::ParsedItem as _;
use lsm_tree::table::{Block, BlockHandle, IndexBlock, KeyedBlockHandle};
use lsm_tree::{SeqNo, Table, TableId};
use stator_model::TabletId;

use super::Store;
use super::merges::rule::Compaction;
use crate::FileBytes;

/// With so many samples the standard deviation is about 2 % of the keyspace, at most.
const SAMPLES: u64 = 512;
/// What an entry takes beside its key and its value, at most: a type, lengths, a sequence number, and bits of the filter.
const ENTRY_BYTES: u64 = 16;

/// The live bytes of a keyspace at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct LiveBytes {
    pub(super) bytes: u64,
    /// Those of its deletions, which count as dead.
    pub(super) deletions: u64,
    /// What had been [written](Store::written_to) to it by then.
    pub(super) written: u64,
}

impl Default for LiveBytes {
    /// Before the first estimate anything may be live.
    fn default() -> Self {
        Self { bytes: u64::MAX, deletions: 0, written: 0 }
    }
}

impl LiveBytes {
    /// Those of a later moment.
    pub(super) const fn at_most(self, written: u64) -> u64 {
        self.bytes.saturating_add(written.saturating_sub(self.written))
    }

    /// A compaction that has reached this level, at a later moment.
    pub(super) const fn compaction(self, level: usize, written: u64) -> Compaction {
        Compaction { level, live: self.at_most(written), deletions: self.deletions }
    }
}

struct Sample {
    key: Slice,
    seqno: SeqNo,
    /// Bytes of the file that it stands for.
    bytes: u64,
}

struct TableSamples {
    samples: Vec<Sample>,
    /// Bytes of its deletions, if each had the longest key that its index names.
    deletions: u64,
}

/// The samples of each table of one keyspace. A table never changes, so its index is read once.
#[derive(Default)]
pub(super) struct Samples(HashMap<TableId, TableSamples>);

impl Samples {
    /// What cannot be read counts as live. Reads and the scrub name the damage.
    pub(super) fn estimate(
        &mut self,
        store: &Store,
        id: u8,
        keyspace: &Keyspace,
    ) -> BTreeMap<TabletId, FileBytes> {
        let version = keyspace.tree.current_version();
        let distance = (keyspace.disk_space() / SAMPLES).max(store.options.least_dead / 256).max(1);
        let mut known = std::mem::take(&mut self.0);
        for table in version.iter_tables().take_while(|_| store.is_open()) {
            let read = || samples(table, distance).unwrap_or_else(|_| unreadable(table));
            self.0.insert(table.id(), known.remove(&table.id()).unwrap_or_else(read));
        }
        let (dropped, mut tablets) = (store.dropped.all(), BTreeMap::<_, FileBytes>::new());
        for Sample { key, seqno, bytes } in self.0.values().flat_map(|table| &table.samples) {
            let prefix = key.first_chunk().copied().map_or(0, u64::from_be_bytes);
            let tablet = TabletId { keyspace: id, prefix };
            let is_newest = || match keyspace.tree.get_internal_entry(key, SeqNo::MAX) {
                Ok(newest) => newest.is_some_and(|entry| entry.key.seqno <= *seqno),
                Err(_) => true,
            };
            let sum = tablets.entry(tablet).or_default();
            let is_live = !dropped.contains(&tablet) && is_newest();
            *if is_live { &mut sum.live } else { &mut sum.dead } += bytes;
        }
        tablets
    }

    /// Bytes of the deletions in the tables of the last estimate.
    pub(super) fn deletions(&self) -> u64 {
        self.0.values().map(|table| table.deletions).sum()
    }
}

fn samples(table: &Table, distance: u64) -> lsm_tree::Result<TableSamples> {
    let file = File::open(&*table.path)?;
    let read = |handle: BlockHandle| -> lsm_tree::Result<Vec<KeyedBlockHandle>> {
        let block = Block::from_file(&file, handle, table.metadata.index_block_compression)?;
        let block = IndexBlock::new(block);
        Ok(block.iter().map(|item| item.materialize(block.as_slice())).collect())
    };
    // An index in one piece is its own top level.
    let partitions = match table.regions.index {
        Some(_) => read(table.regions.tli)?.into_iter().map(KeyedBlockHandle::into_inner).collect(),
        None => vec![table.regions.tli],
    };
    let size = table.metadata.file_size;
    let bytes = (size / size.div_ceil(distance).max(1)).max(1);
    let (mut samples, mut next) = (Vec::new(), bytes / 2);
    let mut longest_key = 0;
    for partition in partitions {
        for block in read(partition)? {
            longest_key = longest_key.max(block.end_key().len() as u64);
            let end = *block.offset() + u64::from(block.size());
            let hits = end.saturating_sub(next).div_ceil(bytes);
            if hits > 0 {
                // A copy: the key keeps its whole block in memory.
                let key = Slice::from(&**block.end_key());
                let seqno = block.seqno() + table.global_seqno();
                samples.push(Sample { key, seqno, bytes: hits * bytes });
                next += hits * bytes;
            }
        }
    }
    let deletions = size.min(table.tombstone_count() * (longest_key + ENTRY_BYTES));
    Ok(TableSamples { samples, deletions })
}

fn unreadable(table: &Table) -> TableSamples {
    let key = table.metadata.key_range.max().clone();
    let whole = Sample { key, seqno: SeqNo::MAX, bytes: table.metadata.file_size };
    TableSamples { samples: vec![whole], deletions: 0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::reclaim::flush;
    use crate::{Batch, Engine as _, FjallEngine, Options};

    #[test]
    fn the_bytes_of_deletions_are_not_underestimated_among_values() {
        let tablet = TabletId { keyspace: 0, prefix: 1 << 32 };
        let random_bytes = |length| (0..length).map(|_| fastrand::u8(..)).collect::<Vec<_>>();
        for key_bytes in [8, 100, 1_000] {
            let folder = tempfile::tempdir().unwrap();
            let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
            let (store, mut batch) = (&engine.store, Batch::new());
            (0..500).for_each(|_| batch.put(tablet, &random_bytes(key_bytes), random_bytes(2_000)));
            (0..2_000).for_each(|_| batch.delete(tablet, &random_bytes(key_bytes)));
            engine.commit(batch).unwrap();
            let (keyspace, mut samples) = (store.keyspace(0).unwrap(), Samples::default());
            flush(store, keyspace).unwrap();
            samples.estimate(store, 0, keyspace);
            let actual = keyspace.disk_space() - 500 * (2_000 + key_bytes);
            // The room of a merge has a sixteenth more, also for the headers of blocks.
            let estimated = samples.deletions() * 17 / 16;
            assert!((actual..2 * actual).contains(&estimated), "{estimated} for {actual}");
        }
    }
}
