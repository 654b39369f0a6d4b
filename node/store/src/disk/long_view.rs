//! A view that may be kept for minutes, such as while a replica is sent.
//!
//! While a snapshot is open, fjall keeps every later version of every keyspace, with its memtables and files, and counts none of them.
//! So this takes the one version that a snapshot reads, and closes the snapshot. Merges may then drop what the view shows, but only
//! from new files. The version's last memtable still takes writes, which the sequence number hides.

use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fjall::{AbstractTree as _, Keyspace, KvPair};
use lsm_tree::Tree;
use stator_model::TabletId;

use super::Store;
use super::search::Search;
use super::view::entries;
use crate::engine::{check_tablet, full_bounds, is_empty_range};
use crate::{Entries, Error, ReadView, Result, Value};

type Bounds = (Bound<Vec<u8>>, Bound<Vec<u8>>);
type Pairs = Box<dyn DoubleEndedIterator<Item = fjall::Result<KvPair>>>;
/// fjall does not export the type of its versions: this holds one, and reads a range of it.
type Version = Arc<dyn Fn(&Bounds) -> Pairs + Send + Sync>;

/// A further reference to the version of each long view. The last one deletes the files that were replaced meanwhile, and a view may be
/// dropped by a thread that must not wait for the disk.
#[derive(Default)]
pub(super) struct HeldVersions(Mutex<Vec<Held>>);

struct Held {
    keyspace: u8,
    version: Version,
}

impl HeldVersions {
    /// Frees the versions whose views were dropped.
    pub(super) fn release_unused(&self) {
        let is_unused = |held: &mut Held| Arc::strong_count(&held.version) == 1;
        let unused: Vec<_> = self.lock().extract_if(.., is_unused).collect();
        // Outside of the lock, which the applier takes.
        drop(unused);
    }

    /// Whether files of this keyspace would stay if it were compacted now.
    pub(super) fn holds(&self, keyspace: u8) -> bool {
        self.lock().iter().any(|held| held.keyspace == keyspace)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Held>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// See the module.
pub(super) struct LongView {
    tablet: TabletId,
    version: Version,
    keyspace: Keyspace,
    search: Arc<Search>,
}

impl LongView {
    pub(super) fn take(store: &Store, tablet: TabletId) -> Result<Self> {
        check_tablet(tablet)?;
        let keyspace = store.keyspace(tablet.keyspace)?.clone();
        let gate = store.gate.enter();
        let snapshot = store.db.snapshot();
        drop(gate);
        let seqno = snapshot.seqno();
        let version = keyspace.tree.get_version_history_lock().get_version_for_snapshot(seqno);
        // IMPORTANT: not earlier. fjall could have let that version go.
        drop(snapshot);
        let version: Version = Arc::new(move |bounds| {
            let found =
                Tree::create_internal_range::<Vec<u8>, _>(version.clone(), bounds, seqno, None);
            Box::new(found.map(|entry| Ok(entry.map(|entry| (entry.key.user_key, entry.value))?)))
        });
        let held = Held { keyspace: tablet.keyspace, version: Arc::clone(&version) };
        store.held_versions.lock().push(held);
        Ok(Self { tablet, version, keyspace, search: Arc::clone(&store.search) })
    }
}

impl ReadView for LongView {
    fn get(&self, tablet: TabletId, key: &[u8]) -> Result<Option<Value>> {
        let found = self.scan(tablet, Bound::Included(key), Bound::Included(key)).next();
        Ok(found.transpose()?.map(|(_, value)| value))
    }

    fn scan(&self, tablet: TabletId, start: Bound<&[u8]>, end: Bound<&[u8]>) -> Entries<'_> {
        let bounds = full_bounds(tablet, start, end);
        if tablet != self.tablet {
            Box::new(std::iter::once(Err(Error::NoSuchTablet { tablet })))
        } else if is_empty_range(&bounds.0, &bounds.1) {
            Box::new(std::iter::empty())
        } else {
            entries((self.version)(&bounds), tablet, &self.keyspace, &self.search)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::disk::reclaim::flush;
    use crate::{Batch, Engine as _, FjallEngine, Options, Urgency};

    const TABLET: TabletId = TabletId { keyspace: 0, prefix: 1 << 32 };

    fn put(engine: &FjallEngine, key: &[u8], value: u8) {
        let mut batch = Batch::new();
        batch.put(TABLET, key, vec![value]);
        engine.commit(batch).unwrap();
    }

    fn is_freed(engine: &FjallEngine, condition: impl Fn() -> bool) -> bool {
        (0..3_000).any(|_| {
            engine.free_replaced().unwrap();
            std::thread::park_timeout(Duration::from_millis(10));
            condition()
        })
    }

    #[test]
    fn a_long_view_keeps_what_it_reads_and_nothing_that_came_later() {
        let folder = tempfile::tempdir().unwrap();
        let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
        let keyspace = &engine.store.keyspaces[0];
        put(&engine, b"in a file", 0);
        flush(&engine.store, keyspace).unwrap();
        put(&engine, b"in a memtable", 0);
        let view = engine.long_view(TABLET).unwrap();

        let mut memtables = Vec::new();
        for round in 1..5 {
            for key in ["in a file", "in a memtable", "new"] {
                put(&engine, key.as_bytes(), round);
            }
            memtables.push(Arc::downgrade(&keyspace.tree.active_memtable()));
            flush(&engine.store, keyspace).unwrap();
        }
        keyspace.major_compact().unwrap();
        let memtables = || memtables.iter().filter(|memtable| memtable.strong_count() > 0).count();
        let files = || keyspace.path().join("tables").read_dir().unwrap().count();
        assert!(is_freed(&engine, || memtables() == 1 && files() == 2), "later versions stay");
        let values = view.scan(TABLET, Bound::Unbounded, Bound::Unbounded);
        assert_eq!(values.map(|entry| entry.unwrap().1[0]).collect::<Vec<_>>(), [0, 0]);

        engine.compact(0, Urgency::Always);
        assert!(engine.store.held_versions.holds(0), "a compaction would take room, and free none");

        drop(view);
        assert_eq!(files(), 2, "the thread that drops a view deletes files");
        assert!(is_freed(&engine, || memtables() == 0 && files() == 1), "its own version stays");
        assert!(is_freed(&engine, || !engine.keyspace_usage()[0].is_compacting));
    }
}
