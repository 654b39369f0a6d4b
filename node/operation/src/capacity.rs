//! Capacity units: what a request would be charged.

use std::collections::BTreeMap;
use std::ops::AddAssign;
use std::sync::Arc;

use stator_model::{Access, ItemSize, TableDescription};
use stator_protocol::{ApiError, JsonWriter};

use crate::{ReturnConsumedCapacity, TableReference};

/// Capacity units. Reads count in halves.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct CapacityUnits {
    halves: u32,
}

impl CapacityUnits {
    /// A read of an item of this size, 0 if there is none: one unit for every 4 KB begun, half of it
    /// if it may be out of date ("Capacity unit consumption for read operations", developer guide).
    pub const fn of_read(size: ItemSize, consistent: bool) -> Self {
        Self { halves: if consistent { 2 * size.read_units() } else { size.read_units() } }
    }

    /// A write that found and left items of these sizes, 0 if there is none: one unit for every 1 KB
    /// begun of the larger ("Capacity unit consumption for write operations", developer guide).
    pub fn of_write(before: ItemSize, after: ItemSize) -> Self {
        Self { halves: 2 * before.max(after).write_units() }
    }

    /// What a transaction takes for this.
    #[must_use]
    pub const fn twice(self) -> Self {
        Self { halves: self.halves.saturating_mul(2) }
    }

    /// So many half units.
    pub(crate) const fn of_halves(halves: u32) -> Self {
        Self { halves }
    }

    /// How many half units.
    pub const fn halves(self) -> u32 {
        self.halves
    }

    /// As on the wire.
    pub fn as_double(self) -> f64 {
        f64::from(self.halves) / 2.0
    }
}

impl AddAssign for CapacityUnits {
    fn add_assign(&mut self, more: Self) {
        self.halves = self.halves.saturating_add(more.halves);
    }
}

/// What a request took of indexes, by their names.
type Arms = BTreeMap<String, CapacityUnits>;

/// What a request took of a table and of its indexes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Consumed {
    table: CapacityUnits,
    local: Arms,
    global: Arms,
    /// Bytes that were written to each vector index.
    pub(crate) vectors: BTreeMap<String, u32>,
}

impl Consumed {
    /// What was taken of the table and of all indexes.
    pub fn total(&self) -> CapacityUnits {
        let mut total = self.of_table();
        self.global.values().for_each(|&units| total += units);
        total
    }

    /// What was taken of the table and of its local indexes, which share its units.
    pub fn of_table(&self) -> CapacityUnits {
        let mut total = self.table;
        self.local.values().for_each(|&units| total += units);
        total
    }

    /// What was taken of the table, of each local index, and of each global one.
    pub(crate) const fn parts(&self) -> (CapacityUnits, &Arms, &Arms) {
        (self.table, &self.local, &self.global)
    }

    /// The write is one of a transaction: the table takes twice as much, and indexes the same.
    pub(crate) const fn double_table(&mut self) {
        self.table = self.table.twice();
    }

    /// Adds what was taken of local indexes.
    pub(crate) fn add_local(&mut self, more: impl IntoIterator<Item = (String, CapacityUnits)>) {
        add(&mut self.local, more);
    }

    /// Adds what was written to vector indexes.
    pub(crate) fn add_vectors(&mut self, more: impl IntoIterator<Item = (String, u32)>) {
        for (name, bytes) in more {
            let sum = self.vectors.entry(name).or_default();
            *sum = sum.saturating_add(bytes);
        }
    }

    /// Adds what was taken of global indexes.
    pub(crate) fn add_global(&mut self, more: impl IntoIterator<Item = (String, CapacityUnits)>) {
        add(&mut self.global, more);
    }
}

fn add(arms: &mut Arms, more: impl IntoIterator<Item = (String, CapacityUnits)>) {
    for (name, units) in more {
        *arms.entry(name).or_default() += units;
    }
}

impl From<CapacityUnits> for Consumed {
    fn from(table: CapacityUnits) -> Self {
        Self { table, ..Self::default() }
    }
}

impl AddAssign for Consumed {
    fn add_assign(&mut self, more: Self) {
        self.table += more.table;
        self.add_local(more.local);
        self.add_global(more.global);
        self.add_vectors(more.vectors);
    }
}

/// Whether a request asks what it is charged, and what it calls the table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Charge {
    wanted: ReturnConsumedCapacity,
    table: Arc<str>,
}

