//! Where a partition is split for its load.
//!
//! A border counts only if each of three hot windows in a row had a quarter of its load on either side. That one rule excludes a single hot
//! key, and a key that ascends: the next window would be all on one side. An item with more than half of the load is isolated instead.

use std::cmp::Reverse;
use std::collections::VecDeque;

use bytes::Bytes;
use stator_model::{KeyRange, Location};

use crate::Window;

/// Windows in a row that have to be hot.
const WINDOWS: usize = 3;
/// A window is hot above this [load](crate::Load::partitions).
pub const HOT: f64 = 0.8;
/// Load gives a table so many partitions for each node: more would spread nothing, unless each partition has a limit.
pub const HOT_PARTITIONS_A_NODE: usize = 4;
/// Thousandths of the load that each side of a border has at least.
const SMALLER_SIDE: usize = 250;

/// The last windows of a replica, as long as they are hot.
#[derive(Debug, Default)]
pub struct Heat(VecDeque<Window>);

impl Heat {
    /// Adds the newest window.
    pub fn push(&mut self, window: Window) {
        let kept = if window.load.partitions() > HOT { WINDOWS } else { 0 };
        self.0.push_front(window);
        self.0.truncate(kept);
    }

    /// Where a partition is to be split, if anywhere. Load outside of its range is from before a split, and does not count.
    pub fn border(&self, range: &KeyRange, keeps_collections: bool) -> Option<Bytes> {
        let hot = self.0.iter().map_while(|window| hot_samples(window, range, keeps_collections));
        let windows: [Vec<Bytes>; WINDOWS] = hot.collect::<Vec<_>>().try_into().ok()?;
        let is_inside = |border: &Bytes| range.cut(border).is_some();
        match hottest(&windows) {
            // Behind it first: then it stays in this partition, whose windows lead to the second cut.
            Some(hot) => hot.end.into_iter().chain([hot.start]).find(is_inside),
            None => balanced(&windows).filter(is_inside),
        }
    }
}

/// The samples that lie in a range, in order, if the range was hot.
fn hot_samples(window: &Window, range: &KeyRange, keeps_collections: bool) -> Option<Vec<Bytes>> {
    let inside = window.samples.iter().flatten().filter(|location| range.holds(location));
    let unit =
        |it: &Bytes| if keeps_collections { KeyRange::of_hash(it).start } else { it.clone() };
    let mut samples: Vec<Bytes> = inside.map(unit).collect();
    samples.sort_unstable();
    let part = samples.len() as f64 / window.samples.len().max(1) as f64;
    (window.load.partitions() * part > HOT).then_some(samples)
}

/// The item or item collection that has more than half of each window.
fn hottest(windows: &[Vec<Bytes>; WINDOWS]) -> Option<KeyRange> {
    let [newest, ..] = windows;
    let median = newest.get(newest.len() / 2)?;
    let has_most = |samples: &Vec<Bytes>| {
        2 * samples.iter().filter(|it| *it == median).count() > samples.len()
    };
    let collection = KeyRange::of_hash(median);
    let item = KeyRange {
        start: median.clone(),
        end: Some(Location::from_bytes(median.clone()).successor()),
    };
    windows.iter().all(has_most).then_some(if collection.start == median {
        collection
    } else {
        item
    })
}

/// The border that parts all windows most evenly, if that is even enough.
fn balanced(windows: &[Vec<Bytes>; WINDOWS]) -> Option<Bytes> {
    let smaller_side = |border: &Bytes| {
        let sides = windows.iter().map(|samples| {
            let before = samples.partition_point(|sample| sample < border);
            1_000 * before.min(samples.len() - before) / samples.len().max(1)
        });
        sides.min().unwrap_or(0)
    };
    let borders = windows.iter().flatten().flat_map(|it| [KeyRange::of_hash(it).start, it.clone()]);
    let best = borders.max_by_key(|border| (smaller_side(border), Reverse(border.len())))?;
    (smaller_side(&best) >= SMALLER_SIDE).then_some(best)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fastrand::Rng;
    use stator_model::Access;

    use super::*;
    use crate::Meter;

    fn location(hash: u64, sort: u64) -> Bytes {
        [hash.to_be_bytes(), sort.to_be_bytes()].concat().into()
    }

    /// After windows of five seconds with so many writes a second.
    fn after(rates: &[u64], mut next: impl FnMut() -> Option<Bytes>) -> Heat {
        let (meter, mut heat) = (Meter::default(), Heat::default());
        for rate in rates {
            for location in (0..5 * rate).map(|_| next()) {
                meter.count(Access::Write, 2, || location);
            }
            heat.push(meter.close(Duration::from_secs(5)));
            assert_eq!(meter.load().write, *rate);
        }
        heat
    }

    #[test]
    fn a_hot_range_is_halved_by_its_load_after_three_hot_windows_in_a_row() {
        for mut random in (0..20).map(Rng::with_seed) {
            let mut border = |rates: &[u64]| {
                after(rates, || Some(location(random.u64(..1_000), 0)))
                    .border(&KeyRange::ALL, false)
            };
            let found = border(&[900; 3]).unwrap();
            assert!(location(400, 0) < found && found < location(600, 0) && found.len() == 8);
            assert_eq!(border(&[900, 900, 700, 900, 900]), None);
        }
    }

    #[test]
    fn a_hot_item_is_cut_off_on_both_sides_and_then_left_alone() {
        let (hot, mut turn) = (location(500, 7), 0);
        // Three of four requests, in turns.
        let heat = after(&[2_000; 3], || {
            turn += 1;
            Some(if turn % 4 == 0 { location(turn % 1_000, 0) } else { hot.clone() })
        });
        for keeps_collections in [false, true] {
            let cut = |range: &KeyRange| range.cut(&heat.border(range, keeps_collections)?);
            let (left, _) = cut(&KeyRange::ALL).unwrap();
            let (_, alone) = cut(&left).unwrap();
            assert!(alone.holds(&hot) && cut(&alone).is_none());
            assert!(
                [6, 8].iter().all(|sort| alone.holds(&location(500, *sort)) == keeps_collections)
            );
            assert!(!alone.holds(&location(499, 7)) && !alone.holds(&location(501, 7)));
        }
    }

    #[test]
    fn an_ascending_key_and_scans_split_nothing() {
        let mut sort = 0..;
        let ascending = after(&[5_000; 9], || Some(location(500, sort.next()?)));
        assert_eq!(ascending.border(&KeyRange::ALL, false), None);
        assert_eq!(after(&[5_000; 3], || None).border(&KeyRange::ALL, false), None);
    }
}
