//! The store of a node: one fjall database, written without sync.
//!
//! Owns the database's directory. Around fjall it adds what fjall 3.1 does not promise by itself:
//!
//! - Its journals and manifests are read and checked before fjall opens them, because fjall cuts a
//!   journal at a damaged byte without a trace and starts an empty keyspace where a manifest is
//!   missing ([`crate::journal`], `format`). The tables that they list are looked at too (`tables`), and
//!   a read that fails names the damaged one (`search`), which fjall does not.
//! - Which sealed journals there are is noted, because a lost one looks like one that fjall let go
//!   (`sealed`).
//! - Snapshots are taken behind a gate around commits (`gate`): a flush that ends in another thread
//!   publishes the sequence number of a batch that is still being inserted, so that an ungated
//!   snapshot holds half of it.
//! - A long read holds one version of its keyspace, and not all that come after it (`long_view`).
//! - Small values that were read are found again without a search (`values`).
//! - Memory has one bound for all keyspaces; fjall's own setting for that does nothing.
//! - A keyspace whose commits wait is compacted although nothing is flushed (`backlog`).
//! - Commits do not fill the queue of fjall's workers, which would deadlock them (`overdue`).
//! - Tables reach the disk little by little, so that the log's syncs never wait for long (`spread`). For the same reason
//!   compactions pause (`pace`), and the space of deleted files comes back in steps (`deleted`).
//! - A worker with nothing to flush does not spin while the others compact (`spin`).
//! - A tablet that comes in order is written once, straight to tables (`ingest`).
//! - What background work may need of the disk is known before it is too late (`room`).
//! - Tablets are dropped and their space comes back (`reclaim`). On a full disk, so does that of deleted keys (`rewrite`).
//! - A damaged table leaves the disk with the last tablet that has keys in it (`damaged`).
//! - What flushes and compactions have replaced is freed although no write follows (`replaced`).
//!
//! Never calls `clear()` (what is ingested after it is lost at the next start). After a failed write or sync
//! every later one fails: see [`Error::Poisoned`].

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use bytes::Bytes;
use fjall::{AbstractTree, Database, Keyspace, PersistMode, Slice};
use stator_model::TabletId;

use crate::engine::check_tablet;
use crate::{
    Batch, Engine, Error, FileSpan, Ingestion, KEYSPACES, Pressure, ReadView, Result, TableFile,
    Value, batch,
};

mod backlog;
mod damaged;
mod deleted;
mod filter;
mod format;
mod fresh;
mod gate;
mod ingest;
mod long_view;
mod memory;
mod memtables;
mod open;
mod overdue;
mod pace;
mod persist;
mod reclaim;
mod replaced;
mod rewrite;
mod room;
mod sealed;
mod search;
mod spin;
#[cfg(all(target_os = "linux", not(portable)))]
mod spread;
mod tables;
mod upkeep;
mod values;
mod view;

pub use open::Options;
pub use persist::Persister;
pub use spin::set_logger;

/// The store of a node. See the module.
pub struct FjallEngine {
    path: PathBuf,
    memory: memory::Bound,
    workers: NonZeroUsize,
    /// Bytes of journals beyond which the oldest is let go.
    journaling: u64,
    /// What merges and journals may need of the disk, as of the last [`usage`](Self::usage): to find it takes locks that are
    /// held while the disk is waited for.
    needed: AtomicU64,
    gate: gate::Gate,
    values: values::ValueCache,
    keyspaces: Arc<[Keyspace]>,
    overdue: [overdue::Overdue; KEYSPACES as usize],
    dropped: Arc<filter::Dropped>,
    live: damaged::Live,
    graveyard: reclaim::Graveyard,
    held_versions: long_view::HeldVersions,
    seen_versions: replaced::SeenVersions,
    search: Arc<search::Search>,
    note: Arc<sealed::Note>,
    cut: Option<(PathBuf, u64)>,
    poisoned: Arc<AtomicBool>,
    backlog: backlog::Backlog,
    pace: Arc<pace::Pace>,
    _upkeep: upkeep::Upkeep,
    #[cfg(all(target_os = "linux", not(portable)))]
    _spread: Option<spread::Spread>,
    db: Database,
}

/// What the store takes up. Sizes are in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Memtables, those being flushed included.
    pub memtables: u64,
    /// Table files.
    pub tables: u64,
    /// Journals, preallocated space included.
    pub journals: u64,
    /// Runs in level 0 of the keyspace that has the most: see [`Pressure::delay`].
    pub l0_runs: usize,
}

impl FjallEngine {
    /// Opens the store in this directory; makes it if the directory is empty or not there.
    ///
    /// # Errors
    /// Each says what to do: [`Error::Locked`], [`Error::ReadOnly`], [`Error::NewerVersion`],
    /// [`Error::Damage`], [`Error::Io`], [`Error::Open`].
    pub fn open(path: impl AsRef<Path>, options: Options) -> Result<Self> {
        open::open(path.as_ref(), options)
    }

