//! Requests about point-in-time recovery, backups and restores. The operations check them and word the answers; what they need to
//! know of the [archive](crate::archive) is found here. They travel as other [requests about tables](crate::tables) do.

use std::sync::Arc;

use stator_archive::Error;
use stator_catalog::{ArchiveRefusal, Catalog, Command, Outcome, Refusal};
use stator_model::{BackupKind, DEFAULT_STORE, PartitionId, TableDescription, TableOwner};
use stator_operation::backups::restore::{self, Origin};
use stator_operation::backups::{
    create_backup, delete_backup, describe_continuous_backups, update_continuous_backups,
};
use stator_operation::{BackupChange, BackupLook, Operation, Reply, ServiceInfo, TableStatistics};
use stator_protocol::ApiError;

use crate::archive::backups::BackupOrder;
use crate::archive::{self, Freshness, Unrestorable, Wanted};
use crate::base::catalog::{self, NotMade, allow, decide, described, propose};
use crate::base::room_or_handover;
use crate::{DEADLINE, Environment, committed};

/// Answers a request that changes nothing.
pub(crate) async fn look_at(here: &impl Environment, look: &BackupLook) -> Result<Reply, ApiError> {
    match look {
        BackupLook::DescribeContinuousBackups(input) => {
            let table = with_catalog(here, |catalog, service| input.validate(catalog, service))?;
            Ok(recovery_of(here, &table).await)
        }
        BackupLook::DescribeBackup(input) => {
            with_catalog(here, |catalog, service| input.reply(catalog, service))
        }
        BackupLook::ListBackups(input) => {
            with_catalog(here, |catalog, service| input.reply(catalog, service))
        }
    }
}

/// Carries a change out, if the catalog is led here.
pub(crate) async fn change(
    here: &impl Environment,
    change: BackupChange,
) -> Result<Reply, NotMade> {
    // Most refusals come from a look at the catalog, not from a decision: it must be that of the leader, and complete.
    if !here.is_alone() {
        let deadline = here.now() + DEADLINE;
        let index = committed(here, deadline).await.ok_or(NotMade::NotLeader(None))?;
        if !catalog::has_catalog_up_to(here, index, deadline).await {
            return Err(NotMade::NotLeader(None));
        }
    }
    match change {
        BackupChange::UpdateContinuousBackups(input) => set_recovery(here, &input).await,
        BackupChange::CreateBackup(input) => back_up(here, &input).await,
        BackupChange::DeleteBackup(input) => delete(here, &input).await,
        BackupChange::Restore(input) => begin_restore(here, &input).await,
    }
}

async fn set_recovery(
    here: &impl Environment,
    input: &update_continuous_backups::Input,
) -> Result<Reply, NotMade> {
    allow(here, Operation::UpdateContinuousBackups, input.table())?;
    let command = with_catalog(here, |catalog, service| input.validate(catalog, service))?;
    if input.enables() {
        check_store(here)?;
    }
    let table = decide(here, command, update_continuous_backups::refused).await?;
    Ok(recovery_of(here, &table).await)
}

async fn recovery_of(here: &impl Environment, table: &TableDescription) -> Reply {
    let window = archive::window(here, table, Freshness::Now).await;
    describe_continuous_backups::described(table, window.map(|it| it.earliest..=it.latest))
}

async fn back_up(here: &impl Environment, input: &create_backup::Input) -> Result<Reply, NotMade> {
    let table = with_catalog(here, |catalog, service| input.validate(catalog, service))?;
    check_store(here)?;
    let order = BackupOrder {
        table: table.name.clone(),
        name: input.name().to_owned(),
        kind: BackupKind::User,
        store: DEFAULT_STORE.to_owned(),
        expires: None,
    };
    let begun = archive::backups::create(here, order).await?;
    let backup = begun.map_err(|refusal| create_backup::refused(&refusal))?;
    Ok(create_backup::begun(&backup, here.service()))
}

