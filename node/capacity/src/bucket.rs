//! A token bucket that can be in debt: the cost of a request is known only after the work.

use std::time::Duration;

/// Amounts are millionths of a unit: then units a second times microseconds is exact.
pub(crate) const HALF_UNIT: i64 = 500_000;
pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// See the module.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Bucket {
    pub(crate) balance: i64,
    /// It has all that flowed in until then.
    pub(crate) filled: Duration,
}

/// What so many units a second amount to in this time.
pub(crate) fn amount(units: u64, time: Duration) -> i64 {
    i64::try_from(u128::from(units).saturating_mul(time.as_micros())).unwrap_or(i64::MAX)
}

/// The units a second that amount to this in this time.
pub(crate) fn rate(amount: i64, time: Duration) -> u64 {
    let units = u128::try_from(amount).unwrap_or(0) / time.as_micros().max(1);
    u64::try_from(units).unwrap_or(u64::MAX)
}

impl Bucket {
    /// Adds what has flowed in since the last time. The bucket holds what flows in for `depth`.
    pub(crate) fn fill(&mut self, units: u64, depth: Duration, now: Duration) {
        // In whole microseconds, so that frequent calls lose nothing.
        let now = now - Duration::from_nanos((now.subsec_nanos() % 1_000).into());
        let more = amount(units, now.saturating_sub(self.filled));
        self.balance = self.balance.saturating_add(more).min(amount(units, depth));
        self.filled = self.filled.max(now);
    }

    /// Takes half units, if anything is there.
    pub(crate) fn take(&mut self, halves: u32) -> bool {
        let has_some = self.balance > 0;
        if has_some {
            self.correct(0, halves);
        }
        has_some
    }

    /// So many half units were taken for work that has cost so many.
    pub(crate) fn correct(&mut self, taken: u32, cost: u32) {
        self.balance =
            self.balance.saturating_add((i64::from(taken) - i64::from(cost)) * HALF_UNIT);
    }
}
