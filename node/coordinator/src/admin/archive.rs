//! What operators have the cluster do about object stores, backups and restores.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_admin::api::{
    ARCHIVE_LEVEL, BackupObject, DeclareStore, Failure, NewBackup, RELEASE_LEVEL, Reason,
    RestoreArchived,
};
use stator_admin::{Problem, Violation};
use stator_catalog::{ArchiveCommand, Catalog, Command, FeatureLevel};
use stator_model::{BackupKind, DEFAULT_STORE, PartitionId, TableId, UnixMillis};

use super::{Answer, backups, decide, decided, not_leader, refused, restore_archived, stores};
use crate::archive::backups::{BackupOrder, create};
use crate::base::catalog::{NotMade, leads_catalog};
use crate::{Environment, leader_of, within};

const _: () = assert!(ARCHIVE_LEVEL == FeatureLevel::ARCHIVE.get());
const _: () = assert!(RELEASE_LEVEL == FeatureLevel::VERIFIED_BACKUPS.get());

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ArchiveOrder {
    /// The object store of this name is to be so.
    PutStore(String, Box<DeclareStore>),
    /// The object store of this name is to be forgotten.
    DeleteStore(String),
    /// A backup is to be begun, unless its object has one.
    CreateBackup(NewBackup),
    /// The backup with this id is to be released, or adopted.
    SetBackupObject(String, BackupObject),
    /// The backup with this id is to be deleted.
    DeleteBackup(String),
    /// The restore into the table of this name is to be given up.
    CancelRestore(String),
    /// The difference between the table of this name and its archive is dealt with.
    ReleaseDifference(String),
    /// The table of this name is to come back from a lost cluster.
    RestoreArchived(String, RestoreArchived),
}

/// As the log has it: short, and without secrets.
impl fmt::Display for ArchiveOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PutStore(name, _) => write!(f, "object store {name:?} is declared"),
            Self::DeleteStore(name) => write!(f, "object store {name:?} is to be forgotten"),
            Self::CreateBackup(new) => write!(f, "backup {:?} of table {:?}", new.name, new.table),
            Self::SetBackupObject(id, it) => write!(f, "backup {id:?} is that of {:?}", it.object),
            Self::DeleteBackup(id) => write!(f, "backup {id:?} is to be deleted"),
            Self::CancelRestore(name) => write!(f, "the restore into {name:?} is to be given up"),
            Self::ReleaseDifference(name) => write!(f, "the difference of {name:?} is released"),
            Self::RestoreArchived(name, RestoreArchived { cluster, step, .. }) => {
                write!(f, "table {name:?} is to be restored from cluster {cluster:?}: {step:?}")
            }
        }
    }
}

/// Carries an order out, if the catalog is led here.
pub(super) async fn carry_out(
    here: &impl Environment,
    order: &ArchiveOrder,
    deadline: Duration,
) -> Answer {
    let mut deleted = None;
    let command = match order {
        ArchiveOrder::PutStore(name, declared) => stores::put(here, name, declared).await,
        ArchiveOrder::DeleteStore(name) => Ok(ArchiveCommand::DeleteStore(name.clone())),
        ArchiveOrder::CreateBackup(new) => return begin(here, new, deadline).await,
        ArchiveOrder::RestoreArchived(name, step) => {
            return restore(here, name, step, deadline).await;
        }
        ArchiveOrder::SetBackupObject(id, new) => set_object(here, id, new),
        ArchiveOrder::DeleteBackup(id) => {
            backups::id(id).inspect(|id| deleted = Some(*id)).map(ArchiveCommand::DeleteBackup)
        }
        ArchiveOrder::CancelRestore(name) => {
            table_id(here, name).map(|_| ArchiveCommand::CancelLoad(name.clone()))
        }
        ArchiveOrder::ReleaseDifference(name) => {
            table_id(here, name).map(ArchiveCommand::ReleaseDifference)
        }
    };
    let is_so = |catalog: &Catalog| deleted.is_some_and(|id| catalog.backup(id).is_none());
    match command {
        Ok(command) => decide(here, Command::Archive(command), is_so, deadline).await,
        Err(failure) => Answer::Refused(failure),
    }
}

fn table_id(here: &impl Environment, name: &str) -> Result<TableId, Failure> {
    let id = here.view(|picture| picture.catalog.table_by_name(name).map(|table| table.id));
    id.ok_or_else(|| Failure::new(Reason::NotFound, format!("there is no table {name:?}")))
}

fn set_object(
    here: &impl Environment,
    id: &str,
    new: &BackupObject,
) -> Result<ArchiveCommand, Failure> {
    let (id, violations) = (backups::id(id)?, new.violations());
    if !violations.is_empty() {
        return Err(invalid(violations));
    }
    match here.view(|picture| picture.catalog.backup(id).is_some()) {
        true => Ok(ArchiveCommand::SetBackupObject(id, new.object.clone())),
        false => Err(Failure::new(Reason::NotFound, format!("there is no backup {id}"))),
    }
}

async fn restore(
    here: &impl Environment,
    name: &str,
    step: &RestoreArchived,
    deadline: Duration,
) -> Answer {
    // What is done already is taken from the catalog: not from one that is behind.
    if !leads_catalog(here, deadline).await {
        return not_leader(here, leader_of(here, PartitionId::CATALOG));
    }
    match restore_archived::command(here, name, step).await {
        Ok(Some(command)) => decide(here, command, |_| false, deadline).await,
        Ok(None) => decided(here),
        Err(failure) => Answer::Refused(failure),
    }
}

async fn begin(here: &impl Environment, new: &NewBackup, deadline: Duration) -> Answer {
    let violations = new.violations();
    if !violations.is_empty() {
        return Answer::Refused(invalid(violations));
    }
    let store = new.object_store.as_deref().unwrap_or(DEFAULT_STORE);
    // A backup in another store is a copy of the archive.
    if let Err(failure) = stores::open(here, store).and(stores::open(here, DEFAULT_STORE)) {
        return Answer::Refused(failure);
    }
    let order = BackupOrder {
        table: new.table.clone(),
        name: new.name.clone(),
        kind: BackupKind::Object(new.object.clone()),
        store: store.to_owned(),
        expires: new.retention_seconds.map(|it| UnixMillis(here.wall().0 + u64::from(it) * 1000)),
    };
    match within(here, deadline.saturating_sub(here.now()), create(here, order)).await {
        Some(Ok(Ok(_backup))) => decided(here),
        Some(Ok(Err(refusal))) => Answer::Refused(refused(&refusal)),
        Some(Err(NotMade::NotLeader(leader))) => not_leader(here, leader),
        Some(Err(NotMade::Unknown | NotMade::Refused(_))) | None => Answer::Unknown,
    }
}

pub(super) fn invalid(violations: Vec<Violation>) -> Failure {
    Failure::new(Reason::BadRequest, Problem::Invalid(violations).to_string())
}
