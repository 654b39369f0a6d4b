//! The hottest keys of the last minute, among the reads or the writes that one node serves for a table or an index.

use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;

use stator_model::insights::InsightsMode;
use stator_model::{KeyAttributes, KeyHash};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::sketch::{KeyCount, Sketch};

const PERIOD_SECONDS: u64 = 15;
/// Periods that count beside the current one.
const PERIODS: u64 = 4;
/// Keys of each ranking that are kept of a period.
const KEPT: usize = 50;

/// What a request is about.
#[derive(Clone, Copy)]
pub enum Touched<'a> {
    /// The item at this location.
    Item(&'a [u8]),
    /// The item collection in which this location lies.
    Collection(&'a [u8]),
    /// No one key, as in a Scan.
    Range,
}

/// What became of a request.
#[derive(Clone, Copy, Debug)]
pub enum Served {
    /// It took so many half units.
    Halves(u32),
    /// It was throttled.
    Throttled,
}

/// Partition keys by half units, whole keys by half units, partition keys by throttles, whole keys by throttles.
pub type Rankings<T> = [T; 4];

/// See the module. Keys are locations without their hashes.
pub struct KeyCounts {
    mode: InsightsMode,
    schema: KeyAttributes,
    period: u64,
    current: Rankings<Sketch>,
    past: VecDeque<(u64, Rankings<Vec<KeyCount>>)>,
}

/// Keys stay out of logs.
impl fmt::Debug for KeyCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("KeyCounts(..)")
    }
}

impl KeyCounts {
    /// No counts yet.
    pub fn new(mode: InsightsMode, schema: KeyAttributes) -> Self {
        Self { mode, schema, period: 0, current: Rankings::default(), past: VecDeque::new() }
    }

    /// What it counts.
    pub const fn mode(&self) -> InsightsMode {
        self.mode
    }

    /// Counts a request.
    pub fn count(&mut self, touched: Touched<'_>, served: Served, now: Duration) {
        let (Touched::Item(location) | Touched::Collection(location)) = touched else { return };
        let Some(key) = location.get(8..).filter(|key| !key.is_empty()) else { return };
        self.advance(now);
        let (partitions, items, weight) = match (served, self.mode, &mut self.current) {
            (Served::Halves(0), ..) | (Served::Halves(_), InsightsMode::Throttled, _) => return,
            (Served::Halves(halves), _, [partitions, items, ..]) => (partitions, items, halves),
            (Served::Throttled, _, [.., partitions, items]) => (partitions, items, 1),
        };
        let hash = KeyHash::at(location).0;
        partitions.add(hash, key, weight);
        if matches!(touched, Touched::Item(_))
            && !self.schema.sort.is_empty()
            && let Some(key) = own_key(&self.schema, key)
        {
            items.add(xxh3_64_with_seed(key, hash), key, weight);
        }
    }

    /// The counts of all periods. A key comes once for each period in which it was hot.
    pub fn report(&mut self, now: Duration) -> Rankings<Vec<KeyCount>> {
        self.advance(now);
        let mut all = self.current.each_ref().map(|sketch| sketch.heaviest(KEPT));
        for (_, past) in &self.past {
            all.iter_mut().zip(past).for_each(|(all, past)| all.extend_from_slice(past));
        }
        all
    }

    fn advance(&mut self, now: Duration) {
        let period = now.as_secs() / PERIOD_SECONDS;
        if period > self.period {
            let closed = std::mem::take(&mut self.current).map(|sketch| sketch.heaviest(KEPT));
            self.past.push_back((self.period, closed));
            self.past.retain(|(past, _)| past + PERIODS >= period);
            self.period = period;
        }
    }
}

/// Without the key of the item, which follows in an entry of an index.
fn own_key<'a>(schema: &KeyAttributes, key: &'a [u8]) -> Option<&'a [u8]> {
    let end = schema
        .attributes()
        .try_fold(0, |at, it| Some(at + it.key_type.ordered_len(key.get(at..)?)?));
    key.get(..end?)
}

#[cfg(test)]
mod tests {
    use stator_model::{KeyAttribute, KeyType};

    use super::*;

    fn counts(mode: InsightsMode) -> KeyCounts {
        let text = vec![KeyAttribute { name: String::new(), key_type: KeyType::S }];
        KeyCounts::new(mode, KeyAttributes { partition: text.clone(), sort: text })
    }

    fn weights(counts: &mut KeyCounts, second: u64) -> Rankings<Vec<u64>> {
        counts
            .report(Duration::from_secs(second))
            .map(|all| all.iter().map(|it| it.weight).collect())
    }

    #[test]
    fn entries_with_one_key_count_together_for_a_minute() {
        let mut counts = counts(InsightsMode::AccessedAndThrottled);
        let now = Duration::from_secs(14);
        counts.count(Touched::Item(b"hashhashp\0\x01s\0\x01one\0\x01"), Served::Halves(2), now);
        counts.count(Touched::Item(b"hashhashp\0\x01s\0\x01two\0\x01"), Served::Halves(4), now);
        counts.count(Touched::Collection(b"hashhashp\0\x01s\0\x01"), Served::Halves(1), now);
        assert_eq!(weights(&mut counts, 74), [vec![7], vec![6], vec![], vec![]]);
        assert!(weights(&mut counts, 75).iter().all(Vec::is_empty));
    }

    #[test]
    fn the_mode_for_throttles_counts_nothing_else() {
        let mut counts = counts(InsightsMode::Throttled);
        for served in [Served::Halves(2), Served::Throttled] {
            counts.count(Touched::Item(b"hashhashp\0\x01s\0\x01"), served, Duration::ZERO);
        }
        assert_eq!(weights(&mut counts, 0), [vec![], vec![], vec![1], vec![1]]);
    }
}
