//! Bases: the items of a range, in parts. A base counts once its list of parts is stored, which comes last.

use std::collections::BTreeSet;

use bytes::Bytes;
use stator_model::{ArchivedTable, KeyRange, Location, Timestamp};

use crate::object::{Draft, Extent};
use crate::record::Record;
use crate::{Archive, Error, Listed, names};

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

impl BaseWriter<'_> {
    /// Adds an item, in its binary form, to the next part. Items come in the order of their locations.
    pub fn push(&mut self, location: &Location, item: Bytes) {
        let location = Bytes::copy_from_slice(location.as_bytes());
        self.part.push(&Record { location, new: Some(item), ..Record::default() });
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

    /// Stores the list of parts. To be called once the log has all changes that were made while they were read.
    ///
    /// # Errors
    /// If the store fails, and it may be called again; [`Error::Missing`] if it has lost a part.
    pub async fn finish(&self) -> Result<(), Error> {
        let parts: Vec<_> = self.list.extents().cloned().collect();
        let Some(extent) = whole(&parts) else { return Ok(()) };
        let name = names::base(self.table, &extent.range, &self.unique);
        let mut list = Draft::new(0);
        parts.iter().for_each(|part| list.end_section(part.clone()));
        let folder = names::parts(self.table, &name);
        let parts = parts.into_iter().map(|part| part.range).collect();
        self.archive.check_parts(&Base { name: name.clone(), folder, extent, parts }).await?;
        self.archive.put(&name, list).await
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
        let extent = whole(&parts).ok_or_else(|| Error::Damaged {
            object: name.to_owned(),
            problem: "it names no parts",
        })?;
        let parts = parts.into_iter().map(|part| part.range).collect();
        Ok(Base { name: name.to_owned(), folder: names::parts(table, name), extent, parts })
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
