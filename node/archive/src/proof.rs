//! Compares a new copy of a range with the bases before it and the changes since (ADR 55). The copy is a base that is not finished
//! yet, or a [`Sample`] of the live items.
//!
//! Three sequences in the order of locations are merged, in memory that does not grow with the table: the older base, the changes,
//! and the copy. [`History`] judges each item.

mod history;
mod sample;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{ArchivedTable, Difference, KeyRange, Location, Timestamp, Until, planted};

use self::history::{History, Reading, compact, fingerprint};
pub use self::sample::Sample;
use crate::archive::AT_ONCE;
use crate::base::{Base, BaseItems};
use crate::log::FoundSection;
use crate::object::{Extent, Object};
use crate::plan::{Piece, Prefer, Survey};
use crate::record::Record;
use crate::sort::{Joined, Sorted, Sorter};
use crate::{Archive, Error, names};

/// What a proof has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Comparison {
    /// Whether an older base and an unbroken log were there for all of the range.
    pub is_whole: bool,
    /// How many items differ.
    pub differing: u64,
    /// The first of them.
    pub first: Vec<Location>,
    /// No item of the range has a hash below the first or above the second.
    pub hashes: (u64, u64),
    /// When the copy began to be read. Earlier instants are restored from the older base.
    pub at: Timestamp,
}

/// A proof that is under way.
pub struct Proof<'a> {
    archive: &'a Archive,
    table: &'a ArchivedTable,
    /// When the copy was read, and what is left to compare of it.
    extent: Extent,
    copy: NewCopy,
    phase: Phase,
    /// Those after the one of this phase.
    pieces: std::vec::IntoIter<Piece>,
    found: Comparison,
}

pub(crate) enum NewCopy {
    Base(Arc<Base>, BaseItems),
    Sample(Sorted),
}

#[derive(Default)]
enum Phase {
    #[default]
    Planning,
    Sorting(Box<Sorting>),
    Comparing(Box<Merge>),
    Done,
}

/// A piece whose changes are being sorted.
struct Sorting {
    piece: Piece,
    /// Those that are not read yet.
    frames: VecDeque<(Arc<Object>, usize)>,
    sorter: Sorter,
}

/// A piece that is being compared.
struct Merge {
    piece: Piece,
    older: BaseItems,
    changes: Sorted,
    /// An item may have more changes than one step takes.
    open: Option<(Bytes, History)>,
}

impl<'a> Proof<'a> {
    pub(crate) fn new(
        archive: &'a Archive,
        table: &'a ArchivedTable,
        extent: Extent,
        copy: NewCopy,
    ) -> Self {
        let (hashes, at) = (names::hashes(&extent.range), extent.after);
        let found = Comparison { is_whole: true, differing: 0, first: Vec::new(), hashes, at };
        let (phase, pieces) = Default::default();
        Self { archive, table, extent, copy, phase, pieces, found }
    }

    /// What it has found so far.
    pub fn finish(self) -> Comparison {
        self.found
    }

    /// Reads a few frames, and returns the bytes of their records; `None` once it is done.
    ///
    /// # Errors
    /// If the store or a temporary file fails, or an object cannot be read. The next step plans the rest anew, without older
    /// objects that were found damaged. Only a sample cannot go on after [`Error::Scratch`].
    pub async fn step(&mut self) -> Result<Option<usize>, Error> {
        let (phase, bytes) = match std::mem::take(&mut self.phase) {
            Phase::Planning => (self.plan().await?, 0),
            Phase::Sorting(sorting) => self.sort(*sorting).await?,
            Phase::Comparing(merge) => self.compare(merge).await?,
            Phase::Done => (Phase::Done, 0),
        };
        self.phase = phase;
        Ok((!matches!(self.phase, Phase::Done)).then_some(bytes))
    }

    /// Whether this error is about the base that is being proved, and not about older objects.
    pub fn spoils_copy(&self, error: &Error) -> bool {
        match &self.copy {
            NewCopy::Base(base, _) => {
                error.unreadable().is_some_and(|it| it.starts_with(&base.folder))
            }
            NewCopy::Sample(_) => matches!(error, Error::Scratch(_)),
        }
    }

    async fn plan(&mut self) -> Result<Phase, Error> {
        let Extent { range, after, until } = self.extent.clone();
        let mut survey = Survey::new(self.archive, self.table, range).await?;
        // An earlier leader may have finished one meanwhile.
        survey.bases.retain(|base| base.extent.until <= after);
        let (pieces, is_all) = survey.pieces(Until::At(until), Prefer::Nearest).await?;
        self.found.is_whole &= is_all;
        self.pieces = pieces.into_iter();
        Ok(self.next_piece())
    }

