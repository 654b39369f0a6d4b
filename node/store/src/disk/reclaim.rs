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
//! 4. What lies in tables shared with other tablets is destroyed when they are compacted
//!    ([`super::filter`]), and [`reclaim`] drops the tables that hold nothing else.
//!
//! Within a tablet that stays, tables go of which all is deleted ([`drop_deleted`]), long before compactions come to
//! them. IMPORTANT: none goes that holds a deletion: what it deletes may lie in another one, and would show again. So only
//! stretches of keys go in which no table holds any. A flush or a compaction may bring one there meanwhile; hence what
//! does show again is deleted again.
//!
//! A crash in between brings tablets back in part; the caller drops them again at the next start.
//!
//! Table files are deleted when the last reference to them goes. That must not happen where fjall
//! lets its old versions go, under a lock that every commit to the keyspace needs while it holds the
//! journal: 512 MB took 0.2 to 1.4 s on a busy disk that discards, and all commits waited. So
//! [`Graveyard`] keeps a reference and lets it go here.
//!
//! Old versions go when a later write is the oldest that a read may need. Where a disk is full there is no such write, and hardly a read: its
//! space would never come back. So [`pass`] sees to both.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use fjall::{AbstractTree, Keyspace, OwnedWriteBatch, PersistMode, SeqNo};
use stator_model::TabletId;

use super::FjallEngine;
use super::backlog::is_compacting;
use crate::batch::full_key;
use crate::engine::{check_tablet, prefix_end};
use crate::{Batch, Engine as _, Error, ReadView as _, Result};

/// How long to wait before looking again whether a flush has ended.
const PAUSE: Duration = Duration::from_millis(2);
/// How often to look whether a keyspace has come to rest before its tables are dropped anyway.
const LOOKS_FOR_REST: usize = 1_000;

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

/// Dropped files that old versions of a keyspace may still refer to. Its lock also makes drops take
/// turns.
#[derive(Default)]
pub(super) struct Graveyard(Mutex<Vec<Grave>>);

struct Grave {
    keyspace: u8,
    /// Versions older than this sequence number refer to the files.
    until: SeqNo,
    /// The version before the drop, which refers to the files too.
    _version: Box<dyn Any + Send>,
}

/// See [`crate::Engine::drop_tablets`].
pub(super) fn drop_tablets(engine: &FjallEngine, tablets: &[TabletId]) -> Result<()> {
    tablets.iter().try_for_each(|&tablet| check_tablet(tablet))?;
    engine.check_poison()?;
    engine.live.remove(tablets);
    let (damaged, mut large) = (super::damaged::known(engine), Vec::new());
    for &tablet in tablets {
        if damaged.iter().any(|file| file.keyspace == tablet.keyspace) {
            drop_without_flush(engine, tablet)?;
            continue;
        }
        match deletion_of_small(engine, tablet) {
            Ok(Some(deletion)) => engine.commit_unchecked(deletion)?,
            Ok(None) => large.push(tablet),
            Err(Error::Unreadable { .. }) => drop_without_flush(engine, tablet)?,
            Err(error) => return Err(error),
        }
    }
    engine.drop_with_flush(&large)
}

/// For a keyspace with a [damaged](super::damaged) table. What the memtable has of the tablet goes by a later [`reclaim`].
fn drop_without_flush(engine: &FjallEngine, tablet: TabletId) -> Result<()> {
    engine.dropped.add(&[tablet]);
    drop_tables(engine, tablet.keyspace, &BTreeSet::from([tablet.prefix]))?;
    mark(engine, engine.keyspace(tablet.keyspace)?)
}

