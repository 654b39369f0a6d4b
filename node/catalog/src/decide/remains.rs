//! Decisions about deleted tables that are kept for their streams.

use std::sync::Arc;

use stator_model::{Remains, TableDescription, TableId, UnixMillis};

use super::archive::set;
use crate::{Catalog, Change, Decision, FeatureLevel, Refusal};

#[cfg(test)]
mod tests;

impl Catalog {
    /// Has a table leave remains, if a decision would destroy a stream of it. That may be its deletion, the end of its last backup,
    /// or its departure from a global table.
    pub(super) fn keep_streams(&self, decision: &mut Decision, now: UnixMillis) {
        for change in &mut decision.changes {
            if let Change::PutTable(table) = change
                && table.is_doomed()
                && self.leaves_streams(table, now)
            {
                *table = Arc::new(table.to_remains(now));
            }
        }
    }

    fn leaves_streams(&self, table: &TableDescription, now: UnixMillis) -> bool {
        let was_whole = |it: &Arc<TableDescription>| !it.is_doomed() && it.loading.is_none();
        self.has_level(FeatureLevel::STREAMS_OF_DELETED_TABLES)
            && table.is_named()
            && table.readable_streams(now).next().is_some()
            && self.table(&table.id).is_some_and(was_whole)
            && self.partitions_of(table.id).iter().all(|partition| partition.ready)
    }

    pub(super) fn purge_table(&self, id: TableId) -> Result<Decision, Refusal> {
        let table = self.table(&id).filter(|table| table.deleted().is_some());
        let table = table.ok_or_else(|| Refusal::TableNotFound { name: id.to_string() })?;
        let purged = TableDescription { remains: Some(Remains::Purged), ..(**table).clone() };
        Ok(set(vec![Change::PutTable(Arc::new(purged))]))
    }

    /// The table of this name that has the stream with this label, deleted or not.
    pub(super) fn with_label(
        &self,
        name: &str,
        label: UnixMillis,
    ) -> Option<&Arc<TableDescription>> {
        self.lives_of(name).find(|table| table.streams.iter().any(|it| it.enabled == label))
    }

    /// Gives a new stream a label that no deleted table of the same name has, whatever the clock does: ARNs have to differ.
    pub(super) fn label_apart(&self, table: &mut TableDescription) {
        let Some(stream) = table.streams.last_mut() else { return };
        while self.with_label(&table.name, stream.enabled).is_some_and(|it| it.id != table.id) {
            stream.enabled.0 += 1;
        }
    }
}
