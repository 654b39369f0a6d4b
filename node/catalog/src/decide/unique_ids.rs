//! From when the ids of a table's records differ from those of all other tables (ADR 58).

use std::sync::Arc;

use stator_model::{DescriptionVersion, TableDescription, TableId, TableStatus};

use super::archive::set;
use super::next_version;
use crate::{Catalog, Change, Decision, FeatureLevel};

/// Whether a table makes records, and gives them ids of the older form.
pub(crate) fn lacks_unique_ids(table: &TableDescription) -> bool {
    let has_records = table.stream().is_some() || table.triggers.has_kinesis();
    has_records && table.unique_ids.is_none() && table.status != TableStatus::Deleting
}

impl Catalog {
    fn is_due_for_unique_ids(&self, table: &TableDescription) -> bool {
        lacks_unique_ids(table) && self.has_level(FeatureLevel::UNIQUE_IDS)
    }

    /// Has them begin with the version of this description, if that is new: partitions act only on a new one.
    pub(super) fn make_ids_unique(&self, table: &mut TableDescription) {
        let known = self.table(&table.id).map_or(DescriptionVersion::FIRST, |known| known.version);
        if table.version > known && self.is_due_for_unique_ids(table) {
            table.unique_ids = Some(table.version);
        }
    }

    pub(super) fn begin_unique_ids(&self, id: TableId) -> Decision {
        let begin = |table: &Arc<TableDescription>| {
            let mut table = TableDescription::clone(table);
            table.unique_ids = Some(next_version(&mut table));
            Change::PutTable(Arc::new(table))
        };
        let table = self.table(&id).filter(|table| self.is_due_for_unique_ids(table));
        set(Vec::from_iter(table.map(begin)))
    }
}
