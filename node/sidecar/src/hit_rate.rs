//! Tables that are not worth caching. A read for the cache goes to the leader and costs a watch; any other stays in its zone.

use std::time::Duration;

use crate::changes::{TABLES, TableSlot};

/// Hits are counted for so long, and a table is left alone for so long.
const PERIOD: Duration = Duration::from_secs(60);
/// Fewer reads in a period cost nothing either way.
const LEAST_READS: u32 = 1_000;
/// A table needs one hit in so many reads.
const ONE_IN: u32 = 10;

/// See the module.
pub(crate) struct HitRates(Box<[Period]>);

#[derive(Clone, Copy, Default)]
struct Period {
    ends: Duration,
    reads: u32,
    hits: u32,
    is_paused: bool,
}

impl HitRates {
    pub(crate) fn new() -> Self {
        Self(vec![Period::default(); TABLES].into())
    }

    /// Counts a read. Returns whether new answers of its table are cached.
    pub(crate) fn count(&mut self, table: TableSlot, is_hit: bool, now: Duration) -> bool {
        let Some(period) = self.0.get_mut(table.0) else { return true };
        if now >= period.ends {
            let was_poor = period.reads >= LEAST_READS && period.hits < period.reads / ONE_IN;
            let is_paused = was_poor && !period.is_paused && now < period.ends + PERIOD;
            *period = Period { ends: now + PERIOD, reads: 0, hits: 0, is_paused };
        }
        period.reads = period.reads.saturating_add(1);
        period.hits = period.hits.saturating_add(is_hit.into());
        !period.is_paused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_with_few_hits_is_left_alone_for_one_period() {
        let mut rates = HitRates::new();
        let mut minute = |number: u32, reads: u32, hits: u32| {
            let read = |read| rates.count(TableSlot(0), read < hits, PERIOD * number);
            (0..reads).map(read).filter(|is_cached| *is_cached).count()
        };
        assert_eq!(minute(0, 999, 0), 999);
        assert_eq!(minute(1, 1_000, 100), 1_000);
        assert_eq!(minute(2, 1_000, 99), 1_000);
        assert_eq!(minute(3, 1_000, 0), 0);
        assert_eq!(minute(4, 1_000, 0), 1_000);
        assert_eq!(minute(9, 1, 0), 1, "that was long ago");
    }
}
