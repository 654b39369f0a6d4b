//! How often background work is done. No guarantee rests on these, unlike on the timers of Raft, so tests may shorten them.

use std::time::Duration;

/// The pauses between two rounds of background work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Intervals {
    /// Of [expiry](crate::expiry).
    pub expiry: Duration,
    /// Of [upkeep](crate::upkeep).
    pub upkeep: Duration,
    /// The length of a window of load. After each, partitions are checked for a [split](crate::splits).
    pub load: Duration,
}

impl Intervals {
    /// Those of a server, unless its configuration has others.
    pub const SERVER: Self = Self {
        expiry: Duration::from_secs(5),
        upkeep: Duration::from_secs(10),
        load: Duration::from_secs(5),
    };
}
