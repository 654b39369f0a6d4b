//! Decisions about object stores and backups, and whether a table is archived.
//!
//! ```text
//! backup   Begun ──► Fixed ──► Available
//!            └─────────┴─────► Failed
//! ```
//!
//! A table is archived while it has point-in-time recovery, and while a backup of it is under way. One that is deleted keeps its
//! partitions until no backup is.

use std::sync::Arc;

use stator_model::object_store::S3Options;
use stator_model::{
    Archiving, Backup, BackupId, BackupKind, BackupState, DEFAULT_STORE, ObjectStore, RecoveryDays,
    TableDescription, TableSize, TableStatus, UnixMillis, archive::DAY_MILLIS,
};

use super::in_use;
use crate::archive::LATER_CLAIMS;
use crate::archive::{BACKUPS, OBJECT_STORES};
use crate::{
    ArchiveCommand, ArchiveRefusal, Catalog, Change, Claim, Decision, FeatureLevel, NewBackup,
    Outcome, Refusal,
};
use crate::{LaterClaim, Meta};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_archive(
        &self,
        command: &ArchiveCommand,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        if let ArchiveCommand::PutStore(store) | ArchiveCommand::MoveStore(store) = command {
            self.check_level(store.s3 != S3Options::default(), FeatureLevel::S3_OPTIONS)?;
            self.check_level(!store.has_proofs, FeatureLevel::PROOFS)?;
        }
        match command {
            ArchiveCommand::MoveStore(store) if self.object_store(&store.name).is_some() => {
                Ok(set(vec![Change::PutObjectStore(Arc::clone(store))]))
            }
            ArchiveCommand::PutStore(store) | ArchiveCommand::MoveStore(store) => {
                self.put_store(store)
            }
            ArchiveCommand::NoteLaterClaim(claim) => self.note_later_claim(*claim),
            ArchiveCommand::NoteDifference(found) => self.note_difference(found),
            ArchiveCommand::ReleaseDifference(table) => self.release_difference(*table),
            ArchiveCommand::DeleteStore(name) => self.delete_store(name),
            ArchiveCommand::SetRecovery { table, days } => self.set_recovery(table, *days, now),
            ArchiveCommand::CreateBackup(new) => self.create_backup(new, now),
            ArchiveCommand::AdvanceBackup { id, state, size } => {
                self.advance_backup(*id, state, *size, now)
            }
            ArchiveCommand::NoteDamage(id, damage) => self.note_damage(*id, damage.clone()),
            ArchiveCommand::SetBackupObject(id, object) => {
                self.set_object(*id, object.clone(), now)
            }
            ArchiveCommand::DeleteBackup(id) => self.delete_backup(*id, now),
            ArchiveCommand::Restored(partition) => self.restored(*partition),
            ArchiveCommand::Imported(table) => self.imported(*table),
            ArchiveCommand::RestoreProblem(table, problem) => self.restore_problem(*table, problem),
            ArchiveCommand::CancelLoad(name) => self.cancel_load(name, now),
        }
    }

    /// The claims that were found to be of a later state of this cluster, the oldest finding first.
    pub fn later_claims(&self) -> &[LaterClaim] {
        self.meta().map_or(&[], |meta| &meta.later_claims)
    }

    fn note_later_claim(&self, claim: LaterClaim) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::LOG_MARKS)?;
        let mut meta = Meta::clone(self.meta().ok_or(Refusal::NotFormed)?);
        if meta.later_claims.contains(&claim) {
            return Ok(set(Vec::new()));
        }
        meta.later_claims.drain(..meta.later_claims.len().saturating_sub(LATER_CLAIMS - 1));
        meta.later_claims.push(claim);
        Ok(set(vec![Change::PutMeta(Arc::new(meta))]))
    }

    fn put_store(&self, store: &Arc<ObjectStore>) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::ARCHIVE)?;
        match self.object_store(&store.name) {
            Some(known) if known == store => return Ok(set(Vec::new())),
            Some(known) if known.uri != store.uri => self.check_unused(&store.name)?,
            None if self.object_stores().count() >= OBJECT_STORES => {
                return Err(ArchiveRefusal::TooManyStores.into());
            }
            Some(_) | None => {}
        }
        Ok(set(vec![Change::PutObjectStore(Arc::clone(store))]))
    }

    fn delete_store(&self, name: &str) -> Result<Decision, Refusal> {
        if self.object_store(name).is_none() {
            return Ok(set(Vec::new()));
        }
        self.check_unused(name)?;
        Ok(set(vec![Change::RemoveObjectStore(name.to_owned())]))
    }

    /// Whether a store may go, or be elsewhere.
    fn check_unused(&self, store: &str) -> Result<(), ArchiveRefusal> {
        let uses = |table: &&Arc<TableDescription>| {
            table.archiving.is_some() && store == DEFAULT_STORE
                || table.restore().is_some_and(|restore| restore.store == store)
        };
        let table = self.tables().find(uses).map(|table| format!("table {:?}", table.name));
        let mut kept = self.backups().filter(|backup| backup.is_kept());
        let backup = || kept.find(|it| it.store == store).map(|it| format!("backup {}", it.id));
        let in_use = |by| Err(ArchiveRefusal::StoreInUse { store: store.to_owned(), by });
        table.or_else(backup).map_or(Ok(()), in_use)
    }

    fn set_recovery(
        &self,
        name: &str,
        days: Option<RecoveryDays>,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        let table = self.serving(name)?;
        Claim::Client.owner_of(table)?;
        self.check_level(days.is_some(), FeatureLevel::ARCHIVE)?;
        let mut updated = TableDescription::clone(table);
        updated.settings.recovery = days;
        self.archive_as_needed(&mut updated, now);
        let updated = Arc::new(updated);
        let changes = (updated != *table).then(|| Change::PutTable(Arc::clone(&updated)));
        Ok(Decision { changes: Vec::from_iter(changes), outcome: Outcome::Updated(updated) })
    }

    fn create_backup(&self, new: &NewBackup, now: UnixMillis) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::ARCHIVE)?;
        if let BackupKind::Object(_) = new.kind
            && let Some(known) = self.backups().find(|backup| backup.kind == new.kind)
        {
            return Ok(Decision {
                changes: Vec::new(),
                outcome: Outcome::Backup(Arc::clone(known)),
            });
        }
        let table = self.serving(&new.table)?;
        if self.backup_count() >= BACKUPS {
            return Err(ArchiveRefusal::TooManyBackups.into());
        }
        let NewBackup { name, kind, store, expires, size, tag, .. } = new.clone();
        let (id, state) = (self.free_id(now, tag.max(1)), BackupState::Begun);
        let backup = Backup {
            id,
            name,
            kind,
            store,
            table: Arc::clone(table),
            size,
            state,
            expires,
            damage: None,
            released: None,
        };
        let backup = Arc::new(backup);
        Ok(self.with_backup(Change::PutBackup(Arc::clone(&backup)), backup, now))
    }

    fn advance_backup(
        &self,
        id: BackupId,
        state: &BackupState,
        size: Option<TableSize>,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        let known = self.backup(id).ok_or(ArchiveRefusal::BackupNotFound(id))?;
        let step = |state: &BackupState| match state {
            BackupState::Begun => 0,
            BackupState::Fixed(_) => 1,
            BackupState::Available(_) | BackupState::Failed(_) => 2,
        };
        if step(state) <= step(&known.state) {
            return Ok(Decision {
                changes: Vec::new(),
                outcome: Outcome::Backup(Arc::clone(known)),
            });
        }
        let (state, size) = (state.clone(), size.unwrap_or(known.size));
        let backup = Arc::new(Backup { state, size, ..Backup::clone(known) });
        Ok(self.with_backup(Change::PutBackup(Arc::clone(&backup)), backup, now))
    }

    fn note_damage(&self, id: BackupId, damage: Option<String>) -> Result<Decision, Refusal> {
        let noted = Backup { damage, ..self.complete(id)? };
        Ok(set(vec![Change::PutBackup(Arc::new(noted))]))
    }

    fn set_object(
        &self,
        id: BackupId,
        object: Option<String>,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        let known = self.complete(id)?;
        let backup = match (object, &known.kind) {
            (Some(object), BackupKind::Object(_)) => {
                Backup { kind: BackupKind::Object(object), released: None, ..known }
            }
            (None, BackupKind::Object(_)) => {
                Backup { released: known.released.or(Some(now)), ..known }
            }
            (_, BackupKind::User | BackupKind::System) => {
                return Err(ArchiveRefusal::BackupNotFound(id).into());
            }
        };
        Ok(set(vec![Change::PutBackup(Arc::new(backup))]))
    }

    /// A backup that is complete, if all nodes keep what is noted about such a one.
    fn complete(&self, id: BackupId) -> Result<Backup, Refusal> {
        self.check_level(true, FeatureLevel::VERIFIED_BACKUPS)?;
        let known = self.backup(id).ok_or(ArchiveRefusal::BackupNotFound(id))?;
        match known.state {
            BackupState::Available(_) => Ok(Backup::clone(known)),
            BackupState::Begun | BackupState::Fixed(_) | BackupState::Failed(_) => {
                Err(ArchiveRefusal::BackupNotAvailable(id).into())
            }
        }
    }

    fn delete_backup(&self, id: BackupId, now: UnixMillis) -> Result<Decision, Refusal> {
        let backup = self.backup(id).ok_or(ArchiveRefusal::BackupNotFound(id))?;
        if let (BackupKind::System, Some(expires)) = (&backup.kind, backup.expires)
            && now < expires
        {
            return Err(ArchiveRefusal::SystemBackup { id, expires }.into());
        }
        self.check_not_restored(id)?;
        Ok(self.with_backup(Change::RemoveBackup(id), Arc::clone(backup), now))
    }

    /// Whether no table is being restored from a backup.
    pub(super) fn check_not_restored(&self, id: BackupId) -> Result<(), ArchiveRefusal> {
        let is_from =
            |it: &&Arc<TableDescription>| it.restore().is_some_and(|it| it.backup == Some(id));
        let in_use = |table: &Arc<TableDescription>| {
            Err(ArchiveRefusal::BackupInUse { id, table: table.name.clone() })
        };
        self.tables().find(is_from).map_or(Ok(()), in_use)
    }

    /// A backup is changed so, and its table is archived or not as that asks for.
    fn with_backup(&self, change: Change, backup: Arc<Backup>, now: UnixMillis) -> Decision {
        let mut after = self.clone();
        after.apply(&change);
        let table = self.table(&backup.table.id).and_then(|table| {
            let mut updated = TableDescription::clone(table);
            after.archive_as_needed(&mut updated, now);
            (updated != **table).then(|| Change::PutTable(Arc::new(updated)))
        });
        Decision {
            changes: [change].into_iter().chain(table).collect(),
            outcome: Outcome::Backup(backup),
        }
    }

    /// Has a table be archived if anything needs that, and else not.
    pub(super) fn archive_as_needed(&self, table: &mut TableDescription, now: UnixMillis) {
        let is_deleting = table.status == TableStatus::Deleting;
        let has_recovery = table.settings.recovery.is_some() && !is_deleting;
        let is_needed = has_recovery || self.backups_under_way().any(|it| it.table.id == table.id);
        let before = table.archiving;
        if is_needed != before.is_some() && !is_deleting {
            // Nothing waits for it: the table keeps its status while its partitions learn of it.
            table.version =
                self.table(&table.id).map_or(table.version, |known| known.version.next());
        }
        table.archiving = is_needed.then(|| Archiving {
            since: before.map_or(table.version, |it| it.since),
            recovery_enabled: has_recovery
                .then(|| before.and_then(|it| it.recovery_enabled).unwrap_or(now)),
        });
    }

    /// The backup that a table leaves when it is deleted, if it has point-in-time recovery.
    pub(super) fn last_backup(&self, table: &TableDescription, now: UnixMillis) -> Option<Backup> {
        table.archiving?.recovery_enabled?;
        Some(Backup {
            id: self.free_id(now, 0),
            name: format!("{}$DeletedTableBackup", table.name),
            kind: BackupKind::System,
            store: DEFAULT_STORE.to_owned(),
            table: Arc::new(table.clone()),
            size: TableSize::default(),
            state: BackupState::Begun,
            expires: Some(UnixMillis(now.0 + u64::from(RecoveryDays::MOST.get()) * DAY_MILLIS)),
            damage: None,
            released: None,
        })
    }

    fn free_id(&self, now: UnixMillis, tag: u32) -> BackupId {
        let mut id = BackupId { created: now, tag };
        while self.backup(id).is_some() {
            id.created.0 += 1;
        }
        id
    }

    /// The table of this name, if it is neither being made nor being deleted.
    fn serving(&self, name: &str) -> Result<&Arc<TableDescription>, Refusal> {
        let table = self.named(name)?;
        match table.status {
            TableStatus::Active | TableStatus::Updating => Ok(table),
            TableStatus::Creating | TableStatus::Deleting => Err(in_use(table)),
        }
    }
}

pub(super) const fn set(changes: Vec<Change>) -> Decision {
    Decision { changes, outcome: Outcome::Set }
}
