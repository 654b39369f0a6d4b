//! Making the store durable without holding up commits.
//!
//! `Database::persist` syncs while it holds the lock that every commit needs. So the journal's dirty
//! pages are written out first, through a file descriptor of our own, which takes no lock; the sync
//! under the lock then finds little left to do. Measured at 20,000 items a second: the longest commit
//! 19 ms and persist p50 0.5 ms, against 26 and 22 ms without.

use std::fs::File;
use std::sync::Arc;

use fjall::PersistMode;

use super::Store;
use crate::{Error, Result, journal};

/// Fewer dirty bytes delay no sync by much, and to write them out costs a commit of the file system.
const WRITE_OUT_FROM: u64 = 512 << 10;

/// Makes the store durable, step by step. The server owns the thread and the clock: it calls
/// [`Persister::write_out`] every 50 ms, and [`Persister::persist_step`] once a second or
/// when a segment of the Raft log waits for it.
///
/// Keeps the store open until it is dropped.
pub struct Persister {
    store: Arc<Store>,
    newest: Option<File>,
    /// The size of the memtables at the last write-out. They grow as the journal does, and a flush only brings the next one forward.
    written_out_at: u64,
}

impl Persister {
    pub(super) const fn new(store: Arc<Store>) -> Self {
        Self { store, newest: None, written_out_at: 0 }
    }

    /// Writes the journal's dirty pages out, if there are many. Says nothing about durability: the last bytes of the
    /// journal may still be in a buffer of fjall. Also seals the largest memtable where memory is
    /// over its bound: when writes wait for memory, no commit does it.
    ///
    /// # Errors
    /// [`Error::Poisoned`] if the disk refused; the same then holds for every write.
    pub fn write_out(&mut self) -> Result<()> {
        if self.store.db.write_buffer_size().abs_diff(self.written_out_at) >= WRITE_OUT_FROM {
            self.sync_journal()?;
        }
        self.store.relieve_memory()
    }

    fn sync_journal(&mut self) -> Result<()> {
        self.written_out_at = self.store.db.write_buffer_size();
        let synced = self.newest_journal()?.sync_data();
        self.store.written(synced.map_err(fjall::Error::from))
    }

    /// Makes durable what was committed before the call.
    ///
    /// # Errors
    /// [`Error::Poisoned`] if the sync failed, now or earlier. It is never tried again. Any other if the
    /// journals cannot be listed, read or noted.
    pub fn persist_step(&mut self) -> Result<()> {
        self.store.check_poison()?;
        // A newer one may have been begun since.
        self.newest = None;
        self.sync_journal()?;
        self.store.relieve_memory()?;
        self.store.written(self.store.db.persist(PersistMode::SyncData))?;
        self.store.note.refresh()
    }

    /// The journal that was the newest when the store was synced last, opened. One that was begun since
    /// is missed until then, which costs the next sync some time and nothing else; older ones were synced
    /// when they were sealed.
    fn newest_journal(&mut self) -> Result<&File> {
        let file = match self.newest.take() {
            Some(file) => file,
            None => {
                let newest = journal::list(&self.store.path)?.pop();
                let path = newest.map_or_else(|| self.store.path.clone(), |journal| journal.path);
                File::open(&path).map_err(|error| Error::io("opening", &path, error))?
            }
        };
        Ok(self.newest.insert(file))
    }
}
