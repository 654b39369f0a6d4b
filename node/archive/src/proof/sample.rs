//! The fingerprints of live items, for a proof that uploads nothing. They wait in a temporary file until the log has caught up.

use bytes::Bytes;
use stator_model::{ArchivedTable, KeyRange, Location, Timestamp};

use super::history::compact;
use super::{NewCopy, Proof};
use crate::object::Extent;
use crate::record::Record;
use crate::sort::{Joined, Sorter};
use crate::{Archive, Error};

/// See the module.
pub struct Sample<'a> {
    archive: &'a Archive,
    sorter: Sorter,
    failure: Option<Error>,
}

impl Archive {
    /// An empty sample.
    pub fn sample(&self) -> Sample<'_> {
        Sample { archive: self, sorter: Sorter::new(self, Joined::Repeats), failure: None }
    }
}

impl<'a> Sample<'a> {
    /// Adds an item, in its binary form.
    pub fn push(&mut self, location: &Location, item: Bytes) {
        if self.failure.is_none() {
            self.failure = self.sorter.push(compact(Record::of_item(location, item))).err();
        }
    }

    /// Begins the proof. The sample has all items of the range, with all changes up to the first timestamp and none after the
    /// second, and the log has come that far.
    ///
    /// # Errors
    /// If the temporary file has failed.
    pub fn proof(
        self,
        table: &'a ArchivedTable,
        range: KeyRange,
        (after, until): (Timestamp, Timestamp),
    ) -> Result<Proof<'a>, Error> {
        let copy = NewCopy::Sample(self.failure.map_or_else(|| self.sorter.finish(), Err)?);
        Ok(Proof::new(self.archive, table, Extent { range, after, until }, copy))
    }
}
