//! The units of a table or index, at the one node that hands them out.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use stator_model::{Exceeded, NodeId, planted};

use crate::Limit;
use crate::bucket::{Bucket, SECOND, amount, rate};

/// Tills that have asked within this time share what is scarce.
const ACTIVE_FOR: Duration = Duration::from_secs(2);
const MINUTE: Duration = Duration::from_secs(60);
/// A table on demand may double a peak that is so old ("DynamoDB on-demand capacity mode", developer guide).
const PEAK_COUNTS_AFTER: Duration = Duration::from_secs(30 * 60);

/// See the module.
#[derive(Debug)]
pub struct Bank {
    limit: Limit,
    bucket: Bucket,
    /// When each till asked last.
    tills: BTreeMap<NodeId, Duration>,
    /// The minutes that are too young to be a peak: when each began, and what was granted in it.
    minutes: VecDeque<(Duration, i64)>,
    /// Units a second in the busiest of the older ones.
    peak: u64,
}

/// What a till gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Grant {
    /// Millionths of a unit.
    pub amount: i64,
    /// Whether the bank has too little for all.
    pub is_scarce: bool,
}

impl Bank {
    /// One that has saved since then: what an earlier bank had is unknown. It has the units of one second more, for the first requests.
    pub fn new(limit: Limit, since: Duration) -> Self {
        let bucket = Bucket { balance: amount(limit.units, SECOND), filled: since };
        Self { limit, bucket, tills: BTreeMap::new(), minutes: VecDeque::new(), peak: 0 }
    }

    /// That of a new table or index, which has its whole burst.
    pub fn full(limit: Limit, now: Duration) -> Self {
        let bucket = Bucket { balance: amount(limit.units, limit.burst()), filled: now };
        Self { bucket, ..Self::new(limit, now) }
    }

    /// Gives an empty till its debt and the units of one second, or an equal part of what there is. A till that needs little asks seldom, and
    /// so leaves the rest to the others.
    pub fn grant(&mut self, limit: Limit, (till, debt): (NodeId, i64), now: Duration) -> Grant {
        self.tills.insert(till, now);
        // Each till may hold the units of one second.
        let held = Duration::from_secs(self.tills.len() as u64);
        let depth = limit.burst().saturating_sub(held).max(SECOND);
        let before = self.units(now);
        self.bucket.fill(before, depth, now);
        self.limit = limit;
        let units = self.units(now);
        self.bucket.balance += amount(units.saturating_sub(before), SECOND);
        self.bucket.fill(units, depth, now);

        let active = self.tills.values().filter(|asked| now <= **asked + ACTIVE_FOR).count();
        let wanted = debt.max(0).saturating_add(amount(units, SECOND));
        let granted = wanted.min(self.bucket.balance / i64::try_from(active).unwrap_or(i64::MAX));
        self.bucket.balance -= if planted!(GrantedTwice) { granted / 2 } else { granted };
        match self.minutes.back_mut().filter(|(began, _)| now < *began + MINUTE) {
            Some((_, sum)) => *sum = sum.saturating_add(granted),
            None => self.minutes.push_back((now, granted)),
        }
        Grant { amount: granted, is_scarce: granted < wanted }
    }

    /// Units a second.
    fn units(&mut self, now: Duration) -> u64 {
        while let Some((_, sum)) =
            self.minutes.pop_front_if(|(began, _)| now >= *began + PEAK_COUNTS_AFTER)
        {
            self.peak = self.peak.max(rate(sum, MINUTE));
        }
        match self.limit.kind {
            Exceeded::Provisioned | Exceeded::MaxOnDemand => self.limit.units,
            Exceeded::KeyRange => self.limit.units.max(2 * self.peak),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The units that a till gets which wants all.
    fn drain(bank: &mut Bank, limit: Limit, second: u64) -> u64 {
        let grant = bank.grant(limit, (NodeId::new(1), i64::MAX), Duration::from_secs(second));
        rate(grant.amount, SECOND)
    }

    #[test]
    fn unused_units_are_kept_for_five_minutes_and_follow_a_change_of_the_limit() {
        let limit = |units| Limit { units, kind: Exceeded::Provisioned };
        let mut bank = Bank::new(limit(10), Duration::from_secs(100));
        assert_eq!(drain(&mut bank, limit(10), 120), 210);
        assert_eq!(drain(&mut bank, limit(10), 1_000), 2_990);
        assert_eq!(drain(&mut bank, limit(100), 1_010), 100 + 90);
        assert_eq!(drain(&mut bank, limit(1), 2_000), 299);
    }

    #[test]
    fn a_full_bank_has_its_burst_once() {
        let limit = Limit { units: 10, kind: Exceeded::Provisioned };
        let mut bank = Bank::full(limit, Duration::ZERO);
        assert_eq!(drain(&mut bank, limit, 0), 2_990);
        assert_eq!(drain(&mut bank, limit, 1), 10);
    }

    #[test]
    fn a_table_on_demand_doubles_its_peak_after_half_an_hour() {
        let limit = Limit { units: 4_000, kind: Exceeded::KeyRange };
        let mut bank = Bank::new(limit, Duration::ZERO);
        let served: Vec<u64> = (0..1_900).map(|second| drain(&mut bank, limit, second)).collect();
        assert_eq!((served[1_799], served[1_899]), (4_000, 8_000));
    }
}
