//! How much of the disk the store needs for what it has taken already, and how much of it a merge may take.
//!
//! A merge writes all that it keeps before the old files go. Memtables become tables, and journals grow until the oldest is of no use any
//! more. Taking new data while less than this is free may leave the store without the room to become smaller.

use std::sync::atomic::{AtomicU64, Ordering};

use super::Store;
use super::merges::rule::Limits;
use super::merges::{Reserved, reserved, tree_of};
use super::open::JOURNAL_BYTES;
use crate::KEYSPACES;

/// What the Raft log may need of the same disk, at most.
const FOR_LOG: u64 = 128 << 20;

/// Bytes that may be needed, as of the last [`update`]: to find them takes locks that are held while the disk is waited for.
#[derive(Debug, Default)]
pub(super) struct Needs {
    journals: AtomicU64,
    merges: AtomicU64,
}

/// `journals` are the bytes of those that there are.
pub(super) fn update(store: &Store, journals: u64) {
    // The newest counts with its whole length, whatever is written of it.
    let sealed = journals.saturating_sub(JOURNAL_BYTES);
    let growth = (store.journaling + JOURNAL_BYTES).saturating_sub(sealed);
    store.needs.journals.store(growth, Ordering::Relaxed);
    let disk = Room::measure(store).disk;
    let reserve = |(id, keyspace)| {
        let live = store.compactions.live(id).at_most(store.written_to(id));
        tree_of(store, keyspace).reserve(live, disk)
    };
    let merges = (0..).zip(store.keyspaces.iter()).map(reserve).max().unwrap_or(0);
    store.needs.merges.store(merges, Ordering::Relaxed);
}

/// See [`crate::Engine::needed_room`]. What a merge has written is no longer free, and no longer needed.
pub(super) fn needed(store: &Store) -> u64 {
    let Reserved { bytes, written } = reserved(store);
    let merges = store.needs.merges.load(Ordering::Relaxed).max(bytes);
    for_journals_and_flushes(store) + (merges - written)
}

/// See [`crate::Engine::claimed_room`].
pub(super) fn claimed(store: &Store) -> u64 {
    let Reserved { bytes, written } = reserved(store);
    store.db.write_buffer_size() + (bytes - written)
}

/// What merges have taken beyond the reserve.
pub(super) fn borrowed(store: &Store) -> u64 {
    reserved(store).bytes.saturating_sub(store.needs.merges.load(Ordering::Relaxed))
}

/// Memtables become tables, which are merged in their turn.
fn for_journals_and_flushes(store: &Store) -> u64 {
    store.needs.journals.load(Ordering::Relaxed) + 2 * store.db.write_buffer_size()
}

/// The disk at one moment, in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Room {
    free: u64,
    disk: u64,
    beside_merges: u64,
    for_merges: u64,
}

impl Room {
    pub(super) fn measure(store: &Store) -> Self {
        let found = rustix::fs::statvfs(&store.path).ok();
        let bytes = |blocks: fn(&rustix::fs::StatVfs) -> u64| {
            // Some file systems do not say how large they are.
            let found = found.as_ref().filter(|found| found.f_blocks > 0);
            found.map_or(u64::MAX, |found| blocks(found).saturating_mul(found.f_frsize))
        };
        Self {
            free: bytes(|found| found.f_bavail),
            disk: bytes(|found| found.f_blocks),
            beside_merges: for_journals_and_flushes(store) + FOR_LOG,
            for_merges: store.needs.merges.load(Ordering::Relaxed),
        }
    }

    /// What is left for new data.
    const fn left(self) -> u64 {
        self.free.saturating_sub(self.beside_merges + self.for_merges)
    }

    const fn is_short(self) -> bool {
        self.left() < self.disk / 4
    }

    /// Whether so many bytes of one keyspace are worth more than the work of merges. On a disk that others have filled, a quarter may be
    /// far more than the store has. Those that all keyspaces keep for this reason are less than a quarter of what is left.
    pub(super) const fn is_short_of(self, bytes: u64) -> bool {
        self.is_short() && bytes >= self.left() / (4 * KEYSPACES as u64)
    }

