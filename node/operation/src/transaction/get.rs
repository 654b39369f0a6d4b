//! A transaction that reads, once it is validated. It writes nothing and holds nothing.
//!
//! Each item is looked at twice by a consistent read, and all first looks end before a second one begins. If no item has another
//! [`Version`] then, all were as they are found at the moment in between.

use std::fmt;

use stator_model::{Access, ItemSize, Location, SharedItem, TableId, planted};
use stator_protocol::{ApiError, JsonWriter};

use super::tables::Tables;
use super::{Admission, check_bytes};
use crate::get_item::GetItem;
use crate::projected::projected;
use crate::read::{Part, Place, Version, Versioned, Wanted};

/// A transaction that reads.
#[derive(Debug)]
pub struct TransactGet(Vec<GetItem>);

impl TransactGet {
    /// Of these items, no two of which are the same.
    pub(crate) const fn new(gets: Vec<GetItem>) -> Self {
        Self(gets)
    }

    /// Its items, in the order of its actions.
    pub fn items(&self) -> impl Iterator<Item = (TableId, &Location)> {
        self.0.iter().map(|get| (get.table, &get.location))
    }

    fn parts(&self, wanted: impl Iterator<Item = Wanted>) -> impl Iterator<Item = Part> {
        self.0.iter().zip(wanted).map(|(get, wanted)| Part {
            table: get.table,
            consistent: true,
            place: Place::Versioned(get.location.clone(), wanted),
        })
    }

    /// The first looks. They are charged once, however often they are repeated.
    pub fn first_looks(&self, charged: Option<Admission>) -> impl Iterator<Item = Part> {
        self.parts(std::iter::repeat(Wanted::Version { charged }))
    }

    /// The second looks, after the first have found this.
    ///
    /// # Errors
    /// ValidationException if the items are too large together.
    pub fn second_looks(&self, first: &[Versioned]) -> Result<Vec<Part>, ApiError> {
        check_bytes(first.iter().map(|found| found.size.0 as usize).sum())?;
        Ok(self.parts(first.iter().map(|found| Wanted::Item(found.version))).collect())
    }

    /// The answer, from what both looks have found.
    ///
    /// # Errors
    /// TransactionCanceledException with the items that have changed in between.
    pub fn reply(&self, first: &[Versioned], second: Vec<Versioned>) -> Result<Output, ApiError> {
        let has_changed = |one: Version, other| one != other && !planted!(NoSecondLook);
        let changed =
            first.iter().zip(&second).map(|(one, other)| has_changed(one.version, other.version));
        if changed.clone().any(|has_changed| has_changed) {
            return Err(super::cancelled(
                changed.map(|it| it.then(ApiError::transaction_conflict)).collect(),
            ));
        }
        let mut output = Output { items: Vec::new(), tables: Tables::new(Access::Read) };
        for (get, found) in self.0.iter().zip(second) {
            output.tables.add((get.table, &get.charge), found.units().into(), None);
            let item = found.item.map(|item| projected(get.projection.as_ref(), item));
            output.items.push(item.filter(|item| item.size() != ItemSize(0)));
        }
        Ok(output)
    }
}

/// What a transaction answers that has read.
#[derive(Clone)]
pub struct Output {
    /// `None` for an item that is missing, or of which the projection leaves nothing.
    pub(crate) items: Vec<Option<SharedItem>>,
    pub(crate) tables: Tables,
}

impl Output {
    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| {
            reply.member("Responses").array(|list| {
                for item in &self.items {
                    list.object(|response| {
                        item.iter().for_each(|item| response.member("Item").item(item.as_ref()));
                    });
                }
            });
            self.tables.write_members(reply);
        });
    }
}

impl fmt::Debug for Output {
    /// Without the items: their contents stay out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").field("items", &self.items.len()).finish_non_exhaustive()
    }
}
