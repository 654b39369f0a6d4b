//! The clocks of a node: one that the world sets, and one that only ever goes on.
//!
//! True time is counted in milliseconds since the run began; no node knows it. The clock that never goes
//! back (`CLOCK_BOOTTIME`) has its own origin and rate on each machine, and begins anew when that loses
//! power. The other one jumps.

use std::time::Duration;

use stator_model::UnixMillis;
use stator_replica::Now;

use crate::random::Random;

/// How far a clock's rate may be off, in thousandths.
const DRIFT: u64 = 100;
/// A clock that runs true.
const TRUE_RATE: u64 = 1_000;

/// See the module.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    /// What the world calls the moment at which the run began.
    wall: u64,
    /// What the other clock showed at `since`.
    origin: Duration,
    since: u64,
    /// Microseconds that it counts in a millisecond.
    rate: u64,
}

impl Clock {
    /// A clock that runs true.
    pub const fn exact() -> Self {
        Self { wall: 1_700_000_000_000, origin: Duration::ZERO, since: 0, rate: TRUE_RATE }
    }

    /// The clock of a machine that was switched on at `time`.
    pub fn drawn(self, time: u64, random: &mut Random) -> Self {
        let longest = 1 << random.below(40);
        let origin = Duration::from_micros(random.below(longest));
        // The extremes most of all: whatever holds there holds in between.
        let rate = match random.below(4) {
            0 => TRUE_RATE - DRIFT,
            1 => TRUE_RATE + DRIFT,
            _ => random.within(TRUE_RATE - DRIFT, TRUE_RATE + DRIFT),
        };
        Self { origin, since: time, rate, ..self }
    }

    /// What the node's clocks show at `time`.
    pub fn now(&self, time: u64) -> Now {
        let passed = Duration::from_micros((time - self.since) * self.rate);
        Now { wall: UnixMillis(self.wall + time), running: self.origin + passed }
    }

    /// The first moment at which the clock that never goes back shows `at` or more.
    pub fn when(&self, at: Duration) -> u64 {
        let left = at.saturating_sub(self.origin).as_micros();
        let left = u64::try_from(left).unwrap_or(u64::MAX);
        self.since.saturating_add(left.div_ceil(self.rate))
    }

    /// Sets the clock of the world to the true time.
    pub const fn set_right(&mut self) {
        self.wall = Self::exact().wall;
    }

    /// Sets the clock of the world forward, or back.
    pub fn jump(&mut self, millis: u64, forward: bool) {
        let (ahead, back) = if forward { (millis, 0) } else { (0, millis) };
        self.wall = self.wall + ahead - back;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_shows_a_time_when_it_says_so_and_not_before() {
        let mut random = Random::new(1);
        for _ in 0..100 {
            let clock = Clock::exact().drawn(77, &mut random);
            let at = clock.now(77).running + Duration::from_micros(random.below(5_000_000));
            let when = clock.when(at);
            assert!(clock.now(when).running >= at);
            assert!(when == 77 || clock.now(when - 1).running < at);
        }
    }
}
