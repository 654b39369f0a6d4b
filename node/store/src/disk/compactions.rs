//! Begins the full compaction of a keyspace in which much is dead, or which a load has left with large upper levels.
//!
//! Ordinary merges follow writes, and a deletion is small however much it hides. So a thread [estimates](super::estimate) the dead bytes of
//! each keyspace that has changed. A full compaction writes all live bytes anew, so a busy keyspace waits for more dead ones than a calm one,
//! and for the end of a mass deletion.

use std::collections::BTreeMap;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use fjall::{AbstractTree as _, Keyspace, SeqNo};
use stator_model::TabletId;

use super::estimate::{LiveBytes, Samples};
use super::merges::rule::{LAST, RUNS};
use super::merges::{reserved, tree_of};
use super::room::Room;
use super::{Options, Store, now, reclaim};
use crate::{FileBytes, KEYSPACES, KeyspaceUsage, Obstacle, Result, Urgency};

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A keyspace is calm while it takes fewer bytes in [`Options::calm_after`].
const CALM_BYTES: u64 = 1 << 20;
/// An estimate is followed by a rest that is so many times as long, and a shorter one while room is short.
const RESTS: u32 = 1_000;
const SHORT_RESTS: u32 = 20;

/// What is known of each keyspace. Never locked while the disk is waited for.
#[derive(Debug, Default)]
pub(super) struct Compactions {
    reports: Mutex<[Report; KEYSPACES as usize]>,
    pub(super) thread: OnceLock<Thread>,
}

#[derive(Debug, Default)]
struct Report {
    request: Option<Urgency>,
    /// From a request, or the beginning of a compaction, to the estimate after its end.
    is_compacting: bool,
    obstacle: Option<(Obstacle, Instant)>,
    tablets: BTreeMap<TabletId, FileBytes>,
    live: LiveBytes,
    /// Dead bytes that go before the disk is full.
    reclaimable: u64,
}

impl Compactions {
    /// Never blocks.
    pub(super) fn wake(&self) {
        self.thread.get().into_iter().for_each(Thread::unpark);
    }

    pub(super) fn request(&self, keyspace: u8, urgency: Urgency) {
        self.with(keyspace, |report| {
            report.request = report.request.max(Some(urgency));
            report.obstacle = None;
        });
        self.wake();
    }

    pub(super) fn live(&self, keyspace: u8) -> LiveBytes {
        self.with(keyspace, |report| report.live)
    }

    pub(super) fn reclaimable(&self) -> u64 {
        (0..KEYSPACES).map(|id| self.with(id, |report| report.reclaimable)).sum()
    }

    /// Without its merges.
    pub(super) fn usage(&self, keyspace: u8) -> KeyspaceUsage {
        self.with(keyspace, |report| KeyspaceUsage {
            keyspace,
            tablets: report.tablets.clone(),
            merges: Vec::new(),
            is_compacting: report.is_compacting || report.request.is_some(),
            obstacle: report.obstacle.as_ref().map(|(obstacle, _)| obstacle.clone()),
        })
    }

    fn with<T>(&self, keyspace: u8, change: impl FnOnce(&mut Report) -> T) -> T {
        let mut reports = self.reports.lock().unwrap_or_else(PoisonError::into_inner);
        change(reports.get_mut(usize::from(keyspace)).expect("the store has this keyspace"))
    }
}

/// Whether a keyspace is compacted. `urgency` is `None` for one that is busy.
fn is_due(
    FileBytes { live, dead }: FileBytes,
    urgency: Option<Urgency>,
    options: &Options,
) -> bool {
    // Ordinary merges soon remove what level 0 hides.
    let level0 = RUNS as u64 * options.memtable();
    match urgency {
        Some(Urgency::Always) => true,
        Some(Urgency::IfWorthwhile) => dead >= options.least_dead.max(live / 12),
        None => dead >= options.least_dead.max(2 * level0).max(live / 2),
    }
}

/// The thread, until the store is closed.
pub(super) fn run(store: &Store) -> Result<()> {
    let watch = |(id, keyspace)| Watch::new(store, id, keyspace);
    let mut watches: Vec<_> = (0..).zip(store.keyspaces.iter()).map(watch).collect();
    while store.is_open() {
        let room = Room::measure(store);
        watches.iter_mut().try_for_each(|watch| watch.look(room))?;
        thread::park_timeout(LOOK_EVERY.min(store.options.calm_after));
    }
    Ok(())
}

/// What an estimate depends on.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Basis {
    version: u64,
    written: u64,
    dropped_tablets: usize,
}

