//! Dropping tablets, and getting their space back.
//!
//! A tablet that holds little is deleted key by key: a flush takes a dozen syncs, some of them while commits wait. Any other drop
//! takes these steps, in this order:
//!
//! 1. The keyspace's memtable is sealed and flushed, so that the journals hold nothing that the tables
//!    do not. That is noted ([`super::sealed`]): from here on its tables say less and less of what it had.
//! 2. Tables that lie wholly inside the prefix leave the manifest. Nothing is rewritten.
//! 3. A marker is written under the store's own prefix, sealed and flushed. fjall lets a journal go
//!    when the newest sequence number in the *tables* of each keyspace is past it; without the marker
//!    that number has just gone down, every later journal stays, and the next start replays what was
//!    dropped. The marker is newer than anything that is ever dropped before the next one.
//! 4. What lies in tables shared with other tablets counts as dead, and is destroyed when they are merged
//!    ([`super::filter`]). [`reclaim`] drops the tables that hold nothing else, also those that a merge was in the way of.
//!
//! Within a tablet that stays, tables go of which all is deleted ([`drop_deleted`]), long before merges come to
//! them. IMPORTANT: none goes that holds a deletion: what it deletes may lie in another one, and would show again. So only
//! stretches of keys go in which no table holds any. A flush or a merge may bring one there meanwhile; hence what
//! does show again is deleted again.
//!
//! A crash in between brings tablets back in part; the caller drops them again at the next start.
//!
//! Table files are deleted when the last reference to them goes. That must not happen where fjall
//! lets its old versions go, under a lock that every commit to the keyspace needs while it holds the
//! journal: 512 MB took 0.2 to 1.4 s on a busy disk that discards, and all commits waited. So
//! [`Graveyard`] keeps a reference and lets it go here.
//!
//! fjall lets old versions go only after later writes and reads. An idle store has neither, so [`pass`] stands in for both.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fjall::{AbstractTree, Keyspace, OwnedWriteBatch, PersistMode, SeqNo};
use stator_model::TabletId;

use super::Store;
use super::gaps::span::Span;
use crate::batch::full_key;
use crate::engine::{check_tablet, prefix_end};
use crate::{Batch, Error, ReadView as _, Result};

/// How long to wait before looking again whether a flush has ended.
const PAUSE: Duration = Duration::from_millis(2);

/// After so many reads fjall looks which versions no read needs any more.
const READS_A_LOOK: usize = 10_000;

/// How many keys are deleted again in one go.
const DELETED_AT_ONCE: usize = 1_000;

/// A tablet with no more bytes of keys and values holds little.
const SMALL_BYTES: usize = 16 * 1024;

/// The key of the marker, in each keyspace: the prefix that no tablet has.
const MARKER_KEY: [u8; 8] = [0; 8];
/// The marker's value: a version.
const MARKER_VALUE: [u8; 1] = [1];

/// A range of whole keys.
type Range = (Bound<Vec<u8>>, Bound<Vec<u8>>);

/// Dropped and merged files that old versions of a keyspace may still refer to.
#[derive(Default)]
pub(super) struct Graveyard {
    graves: Mutex<Vec<Grave>>,
    /// Locked until files are deleted, which a merge must not wait for.
    burying: Mutex<()>,
    /// Bytes of the graves, of the `buried` ones, and of the files that are being [cut](super::deleted).
    unfreed: AtomicU64,
    /// Bytes of the graves that have gone since the last look for files to cut.
    buried: AtomicU64,
}

impl Graveyard {
    /// Bytes of the disk that come back within seconds.
    pub(super) fn unfreed(&self) -> u64 {
        self.unfreed.load(Ordering::SeqCst)
    }

