//! Which bases and which sections of the log make a range at an instant.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::join_all;
use stator_model::{ArchivedTable, KeyRange, Timestamp, Until, planted};

use crate::archive::AT_ONCE;
use crate::base::Base;
use crate::cover::{self, END};
use crate::log::{FoundSection, Log};
use crate::{Archive, Error, Span, names};

/// All that is needed for a range at an instant.
pub struct Plan {
    /// In the order of their ranges, which cover the range once.
    pub(crate) pieces: Vec<Piece>,
}

impl Plan {
    /// All of the range has the changes up to this timestamp. At the end of the archive parts of it may have later ones, too.
    pub fn common_until(&self) -> Timestamp {
        self.pieces.iter().map(|piece| piece.until).min().unwrap_or_default()
    }
}

/// A range that is made of one base.
pub(crate) struct Piece {
    pub(crate) range: KeyRange,
    pub(crate) base: Arc<Base>,
    /// The instant.
    pub(crate) until: Timestamp,
    /// These sections have all changes of the range after the first timestamp and up to the second. Base and instant lie between them.
    pub(crate) between: (Timestamp, Timestamp),
    pub(crate) sections: Vec<FoundSection>,
}

/// Which base is tried first.
#[derive(Clone, Copy)]
pub(crate) enum Prefer {
    /// The one that needs the least log.
    Nearest,
    /// One after the instant, which needs no log from before.
    Later,
}

/// What a table's archive has of a range.
pub(crate) struct Survey<'a> {
    archive: &'a Archive,
    range: KeyRange,
    pub(crate) bases: Vec<Arc<Base>>,
    pub(crate) log: Log,
    /// By the names of the bases whose parts were looked for: whether all are there.
    is_whole: BTreeMap<String, bool>,
    /// Bases and parts that are damaged or missing.
    unreadable: Vec<Error>,
}

impl Archive {
    /// Finds what is needed for a range of a table at an instant. Reads no items.
    ///
    /// # Errors
    /// [`Error::Unrestorable`], which says what can be restored, if the archive does not have it. That includes its end, if there is a
    /// gap before that.
    pub async fn plan(
        &self,
        table: &ArchivedTable,
        range: &KeyRange,
        until: Until,
    ) -> Result<Plan, Error> {
        match Survey::new(self, table, range.clone()).await?.plan(until).await? {
            Some(plan) => Ok(plan),
            None => Err(self.unrestorable(table).await),
        }
    }

    /// The error for an instant that a table's archive does not have.
    pub(crate) async fn unrestorable(&self, table: &ArchivedTable) -> Error {
        let found = self.spans(table).await;
        self.forgive(table);
        found.map_or_else(
            |error| error,
            |(spans, unreadable)| Error::Unrestorable { spans, unreadable },
        )
    }

    /// The instants at which all of a table can be restored, and the objects that are known to be damaged or missing.
    ///
    /// # Errors
    /// If the store fails, or a key is missing.
    pub async fn spans(&self, table: &ArchivedTable) -> Result<(Vec<Span>, Vec<Error>), Error> {
        let mut survey = Survey::new(self, table, KeyRange::ALL).await?;
        Ok((survey.spans().await?, survey.unreadable()))
    }
}

