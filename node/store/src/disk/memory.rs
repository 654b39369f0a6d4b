//! Seals memtables: each at its own limit, and the largest when all together are over their bound.
//!
//! fjall's setting for the bound does nothing. Its own limit is [switched off](super::steering): each commit to a full memtable would put a
//! request into the queue of its worker, which waits for room in that same queue (<https://github.com/fjall-rs/fjall/pull/323>).

use fjall::{AbstractTree as _, Keyspace};

use super::Store;
use crate::Result;

impl Store {
    /// To be called after a commit to the keyspace.
    pub(super) fn seal_if_full(&self, keyspace: &Keyspace) -> Result<()> {
        if keyspace.tree.active_memtable().size() > self.options.memtable() {
            self.seal(keyspace)?;
        }
        Ok(())
    }

    /// While two memtables wait to be flushed it seals no more: that would not make the disk faster, only the tables smaller.
    pub(super) fn relieve_memory(&self) -> Result<()> {
        if self.db.write_buffer_size() <= self.options.write_buffer {
            return Ok(());
        }
        let sealed: usize = self.keyspaces.iter().map(Keyspace::sealed_memtable_count).sum();
        let largest = self.keyspaces.iter().max_by_key(|it| it.tree.active_memtable().size());
        largest.filter(|_| sealed < 2).map_or(Ok(()), |keyspace| self.seal(keyspace))
    }

    /// Whether writes should wait: see [`crate::Pressure::memory_full`].
    pub(super) fn is_memory_full(&self) -> bool {
        let bound = self.options.write_buffer;
        self.db.write_buffer_size() > bound.saturating_add(bound / 2)
    }

    pub(super) fn seal(&self, keyspace: &Keyspace) -> Result<()> {
        // Earlier flushes may have made level 0 due.
        self.merges.wake();
        self.written(keyspace.rotate_memtable()).map(drop)
    }
}
