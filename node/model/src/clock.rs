//! Steps of the clocks of a cluster, and what follows from those that it has accepted (ADR 54).

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::UnixMillis;

/// A clock that jumps by more than this has made a step.
pub const LEAST_STEP_MILLIS: u64 = 5_000;
/// A step that has lasted so long is accepted. A node that was off for longer takes that for a step.
pub const STEP_HELD_FOR: Duration = Duration::from_secs(600);
/// For so long after its acceptance, a step confirms the clocks of each node that learns of it.
const CONFIRMS_MILLIS: u64 = 30_000;

/// A step that was accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockStep {
    /// The steady time when it was first seen.
    pub began: UnixMillis,
    /// The steady time when it was accepted.
    pub from: UnixMillis,
    /// What the clocks showed then.
    pub to: UnixMillis,
}

impl ClockStep {
    /// Whether clocks that show this time have just made the step.
    pub const fn confirms(&self, time: UnixMillis) -> bool {
        self.to.0 <= time.0 + LEAST_STEP_MILLIS && time.0 <= self.to.0 + CONFIRMS_MILLIS
    }

    /// The moments that timestamps cannot tell apart: writes of that time are dated wrongly.
    pub fn unclear(&self) -> RangeInclusive<UnixMillis> {
        let back = self.from.0.saturating_sub(self.to.0);
        UnixMillis(self.began.0.saturating_sub(back))..=self.from.max(self.to)
    }

    /// The time by which things age that are kept for so long. What was made while the step was held is dated before it, and gets
    /// its full time from the acceptance on.
    pub fn aging_time(&self, now: UnixMillis, kept_millis: u64) -> UnixMillis {
        let is_recent = self.from < self.to && now.0 < self.to.0.saturating_add(kept_millis);
        let before = UnixMillis(self.began.0.saturating_add(kept_millis).saturating_sub(1));
        if is_recent { now.min(before) } else { now }
    }

    /// When something ends that was made at one time to end at another.
    pub fn end(&self, made: UnixMillis, end: UnixMillis) -> UnixMillis {
        let was_held = (self.began..=self.from).contains(&made);
        UnixMillis(end.0 + if was_held { self.to.0.saturating_sub(self.from.0) } else { 0 })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FORWARD: ClockStep = step(100, 110, 9_000);

    const fn step(began: u64, from: u64, to: u64) -> ClockStep {
        ClockStep { began: UnixMillis(began), from: UnixMillis(from), to: UnixMillis(to) }
    }

    #[test]
    fn what_was_made_while_a_step_was_held_ages_from_its_acceptance() {
        let aging = |now| FORWARD.aging_time(UnixMillis(now), 50).0;
        assert_eq!([9_000, 9_049, 9_050].map(aging), [149, 149, 9_050]);
        let end = |made| FORWARD.end(UnixMillis(made), UnixMillis(made + 50)).0;
        assert_eq!([99, 105, 9_001].map(end), [149, 9_045, 9_051]);
    }

    #[test]
    fn the_unclear_time_covers_both_clocks_while_it_was_held() {
        assert_eq!(FORWARD.unclear(), UnixMillis(100)..=UnixMillis(9_000));
        assert_eq!(step(9_100, 9_110, 210).unclear(), UnixMillis(200)..=UnixMillis(9_110));
    }
}