impl<'a> Survey<'a> {
    pub(crate) async fn new(
        archive: &'a Archive,
        table: &ArchivedTable,
        range: KeyRange,
    ) -> Result<Self, Error> {
        // IMPORTANT: bases first. The log that one needs was stored before it.
        let mut listed = archive.list(&names::bases(table)).await?;
        listed.retain(|it| names::base_may_have(&it.name, &range));
        // Of two that are equally good, the one that was stored later.
        listed.sort_by_key(|it| std::cmp::Reverse(it.stored));
        let log = Log::new(archive.packs(table).await?, range.clone());
        let (mut bases, mut unreadable) = (Vec::new(), Vec::new());
        for some in listed.chunks(AT_ONCE) {
            let mut opened = Vec::new();
            for listed in some {
                opened.push(archive.open_base(table, &listed.name));
            }
            for base in join_all(opened).await {
                match base {
                    Ok(base) => bases.push(Arc::new(base)),
                    Err(error) if error.unreadable().is_some() => unreadable.push(error),
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(Self { archive, range, bases, log, is_whole: BTreeMap::new(), unreadable })
    }

    /// What the range needs at an instant; `None` if the archive does not have all of that.
    pub(crate) async fn plan(&mut self, until: Until) -> Result<Option<Plan>, Error> {
        let (pieces, is_all) = self.pieces(until, Prefer::Nearest).await?;
        let is_last = until != Until::End || pieces.iter().all(|piece| self.ends_with(piece));
        Ok((is_all && is_last).then_some(Plan { pieces }))
    }

    /// The instants at which all keys can be restored.
    pub(crate) async fn spans(&mut self) -> Result<Vec<Span>, Error> {
        self.log.read(self.archive, Timestamp::ZERO, END).await?;
        let mut bases = Vec::new();
        for base in self.bases.clone() {
            if self.has_all_parts(&base).await? {
                bases.push(base);
            }
        }
        let bases: Vec<_> = bases.iter().map(|base| &base.extent).collect();
        Ok(cover::spans(&bases, &self.log.within(&KeyRange::ALL).1))
    }

    /// The objects that were found damaged or missing so far.
    pub(crate) fn unreadable(&self) -> Vec<Error> {
        let packs = self.log.unreadable.iter().map(|(_, error)| error);
        let mut all: Vec<_> = self.unreadable.iter().chain(packs).cloned().collect();
        all.sort_by(|left, right| left.unreadable().cmp(&right.unreadable()));
        all.dedup();
        all
    }

    /// As much of the range as can be made at an instant, and whether that is all.
    pub(crate) async fn pieces(
        &mut self,
        until: Until,
        prefer: Prefer,
    ) -> Result<(Vec<Piece>, bool), Error> {
        let instant = match until {
            Until::At(instant) => instant,
            Until::End => END,
        };
        let mut bases = self.bases.clone();
        bases.sort_by_key(|base| {
            let is_earlier = matches!(prefer, Prefer::Later) && base.extent.until < instant;
            (is_earlier, base.extent.until.bits().abs_diff(instant.bits()))
        });
        let (mut pieces, mut missing) = (Vec::new(), vec![self.range.clone()]);
        let breaks: Vec<_> = bases.iter().filter(|base| base.is_break).cloned().collect();
        // Only what cannot be made otherwise is made across a break.
        let last_resort = bases.iter().filter(|_| !breaks.is_empty()).map(|base| (base, &[][..]));
        let tries: Vec<_> = bases.iter().map(|base| (base, &*breaks)).chain(last_resort).collect();
        for (base, breaks) in tries {
            let helps = |range: &KeyRange| !range.intersect(&base.extent.range).is_empty();
            if !missing.iter().any(helps) || !self.has_all_parts(base).await? {
                continue;
            }
            let (after, goal) = (base.extent.after.min(instant), base.extent.until.max(instant));
            let goal = if planted!(BaseWithoutLog) { after.max(instant) } else { goal };
            self.log.read(self.archive, after, goal).await?;
            let lies_between = |it: &&Arc<Base>| {
                (it.extent.after <= instant) != (it.extent.after <= base.extent.after)
            };
            let barred: Vec<_> =
                breaks.iter().filter(lies_between).map(|it| &it.extent.range).collect();
            for range in missing.extract_if(.., |range| helps(range)).collect::<Vec<_>>() {
                for (slice, piece) in self.slices(base, (&range, &barred), until, (after, goal)) {
                    match piece {
                        Some(piece) => pieces.push(piece),
                        None => missing.push(slice),
                    }
                }
            }
        }
        pieces.sort_by(|left, right| left.range.start.cmp(&right.range.start));
        Ok((joined(pieces), missing.is_empty()))
    }

    /// A range in slices, each with its piece if this base can make it and none of the barred ranges has it.
    fn slices(
        &self,
        base: &Arc<Base>,
        (range, barred): (&KeyRange, &[&KeyRange]),
        until: Until,
        (after, goal): (Timestamp, Timestamp),
    ) -> Vec<(KeyRange, Option<Piece>)> {
        let (sections, extents) = self.log.within(&range.intersect(&base.extent.range));
        let borders = extents.iter().map(|extent| &extent.range).chain([&base.extent.range]);
        let borders = borders.chain(barred.iter().copied());
        let piece = |slice: &KeyRange| {
            let is_barred = barred.iter().any(|barred| barred.covers(slice));
            (base.extent.range.covers(slice) && !is_barred).then_some(())?;
            let reach = cover::reach(&extents, slice, after, goal);
            let (until, needed) = match until {
                Until::At(instant) => (instant, goal),
                Until::End => (reach.until, reach.until.max(base.extent.until)),
            };
            let sections = reach.used.iter().filter_map(|at| sections.get(*at).copied().cloned());
            (reach.until >= needed).then(|| Piece {
                range: slice.clone(),
                base: Arc::clone(base),
                until,
                between: (after, needed),
                sections: sections.collect(),
            })
        };
        cover::slices(range, borders)
            .into_iter()
            .map(|slice| (slice.clone(), piece(&slice)))
            .collect()
    }

    async fn has_all_parts(&mut self, base: &Base) -> Result<bool, Error> {
        if let Some(is_whole) = self.is_whole.get(&base.name) {
            return Ok(*is_whole);
        }
        let unreadable = self.archive.unreadable_parts(base).await?;
        let is_whole = unreadable.is_empty();
        self.is_whole.insert(base.name.clone(), is_whole);
        self.unreadable.extend(unreadable);
        Ok(is_whole)
    }

    /// Whether the archive has nothing later of a piece's range, and may have nothing that cannot be read.
    fn ends_with(&self, piece: &Piece) -> bool {
        let bases = self.bases.iter().map(|base| &base.extent);
        let bases = bases.filter(|base| !base.range.intersect(&piece.range).is_empty());
        self.log.within(&piece.range).1.into_iter().chain(bases).all(|it| it.until <= piece.until)
            && self.log.unreadable.iter().all(|(pack, _)| pack.until <= piece.until)
    }
}

/// Neighbours that are made alike become one, so that what they share is read once.
fn joined(pieces: Vec<Piece>) -> Vec<Piece> {
    let mut joined: Vec<Piece> = Vec::new();
    for piece in pieces {
        let is_alike = |last: &&mut Piece| {
            last.range.end.as_ref() == Some(&piece.range.start)
                && Arc::ptr_eq(&last.base, &piece.base)
                && (last.until, last.between) == (piece.until, piece.between)
        };
        match joined.last_mut().filter(is_alike) {
            Some(last) => {
                last.range.end = piece.range.end;
                last.sections.extend(piece.sections);
            }
            None => joined.push(piece),
        }
    }
    joined.iter_mut().for_each(|piece| without_repeats(&mut piece.sections));
    joined
}

pub(crate) fn without_repeats(sections: &mut Vec<FoundSection>) {
    let mut seen = BTreeSet::new();
    sections.retain(|it| {
        seen.insert((it.pack.name.clone(), it.section.frames.start, it.section.frames.end))
    });
}
