//! The figures of runs with several regions.

use crate::world::Summary;

/// What was done and checked.
#[derive(Clone, Copy, Debug, Default)]
pub struct Figures {
    /// Steps of the schedulers.
    pub steps: u64,
    /// Milliseconds that passed.
    pub millis: u64,
    /// Writes that were acknowledged.
    pub acknowledged: u64,
    /// Writes of other regions that were taken.
    pub merged: u64,
    /// Those among them that had the timestamp of the write whose place they took.
    pub ties: u64,
    /// Items that had expired and were deleted.
    pub expired: u64,
    /// Tombstones that were dropped from global tables.
    pub swept: u64,
    /// Tables that became members.
    pub joined: u64,
    /// Members that left.
    pub left: u64,
    /// Copies that a member got after its first.
    pub copies: u64,
    /// Clusters that were lost.
    pub lost: u64,
    /// Processes that died.
    pub deaths: u64,
    /// Splits that nodes applied.
    pub splits: u64,
    /// Proofs of live partitions that found them equal to their archives.
    pub proofs: u64,
    /// The most milliseconds for which members differed after healing.
    pub slowest: u64,
}

impl Figures {
    /// With those of another run.
    pub fn add(&mut self, more: Self) {
        self.steps += more.steps;
        self.millis += more.millis;
        self.acknowledged += more.acknowledged;
        self.merged += more.merged;
        self.ties += more.ties;
        self.expired += more.expired;
        self.swept += more.swept;
        self.joined += more.joined;
        self.left += more.left;
        self.copies += more.copies;
        self.lost += more.lost;
        self.deaths += more.deaths;
        self.splits += more.splits;
        self.proofs += more.proofs;
        self.slowest = self.slowest.max(more.slowest);
    }

    /// With those of a cluster.
    pub fn add_cluster(&mut self, summary: &Summary) {
        self.steps += summary.steps;
        self.expired += summary.expired;
        self.deaths += summary.deaths.values().sum::<u64>();
        self.splits += summary.splits;
        self.proofs += summary.archive.proofs;
    }
}
