//! The units of a table or index that one node has fetched from the bank.
//!
//! A request is let in while the balance is above zero. It pays the least that it can cost at once and the rest after the work, so a till can be
//! in debt, which the next grant pays first.

use std::time::Duration;

use crate::bucket::{Bucket, SECOND, amount, rate};
use crate::{Grant, Limit};

/// How long an empty till refuses without asking, after the bank had too little.
const SCARCE_FOR: Duration = Duration::from_millis(50);
/// How long a till fills itself after the bank gave no answer.
const SILENT_FOR: Duration = Duration::from_secs(1);

/// See the module.
#[derive(Debug)]
pub struct Till {
    limit: Limit,
    bucket: Bucket,
    supply: Supply,
    /// Units a second that it has got lately.
    usual: u64,
    /// Since when grants are summed for that, and their sum.
    lately: (Duration, i64),
}

/// Where the next units come from.
#[derive(Clone, Copy, Debug)]
enum Supply {
    /// From the bank, which is not asked before then.
    Bank { not_before: Duration },
    /// The bank is silent. Until then the till fills itself with so many units a second, and saves no burst.
    Itself { units: u64, until: Duration },
    /// There is no bank: all units and all burst are this till's.
    Alone,
}

impl Till {
    /// An empty one.
    pub fn new(limit: Limit, now: Duration) -> Self {
        let (bucket, supply) =
            (Bucket { balance: 0, filled: now }, Supply::Bank { not_before: now });
        Self { limit, bucket, supply, usual: 0, lately: (now, 0) }
    }

    /// A full one that never asks a bank: it refuses only what a bank would refuse for certain.
    pub fn alone(limit: Limit, now: Duration) -> Self {
        let bucket = Bucket { balance: amount(limit.units, limit.burst()), filled: now };
        Self { bucket, supply: Supply::Alone, ..Self::new(limit, now) }
    }

    /// Its limit.
    pub const fn limit(&self) -> Limit {
        self.limit
    }

    /// Whether a request is let in, which takes so many half units. `None`: the bank has to be [asked](Self::ask) first.
    pub fn admit(&mut self, halves: u32, now: impl FnOnce() -> Duration) -> Option<bool> {
        if self.bucket.take(halves) {
            return Some(true);
        }
        let now = now();
        match self.supply {
            Supply::Bank { not_before: at } | Supply::Itself { until: at, .. } if now >= at => {
                return None;
            }
            Supply::Bank { .. } => {}
            Supply::Itself { units, .. } => self.bucket.fill(units, SECOND, now),
            Supply::Alone => self.bucket.fill(self.limit.units, self.limit.burst(), now),
        }
        Some(self.bucket.take(halves))
    }

    /// So many half units were taken for a request that has cost so many.
    pub fn correct(&mut self, taken: u32, cost: u32) {
        self.bucket.correct(taken, cost);
    }

    /// The bank is asked now. Returns the debt. Other requests do not wait for a bank that was silent.
    pub fn ask(&mut self, now: Duration) -> i64 {
        if let Supply::Itself { until, .. } = &mut self.supply {
            *until = now + SILENT_FOR;
        }
        self.bucket.balance.min(0).saturating_neg()
    }

    /// The bank has answered.
    pub fn granted(&mut self, grant: Grant, now: Duration) {
        self.bucket =
            Bucket { balance: self.bucket.balance.saturating_add(grant.amount), filled: now };
        let not_before = if grant.is_scarce { now + SCARCE_FOR } else { Duration::ZERO };
        self.supply = Supply::Bank { not_before };
        let (since, sum) = self.lately;
        if now >= since + SECOND {
            self.usual = rate(sum, now - since).min(self.limit.units);
            self.lately = (now, 0);
        }
        self.lately.1 = self.lately.1.saturating_add(grant.amount);
    }

    /// The bank has not answered. The till goes on with what it has got lately, and with at least the part of one of so many nodes.
    pub fn unanswered(&mut self, nodes: u64, now: Duration) {
        let units = self.usual.max(self.limit.units.div_ceil(nodes.max(1)));
        self.supply = Supply::Itself { units, until: now + SILENT_FOR };
    }
}