    fn next_piece(&mut self) -> Phase {
        let Some(piece) = self.pieces.next() else { return Phase::Done };
        let frames = piece.sections.iter().flat_map(FoundSection::frames).collect();
        let sorter = Sorter::new(self.archive, Joined::Repeats);
        Phase::Sorting(Sorting { piece, frames, sorter }.into())
    }

    async fn sort(&mut self, sorting: Sorting) -> Result<(Phase, usize), Error> {
        let Sorting { piece, mut frames, mut sorter } = sorting;
        if frames.is_empty() {
            if let NewCopy::Base(base, items) = &mut self.copy {
                *items = BaseItems::new(base, &piece.range);
            }
            let older = BaseItems::new(&piece.base, &piece.range);
            let merge = Merge { piece, older, changes: sorter.finish()?, open: None };
            return Ok((Phase::Comparing(merge.into()), 0));
        }
        let some: Vec<_> = frames.drain(..AT_ONCE.min(frames.len())).collect();
        let ((after, until), mut bytes) = (piece.between, 0);
        for change in self.archive.read(&some).await? {
            bytes += change.payload();
            let at = Timestamp::from_bits(change.at);
            if after < at && at <= until && piece.range.holds(&change.location) {
                sorter.push(compact(change))?;
            }
        }
        Ok((Phase::Sorting(Sorting { piece, frames, sorter }.into()), bytes))
    }

    async fn compare(&mut self, mut merge: Box<Merge>) -> Result<(Phase, usize), Error> {
        let (mut bytes, mut records) = (0, 0);
        while bytes + records * size_of::<Record>() < self.archive.sizes.frame {
            records += 1;
            let Some((location, mut history)) = merge.open.take() else {
                match self.open_item(&mut merge).await? {
                    Some(read) => bytes += read,
                    None => return Ok((self.next_piece(), bytes)),
                }
                continue;
            };
            if merge.changes.peek() == Some(&location) {
                merge.changes.next()?.iter().for_each(|change| history.add(change));
                merge.open = Some((location, history));
            } else {
                self.judge(Location::from_bytes(location), history);
            }
        }
        Ok((Phase::Comparing(merge), bytes))
    }

    /// Begins the history of the next item. Returns the bytes that it has in the bucket; `None` at the end of the piece.
    async fn open_item(&mut self, merge: &mut Merge) -> Result<Option<usize>, Error> {
        let range = &merge.piece.range;
        // IMPORTANT: all that the store can fail comes before anything is taken.
        let in_older = merge.older.peek(self.archive).await?;
        let in_copy = self.copy.peek(self.archive, range).await?;
        let next = [in_older, in_copy, merge.changes.peek().cloned()].into_iter().flatten().min();
        let Some(location) = next else { return Ok(None) };
        let older = merge.older.take(&location);
        let mut bytes = older.as_ref().map_or(0, Record::payload);
        let copy = match &mut self.copy {
            NewCopy::Base(_, items) => {
                items.take(&location).inspect(|it| bytes += it.payload()).map(compact)
            }
            NewCopy::Sample(items) if items.peek() == Some(&location) => items.next()?,
            NewCopy::Sample(_) => None,
        };
        let (older, copy) = (older.map(compact), copy.and_then(|it| fingerprint(it.new.as_ref())));
        let older = older.and_then(|it| fingerprint(it.new.as_ref()));
        let Extent { after, until, .. } = self.extent;
        let until = if planted!(ProofIgnoresLaterWrites) { after } else { until };
        let base = &merge.piece.base.extent;
        let readings =
            [Reading::new(older, base.after, base.until), Reading::new(copy, after, until)];
        merge.open = Some((location, History::new(readings)));
        Ok(Some(bytes))
    }

    fn judge(&mut self, location: Location, mut history: History) {
        self.extent.range.start = location.successor();
        if !history.is_consistent() {
            self.found.differing += 1;
            self.found
                .first
                .extend((self.found.first.len() < Difference::KEYS).then_some(location));
        }
    }
}

impl NewCopy {
    /// The location of its next item in a range. Those before the range have nothing to be compared with.
    async fn peek(&mut self, archive: &Archive, range: &KeyRange) -> Result<Option<Bytes>, Error> {
        match self {
            Self::Base(_, items) => items.peek(archive).await,
            Self::Sample(items) => {
                while items.peek().is_some_and(|location| *location < range.start) {
                    items.next()?;
                }
                Ok(items.peek().filter(|location| range.holds(location)).cloned())
            }
        }
    }
}
