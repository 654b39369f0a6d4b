//! Backups and restores of the server in memory. It has no archive: a table can be restored to any moment that its settings allow,
//! and gets no items.

use std::ops::RangeInclusive;
use std::sync::Arc;

use stator_catalog::{ArchiveCommand, Command, NewBackup, NewTable, Outcome, Refusal};
use stator_model::{
    ArchivedTable, Backup, BackupKind, BackupState, DEFAULT_STORE, Loading, Restore,
    TableDescription, TableOwner, TableSize, UnixMillis, Until,
};
use stator_operation::backups::restore::{self, Origin};
use stator_operation::backups::{
    create_backup, delete_backup, describe_continuous_backups, update_continuous_backups,
};
use stator_operation::{BackupChange, BackupLook, Reply};
use stator_protocol::ApiError;

use super::{PARTITIONS, World};

impl World {
    /// The backups that are under way become available, or fail for this reason.
    pub(crate) fn end_backups(&mut self, failure: Option<&str>) {
        let available = BackupState::Available(Until::second(self.now));
        let state = failure.map_or(available, |why| BackupState::Failed(why.to_owned()));
        let ids: Vec<_> = self.catalog.backups_under_way().map(|backup| backup.id).collect();
        for id in ids {
            let advance = ArchiveCommand::AdvanceBackup { id, state: state.clone(), size: None };
            self.decide(&Command::Archive(advance)).expect("a change of state");
        }
    }

    /// An object in Kubernetes begins a backup of a table.
    pub(crate) fn back_up_for(&mut self, table: &str, object: &str) {
        let kind = BackupKind::Object(object.to_owned());
        self.back_up(table, "of-an-object", kind).expect("a table that serves");
    }

    /// Every partition of a table that is restored has its items.
    pub(crate) fn restored(&mut self, name: &str) {
        let table = Arc::clone(self.catalog.table_by_name(name).expect("a table"));
        for partition in &table.restore().expect("a restore").left {
            let restored = Command::Archive(ArchiveCommand::Restored(*partition));
            self.decide(&restored).expect("a change of state");
        }
    }

    pub(super) fn look_at_backups(&self, look: &BackupLook) -> Result<Reply, ApiError> {
        match look {
            BackupLook::DescribeContinuousBackups(input) => {
                let table = input.validate(&self.catalog, &self.service)?;
                Ok(describe_continuous_backups::described(&table, self.window(&table)))
            }
            BackupLook::DescribeBackup(input) => input.reply(&self.catalog, &self.service),
            BackupLook::ListBackups(input) => input.reply(&self.catalog, &self.service),
        }
    }

    pub(super) fn change_backups(&mut self, change: &BackupChange) -> Result<Reply, ApiError> {
        match change {
            BackupChange::UpdateContinuousBackups(input) => {
                let decided = self.decide(&input.validate(&self.catalog, &self.service)?);
                let outcome = decided.map_err(|it| update_continuous_backups::refused(&it))?;
                let Outcome::Updated(table) = outcome else { panic!("{outcome:?}") };
                Ok(describe_continuous_backups::described(&table, self.window(&table)))
            }
            BackupChange::CreateBackup(input) => {
                let table = input.validate(&self.catalog, &self.service)?;
                let begun = self.back_up(&table.name, input.name(), BackupKind::User);
                let backup = begun.map_err(|refusal| create_backup::refused(&refusal))?;
                Ok(create_backup::begun(&backup, &self.service))
            }
            BackupChange::DeleteBackup(input) => {
                let decided = self.decide(&input.validate(&self.catalog, &self.service)?);
                let outcome = decided.map_err(|refusal| input.refused(&refusal))?;
                let Outcome::Backup(backup) = outcome else { panic!("{outcome:?}") };
                Ok(delete_backup::deleted(&backup, &self.service))
            }
            BackupChange::Restore(input) => self.restore(input),
        }
    }

    fn window(&self, table: &TableDescription) -> Option<RangeInclusive<UnixMillis>> {
        Some(table.window_start(self.now)?..=self.now)
    }

    fn back_up(
        &mut self,
        table: &str,
        name: &str,
        kind: BackupKind,
    ) -> Result<Arc<Backup>, Refusal> {
        let held = self.catalog.table_by_name(table).map(|it| self.count(it)).unwrap_or_default();
        let new = NewBackup {
            table: table.to_owned(),
            name: name.to_owned(),
            kind,
            store: DEFAULT_STORE.to_owned(),
            expires: None,
            size: TableSize { partitions: PARTITIONS.get(), items: held.items, bytes: held.bytes },
            tag: 0xabcd_ef01,
        };
        let outcome = self.decide(&Command::Archive(ArchiveCommand::CreateBackup(new)))?;
        let Outcome::Backup(backup) = outcome else { panic!("{outcome:?}") };
        Ok(backup)
    }

    fn restore(&mut self, input: &restore::Input) -> Result<Reply, ApiError> {
        let (source, moment, backup) = match input.origin(&self.catalog, &self.service)? {
            Origin::Backup(it) => (Arc::clone(&it.table), it.id.created, Some(it.id)),
            Origin::PointInTime(table, moment) => {
                let window = self.window(&table).expect("it has recovery");
                let moment = moment.unwrap_or(self.now);
                if !window.contains(&moment) {
                    return Err(restore::outside(&table.name, moment, &window));
                }
                (table, moment, None)
            }
        };
        let definition = input.definition(&source, &self.service)?;
        self.tables_made += 1;
        let (name, random) = (input.target().to_owned(), [self.tables_made; 32]);
        let mut new = NewTable::new(name, definition, TableOwner::Api, PARTITIONS, random);
        new.loading = Some(Loading::Restore(Box::new(Restore {
            store: DEFAULT_STORE.to_owned(),
            source: ArchivedTable::of(self.catalog.cluster().expect("it is formed"), &source),
            until: Until::second(moment),
            moment,
            backup,
            items: 0,
            left: Vec::new(),
            paused_expiry: None,
            problem: None,
        })));
        let decided = self.decide(&Command::CreateTable(Box::new(new)));
        let outcome = decided.map_err(|it| input.refused(&it, &self.catalog, &self.service))?;
        let Outcome::Creating(table) = outcome else { panic!("{outcome:?}") };
        Ok(restore::begun(&self.describe(&table)))
    }
}
