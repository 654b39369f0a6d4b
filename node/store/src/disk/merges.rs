//! Runs the merges that the [`rule`] asks for, and keeps them out of each other's way.
//!
//! fjall takes no strategy of ours, but one of its own for each call. `PullDown` and `MoveDown` have nothing to choose, and merges of other
//! levels go on beside them. By itself fjall still moves a lone run of level 0 into the first level that has files, where it overlaps
//! none: that leaves each choice of ours valid.

pub(super) mod rule;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use fjall::{AbstractTree as _, Keyspace};
use lsm_tree::compaction::{CompactionStrategy, Leveled, MoveDown, PullDown};

use self::rule::{LAST, Level, Merge, Method, Tree, with_indexes};
use super::estimate::LiveBytes;
use super::planted::Defect;
use super::room::Room;
use super::{Store, filter, now, reclaim};
use crate::error::Damage;
use crate::{Error, KEYSPACES, MergeProgress, Pressure, Result};

/// A drop waits for merges of up to so many bytes, and for so long.
const SHORT_MERGE_BYTES: u64 = 512 << 20;
const DROP_PATIENCE: Duration = Duration::from_secs(2);
/// How long no step is tried after one that took nothing.
const STEP_PAUSE: Duration = Duration::from_secs(60);

/// What a thread merges. A merge into the last level can take minutes, and writes wait for level 0.
#[derive(Clone, Copy, Debug)]
pub(super) enum Role {
    /// Only level 0.
    Level0,
    /// Level 0 first, and then others, but none of them into the last.
    Upper,
    /// All, and level 0 last.
    Lower,
}

impl Role {
    pub(super) const ALL: [Self; 3] = [Self::Level0, Self::Upper, Self::Lower];

    /// The merge with the highest rank is taken; `None` if it is for another thread.
    fn rank(self, merge: &Merge, tree: &Tree) -> Option<usize> {
        match (self, merge.from) {
            (_, 0) => Some(tree.level(0).runs),
            (Self::Level0, _) => None,
            (Self::Upper, _) => (merge.to < LAST).then_some(0),
            (Self::Lower, _) => Some(usize::MAX),
        }
    }
}

/// A merge that runs.
#[derive(Debug)]
pub(super) struct Running {
    keyspace: u8,
    merge: Merge,
    /// Whether it takes the full compaction of its keyspace a level down.
    is_of_compaction: bool,
    /// Those of both levels, and what it would write for all of them. A step takes only a part.
    values: u64,
    bytes: u64,
    /// How many of them it has read.
    pub(super) merged: AtomicU64,
}

impl Running {
    fn progress(&self) -> MergeProgress {
        let Merge { from, to, .. } = self.merge;
        let done = self.merged.load(Ordering::Relaxed).min(self.values);
        MergeProgress { from, to, done, total: self.values }
    }

    fn written(&self) -> u64 {
        let MergeProgress { done, total, .. } = self.progress();
        let written = u128::from(self.bytes) * u128::from(done) / u128::from(total.max(1));
        u64::try_from(written).unwrap_or(u64::MAX).min(self.merge.room)
    }
}

/// Bytes of the disk that merges have claimed, and have written of that.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reserved {
    pub(super) bytes: u64,
    pub(super) written: u64,
}

/// What goes on in one keyspace.
#[derive(Clone, Debug, Default)]
struct Activity {
    running: Vec<Arc<Running>>,
    /// Threads that drop files, or wait to.
    drops: usize,
    /// The level that its full compaction has reached.
    compaction: Option<(usize, LiveBytes)>,
    no_steps_until: Option<Instant>,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Merges {
    /// Never locked while the disk is waited for.
    activities: Mutex<[Activity; KEYSPACES as usize]>,
    /// Locked from a look at the trees to the claim of a merge. It has the keyspace that is looked at first.
    choosing: Mutex<u8>,
    pub(super) threads: OnceLock<Vec<Thread>>,
}

impl Merges {
    /// Has the threads look for work. Never blocks.
    pub(super) fn wake(&self) {
        self.threads.get().into_iter().flatten().for_each(Thread::unpark);
    }

    pub(super) fn progress(&self, keyspace: u8) -> Vec<MergeProgress> {
        self.with(keyspace, |activity| activity.running.iter().map(|it| it.progress()).collect())
    }

    fn reserved(&self) -> Reserved {
        let mut reserved = Reserved::default();
        for running in lock(&self.activities).iter().flat_map(|activity| &activity.running) {
            reserved.bytes += running.merge.room;
            reserved.written += running.written();
        }
        reserved
    }