    /// `look` finds the files that have lost their names, and returns the bytes that are left to cut. These count in place of the graves
    /// that have gone, and of the `counted` ones of the last call.
    pub(super) fn count_nameless(&self, counted: u64, look: impl FnOnce() -> u64) -> u64 {
        let buried = self.buried.swap(0, Ordering::SeqCst);
        let nameless = look();
        self.unfreed.fetch_add(nameless, Ordering::SeqCst);
        self.unfreed.fetch_sub(counted + buried, Ordering::SeqCst);
        nameless
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Grave>> {
        self.graves.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct Grave {
    keyspace: u8,
    /// Versions older than this sequence number refer to the files.
    until: SeqNo,
    /// What comes back with the files, at least.
    bytes: u64,
    /// The version before, which refers to the files too.
    _version: Box<dyn Any + Send>,
}

/// See [`crate::Engine::drop_tablets`].
pub(super) fn drop_tablets(store: &Arc<Store>, tablets: &[TabletId]) -> Result<()> {
    tablets.iter().try_for_each(|&tablet| check_tablet(tablet))?;
    store.check_poison()?;
    store.live.remove(tablets);
    let mut large = Vec::new();
    for &tablet in tablets {
        match deletion_of_small(store, tablet) {
            Ok(Some(deletion)) => store.commit(deletion)?,
            Ok(None) | Err(Error::Unreadable { .. }) => large.push(tablet),
            Err(error) => return Err(error),
        }
    }
    drop_with_flush(store, &large)
}

pub(super) fn drop_with_flush(store: &Arc<Store>, tablets: &[TabletId]) -> Result<()> {
    by_keyspace(tablets).iter().try_for_each(|(id, prefixes)| drop_in(store, *id, prefixes))
}

/// What deletes all of a tablet; `None` if it holds much, has tables of its own, or a commit to its keyspace would wait.
fn deletion_of_small(store: &Arc<Store>, tablet: TabletId) -> Result<Option<Batch>> {
    if has_tables(store.keyspace(tablet.keyspace)?, tablet.prefix)
        || store.pressure(tablet.keyspace).should_skip()
    {
        return Ok(None);
    }
    let (view, mut deletion, mut bytes) = (store.view(), Batch::new(), 0);
    for entry in view.scan(tablet, Bound::Unbounded, Bound::Unbounded) {
        let (key, value) = entry?;
        bytes += key.len() + value.len();
        if bytes > SMALL_BYTES {
            return Ok(None);
        }
        deletion.delete(tablet, &key);
    }
    Ok(Some(deletion))
}

/// See [`crate::Engine::reclaim`].
pub(super) fn reclaim(store: &Arc<Store>) -> Result<usize> {
    store.check_poison()?;
    let dropped: Vec<TabletId> = store.dropped.all().iter().copied().collect();
    for (keyspace, tablets) in by_keyspace(&dropped) {
        drop_tables(store, keyspace, &tablets)?;
        forget_empty(store, keyspace, &tablets)?;
    }
    bury(store)?;
    Ok(store.dropped.all().len())
}

fn by_keyspace(tablets: &[TabletId]) -> BTreeMap<u8, BTreeSet<u64>> {
    let mut sorted: BTreeMap<u8, BTreeSet<u64>> = BTreeMap::new();
    for tablet in tablets {
        sorted.entry(tablet.keyspace).or_default().insert(tablet.prefix);
    }
    sorted
}

fn drop_in(store: &Arc<Store>, id: u8, prefixes: &BTreeSet<u64>) -> Result<()> {
    let keyspace = store.keyspace(id)?;
    flush(store, keyspace)?;
    settle(store, keyspace)?;
    let tablets = prefixes.iter().map(|&prefix| TabletId { keyspace: id, prefix });
    store.dropped.add(&tablets.collect::<Vec<_>>());
    drop_tables(store, id, prefixes)?;
    mark(store, keyspace)?;
    flush(store, keyspace)?;
    forget_empty(store, id, prefixes)?;
    bury(store)
}

/// Writes the marker.
pub(super) fn mark(store: &Store, keyspace: &Keyspace) -> Result<()> {
    let mut marker = store.db.batch();
    add_marker(&mut marker, keyspace);
    let _gate = store.gate.enter();
    store.written(marker.commit())
}

/// Adds the marker to a batch, whose sequence number then stays in the keyspace until it has a newer one.
pub(super) fn add_marker(batch: &mut OwnedWriteBatch, keyspace: &Keyspace) {
    batch.insert(keyspace, MARKER_KEY, MARKER_VALUE);
}

/// Notes that this keyspace needs no journal that holds nothing but what its tables have.
pub(super) fn settle(store: &Store, keyspace: &Keyspace) -> Result<()> {
    store.note.refresh()?;
    store.note.settle(keyspace.id(), keyspace.tree.get_highest_persisted_seqno())
}

/// Forgets the dropped tablets of which nothing is left: the set stays small, and so does the filter.
fn forget_empty(store: &Arc<Store>, keyspace: u8, prefixes: &BTreeSet<u64>) -> Result<()> {
    let view = store.view();
    for &prefix in prefixes {
        let tablet = TabletId { keyspace, prefix };
        match view.holds(tablet) {
            Ok(false) => store.dropped.forget(tablet),
            Ok(true) | Err(Error::Unreadable { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Drops the tables that hold nothing but keys under these prefixes.
fn drop_tables(store: &Store, id: u8, prefixes: &BTreeSet<u64>) -> Result<()> {
    drop_ranges(store, id, |keyspace| {
        let held = prefixes.iter().filter(|&&prefix| has_tables(keyspace, prefix));
        let range = |prefix: &u64| {
            let end = prefix_end(*prefix).map(|end| Bound::Excluded(end.to_vec()));
            (Bound::Included(prefix.to_be_bytes().to_vec()), end.unwrap_or(Bound::Unbounded))
        };
        held.map(range).collect()
    })
}

/// See [`crate::Engine::drop_deleted`].
pub(super) fn drop_deleted(
    store: &Arc<Store>,
    tablet: TabletId,
    (start, end): (&[u8], &[u8]),
) -> Result<()> {
    check_tablet(tablet)?;
    store.check_poison()?;
    let bounds = (full_key(tablet, start), full_key(tablet, end));
    let find = |keyspace: &Keyspace| stretches(keyspace, &bounds);
    if find(store.keyspace(tablet.keyspace)?).is_empty() {
        return Ok(());
    }
    // IMPORTANT: dropped tables stay gone, so a crash must not undo the writes that came before.
    store.written(store.db.persist(PersistMode::SyncData))?;
    drop_ranges(store, tablet.keyspace, find)?;
    let view = store.view();
    let mut shown = view.scan(tablet, Bound::Included(start), Bound::Excluded(end));
    loop {
        let mut batch = Batch::new();
        for entry in shown.by_ref().take(DELETED_AT_ONCE) {
            batch.delete(tablet, &entry?.0);
        }
        if batch.writes().is_empty() {
            return bury(store);
        }
        store.commit(batch)?;
    }
}

/// Stretches of keys between the bounds in which there are tables, and none of them holds a deletion.
fn stretches(keyspace: &Keyspace, (start, end): &(Vec<u8>, Vec<u8>)) -> Vec<Range> {
    let version = keyspace.tree.current_version();
    // fjall reads from the newest table which journals it needs.
    let newest = keyspace.tree.get_highest_persisted_seqno();
    let (mut to_go, mut to_stay) = (Vec::new(), Vec::new());
    for table in version.iter_tables() {
        let range = &table.metadata.key_range;
        if **range.min() < **start || **range.max() >= **end {
            continue;
        }
        let (first, last) = (range.min().to_vec(), range.max().to_vec());
        let is_needed =
            table.metadata.tombstone_count > 0 || Some(table.get_highest_seqno()) == newest;
        if is_needed { &mut to_stay } else { &mut to_go }.push((first, last));
    }
    let is_free = |from: &Vec<u8>, to: &Vec<u8>| {
        !to_stay.iter().any(|(first, last)| from <= first && last <= to)
    };
    to_go.sort_unstable();
    let mut found: Vec<(Vec<u8>, Vec<u8>)> = Vec::new();
    for (first, last) in to_go {
        match found.last_mut() {
            Some((from, to)) if is_free(from, (&*to).max(&last)) => *to = last.max(to.clone()),
            Some(_) | None if is_free(&first, &last) => found.push((first, last)),
            Some(_) | None => {}
        }
    }
    let included = |(first, last)| (Bound::Included(first), Bound::Included(last));
    found.into_iter().map(included).collect()
}

/// Drops the tables that lie within the ranges that `find` finds, which no new read needs. Beside a long merge it drops none.
pub(super) fn drop_ranges(
    store: &Store,
    id: u8,
    find: impl Fn(&Keyspace) -> Vec<Range>,
) -> Result<()> {
    let keyspace = store.keyspace(id)?;
    // An empty drop still writes and syncs a manifest, under the lock that commits need.
    if find(keyspace).is_empty() {
        return Ok(());
    }
    let drop_found = || {
        settle(store, keyspace)?;
        let before = keyspace.tree.current_version();
        for range in find(keyspace) {
            store.written(keyspace.tree.drop_range(range.clone()).map_err(fjall::Error::from))?;
            store.gaps.forget(id, &Span::between(range));
        }
        keep_until_unread(store, id, before, 0);
        Ok(())
    };
    store.pace.hurry(|| store.merges.without_merges(id, drop_found)).unwrap_or(Ok(()))
}

/// Keeps a version that has just been replaced until [`bury`] finds that no read needs it. At least so many `bytes` come back then.
pub(super) fn keep_until_unread(store: &Store, keyspace: u8, version: impl Any + Send, bytes: u64) {
    // The number that the new version took is below the one that comes next.
    let until = store.db.supervisor.snapshot_tracker.get().saturating_sub(1);
    store.graveyard.unfreed.fetch_add(bytes, Ordering::SeqCst);
    store.graveyard.lock().push(Grave { keyspace, until, bytes, _version: Box::new(version) });
}

/// Whether a table holds keys under this prefix and no others.
fn has_tables(keyspace: &Keyspace, prefix: u64) -> bool {
    let prefix = prefix.to_be_bytes();
    keyspace.tree.current_version().iter_tables().any(|table| {
        let range = &table.metadata.key_range;
        range.min().starts_with(&prefix) && range.max().starts_with(&prefix)
    })
}

/// Seals a keyspace's memtable and waits until everything written before the call is in tables.
pub(super) fn flush(store: &Store, keyspace: &Keyspace) -> Result<()> {
    let Some(newest) = keyspace.tree.get_highest_memtable_seqno() else { return Ok(()) };
    store.seal(keyspace)?;
    let flushed = || {
        let persisted = keyspace.tree.get_highest_persisted_seqno();
        persisted.is_some_and(|seqno| seqno >= newest) || keyspace.sealed_memtable_count() == 0
    };
    while !flushed() {
        // If the worker that flushes has failed nothing will ever be flushed; this finds it out.
        store.written(store.db.persist(PersistMode::Buffer))?;
        pause();
    }
    Ok(())
}

/// Has the old versions of a keyspace go that no read needs.
pub(super) fn retire(store: &Store, id: u8) -> Result<()> {
    let keyspace = store.keyspace(id)?;
    let has_grave = store.graveyard.lock().iter().any(|grave| grave.keyspace == id);
    if !has_grave && keyspace.tree.version_free_list_len() > 0 {
        let oldest = keyspace.tree.get_version_history_lock().get_version_for_snapshot(0);
        keep_until_unread(store, id, oldest, 0);
    }
    Ok(())
}

/// Has time pass for fjall. Returns whether it now lets go of what was replaced up to `until`; if not, a read needs that.
pub(super) fn pass(store: &Store, until: SeqNo) -> bool {
    let tracker = &store.db.supervisor.snapshot_tracker;
    if tracker.get() <= until + 1 {
        // As a flush does. Behind the gate no batch is half inserted.
        let _gate = store.gate.enter();
        tracker.publish(store.db.supervisor.seqno.next());
    }
    // It looks after so many reads have ended.
    (0..=READS_A_LOOK).any(|_| {
        drop(tracker.open());
        tracker.get_seqno_safe_to_gc() > until
    })
}

/// Lets go of the files that no version refers to any more, which deletes them.
pub(super) fn bury(store: &Store) -> Result<()> {
    let _burying = store.graveyard.burying.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(until) = store.graveyard.lock().iter().map(|grave| grave.until).max() else {
        return Ok(());
    };
    pass(store, until);
    let safe = store.db.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
    let cold: Vec<_> = store.graveyard.lock().extract_if(.., |grave| grave.until < safe).collect();
    for grave in &cold {
        let keyspace = store.keyspace(grave.keyspace)?;
        let mut versions = keyspace.tree.get_version_history_lock();
        let freed = versions.maintenance(keyspace.path(), safe);
        store.written(freed.map_err(fjall::Error::from))?;
    }
    let bytes = cold.into_iter().map(|grave| grave.bytes).sum();
    store.graveyard.buried.fetch_add(bytes, Ordering::SeqCst);
    Ok(())
}

/// fjall has no condition to wait on, so this looks again after a while.
pub(super) fn pause() {
    std::thread::park_timeout(PAUSE);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::planted::Defect;
    use crate::{Engine as _, FjallEngine, Options};

    #[test]
    fn a_merge_of_deletions_keeps_the_newest_sequence_number() {
        merge_deletions();
        Defect::MarkerOmitted.assert_found(merge_deletions);
    }

    fn merge_deletions() {
        let folder = tempfile::tempdir().unwrap();
        let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
        let tablet = |keyspace| TabletId { keyspace, prefix: 1 << 32 };
        let mut batch = Batch::new();
        batch.delete(tablet(2), b"key");
        batch.put(tablet(3), b"key", b"in another keyspace".to_vec());
        engine.commit(batch).unwrap();
        let keyspace = engine.store.keyspace(2).unwrap();
        flush(&engine.store, keyspace).unwrap();
        let newest = keyspace.tree.get_highest_persisted_seqno().unwrap();
        keyspace.tree.major_compact(u64::MAX, SeqNo::MAX).unwrap();
        assert_eq!(keyspace.tree.get_highest_persisted_seqno(), Some(newest));
    }
}
