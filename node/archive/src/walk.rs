//! Reads the archive: the items of a range at an instant, or what became of each item between two instants. Both come in the order of
//! their locations, and in memory that does not grow with the table.

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{ArchivedTable, KeyRange, Location, Timestamp};

use crate::archive::AT_ONCE;
use crate::base::BaseItems;
use crate::log::{FoundSection, Log};
use crate::plan::{Piece, without_repeats};
use crate::record::Record;
use crate::sort::{Joined, Sorted, Sorter};
use crate::{Archive, Change, Error, Plan, cover, names};

/// The items of a range at an instant. After an error it is of no use; a new plan does without objects that were found damaged.
pub struct Walk<'a> {
    archive: &'a Archive,
    pieces: std::vec::IntoIter<Piece>,
    current: Option<Current>,
}

/// The piece that is being read.
struct Current {
    /// The name of its base.
    base: String,
    items: BaseItems,
    changes: Sorted,
}

impl Archive {
    /// Begins to read what a plan names.
    pub fn walk(&self, plan: Plan) -> Walk<'_> {
        Walk { archive: self, pieces: plan.pieces.into_iter(), current: None }
    }

    /// The changes in these sections that are wanted, each as `keep` makes it.
    async fn sort(
        &self,
        sections: &[FoundSection],
        keep: impl Fn(Record) -> Option<Record>,
    ) -> Result<Sorted, Error> {
        let frames: Vec<_> = sections.iter().flat_map(FoundSection::frames).collect();
        let mut sorter = Sorter::new(self, Joined::Items);
        for frames in frames.chunks(AT_ONCE) {
            let records = self.read(frames).await?;
            records.into_iter().filter_map(&keep).try_for_each(|record| sorter.push(record))?;
        }
        sorter.finish()
    }
}

impl Walk<'_> {
    /// The next items, about a frame of them; `None` after the last.
    ///
    /// # Errors
    /// If the store fails, or an object is damaged or missing.
    pub async fn next(&mut self) -> Result<Option<Vec<(Location, BinaryItem)>>, Error> {
        let (mut items, mut bytes) = (Vec::new(), 0);
        while bytes < self.archive.sizes.frame {
            let current = match &mut self.current {
                Some(current) => current,
                None => match self.pieces.next() {
                    Some(piece) => self.current.insert(Current::begin(self.archive, piece).await?),
                    None => break,
                },
            };
            match current.next(self.archive).await? {
                Some((location, Some(item))) => {
                    bytes += location.len() + item.len();
                    items.push((Location::from_bytes(location), parse(&current.base, item)?));
                }
                Some((_, None)) => {}
                None => self.current = None,
            }
        }
        Ok(Some(items).filter(|items| !items.is_empty()))
    }
}

impl Current {
    async fn begin(archive: &Archive, piece: Piece) -> Result<Self, Error> {
        let Piece { range, base, until, between: (after, last), sections } = piece;
        let keep = |record: Record| {
            let at = Timestamp::from_bits(record.at);
            // Beyond these there may be gaps.
            (after < at && at <= last && range.holds(&record.location)).then_some(())?;
            Some(match at <= until {
                true => Record { first: u64::MAX, old: None, ..record },
                false => Record { first: record.at, at: 0, new: None, ..record },
            })
        };
        let changes = archive.sort(&sections, keep).await?;
        Ok(Self { base: base.name.clone(), items: BaseItems::new(&base, &range), changes })
    }

    /// The next location of which base or log know, and the item that is there at the instant.
    async fn next(&mut self, archive: &Archive) -> Result<Option<(Bytes, Option<Bytes>)>, Error> {
        let is_first = |location: &Bytes| self.changes.peek().is_none_or(|it| location < it);
        let first = self.items.peek(archive).await?.filter(is_first);
        if let Some(item) = first.and_then(|location| self.items.take(&location)) {
            return Ok(Some((item.location, item.new)));
        }
        let Some(change) = self.changes.next()? else { return Ok(None) };
        self.items.take(&change.location);
        Ok(Some((change.location, if change.at > 0 { change.new } else { change.old })))
    }
}

fn parse(near: &str, item: Bytes) -> Result<BinaryItem, Error> {
    let damaged = || Error::Damaged { object: near.to_owned(), problem: "an item makes no sense" };
    BinaryItem::parse(item).map_err(|_| damaged())
}

/// What became of each item of a range between two instants.
pub struct NetChanges {
    changes: Sorted,
    log: String,
    most: usize,
}

impl Archive {
    /// Reads and sorts the changes of a range after one timestamp and up to the other.
    ///
    /// # Errors
    /// [`Error::Unrestorable`] if the log has a gap there; else as for a [`Walk`].
    pub async fn net_changes(
        &self,
        table: &ArchivedTable,
        range: &KeyRange,
        (after, until): (Timestamp, Timestamp),
    ) -> Result<NetChanges, Error> {
        let mut log = Log::new(self.packs(table).await?, range.clone());
        log.read(self, after, until).await?;
        let (found, extents) = log.within(range);
        let mut sections = Vec::new();
        for slice in cover::slices(range, extents.iter().map(|extent| &extent.range)) {
            let reach = cover::reach(&extents, &slice, after, until);
            if reach.until < until {
                return Err(self.unrestorable(table).await);
            }
            sections.extend(reach.used.iter().filter_map(|at| found.get(*at).copied().cloned()));
        }
        without_repeats(&mut sections);
        let keep = |record: Record| {
            let at = Timestamp::from_bits(record.at);
            let is_wanted = after < at && at <= until && range.holds(&record.location);
            is_wanted.then_some(Record { first: record.at, ..record })
        };
        let changes = self.sort(&sections, keep).await?;
        Ok(NetChanges { changes, log: names::log(table), most: self.sizes.frame })
    }
}

impl NetChanges {
    /// The next items, about a frame of them; `None` after the last. One that came and went in between is left out.
    ///
    /// # Errors
    /// If the temporary file cannot be read.
    pub fn next_some(&mut self) -> Result<Option<Vec<Change>>, Error> {
        let (mut changes, mut bytes) = (Vec::new(), 0);
        while bytes < self.most
            && let Some(record) = self.changes.next()?
        {
            if record.old.is_some() || record.new.is_some() {
                bytes += record.bytes();
                let image = |image: Option<Bytes>| image.map(|it| parse(&self.log, it)).transpose();
                changes.push(Change {
                    location: Location::from_bytes(record.location),
                    at: Timestamp::from_bits(record.at),
                    old: image(record.old)?,
                    new: image(record.new)?,
                });
            }
        }
        Ok(Some(changes).filter(|changes| !changes.is_empty()))
    }
}