    /// Has all levels of a keyspace merged, from the top down.
    pub(super) fn begin_compaction(&self, keyspace: u8, live: LiveBytes) {
        self.with(keyspace, |activity| activity.compaction = Some((0, live)));
        self.wake();
    }

    /// What was live when the full compaction of a keyspace began; `None` if none is under way.
    pub(super) fn compaction(&self, keyspace: u8) -> Option<LiveBytes> {
        self.with(keyspace, |activity| activity.compaction.map(|(_, live)| live))
    }

    /// Ends a full compaction early, unless a merge runs in its keyspace.
    pub(super) fn give_up_compaction(&self, keyspace: u8) -> bool {
        let _choosing = lock(&self.choosing);
        self.with(keyspace, |it| it.compaction.take_if(|_| it.running.is_empty()).is_some())
    }

    /// Drops files while no merge runs in their keyspace; `None` if one does for too long.
    ///
    /// IMPORTANT: fjall has a drop wait for merges, and its only worker for the drop. Nothing would be flushed anywhere.
    pub(super) fn without_merges<T>(&self, keyspace: u8, drop: impl FnOnce() -> T) -> Option<T> {
        let choosing = lock(&self.choosing);
        self.with(keyspace, |activity| activity.drops += 1);
        std::mem::drop(choosing);
        let largest = || self.with(keyspace, |it| it.running.iter().map(|it| it.merge.room).max());
        let deadline = now() + DROP_PATIENCE;
        while largest().is_some_and(|bytes| bytes <= SHORT_MERGE_BYTES) && now() < deadline {
            reclaim::pause();
        }
        let dropped = (largest().is_none() || Defect::DropBesideMerge.is_armed()).then(drop);
        self.with(keyspace, |activity| activity.drops -= 1);
        self.wake();
        dropped
    }

