//! Reads a span of a snapshot. It jumps over the gaps that its view knows, and notes those that it finds.

use std::time::Duration;

use fjall::{AbstractTree as _, Guard, Keyspace, KvPair, Readable as _, Snapshot};

use super::span::{Direction, Span};
use super::{Gaps, Known};
use crate::disk::now;

/// A seek takes time for each run, also where nothing is dead. So many runs may take as long as a slow step.
const RUNS_OF_SLOW_STEP: u32 = 5;
/// The runs below level 0, as a rule.
const LOWER_RUNS: u32 = 3;

/// What a read goes by.
#[derive(Clone, Copy)]
pub(in crate::disk) struct Source<'a> {
    pub(in crate::disk) snapshot: &'a Snapshot,
    pub(in crate::disk) known: &'a Known,
    pub(in crate::disk) gaps: &'a Gaps,
    pub(in crate::disk) id: u8,
    pub(in crate::disk) keyspace: &'a Keyspace,
}

/// See the module.
pub(in crate::disk) struct Reader<'a> {
    source: Source<'a>,
    /// What lies between the last keys that were returned at either end.
    unread: Span,
    open: Option<Stretch>,
    /// Whether the step under way has done more than to go on in its stretch.
    has_sought: bool,
}

/// The part of the unread span up to the next gap.
struct Stretch {
    direction: Direction,
    pairs: fjall::Iter,
    /// The span from that gap on; `None` if there is no gap.
    beyond: Option<Span>,
}

impl Stretch {
    fn next(&mut self) -> fjall::Result<Option<KvPair>> {
        let pair = match self.direction {
            Direction::Forward => self.pairs.next(),
            Direction::Backward => self.pairs.next_back(),
        };
        pair.map(Guard::into_inner).transpose()
    }
}

impl<'a> Reader<'a> {
    pub(in crate::disk) const fn new(source: Source<'a>, span: Span) -> Self {
        Self { source, unread: span, open: None, has_sought: false }
    }

    fn step(&mut self, direction: Direction) -> Option<fjall::Result<KvPair>> {
        if self.unread.is_empty() {
            return None;
        }
        self.has_sought = false;
        let began = now();
        let found = self.find(direction);
        let took = now() - began;
        if let Ok(found) = &found
            && self.is_slow(took)
        {
            self.note(found.as_ref().map(|(key, _)| &**key), direction, took);
        }
        match &found {
            Ok(Some((key, _))) => self.unread.pass(key, direction),
            Ok(None) | Err(_) => self.unread.clear(),
        }
        found.transpose()
    }

    fn find(&mut self, direction: Direction) -> fjall::Result<Option<KvPair>> {
        let mut rest = match self.open.as_mut().filter(|open| open.direction == direction) {
            Some(open) => match open.next()? {
                Some(pair) => return Ok(Some(pair)),
                None => open.beyond.take(),
            },
            None => Some(self.unread.clone()),
        };
        self.open = None;
        while let Some(mut span) = rest.filter(|span| !span.is_empty()) {
            self.has_sought = true;
            let Source { snapshot, known, id, keyspace, .. } = self.source;
            if known.is_behind_gap(id, &span, direction)
                && let Some(pair) = self.get_first(&mut span, direction)?
            {
                return Ok(Some(pair));
            }
            if span.is_empty() {
                break;
            }
            let (stretch, beyond) = match known.first_gap(id, &span, direction) {
                None => (span, None),
                Some(gap) => {
                    let stretch = span.before(gap, direction);
                    if stretch.is_empty() {
                        rest = Some(span.after(gap, direction));
                        continue;
                    }
                    let beyond = span.after(&stretch, direction);
                    (stretch, Some(beyond))
                }
            };
            let pairs = snapshot.range(keyspace, stretch.start..stretch.end);
            let mut open = Stretch { direction, pairs, beyond };
            if let Some(pair) = open.next()? {
                self.open = Some(open);
                return Ok(Some(pair));
            }
            rest = open.beyond;
        }
        Ok(None)
    }

    /// Takes the first key off a span that follows a gap. What was slow may be the old versions of that key, and a get reads none of them.
    fn get_first(&self, span: &mut Span, direction: Direction) -> fjall::Result<Option<KvPair>> {
        let Some(key) = span.first_key(direction).map(fjall::Slice::from) else { return Ok(None) };
        span.pass(&key, direction);
        let value = self.source.snapshot.get(self.source.keyspace, &key)?;
        Ok(value.map(|value| (key, value)))
    }

    fn is_slow(&self, took: Duration) -> bool {
        let slow = self.source.gaps.slow_step;
        let seek = || {
            let level0 = u32::try_from(self.source.keyspace.tree.l0_run_count()).unwrap_or(0);
            slow * (level0 + LOWER_RUNS) / RUNS_OF_SLOW_STEP
        };
        took >= slow && (!self.has_sought || took >= slow + seek())
    }

    /// Notes that nothing lies before the key that was found, or nothing at all.
    fn note(&self, found: Option<&[u8]>, direction: Direction, took: Duration) {
        let before = |key| self.unread.before(&Span::of_key(key), direction);
        let empty = found.map_or_else(|| self.unread.clone(), before);
        self.source.gaps.note(self.source.known, self.source.id, empty, took);
    }
}

impl Iterator for Reader<'_> {
    type Item = fjall::Result<KvPair>;

    fn next(&mut self) -> Option<Self::Item> {
        self.step(Direction::Forward)
    }
}

impl DoubleEndedIterator for Reader<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.step(Direction::Backward)
    }
}
