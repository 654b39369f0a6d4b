//! Bases: the items of a range, in parts. A base counts once its list of parts is stored, which comes last.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{ArchivedTable, KeyRange, Location, Timestamp};

use crate::object::{Draft, Extent, Object};
use crate::proof::{NewCopy, Proof};
use crate::record::Record;
use crate::{Archive, Error, Listed, names};

/// Frames of a base that are fetched side by side.
const FRAMES: usize = 4;
/// The content of the list of a base that is a break. That of others is empty.
const BREAK: &[u8] = &[1];

/// A base that is being written.
pub struct BaseWriter<'a> {
    archive: &'a Archive,
    table: &'a ArchivedTable,
    unique: String,
    /// Where the next part begins; `None` if the last one has no end.
    next: Option<Bytes>,
    part: Draft,
    /// The part that the store has refused.
    refused: Option<(Extent, Bytes)>,
    /// A section for each part that is stored.
    list: Draft,
}

impl Archive {
    /// Begins a base whose range starts here.
    pub fn base<'a>(&'a self, table: &'a ArchivedTable, start: Bytes) -> BaseWriter<'a> {
        let (part, list) = (Draft::new(self.sizes.frame), Draft::new(0));
        BaseWriter {
            archive: self,
            table,
            unique: self.unique(),
            next: Some(start),
            part,
            refused: None,
            list,
        }
    }
}

impl<'a> BaseWriter<'a> {
    /// Adds an item, in its binary form, to the next part. Items come in the order of their locations.
    pub fn push(&mut self, location: &Location, item: Bytes) {
        self.part.push(&Record::of_item(location, item));
    }

    /// Whether the part should get no more items.
    pub const fn is_full(&self) -> bool {
        self.part.bytes() >= self.archive.sizes.object
    }

    /// Stores the part: it has all items from the end of the last one to this end, with all changes up to the first timestamp and none after the second.
    ///
    /// # Errors
    /// If the store fails. The part is kept: call this again with the same arguments, and add no items in between.
    pub async fn put_part(
        &mut self,
        end: Option<Bytes>,
        (after, until): (Timestamp, Timestamp),
    ) -> Result<(), Error> {
        let Some(start) = self.next.clone() else { return Ok(()) };
        let folder = names::parts(self.table, &self.unique);
        let name = names::part(&folder, self.list.extents().count());
        // IMPORTANT: the same bytes again. A put that failed may still be stored, after the one that succeeds.
        let (extent, bytes) = match self.refused.take() {
            Some(refused) => refused,
            None => {
                let sealing = self.archive.sealing(&name).await?;
                let extent = Extent { range: KeyRange { start, end }, after, until };
                let mut part =
                    std::mem::replace(&mut self.part, Draft::new(self.archive.sizes.frame));
                part.end_section(extent.clone());
                (extent, part.finish(sealing))
            }
        };
        if let Err(error) = self.archive.bucket().put(&name, bytes.clone()).await {
            self.refused = Some((extent, bytes));
            return Err(error.into());
        }
        self.next.clone_from(&extent.range.end);
        self.list.end_section(extent);
        Ok(())
    }

    /// Begins to compare the stored parts with older bases; `None` if there is no part. To be called once the log has all changes that
    /// were made while they were read.
    pub fn proof(&self) -> Option<Proof<'a>> {
        let base = Arc::new(self.stored()?);
        let (extent, items) = (base.extent.clone(), BaseItems::new(&base, &base.extent.range));
        Some(Proof::new(self.archive, self.table, extent, NewCopy::Base(base, items)))
    }

    /// Has the list say that the base differs from those before it.
    pub fn mark_as_break(&mut self) {
        self.list.content = Bytes::from_static(BREAK);
    }

    /// Stores the list of parts. To be called once the log has all changes that were made while they were read.
    ///
    /// # Errors
    /// If the store fails, and it may be called again; [`Error::Missing`] if it has lost a part.
    pub async fn finish(&self) -> Result<(), Error> {
        let Some(base) = self.stored() else { return Ok(()) };
        self.archive.check_parts(&base).await?;
        self.archive.put(&base.name, self.list.clone()).await
    }

    fn stored(&self) -> Option<Base> {
        let parts: Vec<_> = self.list.extents().cloned().collect();
        let name = names::base(self.table, &whole(&parts)?.range, &self.unique);
        Base::new(self.table, name, parts, &self.list.content)
    }
}