    /// The store's directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The newest journal, and where it was cut when the store was opened, if it was. A crash leaves an end
    /// there that is not whole; if the store lacks what was synced, it is the place of a damage.
    pub fn cut(&self) -> Option<(&Path, u64)> {
        self.cut.as_ref().map(|(file, offset)| (file.as_path(), *offset))
    }

    /// What makes the store durable, to be run by a thread of its own.
    pub fn persister(&self) -> Persister {
        Persister::new(self)
    }

    /// What the store takes up now. To be called every second: [`Engine::needed_room`] goes by it.
    ///
    /// # Errors
    /// If the size of a journal cannot be found.
    pub fn usage(&self) -> Result<Usage> {
        let journals = self.db.journal_disk_space().map_err(Error::read)?;
        self.needed.store(self.needed_beside_memtables(journals), Ordering::Relaxed);
        Ok(Usage {
            memtables: self.db.write_buffer_size(),
            tables: self.keyspaces.iter().map(Keyspace::disk_space).sum(),
            journals,
            l0_runs: self.keyspaces.iter().map(|it| it.tree.l0_run_count()).max().unwrap_or(0),
        })
    }

    /// Drops tablets as [`Engine::drop_tablets`] drops those that hold much: their keyspaces are flushed, whatever they hold.
    ///
    /// # Errors
    /// If a write failed or the store is poisoned.
    pub fn drop_with_flush(&self, tablets: &[TabletId]) -> Result<()> {
        tablets.iter().try_for_each(|&tablet| check_tablet(tablet))?;
        self.check_poison()?;
        for (keyspace, tablets) in reclaim::by_keyspace(tablets) {
            reclaim::drop_in(self, keyspace, &tablets)?;
        }
        Ok(())
    }

    /// A snapshot through the gate.
    fn view(&self) -> view::View {
        let _gate = self.gate.enter();
        let search = Arc::clone(&self.search);
        view::View::new(self.db.snapshot(), Arc::clone(&self.keyspaces), search)
    }

    /// The keyspace of this number.
    fn keyspace(&self, id: u8) -> Result<&Keyspace> {
        let tablet = TabletId { keyspace: id, prefix: 0 };
        self.keyspaces.get(usize::from(id)).ok_or(Error::NoSuchTablet { tablet })
    }

    /// Refuses to write after a failed write.
    fn check_poison(&self) -> Result<()> {
        if self.poisoned.load(Ordering::Acquire) {
            Err(self.backlog.take_failure().unwrap_or(Error::Poisoned { source: None }))
        } else {
            Ok(())
        }
    }

    /// Makes the failure of a write the end of all writes.
    fn written<T>(&self, result: fjall::Result<T>) -> Result<T> {
        result.map_err(|failure| {
            // First the cause: once the flag is set other threads end the process without it.
            let error = self.search.explain_write(&self.keyspaces, failure);
            self.poisoned.store(true, Ordering::Release);
            error
        })
    }

    /// Writes a batch, the store's own markers included, behind the gate.
    fn commit_unchecked(&self, batch: Batch) -> Result<()> {
        self.check_poison()?;
        let mut writes = self.db.batch();
        let mut for_cache = Vec::with_capacity(batch.len());
        // A bit for each keyspace.
        let (mut touched, mut ends_in_deletion) = (0u32, 0u32);
        for write in batch.into_writes() {
            let keyspace = self.keyspace(write.keyspace)?;
            let bit = 1 << write.keyspace;
            touched |= bit;
            let (key, value) = (Slice::from(write.key), write.value.map(Value::into_slice));
            for_cache.push(((write.keyspace, key.clone()), value.clone()));
            if let Some(value) = value {
                writes.insert(keyspace, key, value);
                ends_in_deletion &= !bit;
            } else {
                writes.remove(keyspace, key);
                ends_in_deletion |= bit;
            }
        }
        // IMPORTANT: compactions remove deletions, and the newest sequence number in the tables must not go down. A start
        // would then take a journal that fjall let go for a lost one: see `sealed`.
        for (id, keyspace) in self.keyspaces.iter().enumerate() {
            if ends_in_deletion & (1 << id) != 0 {
                reclaim::add_marker(&mut writes, keyspace);
            }
        }
        let gate = self.gate.enter();
        self.written(writes.commit())?;
        // Behind the gate: no snapshot is newer than the cache.
        for_cache.into_iter().for_each(|(key, value)| self.values.written(key, value));
        drop(gate);
        for (id, (keyspace, overdue)) in self.keyspaces.iter().zip(&self.overdue).enumerate() {
            if touched & (1 << id) != 0 {
                self.written(overdue.committed(keyspace))?;
            }
        }
        Ok(())
    }
}

