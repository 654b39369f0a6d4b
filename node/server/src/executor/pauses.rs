//! Notices that the poller has not run for long: the process was stopped, its machine froze, or it had no core.
//!
//! What is read from a socket after that may have waited there for the whole pause.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use std::time::Duration;

pub(super) const BEAT_EVERY: Duration = Duration::from_millis(200);
/// A longer time between two beats is a pause.
const PAUSE: Duration = Duration::from_secs(1);

/// See the module. Times are milliseconds of [`crate::clock::running`].
#[derive(Debug)]
pub(super) struct Pauses {
    last_beat: AtomicU64,
    /// Of the last pause; 0 if there was none.
    began: AtomicU64,
    ended: AtomicU64,
}

impl Pauses {
    pub(super) fn new(now: Duration) -> Self {
        Self { last_beat: millis(now).into(), began: 0.into(), ended: 0.into() }
    }

    /// The poller runs.
    pub(super) fn beat(&self, now: Duration) {
        let before = self.last_beat.load(Relaxed);
        if millis(now) > before + millis(PAUSE) {
            self.began.store(before, Relaxed);
            self.ended.store(millis(now), Release);
        }
        self.last_beat.store(millis(now), Release);
    }

    /// The earliest time at which something has arrived that is read `now`, if sockets are read within `backlog` after a pause.
    pub(super) fn earliest_arrival(&self, now: Duration, backlog: Duration) -> Duration {
        let last_beat = Duration::from_millis(self.last_beat.load(Acquire));
        let ended = Duration::from_millis(self.ended.load(Acquire));
        // After a pause, a request may run before the next beat.
        if now > last_beat + PAUSE {
            last_beat
        } else if !ended.is_zero() && now < ended + backlog {
            Duration::from_millis(self.began.load(Relaxed))
        } else {
            now
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_read_soon_after_a_pause_counts_as_old_also_before_the_next_beat() {
        let at = Duration::from_millis;
        let pauses = Pauses::new(at(0));
        let arrival = |now| pauses.earliest_arrival(at(now), at(300)).as_millis();
        pauses.beat(at(200));
        assert_eq!([250, 1_200, 9_000].map(arrival), [250, 1_200, 200]);
        pauses.beat(at(9_000));
        pauses.beat(at(9_200));
        assert_eq!([9_299, 9_300].map(arrival), [200, 9_300]);
    }
}
