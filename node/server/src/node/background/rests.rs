//! Has a thread of background work rest between short stretches, so that requests never wait for more than one.
//!
//! It rests only for as long as it had nothing to do before. So work that falls behind goes on at full speed.

use std::time::Duration;

/// So long it works without a rest.
const STRETCH: Duration = Duration::from_micros(250);
/// So long is a rest.
const REST: Duration = Duration::from_millis(1);
/// No more idle time is saved up: rests delay no work by more.
const MOST_SAVED: Duration = Duration::from_secs(2);

/// See the module. Times are those of [`crate::clock::running`].
#[derive(Debug, Default)]
pub(super) struct Rests {
    saved: Duration,
    /// When it last began to work, or to be idle.
    since: Duration,
}

impl Rests {
    /// The thread has nothing to do.
    pub(super) const fn idles(&mut self, now: Duration) {
        self.since = now;
    }

    /// It has work again.
    pub(super) fn wakes(&mut self, now: Duration) {
        self.saved = MOST_SAVED.min(self.saved + now.saturating_sub(self.since));
        self.since = now;
    }

    /// Its work may be paused now. Returns for how long it rests.
    pub(super) fn due(
        &mut self,
        now: Duration,
        is_busy: impl FnOnce() -> bool,
    ) -> Option<Duration> {
        if now < self.since + STRETCH {
            return None;
        }
        self.since = now;
        self.saved = self.saved.checked_sub(REST).filter(|_| is_busy())?;
        self.since += REST;
        Some(REST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How long a thread rests during ten seconds of work, after it was idle for so long.
    fn rested(idle: Duration, is_busy: bool) -> Duration {
        let (mut rests, mut now) = (Rests::default(), Duration::from_secs(7));
        rests.idles(now);
        now += idle;
        rests.wakes(now);
        let (mut rested, mut worked) = (Duration::ZERO, Duration::ZERO);
        let step = Duration::from_micros(50);
        for _ in 0..200_000 {
            (now, worked) = (now + step, worked + step);
            if let Some(rest) = rests.due(now, || is_busy) {
                assert_eq!(std::mem::take(&mut worked), STRETCH);
                (now, rested) = (now + rest, rested + rest);
            }
        }
        rested
    }

    #[test]
    fn a_thread_of_a_busy_node_rests_for_as_long_as_it_was_idle() {
        let idle = Duration::from_millis(300);
        assert_eq!(rested(idle, true), idle);
        assert_eq!(rested(Duration::from_secs(60), true), MOST_SAVED);
        assert_eq!(rested(Duration::ZERO, true), Duration::ZERO);
        assert_eq!(rested(idle, false), Duration::ZERO);
    }
}