/// A base whose list of parts is read.
#[derive(Debug)]
pub(crate) struct Base {
    pub(crate) name: String,
    /// That of its parts.
    pub(crate) folder: String,
    /// Its range, and when the first and the last part were read.
    pub(crate) extent: Extent,
    pub(crate) parts: Vec<KeyRange>,
    /// Whether it differs from what the bases before it and the log make.
    pub(crate) is_break: bool,
}

impl Base {
    fn new(
        table: &ArchivedTable,
        name: String,
        parts: Vec<Extent>,
        content: &[u8],
    ) -> Option<Self> {
        Some(Self {
            folder: names::parts(table, &name),
            name,
            extent: whole(&parts)?,
            parts: parts.into_iter().map(|part| part.range).collect(),
            is_break: content == BREAK,
        })
    }
}

/// The items that a base has of a range, in their order. After an error it is of no use.
pub(crate) struct BaseItems {
    range: KeyRange,
    /// The names of the parts that are not opened yet.
    parts: VecDeque<String>,
    /// The frames of the open part that are not read yet.
    frames: VecDeque<(Arc<Object>, usize)>,
    items: VecDeque<Record>,
}

impl BaseItems {
    pub(crate) fn new(base: &Base, range: &KeyRange) -> Self {
        let parts = base.parts.iter().enumerate().filter(|(_, it)| !it.intersect(range).is_empty());
        let parts = parts.map(|(number, _)| names::part(&base.folder, number)).collect();
        Self { range: range.clone(), parts, frames: VecDeque::new(), items: VecDeque::new() }
    }

    /// The location of the next item.
    pub(crate) async fn peek(&mut self, archive: &Archive) -> Result<Option<Bytes>, Error> {
        while self.items.is_empty() && self.read_on(archive).await? {}
        Ok(self.items.front().map(|item| item.location.clone()))
    }

    /// The item that was peeked at, if it lies here.
    pub(crate) fn take(&mut self, location: &Bytes) -> Option<Record> {
        self.items.pop_front_if(|item| item.location == *location)
    }

    /// Returns `false` if there is no more.
    async fn read_on(&mut self, archive: &Archive) -> Result<bool, Error> {
        if self.frames.is_empty() {
            let Some(name) = self.parts.pop_front() else { return Ok(false) };
            let part =
                Arc::new(archive.open(&name).await.inspect_err(|error| archive.avoid(error))?);
            self.frames = part.frames().map(|frame| (Arc::clone(&part), frame)).collect();
        }
        let frames: Vec<_> = self.frames.drain(..FRAMES.min(self.frames.len())).collect();
        let items = archive.read(&frames).await?;
        self.items = items.into_iter().filter(|item| self.range.holds(&item.location)).collect();
        Ok(true)
    }
}

/// The extent of these parts together.
fn whole(parts: &[Extent]) -> Option<Extent> {
    let range = KeyRange {
        start: parts.first()?.range.start.clone(),
        end: parts.last()?.range.end.clone(),
    };
    let after = parts.iter().map(|part| part.after).min()?;
    Some(Extent { range, after, until: parts.iter().map(|part| part.until).max()? })
}

impl Archive {
    pub(crate) async fn open_base(&self, table: &ArchivedTable, name: &str) -> Result<Base, Error> {
        let list = self.open_unless_avoided(name).await?;
        let parts: Vec<_> = list.sections.into_iter().map(|section| section.extent).collect();
        let empty = || Error::Damaged { object: name.to_owned(), problem: "it names no parts" };
        Base::new(table, name.to_owned(), parts, &list.content).ok_or_else(empty)
    }

    /// The parts of a base that are missing, or known to be damaged.
    pub(crate) async fn unreadable_parts(&self, base: &Base) -> Result<Vec<Error>, Error> {
        let listed = self.list(&base.folder).await?;
        let there: BTreeSet<_> = listed.iter().map(|Listed { name, .. }| name).collect();
        let parts = (0..base.parts.len()).map(|number| names::part(&base.folder, number));
        let problem = |name: String| match there.contains(&name) {
            true => self.avoided(&name),
            false => Some(Error::Missing(name)),
        };
        let unreadable: Vec<_> = parts.filter_map(problem).collect();
        if !self.opens_parts || !unreadable.is_empty() {
            return Ok(unreadable);
        }
        // A rule that moves objects to another tier takes the oldest part first.
        match self.open(&names::part(&base.folder, 0)).await {
            Err(error) if error.unreadable().is_some() => Ok(vec![error]),
            opened => opened.map(|_| Vec::new()),
        }
    }

    async fn check_parts(&self, base: &Base) -> Result<(), Error> {
        self.unreadable_parts(base).await?.into_iter().next().map_or(Ok(()), Err)
    }
}