#[derive(Clone, Copy)]
struct Estimate {
    bytes: FileBytes,
    basis: Basis,
    /// It has seen the deletions up to this sequence number.
    seqno: SeqNo,
    made_at: Instant,
    took: Duration,
}

/// What the thread remembers of one keyspace.
struct Watch<'a> {
    store: &'a Store,
    id: u8,
    keyspace: &'a Keyspace,
    samples: Samples,
    estimate: Option<Estimate>,
    /// What had been written when it was busy last, and when that was.
    written_when_busy: u64,
    busy_at: Instant,
    trend: Trend,
}

/// Whether much is being deleted. A compaction would then rewrite what is about to go, and again after each third of it.
#[derive(Default)]
struct Trend {
    /// The most live bytes since the keyspace last shrank, and when that was.
    highest_live: u64,
    shrank_at: Option<Instant>,
}

impl Trend {
    /// It shrinks for so long after each fall that is beyond the error of an estimate.
    fn is_shrinking(
        &mut self,
        FileBytes { live, dead }: FileBytes,
        time: Duration,
        now: Instant,
    ) -> bool {
        if live + (live + dead) / 16 < self.highest_live {
            (self.highest_live, self.shrank_at) = (live, Some(now));
        }
        self.highest_live = self.highest_live.max(live);
        self.shrank_at.is_some_and(|at| now < at + time)
    }
}

impl<'a> Watch<'a> {
    fn new(store: &'a Store, id: u8, keyspace: &'a Keyspace) -> Self {
        let (samples, trend) = Default::default();
        Self {
            store,
            id,
            keyspace,
            samples,
            estimate: None,
            written_when_busy: 0,
            busy_at: now(),
            trend,
        }
    }

    fn look(&mut self, room: Room) -> Result<()> {
        let Self { store, id, .. } = *self;
        if let Some(live) = store.merges.compaction(id) {
            if let Some(obstacle) = self.obstacle(live, room).filter(|it| self.is_lasting(it))
                && store.merges.give_up_compaction(id)
            {
                store.compactions.with(id, |report| report.obstacle = Some((obstacle, now())));
            }
            return Ok(());
        }
        let (request, is_awaited) = store.compactions.with(id, |report| {
            report.is_compacting |= report.request.is_some();
            (report.request.take(), report.is_compacting)
        });
        let rests = if room.is_short_of(self.keyspace.disk_space()) { SHORT_RESTS } else { RESTS };
        let estimate = self.estimate(if is_awaited { 0 } else { rests });
        let is_calm = self.is_calm();
        let is_eager = is_calm || room.is_short_of(estimate.bytes.dead);
        let urgency = request.or(is_eager.then_some(Urgency::IfWorthwhile));
        // Estimates are at most `calm_after` apart.
        let is_shrinking =
            self.trend.is_shrinking(estimate.bytes, 2 * store.options.calm_after, now());
        let is_due_at = |urgency: Option<Urgency>| {
            is_due(estimate.bytes, urgency, &store.options) && (urgency.is_some() || !is_shrinking)
        };
        let obstacle = self.obstacle(store.compactions.live(id), room);
        let is_wanted = is_due_at(urgency) || (is_calm && self.stays_scattered());
        let has_begun = is_wanted && obstacle.is_none() && self.begin(estimate)?;
        let lasting = obstacle.clone().filter(|it| is_due_at(urgency) && self.is_lasting(it));
        let waits = is_due_at(urgency) && !has_begun && lasting.is_none();
        let goes = obstacle.is_none() && is_due_at(Some(Urgency::IfWorthwhile));
        store.compactions.with(id, |report| {
            report.request = report.request.max(request.filter(|_| waits));
            report.is_compacting = has_begun;
            report.reclaimable = if goes { estimate.bytes.dead } else { 0 };
            // It stays for a while, so that the sender of a request sees it.
            let is_past = |at: Instant| has_begun || at + store.options.calm_after < now();
            report.obstacle.take_if(|(_, at)| is_past(*at));
            report.obstacle = lasting.map(|it| (it, now())).or(report.obstacle.take());
        });
        Ok(())
    }

    fn is_calm(&mut self) -> bool {
        let written = self.store.written_to(self.id);
        if written >= self.written_when_busy + CALM_BYTES {
            (self.written_when_busy, self.busy_at) = (written, now());
        }
        self.busy_at + self.store.options.calm_after <= now()
    }

    /// A merge that still runs may mend that.
    fn stays_scattered(&self) -> bool {
        let Self { store, keyspace, .. } = *self;
        reserved(store).bytes == 0 && tree_of(store, keyspace).is_scattered(store.options.cache)
    }