impl Engine for FjallEngine {
    fn get(&self, tablet: TabletId, key: &[u8]) -> Result<Option<Value>> {
        check_tablet(tablet)?;
        let keyspace = self.keyspace(tablet.keyspace)?;
        let key = batch::full_key(tablet, key);
        let explain = |failure| self.search.explain(keyspace, &key, Some(&key), failure);
        let read = || keyspace.get(&key).map_err(explain);
        Ok(self.values.get((tablet.keyspace, Slice::from(&*key)), read)?.map(Value::from_slice))
    }

    fn commit(&self, batch: Batch) -> Result<()> {
        for writes in batch.writes().chunk_by(|one, next| one.tablet() == next.tablet()) {
            let Some(tablet) = writes.first().map(batch::Write::tablet) else { continue };
            check_tablet(tablet)?;
            self.live.add(tablet);
        }
        self.commit_unchecked(batch)?;
        self.written(self.memory.relieve(&self.db, &self.keyspaces))
    }

    fn ingest(self: Arc<Self>, tablet: TabletId) -> Result<Box<dyn Ingestion>> {
        self.live.add(tablet);
        ingest::begin(self, tablet)
    }

    fn snapshot(&self) -> Result<Box<dyn ReadView>> {
        Ok(Box::new(self.view()))
    }

    fn long_view(&self, tablet: TabletId) -> Result<Box<dyn ReadView>> {
        Ok(Box::new(long_view::LongView::take(self, tablet)?))
    }

    fn persist(&self) -> Result<()> {
        self.check_poison()?;
        self.written(self.db.persist(PersistMode::SyncData))?;
        self.note.refresh()
    }

    fn drop_tablets(&self, tablets: &[TabletId]) -> Result<()> {
        reclaim::drop_tablets(self, tablets)
    }

    fn drop_deleted(&self, tablet: TabletId, range: (&[u8], &[u8])) -> Result<()> {
        reclaim::drop_deleted(self, tablet, range)
    }

    fn reclaim(&self) -> Result<usize> {
        reclaim::reclaim(self)
    }

    fn free_replaced(&self) -> Result<()> {
        replaced::free(self)
    }

    fn make_room(&self, spare: u64) -> Result<()> {
        rewrite::make_room(self, spare)
    }

    fn compact(&self, keyspace: u8, spare: u64) -> Result<bool> {
        rewrite::compact(self, keyspace, spare)
    }

    fn tablets(&self) -> Result<Vec<TabletId>> {
        let view = self.view();
        let dropped = self.dropped.all();
        let mut found = Vec::new();
        for keyspace in 0..KEYSPACES {
            // Start number 0 is the store's own; see `check_tablet`.
            let mut from = Some(1u64 << 32);
            while let Some(prefix) = from {
                let next = view.first_prefix(keyspace, prefix)?;
                found.extend(next.map(|prefix| TabletId { keyspace, prefix }));
                from = next.and_then(|prefix| prefix.checked_add(1));
            }
        }
        found.retain(|tablet| !dropped.contains(tablet));
        self.live.complete(&found);
        Ok(found)
    }

    fn needed_room(&self) -> u64 {
        // Memtables become tables, which are merged in their turn.
        self.needed.load(Ordering::Relaxed).saturating_add(2 * self.db.write_buffer_size())
    }

    fn files(&self, tablet: TabletId) -> Vec<FileSpan> {
        let Ok(keyspace) = self.keyspace(tablet.keyspace) else { return Vec::new() };
        let prefix = tablet.prefix.to_be_bytes();
        let inside = |key: &[u8]| key.strip_prefix(&prefix).map(Bytes::copy_from_slice);
        let version = keyspace.tree.current_version();
        let files = version.iter_tables().filter_map(|table| {
            let about = &table.metadata;
            let (first, last) = (inside(about.key_range.min())?, inside(about.key_range.max())?);
            let values = about.item_count.saturating_sub(about.tombstone_count);
            Some(FileSpan { first, last, values, bytes: about.file_size })
        });
        files.collect()
    }

    fn table_files(&self) -> Vec<TableFile> {
        damaged::all(self)
    }

    fn is_sound(&self, file: &TableFile) -> Result<bool> {
        damaged::is_sound(self, file)
    }

    fn damaged_files(&self) -> Vec<TableFile> {
        damaged::known(self)
    }

    fn pressure(&self, keyspace: u8) -> Pressure {
        // A poisoned store never catches up: a commit has to find that out.
        let keyspace = self.keyspace(keyspace).ok();
        let Some(keyspace) = keyspace.filter(|_| !self.poisoned.load(Ordering::Acquire)) else {
            return Pressure::default();
        };
        let pressure = Pressure {
            sealed_memtables: keyspace.sealed_memtable_count(),
            l0_runs: keyspace.tree.l0_run_count(),
            memory_full: self.memory.is_full(&self.db),
        };
        if pressure.should_skip() {
            self.backlog.wake();
        }
        pressure
    }
}
