//! The gaps of one keyspace, in the order of their keys. Each put and each read of a range searches them.

use std::cmp::{Ordering, Reverse};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::span::{Direction, Span};

/// Of so many watched or trusted gaps in one keyspace, the cheaper half is forgotten.
pub(super) const MOST_GAPS: usize = 1_024;

#[derive(Debug)]
pub(super) struct Gap {
    pub(super) span: Span,
    /// The time that it takes to cross, about.
    pub(super) cost: Duration,
    /// How many gaps had been watched before it was noted.
    pub(super) number: u64,
}

impl Gap {
    /// The part that a read comes to before a cut. Which side has the cost is not known, so each gets half.
    pub(super) fn side(&self, cut: &Span, direction: Direction) -> Option<Self> {
        let span = self.span.before(cut, direction);
        (!span.is_empty()).then(|| Self { span, cost: self.cost / 2, number: self.number })
    }
}

/// A gap with the [prefixes](prefix) of its ends. They decide most comparisons, so a search follows no pointers.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    start: u128,
    end: u128,
    pub(super) gap: Arc<Gap>,
}

impl Entry {
    fn new(gap: Gap) -> Self {
        Self { start: prefix(&gap.span.start), end: prefix(&gap.span.end), gap: Arc::new(gap) }
    }

    fn cmp_start(&self, key: &[u8]) -> Ordering {
        self.start.cmp(&prefix(key)).then_with(|| self.gap.span.start.as_slice().cmp(key))
    }

    fn cmp_end(&self, key: &[u8]) -> Ordering {
        self.end.cmp(&prefix(key)).then_with(|| self.gap.span.end.as_slice().cmp(key))
    }
}

/// The first 16 bytes of a key, filled up with zeros. Keys whose prefixes differ are in the order of those.
fn prefix(key: &[u8]) -> u128 {
    let filled = || std::array::from_fn(|at| key.get(at).copied().unwrap_or(0));
    u128::from_be_bytes(key.first_chunk().copied().unwrap_or_else(filled))
}

/// They do not overlap. A copy is cheap.
#[derive(Clone, Debug, Default)]
pub(super) struct SortedGaps(Arc<Vec<Entry>>);

impl SortedGaps {
    pub(super) fn places(&self, span: &Span) -> Range<usize> {
        let first = self.0.partition_point(|entry| entry.cmp_end(&span.start).is_le());
        first..self.0.partition_point(|entry| entry.cmp_start(&span.end).is_lt()).max(first)
    }

    /// As `places`, and with the gaps that end where the span begins, or begin where it ends.
    pub(super) fn places_touching(&self, span: &Span) -> Range<usize> {
        let first = self.0.partition_point(|entry| entry.cmp_end(&span.start).is_lt());
        first..self.0.partition_point(|entry| entry.cmp_start(&span.end).is_le())
    }

    pub(super) fn at(&self, places: Range<usize>) -> &[Entry] {
        self.0.get(places).unwrap_or_default()
    }

    pub(super) fn overlapping(&self, span: &Span) -> &[Entry] {
        self.at(self.places(span))
    }

    pub(super) fn contains(&self, key: &[u8]) -> bool {
        let first = self.0.partition_point(|entry| entry.cmp_end(key).is_le());
        self.0.get(first).is_some_and(|entry| entry.cmp_start(key).is_le())
    }

    /// Sides that are too cheap are dropped, so that a gap which is filled again soon goes.
    pub(super) fn cut(&mut self, span: &Span, least_cost: Duration) {
        let sides = |Entry { gap, .. }: &Entry| {
            [Direction::Forward, Direction::Backward].map(|direction| gap.side(span, direction))
        };
        let left = self.overlapping(span).iter().flat_map(sides).flatten();
        let left = left.filter(|gap| gap.cost >= least_cost).collect();
        self.replace(self.places(span), left);
    }

    /// Adds a gap, and joins it with those that it overlaps or touches.
    pub(super) fn add(&mut self, mut new: Gap) {
        let places = self.places_touching(&new.span);
        for Entry { gap, .. } in self.at(places.clone()) {
            new.span.start = new.span.start.min(gap.span.start.clone());
            new.span.end = new.span.end.max(gap.span.end.clone());
            new.cost += gap.cost;
        }
        self.replace(places, vec![new]);
    }

    pub(super) fn replace(&mut self, places: Range<usize>, new: Vec<Gap>) {
        let entries = Arc::make_mut(&mut self.0);
        entries.splice(places, new.into_iter().map(Entry::new));
        if entries.len() > MOST_GAPS {
            entries.sort_by_key(|entry| Reverse(entry.gap.cost));
            entries.truncate(MOST_GAPS / 2);
            entries.sort_by(|one, other| one.cmp_start(&other.gap.span.start));
            // Merges may have removed what made a gap slow, so costs fade.
            let faded = |gap: &Gap| Gap { span: gap.span.clone(), cost: gap.cost / 2, ..*gap };
            entries.iter_mut().for_each(|entry| entry.gap = Arc::new(faded(&entry.gap)));
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_ends_of_an_entry_compare_like_their_keys(
            shared in vec(0..2u8, 0..20),
            rests in [vec(0..2u8, 0..4), vec(0..2u8, 0..4), vec(0..2u8, 0..4)],
        ) {
            let [start, end, key] = rests.map(|rest| [shared.clone(), rest].concat());
            let expected = [start.cmp(&key), end.cmp(&key)];
            let entry = Entry::new(Gap { span: Span { start, end }, cost: Duration::ZERO, number: 0 });
            prop_assert_eq!([entry.cmp_start(&key), entry.cmp_end(&key)], expected);
        }
    }
}
