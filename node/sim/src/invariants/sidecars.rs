//! **No answer of a sidecar is older than its bound, and no write is done twice.** Each item is a counter, to which each write adds one.
//!
//! - An answer has every write of its own pod that was acknowledged before it was asked for.
//! - It has every write that was acknowledged longer before than its source allows: not at all for a consistent read, [`OLDEST`] for a node's
//!   answer, a second more for one that is shared or expires, and the greatest age for any other.
//! - Once all messages have arrived, an answer that a leader watches has every write.
//! - A counter is never above the writes that were acknowledged, or of which that is not known.
//!
//! Reference: docs/guides/sidecar.md.

use std::collections::BTreeMap;

use stator_sidecar::{Served, Source};

use super::staleness::OLDEST;
use crate::violation::{Verdict, ensure};

/// The name of these checks.
pub const NAME: &str = "sidecars";
/// How long an answer is cached that no leader watches.
const UNWATCHED: u64 = 1_000;

/// A partition key and a sort key.
pub type Item = (u64, u64);

/// What a run came to.
#[derive(Clone, Copy, Debug, Default)]
pub struct Figures {
    /// Answers that were checked.
    pub answers: u64,
    /// Those of the cache that a leader watched.
    pub watched: u64,
    /// Those of the cache that none watched.
    pub expiring: u64,
    /// Those of another read's request.
    pub shared: u64,
    /// Those of the cache that needed to be renewed.
    pub stale: u64,
    /// Writes that were acknowledged.
    pub acknowledged: u64,
    /// Writes that may have been done.
    pub unknown: u64,
    /// Changes that leaders reported.
    pub invalidations: u64,
    /// Reads that were sent twice at the same time.
    pub hedged: u64,
    /// Splits that nodes applied.
    pub splits: u64,
}

/// A read, when it is asked for.
#[derive(Debug)]
pub struct Asked {
    time: u64,
    /// Its items, each with the least that own writes have made of it.
    own: Vec<(Item, u64)>,
    kind: Kind,
}

/// What a read may lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Nothing.
    Consistent,
    /// What its source allows.
    Eventual,
    /// Likewise, and some of its items may come from the cache whatever its source is.
    Batch,
    /// Nothing if it is watched: all messages have arrived.
    Settled,
}

/// What is known of the counters.
#[derive(Debug, Default)]
pub struct Model {
    max_age: u64,
    /// When each was known to have reached what, which both rise.
    reached: BTreeMap<Item, Vec<(u64, u64)>>,
    /// Writes that were begun, and are not known to have failed.
    possible: BTreeMap<Item, u64>,
    /// The least that the writes of each pod have made of each.
    own: BTreeMap<(usize, Item), u64>,
    /// What it has checked.
    pub figures: Figures,
}

impl Figures {
    /// With those of another run.
    pub const fn add(&mut self, other: Self) {
        self.answers += other.answers;
        self.watched += other.watched;
        self.expiring += other.expiring;
        self.shared += other.shared;
        self.stale += other.stale;
        self.acknowledged += other.acknowledged;
        self.unknown += other.unknown;
        self.invalidations += other.invalidations;
        self.hedged += other.hedged;
        self.splits += other.splits;
    }
}

impl Model {
    /// For sidecars with this greatest age.
    pub fn new(max_age: u64) -> Self {
        Self { max_age, ..Self::default() }
    }

    /// A write begins. Returns the least that it makes of the counter.
    pub fn begin_write(&mut self, item: Item) -> u64 {
        *self.possible.entry(item).or_default() += 1;
        self.least(item) + 1
    }

    /// It was surely not done.
    pub fn refused(&mut self, item: Item) {
        *self.possible.entry(item).or_default() -= 1;
    }

    /// It was acknowledged, and the counter is at least so high.
    pub fn acknowledged(&mut self, (pod, item): (usize, Item), least: u64, time: u64) {
        let own = self.own.entry((pod, item)).or_default();
        *own = least.max(*own);
        if least > self.least(item) {
            self.reached.entry(item).or_default().push((time, least));
        }
    }

    /// A pod has a new sidecar, which knows nothing of earlier writes.
    pub fn restarted(&mut self, pod: usize) {
        self.own.retain(|(of, _), _| *of != pod);
    }

    /// A read of these items begins.
    pub fn begin_read(&self, pod: usize, items: &[Item], kind: Kind, time: u64) -> Asked {
        let own = |item: &Item| (*item, self.own.get(&(pod, *item)).copied().unwrap_or_default());
        Asked { time, own: items.iter().map(own).collect(), kind }
    }

    /// It has found these counters; an item that is missing has none.
    ///
    /// # Errors
    /// If one is too low, or too high.
    pub fn read(
        &mut self,
        asked: &Asked,
        served: &Served,
        found: &BTreeMap<Item, u64>,
        time: u64,
    ) -> Verdict {
        let is_watched = served.answer.hints.keep.is_some_and(|keep| keep.watched.is_some());
        self.count(served.source, is_watched);
        let (at, bound) = match (served.source, asked.kind) {
            (_, Kind::Consistent) => (asked.time, 0),
            (Source::Hit(_), Kind::Settled) if is_watched => (asked.time, 0),
            (Source::Hit(_), _) if is_watched => (asked.time, self.max_age),
            (Source::Stale(_), Kind::Eventual | Kind::Settled) => (time, self.max_age),
            (Source::Stale(_) | Source::Doubtful(_), _) => (asked.time, self.max_age),
            (Source::Hit(_) | Source::Shared, _) | (_, Kind::Batch) => {
                (asked.time, UNWATCHED + OLDEST)
            }
            (Source::Miss | Source::Passed, _) => (asked.time, OLDEST),
        };
        asked.own.iter().try_for_each(|(item, own)| {
            let (value, source) = (found.get(item).copied().unwrap_or_default(), served.source);
            let seen = || {
                format!("a read of {} ms has found {value} in {item:?} ({source:?})", asked.time)
            };
            ensure(value >= *own, NAME, || format!("{}, and its pod had made it {own}", seen()))?;
            let possible = self.possible.get(item).copied().unwrap_or_default();
            ensure(value <= possible, NAME, || {
                format!("{}, after {possible} writes at most", seen())
            })?;
            let mut all = self.reached.get(item).into_iter().flatten();
            let passed = all.find(|(_, least)| *least > value);
            passed.map_or(Ok(()), |(since, least)| {
                ensure(at <= since + bound, NAME, || {
                    format!("{}, which was {least} since {since} ms", seen())
                })
            })
        })
    }

    fn least(&self, item: Item) -> u64 {
        self.reached.get(&item).and_then(|all| all.last()).map_or(0, |(_, least)| *least)
    }

    const fn count(&mut self, source: Source, is_watched: bool) {
        self.figures.answers += 1;
        match source {
            Source::Hit(_) if is_watched => self.figures.watched += 1,
            Source::Hit(_) => self.figures.expiring += 1,
            Source::Shared => self.figures.shared += 1,
            Source::Doubtful(_) | Source::Stale(_) => self.figures.stale += 1,
            Source::Miss | Source::Passed => {}
        }
    }
}
