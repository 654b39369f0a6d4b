//! Decisions about tables that are restored or imported. Such a table is CREATING until it has its items.

use std::sync::Arc;

use stator_model::{
    BackupState, Loading, PartitionId, Restore, TableDescription, TableId, TableStatus, UnixMillis,
};

use super::archive::set;
use crate::archive::LOADS;
use crate::{ArchiveRefusal, Catalog, Change, Decision, FeatureLevel, NewTable, Refusal};

impl Catalog {
    /// How a new table is loaded, if it is. Its partitions get the next ids.
    pub(super) fn loading_of(&self, new: &NewTable) -> Result<Option<Loading>, Refusal> {
        let Some(mut loading) = new.loading.clone() else { return Ok(None) };
        self.check_level(true, FeatureLevel::ARCHIVE)?;
        if self.tables().filter(|table| table.loading.is_some()).count() >= LOADS {
            return Err(ArchiveRefusal::TooManyLoads.into());
        }
        if let Loading::Restore(restore) = &mut loading {
            let meta = self.meta().ok_or(Refusal::NotFormed)?;
            if let Some(id) = restore.backup.filter(|_| restore.source.cluster.0 == meta.cluster) {
                let backup = self.backup(id).ok_or(ArchiveRefusal::BackupNotFound(id))?;
                if !matches!(backup.state, BackupState::Available(_)) {
                    return Err(ArchiveRefusal::BackupNotAvailable(id).into());
                }
                self.check_not_restored(id)?;
            }
            let ids = (meta.next_partition.get()..=u64::MAX).map(PartitionId::new);
            restore.left = ids.take(new.partitions.get() as usize).collect();
        }
        Ok(Some(loading))
    }

    pub(super) fn restored(&self, partition: PartitionId) -> Result<Decision, Refusal> {
        let (_, table) = self.partition_and_table(partition)?;
        let mut table = TableDescription::clone(table);
        let Some(Loading::Restore(restore)) = &mut table.loading else {
            return Ok(set(Vec::new()));
        };
        restore.left.retain(|left| *left != partition);
        if restore.left.is_empty() {
            let is_kept = self.check_level(true, FeatureLevel::VERIFIED_BACKUPS).is_ok();
            table.restored =
                is_kept.then(|| Arc::new(Restore { problem: None, ..Restore::clone(restore) }));
            return Ok(loaded(table));
        }
        Ok(set(vec![Change::PutTable(Arc::new(table))]))
    }

    pub(super) fn imported(&self, id: TableId) -> Result<Decision, Refusal> {
        let table = self.table(&id).filter(|table| table.loading == Some(Loading::Import));
        let table = table.ok_or_else(|| ArchiveRefusal::NotLoading(id.to_string()))?;
        Ok(loaded(TableDescription::clone(table)))
    }

    pub(super) fn restore_problem(
        &self,
        id: TableId,
        problem: &Option<String>,
    ) -> Result<Decision, Refusal> {
        let mut table = self.table(&id).map(|table| TableDescription::clone(table));
        let Some(Loading::Restore(restore)) = table.as_mut().and_then(|it| it.loading.as_mut())
        else {
            return Err(ArchiveRefusal::NotLoading(id.to_string()).into());
        };
        restore.problem.clone_from(problem);
        Ok(set(table.map(Arc::new).map(Change::PutTable).into_iter().collect()))
    }

    pub(super) fn cancel_load(&self, name: &str, now: UnixMillis) -> Result<Decision, Refusal> {
        let table = self.named(name)?;
        if table.loading.is_none() && table.status != TableStatus::Deleting {
            return Err(ArchiveRefusal::NotLoading(name.to_owned()).into());
        }
        Ok(self.deleting(TableDescription::clone(table), now))
    }
}

/// A table has all its items. It is ACTIVE once its partitions run under the next version.
///
/// IMPORTANT: that version refuses a put of the load that comes late, and would replace what a client has written since.
fn loaded(table: TableDescription) -> Decision {
    let table = TableDescription { loading: None, version: table.version.next(), ..table };
    set(vec![Change::PutTable(Arc::new(table))])
}
