//! DeleteBackup: deletes a backup, also one that is still being made ("DeleteBackup", API reference).

use stator_catalog::{ArchiveCommand, ArchiveRefusal, Catalog, Command, Refusal};
use stator_model::{Backup, BackupKind};
use stator_protocol::ApiError;

use super::arn::{BackupReference, only_backup};
use super::{details, invalid_request, reply};
use crate::moment::ShortForm;
use crate::only_table::Named;
use crate::{Reply, ServiceInfo, refusal};

/// A DeleteBackup request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) backup: BackupReference,
}

impl Named for Input {
    const INPUT: &'static str = "DeleteBackupInput";
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        Ok(Self { backup: only_backup::<Self>(body)? })
    }

    /// Makes this a command of the catalog.
    ///
    /// # Errors
    /// BackupNotFoundException; ValidationException for the backup of an object in Kubernetes.
    pub fn validate(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Command, ApiError> {
        let backup = self.backup.find(catalog, service)?;
        match &backup.kind {
            BackupKind::Object(object) if backup.released.is_none() => {
                Err(ApiError::validation(format!(
                    "Backup {} belongs to the Backup {object} in Kubernetes: delete that object instead",
                    self.backup.given()
                )))
            }
            BackupKind::Object(_) | BackupKind::User | BackupKind::System => {
                Ok(Command::Archive(ArchiveCommand::DeleteBackup(backup.id)))
            }
        }
    }

    /// What the client gets when the catalog refuses.
    pub fn refused(&self, refusal: &Refusal) -> ApiError {
        let arn = self.backup.given();
        if let Refusal::Archive(ArchiveRefusal::BackupNotFound(_)) = refusal {
            return self.backup.not_found();
        }
        if let Refusal::Archive(ArchiveRefusal::BackupInUse { .. }) = refusal {
            return ApiError::backup_in_use(format!(
                "Backup is being used to restore table: {arn}"
            ));
        }
        if let Refusal::Archive(ArchiveRefusal::SystemBackup { expires, .. }) = refusal {
            return invalid_request(format!(
                "User is not allowed to delete the system backup with arn {arn}. It will automatically \
                 expire on {}",
                ShortForm(*expires)
            ));
        }
        refusal::of_backups(refusal)
    }
}

/// The answer once the backup is deleted.
pub fn deleted(backup: &Backup, service: &ServiceInfo) -> Reply {
    reply(|it| details::write_description(it, backup, details::DELETED, service))
}