    /// The last estimate, or a new one if the keyspace has changed and the rest after the last is over.
    fn estimate(&mut self, rests: u32) -> Estimate {
        let Self { store, id, keyspace, .. } = *self;
        let basis = Basis {
            version: keyspace.tree.current_version().id(),
            written: store.written_to(id),
            dropped_tablets: store.dropped.all().iter().filter(|it| it.keyspace == id).count(),
        };
        let holds = |last: &Estimate| {
            let rest = (last.took * rests).min(store.options.calm_after);
            last.basis == basis || now() < last.made_at + rest
        };
        if let Some(last) = self.estimate.filter(holds) {
            return last;
        }
        let (began, tablets) = (now(), self.samples.estimate(store, id, keyspace));
        let seqno = store.db.supervisor.snapshot_tracker.get().saturating_sub(1);
        let bytes: FileBytes = tablets.values().copied().sum();
        // The memtables are flushed before a compaction, and were not sampled.
        let unflushed = keyspace.tree.get_version_history_lock().memtable_size_sum();
        let deletions = self.samples.deletions();
        let live = LiveBytes { bytes: bytes.live + unflushed, deletions, written: basis.written };
        store.compactions.with(id, |report| (report.tablets, report.live) = (tablets, live));
        let made_at = now();
        *self.estimate.insert(Estimate { bytes, basis, seqno, made_at, took: made_at - began })
    }

    fn obstacle(&self, live: LiveBytes, room: Room) -> Option<Obstacle> {
        if let Some((file, _)) = self.store.search.known_in(self.keyspace, 0..=LAST) {
            return Some(Obstacle::Damage(file));
        }
        let compaction = live.compaction(0, self.store.written_to(self.id));
        let tree = tree_of(self.store, self.keyspace);
        let needed = tree.room_to_compact(compaction);
        let available = if tree.is_half_dead(compaction.live) {
            room.for_urgent_merge()
        } else {
            room.for_long_merge()
        };
        (needed > available).then_some(Obstacle::NoRoom { needed, available })
    }

    /// Room may come with the end of a merge.
    fn is_lasting(&self, obstacle: &Obstacle) -> bool {
        matches!(obstacle, Obstacle::Damage(_)) || reserved(self.store).bytes == 0
    }

    /// `false` if it is to be tried again.
    fn begin(&self, estimate: Estimate) -> Result<bool> {
        let Self { store, id, keyspace, .. } = *self;
        // The files of a long view would stay, and a commit to a keyspace that is behind holds up all others.
        if store.held_versions.holds(id) || store.pressure(id).should_skip() {
            return Ok(false);
        }
        // IMPORTANT: what an older read may need would be written too, and was counted as dead.
        if !reclaim::pass(store, estimate.seqno) {
            return Ok(false);
        }
        // IMPORTANT: deletions leave the tables, and the newest sequence number in them must not go down: see `reclaim`.
        reclaim::mark(store, keyspace)?;
        reclaim::flush(store, keyspace)?;
        reclaim::settle(store, keyspace)?;
        let [live, dead] = [estimate.bytes.live, estimate.bytes.dead].map(|bytes| bytes >> 20);
        log::info!("compacting keyspace {id}: about {live} MiB are live, and {dead} MiB dead");
        store.merges.begin_compaction(id, store.compactions.live(id));
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_keyspace_shrinks_while_its_live_bytes_keep_falling() {
        let (mut trend, began) = (Trend::default(), now());
        let mut second = 0;
        let is_shrinking = |live: u64| {
            second += 1;
            let bytes = FileBytes { live, dead: 1_600 - live };
            trend.is_shrinking(bytes, Duration::from_secs(3), began + Duration::from_secs(second))
        };
        let found =
            [1_500, 1_600, 1_510, 1_490, 1_420, 1_350, 1_300, 1_380, 1_300].map(is_shrinking);
        assert_eq!(found, [false, false, false, true, true, true, true, true, false]);
    }

    #[test]
    fn a_busy_keyspace_waits_for_more_dead_bytes_than_a_calm_one() {
        let least_dead_mib = |live_mib: u64, urgency| {
            let bytes = |dead_mib: u64| FileBytes { live: live_mib << 20, dead: dead_mib << 20 };
            (0..).find(|&dead| is_due(bytes(dead), urgency, &Options::default())).unwrap()
        };
        let urgencies = [None, Some(Urgency::IfWorthwhile), Some(Urgency::Always)];
        assert_eq!(urgencies.map(|urgency| least_dead_mib(10, urgency)), [256, 16, 0]);
        assert_eq!(urgencies.map(|urgency| least_dead_mib(12_000, urgency)), [6_000, 1_000, 0]);
    }
}
