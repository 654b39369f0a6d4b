//! How much room the store needs on its disk for what it has taken already.
//!
//! A compaction writes all that it merges anew before it lets the old tables go, and several run at once. Memtables become
//! tables, which are merged in their turn; journals grow until the oldest is of no use any more. Taking new data while
//! less than this is free may leave the store without the room to become smaller.

use fjall::{AbstractTree, Keyspace};

use super::FjallEngine;
use super::open::{JOURNAL_BYTES, TABLE_BYTES};

/// Below the first level a merge takes a table, and the ten or so that lie under it.
const DEEPER: u64 = 12 * TABLE_BYTES;

impl FjallEngine {
    /// Bytes that merges and journals may write before any are free again. `journals` are those that there are.
    pub(super) fn needed_beside_memtables(&self, journals: u64) -> u64 {
        let mut merges: Vec<u64> = self.keyspaces.iter().map(largest_merge).collect();
        merges.sort_unstable_by(|one, other| other.cmp(one));
        // One worker only flushes, but `backlog` merges too.
        let merges: u64 = merges.into_iter().take(self.workers.get()).sum();
        // The newest counts with its whole length, whatever is written of it.
        let sealed = journals.saturating_sub(JOURNAL_BYTES);
        merges + (self.journaling + JOURNAL_BYTES).saturating_sub(sealed)
    }
}

/// Bytes that a merge in this keyspace may have to write: all flushed tables with the level that they go to, or a part of a
/// deeper one.
fn largest_merge(keyspace: &Keyspace) -> u64 {
    let version = keyspace.tree.current_version();
    let mut levels = version.iter_levels().map(|level| level.size());
    let flushed = levels.next().unwrap_or(0);
    let (mut below, mut all) = (0, flushed);
    for size in levels {
        if below == 0 {
            below = size;
        }
        all += size;
    }
    (flushed + below).max(DEEPER).min(all)
}
