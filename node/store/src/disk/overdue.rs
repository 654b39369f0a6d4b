//! Seals a full memtable if fjall's workers are too busy to.
//!
//! Each commit to a full memtable puts a request to seal it into the workers' queue, which holds 1,000. A worker that has sealed
//! one waits for room in that same queue. If all workers do so at once, nothing is ever flushed again, and writes stop
//! (<https://github.com/fjall-rs/fjall/pull/323>). So commits must not fill the queue.

use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};

use fjall::{AbstractTree, Keyspace};
use lsm_tree::{Config, SeqNo, SequenceNumberCounter};

use super::format::{Format, META_KEYSPACE};
use crate::{KEYSPACES, Pressure};

/// After so many requests a commit seals the memtable. Not after the first: sealing also deletes files, which writes would wait for.
const REQUESTS: u32 = 16;
const QUEUE: usize = 1_000;
const _: () = assert!(REQUESTS as usize * KEYSPACES as usize * Pressure::SKIP_SEALED < QUEUE);

/// Counts the requests to seal the memtable of one keyspace.
#[derive(Debug)]
pub(super) struct Overdue {
    /// Bytes beyond which the memtable is full.
    limit: u64,
    requests: AtomicU32,
}

impl Overdue {
    pub(super) const fn new(limit: u64) -> Self {
        Self { limit, requests: AtomicU32::new(0) }
    }

    /// To be called after each commit to the keyspace.
    pub(super) fn committed(&self, keyspace: &Keyspace) -> fjall::Result<()> {
        if keyspace.tree.active_memtable().size() > self.limit {
            if self.requests.fetch_add(1, Ordering::Relaxed) + 1 < REQUESTS {
                return Ok(());
            }
            keyspace.rotate_memtable()?;
        }
        self.requests.store(0, Ordering::Relaxed);
        Ok(())
    }
}

/// The limit that the store's memtables were made with. fjall keeps it whatever the options are now, and has no getter for it.
///
/// IMPORTANT: only after fjall has recovered the store. To open a tree deletes the files that its manifest does not list.
pub(super) fn stored_limit(path: &Path, format: &Format) -> fjall::Result<u64> {
    let keyspace = format.keyspaces.first().ok_or(fjall::Error::Unrecoverable)?;
    let folder = path.join("keyspaces").join(META_KEYSPACE.to_string());
    let counter = SequenceNumberCounter::default;
    let key = [b"c".as_slice(), &keyspace.to_be_bytes(), b"max_memtable_size"].concat();
    let value = Config::new(folder, counter(), counter()).open()?.get(key, SeqNo::MAX)?;
    let bytes = value.and_then(|value| value.first_chunk().copied());
    bytes.map(u64::from_le_bytes).ok_or(fjall::Error::Unrecoverable)
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::{Duration, Instant};

    use stator_model::TabletId;

    use super::*;
    use crate::{Batch, Engine, FjallEngine, Options};

    const MIB: u64 = 1 << 20;
    const TABLET: TabletId = TabletId { keyspace: 15, prefix: 1 << 32 };

    fn open(path: &Path, memtable: u64) -> FjallEngine {
        let options = Options { write_buffer: 8 * memtable, ..Options::default() };
        FjallEngine::open(path, options).unwrap()
    }

    fn put(engine: &FjallEngine, bytes: u64) {
        let mut batch = Batch::default();
        batch.put(TABLET, b"key", vec![0; usize::try_from(bytes).unwrap()]);
        engine.commit(batch).unwrap();
    }

    /// Each worker stays in a flush until the result is dropped.
    fn block_workers(engine: &FjallEngine) -> impl Sized {
        let keyspaces = &engine.keyspaces[..engine.workers.get()];
        let locks: Vec<_> = keyspaces.iter().map(|it| it.tree.get_flush_lock()).collect();
        for keyspace in keyspaces {
            keyspace.insert("key", "value").unwrap();
            keyspace.rotate_memtable().unwrap();
        }
        locks
    }

    fn assert_commits_seal(engine: &FjallEngine, limit: u64) {
        let sealed = || engine.pressure(TABLET.keyspace).sealed_memtables;
        let blocked = block_workers(engine);
        for before in 0..Pressure::SKIP_SEALED {
            put(engine, limit * 3 / 4);
            (0..2 * REQUESTS).for_each(|_| put(engine, 1));
            put(engine, limit / 4);
            for _ in 1..REQUESTS {
                assert_eq!(sealed(), before, "sealed too early");
                put(engine, 1);
            }
            assert_eq!(sealed(), before + 1, "requests pile up");
        }
        drop(blocked);
        #[expect(clippy::disallowed_methods, reason = "the limit of a wait for another thread")]
        let began = Instant::now();
        while sealed() > 0 {
            assert!(began.elapsed() < Duration::from_secs(60), "nothing is flushed");
            thread::yield_now();
        }
    }

    #[test]
    fn commits_seal_a_full_memtable_while_all_workers_are_busy() {
        let folder = tempfile::tempdir().unwrap();
        assert_commits_seal(&open(folder.path(), MIB), MIB);
    }

    #[test]
    fn the_limit_is_the_one_that_the_store_was_made_with() {
        for later in [MIB / 2, 4 * MIB] {
            let folder = tempfile::tempdir().unwrap();
            drop(open(folder.path(), MIB));
            assert_commits_seal(&open(folder.path(), later), MIB);
        }
    }
}
