//! Keeps merges from taking all of the disk and of a core at once.
//!
//! A merge that runs as fast as it can is over sooner, but each write takes ten times as long meanwhile. So while there are
//! writes, it pauses after each [`STRETCH`]. The pauses shrink as flushed tables pile up, and end well before commits would wait.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use super::merges::rule::RUNS;
use crate::Pressure;

/// Bytes that a merge merges without a pause.
pub(super) const STRETCH: usize = 256 * 1024;
/// With so many runs in level 0 there are no pauses.
const HURRIED_RUNS: usize = Pressure::SKIP_L0 - 4;
/// The pause for each run that is missing to that.
const PAUSE: Duration = Duration::from_micros(500);

/// How much time merges may take. The default is none to spare.
#[derive(Debug, Default)]
pub(super) struct Pace {
    spare_runs: AtomicUsize,
    /// Threads that wait for merges to end.
    waiting: AtomicUsize,
    is_closed: AtomicBool,
}

impl Pace {
    /// The keyspace with the most runs in level 0 has so many; `None` if nothing is written.
    pub(super) fn set(&self, runs: Option<usize>) {
        let spare = runs.map_or(0, |runs| HURRIED_RUNS.saturating_sub(runs.max(RUNS)));
        self.spare_runs.store(spare, Ordering::Relaxed);
    }

    /// Does what waits for merges. They do not pause meanwhile.
    pub(super) fn hurry<T>(&self, work: impl FnOnce() -> T) -> T {
        self.waiting.fetch_add(1, Ordering::Relaxed);
        let done = work();
        self.waiting.fetch_sub(1, Ordering::Relaxed);
        done
    }

    /// The store is being closed, and waits for its threads.
    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Acquire)
    }

    /// To be called after each [`STRETCH`].
    pub(super) fn rest(&self) {
        std::thread::park_timeout(self.pause());
    }

    fn pause(&self) -> Duration {
        let is_hurried = self.waiting.load(Ordering::Relaxed) > 0 || self.is_closed();
        let spare = if is_hurried { 0 } else { self.spare_runs.load(Ordering::Relaxed) };
        PAUSE * u32::try_from(spare).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_shrink_as_work_piles_up_and_end_when_something_waits() {
        let pace = Pace::default();
        let pause = |runs| {
            pace.set(runs);
            pace.pause()
        };
        let pauses = [None, Some(Pressure::SKIP_L0), Some(13), Some(8), Some(0)].map(pause);
        assert_eq!(pauses, [0, 0, 1, 6, 6].map(|times| PAUSE * times));
        assert_eq!(pace.hurry(|| pace.pause()), Duration::ZERO);
        assert_eq!(pace.pause(), PAUSE * 6);
    }
}
