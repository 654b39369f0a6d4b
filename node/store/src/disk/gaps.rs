//! Ranges that hold no key but are slow to cross, for they hold deletions or old versions. Reads jump over them (ADR 51).
//!
//! fjall can neither count nor bound what it skips, so a [read](reader) times its steps. A put may lie between the view of a read and its
//! note. Hence a gap is first only *watched*: from then on each put cuts it. It is *trusted* once a later view has found it empty and slow,
//! too. Each view has the trusted gaps of its own moment. Nothing is stored.
//!
//! The key behind a gap is looked up, which reads none of its old versions. If a range begins with such a key, its gap has no width.

pub(super) mod reader;
mod sorted;
pub(super) mod span;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use self::sorted::{Gap, SortedGaps};
use self::span::{Direction, Span};
use super::planted::Defect;
use crate::KEYSPACES;

type ByKeyspace = [SortedGaps; KEYSPACES as usize];

/// The gaps as one view has them.
#[derive(Clone, Debug, Default)]
pub(super) struct Known {
    trusted: Arc<ByKeyspace>,
    /// How many had been watched by then.
    watches: u64,
}

impl Known {
    /// The first trusted gap that a read of this span meets.
    fn first_gap(&self, keyspace: u8, span: &Span, direction: Direction) -> Option<&Span> {
        let gaps = self.trusted.get(usize::from(keyspace))?.overlapping(span);
        let first = if direction == Direction::Forward { gaps.first() } else { gaps.last() };
        first.map(|entry| &entry.gap.span)
    }

    /// Whether a read of this span begins right behind a trusted gap.
    fn is_behind_gap(&self, keyspace: u8, span: &Span, direction: Direction) -> bool {
        let Some(gaps) = self.trusted.get(usize::from(keyspace)) else { return false };
        let touching = gaps.at(gaps.places_touching(span));
        match direction {
            Direction::Forward => touching.first().is_some_and(|it| it.gap.span.end == span.start),
            Direction::Backward => touching.last().is_some_and(|it| it.gap.span.start == span.end),
        }
    }
}

#[derive(Debug, Default)]
struct State {
    known: Known,
    watched: ByKeyspace,
}

impl State {
    fn trusted(&mut self, keyspace: u8) -> Option<&mut SortedGaps> {
        Arc::make_mut(&mut self.known.trusted).get_mut(usize::from(keyspace))
    }

    fn cut(&mut self, keyspace: u8, span: &Span, least_cost: Duration) {
        self.trusted(keyspace).into_iter().for_each(|gaps| gaps.cut(span, least_cost));
        let watched = self.watched.get_mut(usize::from(keyspace));
        watched.into_iter().for_each(|gaps| gaps.cut(span, least_cost));
    }
}

/// See the module.
#[derive(Debug)]
pub(super) struct Gaps {
    state: Mutex<State>,
    slow_step: Duration,
}

impl Gaps {
    pub(super) fn new(slow_step: Duration) -> Self {
        Self { state: Mutex::default(), slow_step }
    }

    /// IMPORTANT: behind the gate, with the snapshot of the view.
    pub(super) fn known(&self) -> Known {
        self.lock().known.clone()
    }

    /// These keys were put. IMPORTANT: behind the gate, after their commit.
    pub(super) fn put<'a>(&self, keys: impl Iterator<Item = (u8, &'a [u8])>) {
        let mut state = self.lock();
        for (keyspace, key) in keys {
            let has_key = |gaps: &ByKeyspace| {
                gaps.get(usize::from(keyspace)).is_some_and(|it| it.contains(key))
            };
            let is_in_gap = has_key(&state.known.trusted) || has_key(&state.watched);
            if is_in_gap && !Defect::PutKeepsGap.is_armed() {
                state.cut(keyspace, &Span::of_key(key), self.slow_step / 4);
            }
        }
    }

    /// Keys may have appeared in this span without a put.
    pub(super) fn forget(&self, keyspace: u8, span: &Span) {
        self.lock().cut(keyspace, span, self.slow_step / 4);
    }

    /// A view has found no key in this span, and that took so long. What was watched of it is trusted, and the rest is watched.
    fn note(&self, view: &Known, keyspace: u8, span: Span, cost: Duration) {
        let mut state = self.lock();
        let number = state.known.watches;
        let Some(watched) = state.watched.get_mut(usize::from(keyspace)) else { return };
        let places =
            if span.is_empty() { watched.places_touching(&span) } else { watched.places(&span) };
        let overlapping = watched.at(places.clone());
        let confirmed: Vec<_> = if Defect::GapTrustedAtOnce.is_armed() {
            vec![span.clone()]
        } else if overlapping.iter().all(|it| it.gap.number < view.watches) {
            overlapping.iter().map(|it| it.gap.span.intersection(&span)).collect()
        } else {
            // The watch stays as it is: among many readers, none would ever be later than the last one.
            return;
        };
        // What older watches have outside the span waits for another read.
        let before = overlapping.first().and_then(|it| it.gap.side(&span, Direction::Forward));
        let after = overlapping.last().and_then(|it| it.gap.side(&span, Direction::Backward));
        // Not joined with a neighbour, which would then be as new as this one.
        let watch = (!confirmed.contains(&span)).then_some(Gap { span, cost, number });
        let new_watches = u64::from(watch.is_some());
        watched.replace(places, [before, watch, after].into_iter().flatten().collect());
        state.known.watches += new_watches;
        for span in confirmed {
            let Some(trusted) = state.trusted(keyspace) else { return };
            trusted.add(Gap { span, cost, number });
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests;