    /// What a long merge may write. Beyond the reserve it leaves half of the room to new data, unless that is refused already.
    pub(super) fn for_long_merge(self) -> u64 {
        match self.free.checked_sub(self.beside_merges).filter(|it| *it >= self.for_merges) {
            Some(spare) => self.for_merges.max(spare / 2),
            None => self.for_urgent_merge(),
        }
    }

    pub(super) const fn for_urgent_merge(self) -> u64 {
        self.free.saturating_sub(self.beside_merges / 2)
    }

    pub(super) fn limits(self, reserved: Reserved) -> Limits {
        let unwritten = reserved.bytes - reserved.written;
        Limits {
            urgent_room: self.for_urgent_merge().saturating_sub(unwritten),
            deeper_room: self.for_long_merge().saturating_sub(unwritten),
            largest_level: if self.is_short() { self.disk / 16 } else { u64::MAX },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use stator_model::TabletId;

    use super::*;
    use crate::disk::merges::rule::RUNS;
    use crate::disk::planted::Defect;
    use crate::disk::reclaim::flush;
    use crate::{Batch, Engine as _, FjallEngine, Options};

    fn wait_until(what: &str, condition: impl Fn() -> bool) {
        let holds = |_| {
            std::thread::park_timeout(Duration::from_millis(10));
            condition()
        };
        assert!((0..6_000).any(holds), "{what}");
    }

    fn merge_beside_a_read() {
        let folder = tempfile::tempdir().unwrap();
        let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
        let (store, tablet) = (&engine.store, TabletId { keyspace: 0, prefix: 1 << 32 });
        let add_run = |_| {
            let mut batch = Batch::new();
            for _ in 0..100 {
                let value: Vec<_> = (0..1_000).map(|_| fastrand::u8(..)).collect();
                batch.put(tablet, &fastrand::u64(..).to_be_bytes(), value);
            }
            engine.commit(batch).unwrap();
            flush(store, store.keyspace(0).unwrap()).unwrap();
        };
        // A read of an empty store holds no version.
        add_run(0);
        let read = engine.snapshot().unwrap();
        (1..3 * RUNS).for_each(add_run);
        let has_rest = || {
            let runs = engine.usage().unwrap().l0_runs;
            runs < RUNS && store.merges.progress(0).is_empty()
        };
        wait_until("merges end", has_rest);
        let tables = engine.usage().unwrap().tables;
        let for_merges = || needed(store).saturating_sub(for_journals_and_flushes(store));
        assert!(for_merges() < tables / 2, "{} of {tables} bytes", for_merges());
        drop(read);
        wait_until("old files go", || store.graveyard.unfreed() == 0 && for_merges() > tables / 2);
    }

    #[test]
    fn the_room_of_a_merge_is_reserved_anew_only_when_its_old_files_are_gone() {
        merge_beside_a_read();
        Defect::RoomReservedTwice.assert_found(merge_beside_a_read);
    }

    #[test]
    fn a_long_merge_gets_the_reserve_and_never_all_that_is_free() {
        let room = |free| Room { free, disk: 10_000, beside_merges: 400, for_merges: 1_000 };
        let allowed = [8_400, 2_000, 1_400, 1_399, 100].map(|free| room(free).for_long_merge());
        assert_eq!(allowed, [4_000, 1_000, 1_000, 1_199, 0]);
        assert_eq!([3_900, 3_899].map(|free| room(free).is_short_of(1_000)), [false, true]);
        assert_eq!([9, 10].map(|bytes| room(2_040).is_short_of(bytes)), [false, true]);
        let limits = room(8_400).limits(Reserved { bytes: 3_000, written: 500 });
        assert_eq!((limits.urgent_room, limits.deeper_room), (5_700, 1_500));
    }
}