    fn with<T>(&self, keyspace: u8, change: impl FnOnce(&mut Activity) -> T) -> T {
        let mut activities = lock(&self.activities);
        change(activities.get_mut(usize::from(keyspace)).expect("the store has this keyspace"))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The room of a merge stays claimed, and written, until the files that it has replaced are freed.
pub(super) fn reserved(store: &Store) -> Reserved {
    let Reserved { bytes, written } = store.merges.reserved();
    let unfreed = if Defect::RoomReservedTwice.is_armed() { 0 } else { store.graveyard.unfreed() };
    Reserved { bytes: bytes + unfreed, written: written + unfreed }
}

/// The levels of a keyspace. Those with a damaged file are locked.
pub(super) fn tree_of(store: &Store, keyspace: &Keyspace) -> Tree {
    let (version, mut tree) = (keyspace.tree.current_version(), Tree::default());
    let has_damage = store.search.has_found();
    for (ours, level) in tree.levels.iter_mut().zip(version.iter_levels()) {
        let mut tables = level.iter().flat_map(|run| run.iter());
        let is_locked = has_damage && tables.any(|table| store.search.is_damaged(&table.path));
        let (bytes, files, runs) = (level.size(), level.table_count(), level.run_count());
        *ours = Level { bytes, files, runs, is_locked };
    }
    tree
}

/// A thread that merges, until the store is closed.
pub(super) fn run(store: &Store, role: Role) -> Result<()> {
    while store.is_open() {
        match choose(store, role)? {
            Some(running) => carry_out(store, &running)?,
            None => thread::park(),
        }
    }
    Ok(())
}

fn choose(store: &Store, role: Role) -> Result<Option<Arc<Running>>> {
    let mut first = lock(&store.merges.choosing);
    let limits = Room::measure(store).limits(reserved(store));
    let mut best: Option<(usize, Running)> = None;
    for id in (*first..KEYSPACES).chain(0..*first) {
        let Some(tree) = tree_to_merge(store, id)? else { continue };
        for merge in tree.due_merges(limits) {
            let Some(rank) = role.rank(&merge, &tree) else { continue };
            if best.as_ref().is_none_or(|(highest, _)| rank > *highest) {
                best = Some((rank, running(store.keyspace(id)?, id, merge, &tree)));
            }
        }
    }
    let Some((_, chosen)) = best else { return Ok(None) };
    *first = (chosen.keyspace + 1) % KEYSPACES;
    let chosen = Arc::new(chosen);
    store.merges.with(chosen.keyspace, |activity| activity.running.push(Arc::clone(&chosen)));
    Ok(Some(chosen))
}

/// `None` while files are dropped.
fn tree_to_merge(store: &Store, id: u8) -> Result<Option<Tree>> {
    // IMPORTANT: before the levels are read. A merge that ends in between has to count as running.
    let activity = store.merges.with(id, |activity| activity.clone());
    let keyspace = store.keyspace(id)?;
    let mut tree = tree_of(store, keyspace);
    if tree.level(0).runs >= Pressure::SKIP_L0
        && let Some((file, offset)) = store.search.known_in(keyspace, 0..=1)
    {
        // Level 0 has no way down, so writes would wait for a repair that may never come.
        return Err(Error::Damage { file, offset, problem: Damage::Checksum });
    }
    for (at, level) in tree.levels.iter_mut().enumerate() {
        let uses = |running: &Arc<Running>| (running.merge.from..=running.merge.to).contains(&at);
        level.is_locked |= activity.running.iter().any(uses);
    }
    let written = store.written_to(id);
    tree.compaction = activity.compaction.map(|(level, live)| live.compaction(level, written));
    tree.are_steps_paused = activity.no_steps_until.is_some_and(|until| now() < until);
    Ok((activity.drops == 0).then_some(tree))
}

fn running(keyspace: &Keyspace, id: u8, merge: Merge, tree: &Tree) -> Running {
    let version = keyspace.tree.current_version();
    let levels = version.iter_levels().take(merge.to + 1).skip(merge.from);
    let tables = levels.flat_map(|level| level.iter()).flat_map(|run| run.iter());
    let values = tables.map(|it| it.metadata.item_count.saturating_sub(it.tombstone_count())).sum();
    let is_whole = !matches!(merge.method, Method::Step { .. });
    let is_of_compaction = is_whole && tree.compacted_level() == Some(merge.from);
    let both_levels = tree.level(merge.from).bytes + tree.level(merge.to).bytes;
    let bytes = if is_whole { merge.room } else { with_indexes(both_levels) };
    Running { keyspace: id, merge, is_of_compaction, values, bytes, merged: AtomicU64::new(0) }
}

fn strategy(Merge { from, to, method, .. }: Merge) -> Arc<dyn CompactionStrategy> {
    let [from, to] = [from, to].map(|level| u8::try_from(level).expect("there are seven levels"));
    match method {
        Method::Rewrite => Arc::new(PullDown(from, to)),
        Method::Move => Arc::new(MoveDown(from, to)),
        // With a limit of 0 all levels are due, and fjall takes the lowest.
        Method::Step { file_bytes } => {
            Arc::new(Leveled::default().with_l0_threshold(0).with_table_target_size(file_bytes))
        }
    }
}

fn carry_out(store: &Store, running: &Arc<Running>) -> Result<()> {
    let Running { keyspace: id, merge, .. } = **running;
    let keyspace = store.keyspace(id)?;
    let before = keyspace.tree.current_version();
    let unneeded = store.db.supervisor.snapshot_tracker.get_seqno_safe_to_gc();
    let merged = filter::counting(running, || keyspace.tree.compact(strategy(merge), unneeded));
    let has_merged = merged.is_ok();
    // While the levels are still locked: a damaged one has to stay so. The new files stay until the next start, so it is never retried.
    merged.or_else(|failure| {
        let is_explained =
            !store.is_open() || store.search.finds_in(keyspace, merge.from..=merge.to);
        if is_explained { Ok(()) } else { Err(Error::write(failure.into())) }
    })?;
    let upper_files = before.level(merge.from).map(|level| level.table_count());
    let has_taken_nothing = keyspace.tree.level_table_count(merge.from) == upper_files;
    // IMPORTANT: while the merge still counts as running. Else its room would be reserved anew, and new data refused.
    reclaim::keep_until_unread(store, id, before, running.written());
    store.merges.with(id, |activity| {
        activity.running.retain(|other| !Arc::ptr_eq(other, running));
        if running.is_of_compaction && has_merged {
            let unfinished = activity.compaction.filter(|_| merge.to < LAST);
            activity.compaction = unfinished.map(|(_, live)| (merge.to, live));
        }
        if matches!(merge.method, Method::Step { .. }) && has_taken_nothing {
            activity.no_steps_until = Some(now() + STEP_PAUSE);
        }
    });
    store.merges.wake();
    if running.is_of_compaction && merge.to == LAST {
        store.compactions.wake();
    }
    Ok(())
}

#[cfg(test)]
mod tests;