async fn delete(here: &impl Environment, input: &delete_backup::Input) -> Result<Reply, NotMade> {
    let command = with_catalog(here, |catalog, service| input.validate(catalog, service))?;
    match propose(here, command).await? {
        Ok(Outcome::Backup(backup)) => Ok(delete_backup::deleted(&backup, here.service())),
        Ok(_) => Err(ApiError::internal().into()),
        Err(refusal) => Err(input.refused(&refusal).into()),
    }
}

async fn begin_restore(here: &impl Environment, input: &restore::Input) -> Result<Reply, NotMade> {
    let origin = with_catalog(here, |catalog, service| input.origin(catalog, service))?;
    let refused = |refusal: &Refusal| {
        with_catalog(here, |catalog, service| input.refused(refusal, catalog, service))
    };
    let wanted = match &origin {
        Origin::Backup(backup) => Wanted::Backup(backup.id),
        Origin::PointInTime(table, at) => Wanted::PointInTime { table: Arc::clone(table), at: *at },
    };
    let found = archive::find(here, wanted).await;
    let source = found.map_err(|why| unrestorable(&origin, &why, here.service(), refused))?;
    let definition = input.definition(&source.table, here.service())?;
    let name = input.target();
    // A manifest may name a table that is not there yet.
    here.may_change(Operation::CreateTable, name)
        .map_err(|_| ApiError::table_already_exists(name))?;
    room_or_handover(here, PartitionId::CATALOG, DEADLINE).await?;
    let new = source.new_table(name.to_owned(), definition, TableOwner::Api, here.secret());
    let table = decide(here, Command::CreateTable(Box::new(new)), refused).await?;
    Ok(restore::begun(&described(here, table, TableStatistics::default())))
}

/// What the client gets if the archive does not have what it asks for. `refused` words what the catalog would have refused too.
fn unrestorable(
    origin: &Origin,
    why: &Unrestorable,
    service: &ServiceInfo,
    refused: impl Fn(&Refusal) -> ApiError,
) -> ApiError {
    match why {
        Unrestorable::NoRecovery(table) => ApiError::recovery_not_enabled(table),
        Unrestorable::OutsideWindow { at, earliest, latest } => {
            restore::outside(&origin.table().name, *at, &(*earliest..=*latest))
        }
        Unrestorable::NoBackup(id) => refused(&ArchiveRefusal::BackupNotFound(*id).into()),
        Unrestorable::BackupNotAvailable(id) => {
            refused(&ArchiveRefusal::BackupNotAvailable(*id).into())
        }
        Unrestorable::Unavailable(_)
        | Unrestorable::Archive(Error::Store(_) | Error::Scratch(_)) => {
            ApiError::unavailable_because(origin.not_restored(why, service))
        }
        Unrestorable::Archive(Error::Unrestorable { .. })
            if matches!(origin, Origin::PointInTime(..)) =>
        {
            ApiError::invalid_restore_time(origin.not_restored(why, service))
        }
        Unrestorable::Unclear { .. } => {
            ApiError::invalid_restore_time(origin.not_restored(why, service))
        }
        Unrestorable::Archive(_)
        | Unrestorable::Store(_)
        | Unrestorable::NotArchived { .. }
        | Unrestorable::ArchiveFound { .. } => {
            ApiError::validation(origin.not_restored(why, service))
        }
    }
}

/// Whether there is a store for the archive. The service has no such error.
fn check_store(here: &impl Environment) -> Result<(), ApiError> {
    let needed = |error| ApiError::validation(format!("Backups need an object store, but {error}"));
    archive::store(here, DEFAULT_STORE).map(drop).map_err(needed)
}

fn with_catalog<T>(here: &impl Environment, look: impl FnOnce(&Catalog, &ServiceInfo) -> T) -> T {
    here.view(|picture| look(&picture.catalog, here.service()))
}