impl Charge {
    /// The charge of a request that names the table so.
    pub(crate) fn new(wanted: ReturnConsumedCapacity, table: &TableReference) -> Self {
        Self { wanted, table: Arc::clone(table.given()) }
    }

    /// That of a write for which no client has asked.
    pub(crate) fn unasked(table: &TableDescription) -> Self {
        Self { wanted: ReturnConsumedCapacity::None, table: table.name.as_str().into() }
    }

    /// The table as the request named it.
    ///
    /// # Errors
    /// ValidationException for what names no table: not of a request that was validated.
    pub(crate) fn reference(&self) -> Result<TableReference, ApiError> {
        TableReference::of_items(Some(self.table.as_ref().to_owned()))
    }

    /// What the request calls the table.
    pub(crate) fn given(&self) -> &str {
        &self.table
    }

    /// What of the charge the request asks for.
    pub(crate) const fn wanted(&self) -> ReturnConsumedCapacity {
        self.wanted
    }

    /// Writes the member `ConsumedCapacity`, if the request wants it.
    pub(crate) fn write_member(&self, consumed: &Consumed, reply: &mut JsonWriter) {
        if self.is_wanted() {
            self.write(consumed, reply.member("ConsumedCapacity"));
        }
    }

    pub(crate) fn is_wanted(&self) -> bool {
        match self.wanted {
            ReturnConsumedCapacity::None => false,
            ReturnConsumedCapacity::Total | ReturnConsumedCapacity::Indexes => true,
        }
    }

    /// Writes the figures of one table. INDEXES lists the table and the indexes that were touched.
    pub(crate) fn write(&self, consumed: &Consumed, writer: &mut JsonWriter) {
        self.write_as(&["CapacityUnits"], consumed, writer);
    }

    /// The same for a transaction, which says each figure once more as units to read or to write.
    pub(crate) fn write_of_transaction(
        &self,
        access: Access,
        consumed: &Consumed,
        writer: &mut JsonWriter,
    ) {
        let kind = access.pick("ReadCapacityUnits", "WriteCapacityUnits");
        self.write_as(&["CapacityUnits", kind], consumed, writer);
    }

    fn write_as(&self, names: &[&str], consumed: &Consumed, writer: &mut JsonWriter) {
        let figure = |writer: &mut JsonWriter, units: CapacityUnits| {
            names.iter().for_each(|name| writer.member(name).double(units.as_double()));
        };
        let arm = |writer: &mut JsonWriter, units| writer.object(|arm| figure(arm, units));
        writer.object(|figures| {
            figures.member("TableName").text(&self.table);
            figure(figures, consumed.total());
            if self.wanted == ReturnConsumedCapacity::Indexes {
                arm(figures.member("Table"), consumed.table);
                if !consumed.vectors.is_empty() {
                    figures.member("VectorIndexes").object(|it| write_vectors(it, consumed));
                }
                for (kind, arms) in [
                    ("LocalSecondaryIndexes", &consumed.local),
                    ("GlobalSecondaryIndexes", &consumed.global),
                ] {
                    if !arms.is_empty() {
                        figures.member(kind).object(|indexes| {
                            for (name, units) in arms {
                                arm(indexes.member(name), *units);
                            }
                        });
                    }
                }
            }
        });
    }
}

fn write_vectors(indexes: &mut JsonWriter, consumed: &Consumed) {
    for (name, bytes) in &consumed.vectors {
        indexes
            .member(name)
            .object(|it| it.member("VectorWriteRequestBytes").double((*bytes).into()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: u32, consistent: bool) -> f64 {
        CapacityUnits::of_read(ItemSize(bytes), consistent).as_double()
    }

    fn write(before: u32, after: u32) -> f64 {
        CapacityUnits::of_write(ItemSize(before), ItemSize(after)).as_double()
    }

    #[test]
    #[expect(clippy::float_cmp, reason = "halves are exact")]
    fn units_are_rounded_up_and_at_least_one() {
        assert_eq!(
            [read(0, true), read(1, true), read(4096, true), read(4097, true)],
            [1.0, 1.0, 1.0, 2.0]
        );
        assert_eq!([read(0, false), read(4096, false), read(4097, false)], [0.5, 0.5, 1.0]);
        assert_eq!([write(0, 1), write(0, 1024), write(0, 1025)], [1.0, 1.0, 2.0]);
        assert_eq!([write(5000, 1), write(1, 5000), write(409_600, 0)], [5.0, 5.0, 400.0]);
    }
}
