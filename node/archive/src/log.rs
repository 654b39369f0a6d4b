//! The log of a table: packs, as they are written and as they are found.

use std::sync::Arc;

use futures_util::future::join_all;
use stator_model::{ArchivedTable, KeyRange, Timestamp};

use crate::archive::AT_ONCE;
use crate::names::{self, PackName};
use crate::object::{Draft, Extent, Object, Section};
use crate::record::Record;
use crate::shared::Share;
use crate::{Archive, Change, Error, Listed};

/// A pack that is being made.
pub struct Pack {
    pub(crate) draft: Draft,
    most: usize,
}

impl Pack {
    /// Adds a change to the section that is ended next.
    pub fn push(&mut self, change: &Change) {
        self.draft.push(&Record::from(change));
    }

    /// The changes since the last section are all that were made in this range after one timestamp and up to the other.
    pub fn end_section(&mut self, range: KeyRange, after: Timestamp, until: Timestamp) {
        self.draft.end_section(Extent { range, after, until });
    }

    /// Bytes of its changes.
    pub const fn bytes(&self) -> usize {
        self.draft.bytes()
    }

    /// Whether it should get no more changes.
    pub const fn is_full(&self) -> bool {
        self.bytes() >= self.most
    }
}

impl Archive {
    /// An empty pack.
    pub const fn pack(&self) -> Pack {
        Pack { draft: Draft::new(self.sizes.frame), most: self.sizes.object }
    }

    /// Stores a pack, if it has a section.
    ///
    /// # Errors
    /// If the store fails. It may have the pack all the same, which does no harm.
    pub async fn put_pack(&self, table: &ArchivedTable, pack: Pack) -> Result<(), Error> {
        self.put_sections(table, pack.draft, None).await
    }

    /// Stores a pack; one that is rolled up in the folder of its hour.
    pub(crate) async fn put_sections(
        &self,
        table: &ArchivedTable,
        draft: Draft,
        rolled_in: Option<&str>,
    ) -> Result<(), Error> {
        let Some(name) = PackName::spanning(draft.extents(), rolled_in.is_some()) else {
            return Ok(());
        };
        self.put(&name.write(table, rolled_in, &self.unique()), draft).await
    }

    /// The highest timestamp up to which any partition of a table has uploaded its changes; `None` if none has uploaded any.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn last_change(&self, table: &ArchivedTable) -> Result<Option<Timestamp>, Error> {
        Ok(Log::new(self.packs(table).await?, KeyRange::ALL).last_change)
    }

    /// The shares of a table, and then its own packs.
    pub(crate) async fn packs(&self, table: &ArchivedTable) -> Result<Vec<FoundPack>, Error> {
        // IMPORTANT: in this order. What has left the shared packs by then is in those of the table.
        let mut packs = self.shares(table).await?;
        packs.extend(self.list_packs(&names::log(table)).await?);
        // A damaged pack from before or after the table's log has nothing that continues it.
        let known = packs.iter().filter(|pack| !matches!(pack.share, Some(Err(_))));
        let whole = known.map(|pack| pack.says).reduce(PackName::with);
        packs.retain(|pack| whole.is_none_or(|whole| pack.says.touches(whole)));
        Ok(packs)
    }

    /// The packs in a folder, by their names.
    pub(crate) async fn list_packs(&self, folder: &str) -> Result<Vec<FoundPack>, Error> {
        let found = |listed: Listed| {
            Some(FoundPack { says: PackName::read(&listed.name)?, listed, share: None })
        };
        Ok(self.list(folder).await?.into_iter().filter_map(found).collect())
    }

    async fn open_pack(&self, pack: &FoundPack) -> Result<Arc<Object>, Error> {
        match &pack.share {
            Some(share) => share.clone(),
            None => self.open_unless_avoided(&pack.listed.name).await.map(Arc::new),
        }
    }
}

/// A pack in a listing, or the share that a table has of one.
#[derive(Clone)]
pub(crate) struct FoundPack {
    pub(crate) listed: Listed,
    /// For a share, what the name would say if it were a small pack of its table.
    pub(crate) says: PackName,
    pub(crate) share: Option<Share>,
}

/// A section, and the pack that it is in.
#[derive(Clone)]
pub(crate) struct FoundSection {
    pub(crate) pack: Arc<Object>,
    pub(crate) section: Section,
}

impl FoundSection {
    pub(crate) fn all_of(pack: &Arc<Object>) -> impl Iterator<Item = Self> {
        pack.sections.iter().map(|it| Self { pack: Arc::clone(pack), section: it.clone() })
    }

    pub(crate) fn frames(&self) -> impl Iterator<Item = (Arc<Object>, usize)> {
        self.section.frames.clone().map(|frame| (Arc::clone(&self.pack), frame))
    }
}

/// Packs whose directories are read as far as they are needed.
pub(crate) struct Log {
    /// Sections that lie outside of this are left out.
    range: KeyRange,
    unread: Vec<FoundPack>,
    /// Where the last of all its packs ends.
    pub(crate) last_change: Option<Timestamp>,
    /// In the order in which they begin.
    pub(crate) sections: Vec<FoundSection>,
    /// The packs that are damaged or missing.
    pub(crate) unreadable: Vec<(PackName, Error)>,
}

impl Log {
    pub(crate) fn new(packs: Vec<FoundPack>, range: KeyRange) -> Self {
        let last_change = packs.iter().map(|pack| pack.says.until).max();
        Self { range, unread: packs, last_change, sections: Vec::new(), unreadable: Vec::new() }
    }

    /// Reads the directories of all packs that may have changes after one timestamp and up to the other.
    pub(crate) async fn read(
        &mut self,
        archive: &Archive,
        after: Timestamp,
        until: Timestamp,
    ) -> Result<(), Error> {
        let is_needed = |pack: &mut FoundPack| pack.says.after < until && after < pack.says.until;
        let needed: Vec<_> = self.unread.extract_if(.., is_needed).collect();
        for packs in needed.chunks(AT_ONCE) {
            let mut opened = Vec::new();
            for pack in packs {
                opened.push(archive.open_pack(pack));
            }
            for (opened, pack) in join_all(opened).await.into_iter().zip(packs) {
                match opened {
                    Ok(object) => self.add(&object),
                    Err(error) if error.unreadable().is_some() => {
                        self.unreadable.push((pack.says, error));
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        self.sections.sort_by_key(|found| found.section.extent.after);
        Ok(())
    }

    fn add(&mut self, pack: &Arc<Object>) {
        let is_inside =
            |it: &FoundSection| !it.section.extent.range.intersect(&self.range).is_empty();
        self.sections.extend(FoundSection::all_of(pack).filter(is_inside));
    }

    /// The sections that have a part of a range, and their extents, in the order in which they begin.
    pub(crate) fn within(&self, range: &KeyRange) -> (Vec<&FoundSection>, Vec<&Extent>) {
        let inside = self.sections.iter().map(|found| (found, &found.section.extent));
        inside.filter(|(_, extent)| !extent.range.intersect(range).is_empty()).unzip()
    }
}

impl Archive {
    pub(crate) async fn open_unless_avoided(&self, name: &str) -> Result<Object, Error> {
        match self.avoided(name) {
            Some(error) => Err(error),
            None => self.open(name).await,
        }
    }
}
