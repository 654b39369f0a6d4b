//! When and from where the order of expiry of one tablet is searched.
//!
//! A sweep goes batch by batch to what was due when it began. Each search starts where the last one ended, also in the next sweep: one
//! from the front would cross all that was deleted before, for as long as the store has not compacted it.
//!
//! Entries also appear behind that position: with a partition that is newly led, by a write with a time in the past, or because a delete has
//! failed. A full sweep starts at the front, and finds these. Nothing here survives a crash, so the first sweep is a full one.

use std::time::Duration;

use stator_model::{Expiry, PartitionId, UnixMillis};
use stator_replica::expiry::Position;

/// Intervals between two full sweeps, unless it is known that entries may be behind the position.
const INTERVALS_TO_FULL_SWEEP: u32 = 4;
/// Full sweeps are at least so many times as far apart as their searches take.
const SEARCH_TIMES_TO_FULL_SWEEP: u32 = 10;
/// Batches in an interval while all their deletes fail, as they do if a GSI is behind.
const FAILED_BATCHES: u32 = 20;

/// What came of a search and its deletes. Entries are in their order.
pub(super) struct Batch {
    pub(super) tried: Vec<Expiry>,
    pub(super) failed: Vec<Expiry>,
    /// `None` at the end of the sweep.
    pub(super) next: Option<Position>,
    pub(super) search_time: Duration,
}

/// See the module. Durations that are moments are those of [`crate::Environment::now`].
#[derive(Default)]
pub(super) struct Sweeper {
    interval: Duration,
    position: Position,
    due_at: Duration,
    sweep: Option<Sweep>,
    last_full: LastFullSweep,
}

struct Sweep {
    began: Duration,
    until: UnixMillis,
    is_full: bool,
    /// The last entry that it has tried.
    reached: Option<Expiry>,
}

#[derive(Default)]
struct LastFullSweep {
    began: Duration,
    search_time: Duration,
    /// Those that were swept when it began.
    partitions: Vec<PartitionId>,
    /// The oldest entry whose delete has failed since it began.
    failed: Option<Expiry>,
}

impl Sweeper {
    pub(super) fn new(interval: Duration) -> Self {
        Self { interval, ..Self::default() }
    }

    /// When the next batch is due.
    pub(super) const fn due_at(&self) -> Duration {
        self.due_at
    }

    pub(super) fn is_due(&self, now: Duration) -> bool {
        self.due_at <= now
    }

    /// Whether a failed delete waits for the next full sweep.
    pub(super) const fn has_failed(&self) -> bool {
        self.last_full.failed.is_some()
    }

    /// When the oldest item expired that is known to wait, about.
    pub(super) fn oldest_left(&self) -> Option<Expiry> {
        self.last_full.failed.or_else(|| self.sweep.as_ref()?.reached)
    }

    /// From where to search, and for what is due by when. Begins a sweep unless one is under way.
    pub(super) fn next_search(
        &mut self,
        now: Duration,
        wall: UnixMillis,
        partitions: impl FnOnce() -> Vec<PartitionId>,
    ) -> (Position, UnixMillis) {
        let sweep = self.sweep.take().unwrap_or_else(|| self.begin(now, wall, partitions()));
        (self.position.clone(), self.sweep.insert(sweep).until)
    }

    fn begin(&mut self, now: Duration, wall: UnixMillis, partitions: Vec<PartitionId>) -> Sweep {
        let age = now.saturating_sub(self.last_full.began);
        let is_wanted = self.has_failed()
            || partitions != self.last_full.partitions
            || age >= self.interval * INTERVALS_TO_FULL_SWEEP;
        let is_full = is_wanted && age >= self.last_full.search_time * SEARCH_TIMES_TO_FULL_SWEEP;
        if is_full {
            self.position = Position::default();
            self.last_full = LastFullSweep { began: now, partitions, ..LastFullSweep::default() };
        }
        Sweep { began: now, until: wall, is_full, reached: None }
    }

    /// Moves past a batch, also past its failures: an item that cannot be deleted holds up no other.
    pub(super) fn advance(&mut self, now: Duration, batch: Batch) {
        let Some(sweep) = self.sweep.take() else { return };
        if sweep.is_full {
            self.last_full.search_time += batch.search_time;
        }
        self.last_full.failed = self.last_full.failed.or(batch.failed.first().copied());
        let Some(next) = batch.next else {
            self.position = Position::before(Expiry::end_of_due(sweep.until));
            self.due_at = sweep.began + self.interval;
            return;
        };
        self.position = next;
        self.sweep =
            Some(Sweep { reached: batch.tried.last().copied().or(sweep.reached), ..sweep });
        if !batch.failed.is_empty() && batch.failed.len() == batch.tried.len() {
            self.due_at = now + self.interval / FAILED_BATCHES;
        }
    }
}

#[cfg(test)]
mod tests;