/// What deletes all of a tablet; `None` if it holds much, has tables of its own, or a commit to its keyspace would wait.
fn deletion_of_small(engine: &FjallEngine, tablet: TabletId) -> Result<Option<Batch>> {
    if has_tables(engine.keyspace(tablet.keyspace)?, tablet.prefix)
        || engine.pressure(tablet.keyspace).should_skip()
    {
        return Ok(None);
    }
    let (view, mut deletion, mut bytes) = (engine.view(), Batch::new(), 0);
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
pub(super) fn reclaim(engine: &FjallEngine) -> Result<usize> {
    engine.check_poison()?;
    let dropped: Vec<TabletId> = engine.dropped.all().iter().copied().collect();
    for (keyspace, tablets) in by_keyspace(&dropped) {
        drop_tables(engine, keyspace, &tablets)?;
        forget_empty(engine, keyspace, &tablets)?;
    }
    bury(engine)?;
    Ok(engine.dropped.all().len())
}

pub(super) fn by_keyspace(tablets: &[TabletId]) -> BTreeMap<u8, BTreeSet<u64>> {
    let mut sorted: BTreeMap<u8, BTreeSet<u64>> = BTreeMap::new();
    for tablet in tablets {
        sorted.entry(tablet.keyspace).or_default().insert(tablet.prefix);
    }
    sorted
}

pub(super) fn drop_in(engine: &FjallEngine, id: u8, prefixes: &BTreeSet<u64>) -> Result<()> {
    let keyspace = engine.keyspace(id)?;
    flush(engine, keyspace)?;
    settle(engine, keyspace)?;
    let tablets = prefixes.iter().map(|&prefix| TabletId { keyspace: id, prefix });
    engine.dropped.add(&tablets.collect::<Vec<_>>());
    drop_tables(engine, id, prefixes)?;
    mark(engine, keyspace)?;
    flush(engine, keyspace)?;
    forget_empty(engine, id, prefixes)?;
    bury(engine).map(drop)
}

/// Writes the marker.
pub(super) fn mark(engine: &FjallEngine, keyspace: &Keyspace) -> Result<()> {
    let mut marker = engine.db.batch();
    add_marker(&mut marker, keyspace);
    let _gate = engine.gate.enter();
    engine.written(marker.commit())
}

/// Adds the marker to a batch, whose sequence number then stays in the keyspace until it has a newer one.
pub(super) fn add_marker(batch: &mut OwnedWriteBatch, keyspace: &Keyspace) {
    batch.insert(keyspace, MARKER_KEY, MARKER_VALUE);
}

/// Notes that this keyspace needs no journal that holds nothing but what its tables have.
pub(super) fn settle(engine: &FjallEngine, keyspace: &Keyspace) -> Result<()> {
    engine.note.refresh()?;
    engine.note.settle(keyspace.id(), keyspace.tree.get_highest_persisted_seqno())
}

/// Forgets the dropped tablets of which nothing is left: the set stays small, and so do compactions.
fn forget_empty(engine: &FjallEngine, keyspace: u8, prefixes: &BTreeSet<u64>) -> Result<()> {
    let view = engine.view();
    for &prefix in prefixes {
        let tablet = TabletId { keyspace, prefix };
        match view.holds(tablet) {
            Ok(false) => engine.dropped.forget(tablet),
            Ok(true) | Err(Error::Unreadable { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Drops the tables that hold nothing but keys under these prefixes.
fn drop_tables(engine: &FjallEngine, id: u8, prefixes: &BTreeSet<u64>) -> Result<()> {
    drop_ranges(engine, id, |keyspace| {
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
    engine: &FjallEngine,
    tablet: TabletId,
    (start, end): (&[u8], &[u8]),
) -> Result<()> {
    check_tablet(tablet)?;
    engine.check_poison()?;
    let bounds = (full_key(tablet, start), full_key(tablet, end));
    let find = |keyspace: &Keyspace| stretches(keyspace, &bounds);
    if find(engine.keyspace(tablet.keyspace)?).is_empty() {
        retire(engine, tablet.keyspace)?;
        return bury(engine).map(drop);
    }
    // IMPORTANT: dropped tables stay gone, so a crash must not undo the writes that came before.
    engine.written(engine.db.persist(PersistMode::SyncData))?;
    drop_ranges(engine, tablet.keyspace, find)?;
    let view = engine.view();
    let mut shown = view.scan(tablet, Bound::Included(start), Bound::Excluded(end));
    loop {
        let mut batch = Batch::new();
        for entry in shown.by_ref().take(DELETED_AT_ONCE) {
            batch.delete(tablet, &entry?.0);
        }
        if batch.writes().is_empty() {
            return bury(engine).map(drop);
        }
        engine.commit_unchecked(batch)?;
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

/// Drops the tables that lie within the ranges that `find` finds, which no new read needs.
pub(super) fn drop_ranges(
    engine: &FjallEngine,
    id: u8,
    find: impl Fn(&Keyspace) -> Vec<Range>,
) -> Result<()> {
    let keyspace = engine.keyspace(id)?;
    let mut graves = engine.graveyard.0.lock().unwrap_or_else(PoisonError::into_inner);
    // An empty drop still writes and syncs a manifest, under the lock that commits need.
    if find(keyspace).is_empty() {
        return Ok(());
    }
    engine.pace.hurry(|| wait_for_rest(keyspace));
    settle(engine, keyspace)?;
    let before = keyspace.tree.current_version();
    for range in find(keyspace) {
        engine.written(
            engine.pace.hurry(|| keyspace.tree.drop_range(range)).map_err(fjall::Error::from),
        )?;
    }
    // The number that the drop itself took is below the one that comes next.
    let until = engine.db.supervisor.snapshot_tracker.get().saturating_sub(1);
    graves.push(Grave { keyspace: id, until, _version: Box::new(before) });
    Ok(())
}

/// Whether a table holds keys under this prefix and no others.
fn has_tables(keyspace: &Keyspace, prefix: u64) -> bool {
    let prefix = prefix.to_be_bytes();
    keyspace.tree.current_version().iter_tables().any(|table| {
        let range = &table.metadata.key_range;
        range.min().starts_with(&prefix) && range.max().starts_with(&prefix)
    })
}

/// Waits until nothing is compacted in a keyspace, if that happens soon. A drop waits for
/// compactions, and those that come meanwhile wait for the drop: fjall's workers with them, which
/// then flush nothing either.
fn wait_for_rest(keyspace: &Keyspace) {
    for _ in 0..LOOKS_FOR_REST {
        if !is_compacting(keyspace) {
            return;
        }
        pause();
    }
}

/// Seals a keyspace's memtable and waits until everything written before the call is in tables.
pub(super) fn flush(engine: &FjallEngine, keyspace: &Keyspace) -> Result<()> {
    let Some(newest) = keyspace.tree.get_highest_memtable_seqno() else { return Ok(()) };
    engine.written(keyspace.rotate_memtable())?;
    let flushed = || {
        let persisted = keyspace.tree.get_highest_persisted_seqno();
        persisted.is_some_and(|seqno| seqno >= newest) || keyspace.sealed_memtable_count() == 0
    };
    while !flushed() {
        // If the worker that flushes has failed nothing will ever be flushed; this finds it out.
        engine.written(engine.db.persist(PersistMode::Buffer))?;
        pause();
    }
    Ok(())
}

/// Has files go that compactions have left behind: only versions refer to them that no read needs.
pub(super) fn retire(engine: &FjallEngine, id: u8) -> Result<()> {
    let keyspace = engine.keyspace(id)?;
    let mut graves = engine.graveyard.0.lock().unwrap_or_else(PoisonError::into_inner);
    if graves.iter().any(|grave| grave.keyspace == id) {
        return Ok(());
    }
    let versions = keyspace.tree.get_version_history_lock();
    if versions.free_list_len() > 0 {
        let oldest = versions.get_version_for_snapshot(0);
        let until = engine.db.supervisor.snapshot_tracker.get().saturating_sub(1);
        graves.push(Grave { keyspace: id, until, _version: Box::new(oldest) });
    }
    Ok(())
}

/// Has time pass for fjall, so that it lets go of versions up to `until`, unless a read needs them.
pub(super) fn pass(engine: &FjallEngine, keyspace: u8, until: SeqNo) -> Result<()> {
    let tracker = &engine.db.supervisor.snapshot_tracker;
    if tracker.get() <= until + 1 {
        mark(engine, engine.keyspace(keyspace)?)?;
    }
    // It looks after so many reads have ended.
    for _ in 0..READS_A_LOOK {
        if tracker.get_seqno_safe_to_gc() > until {
            break;
        }
        drop(tracker.open());
    }
    Ok(())
}

/// Lets go of dropped files that no version refers to any more, which deletes them. Returns whether that was all of them.
pub(super) fn bury(engine: &FjallEngine) -> Result<bool> {
    let mut graves = engine.graveyard.0.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(last) = graves.iter().max_by_key(|grave| grave.until) {
        pass(engine, last.keyspace, last.until)?;
    }
    let safe = engine.db.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
    let (cold, warm): (Vec<Grave>, Vec<Grave>) =
        std::mem::take(&mut *graves).into_iter().partition(|grave| grave.until < safe);
    *graves = warm;
    for grave in &cold {
        let keyspace = engine.keyspace(grave.keyspace)?;
        let mut versions = keyspace.tree.get_version_history_lock();
        let freed = versions.maintenance(keyspace.path(), safe);
        engine.written(freed.map_err(fjall::Error::from))?;
    }
    drop(cold);
    Ok(graves.is_empty())
}

/// fjall has no condition to wait on, so this looks again after a while.
fn pause() {
    std::thread::park_timeout(PAUSE);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Options;

    #[test]
    fn a_compaction_of_deletions_keeps_the_newest_sequence_number() {
        let folder = tempfile::tempdir().unwrap();
        let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
        let tablet = |keyspace| TabletId { keyspace, prefix: 1 << 32 };
        let mut batch = Batch::new();
        batch.delete(tablet(2), b"key");
        batch.put(tablet(3), b"key", b"in another keyspace".to_vec());
        engine.commit(batch).unwrap();
        let keyspace = engine.keyspace(2).unwrap();
        flush(&engine, keyspace).unwrap();
        let newest = keyspace.tree.get_highest_persisted_seqno().unwrap();
        keyspace.tree.major_compact(u64::MAX, SeqNo::MAX).unwrap();
        assert_eq!(keyspace.tree.get_highest_persisted_seqno(), Some(newest));
    }
}
