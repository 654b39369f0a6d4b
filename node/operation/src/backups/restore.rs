//! What RestoreTableToPointInTime and RestoreTableFromBackup have in common: both make a new table from the archive.
//!
//! The checks come in the service's order: the request, its [source](Input::origin), the instant, which only the archive can
//! check, the [overrides](Input::definition), and at last the [name of the new table](Input::refused).

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::sync::Arc;

use stator_catalog::{ArchiveRefusal, Catalog, Refusal};
use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_model::{
    Backup, BackupState, TableDefinition, TableDescription, TableStatus, UnixMillis,
};
use stator_protocol::{ApiError, JsonWriter};

use super::arn::BackupReference;
use super::overrides::Overrides;
use super::{created, invalid_request, reply};
use crate::constraint::Violations;
use crate::moment::ShortForm;
use crate::{DescribedTable, Reply, ServiceInfo, TableReference, refusal};

/// A request to restore, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) source: SourceReference,
    pub(super) target: String,
    pub(super) overrides: Overrides,
}

/// What is restored, as a request names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SourceReference {
    Backup(BackupReference),
    /// A table at a moment; `None` for the latest.
    PointInTime(TableReference, Option<UnixMillis>),
}

/// What is restored, as the catalog has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A backup that is available.
    Backup(Arc<Backup>),
    /// A table with point-in-time recovery, at a moment; `None` for the latest.
    PointInTime(Arc<TableDescription>, Option<UnixMillis>),
}

impl Origin {
    /// The table whose items are restored.
    pub fn table(&self) -> &TableDescription {
        match self {
            Self::Backup(backup) => &backup.table,
            Self::PointInTime(table, _) => table,
        }
    }

    /// The text of an error that the service does not have: the archive lacks something, or cannot be read.
    pub fn not_restored(&self, why: impl Display, service: &ServiceInfo) -> String {
        let name = &self.table().name;
        match self {
            Self::Backup(backup) => {
                format!("Backup {} cannot be restored: {why}", service.backup_arn(name, backup.id))
            }
            Self::PointInTime(_, moment) => {
                let moment =
                    moment.map_or("its latest time".into(), |it| ShortForm(it).to_string());
                format!("Table {name} cannot be restored to {moment}: {why}")
            }
        }
    }
}

impl Input {
    /// The name of the new table.
    pub fn target(&self) -> &str {
        &self.target
    }

    /// What is to be restored.
    ///
    /// # Errors
    /// That there is no such table or backup, that the table has no recovery, or that the backup is not available.
    pub fn origin(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Origin, ApiError> {
        match &self.source {
            SourceReference::Backup(reference) => {
                self.check_region(reference.is_local(service)?)?;
                let (backup, arn) = (reference.find(catalog, service)?, reference.given());
                match &backup.state {
                    BackupState::Available(_) => Ok(Origin::Backup(Arc::clone(backup))),
                    BackupState::Begun | BackupState::Fixed(_) => Err(being_created(arn)),
                    BackupState::Failed(why) => Err(ApiError::validation(format!(
                        "Backup {arn} has failed and cannot be restored: {why}"
                    ))),
                }
            }
            SourceReference::PointInTime(reference, moment) => {
                let local =
                    reference.name_if_local(service).map_err(|_| ApiError::not_the_owner())?;
                self.check_region(local.is_some())?;
                let table = created(catalog, service, reference)?;
                match table.archiving.and_then(|it| it.recovery_enabled) {
                    Some(_) => Ok(Origin::PointInTime(Arc::clone(table), *moment)),
                    None => Err(ApiError::recovery_not_enabled(&table.name)),
                }
            }
        }
    }

    /// Refuses a source in another region, with the error of the service if that has one.
    fn check_region(&self, is_local: bool) -> Result<(), ApiError> {
        match (is_local, self.overrides.has_encryption()) {
            (true, _) => Ok(()),
            (false, false) => Err(invalid_request(
                "sseSpecificationOverride must be provided for cross-region restores",
            )),
            (false, true) => Err(ApiError::validation(
                "A restore from another region is not supported by this server yet",
            )),
        }
    }

    /// The new table, if this is its source.
    ///
    /// # Errors
    /// ValidationException if the overrides do not fit the source, or each other.
    pub fn definition(
        &self,
        source: &TableDescription,
        service: &ServiceInfo,
    ) -> Result<TableDefinition, ApiError> {
        self.overrides.applied(source, service)
    }

    /// What the client gets when the catalog refuses to make the table.
    pub fn refused(&self, refusal: &Refusal, catalog: &Catalog, service: &ServiceInfo) -> ApiError {
        if let Refusal::TableInUse { .. } | Refusal::NotOwner { .. } = refusal {
            return self.name_taken(catalog, service);
        }
        let (Refusal::Archive(of_archive), SourceReference::Backup(backup)) =
            (refusal, &self.source)
        else {
            return refusal::error(refusal);
        };
        match of_archive {
            ArchiveRefusal::BackupNotFound(_) => backup.not_found(),
            ArchiveRefusal::BackupNotAvailable(_) => being_created(backup.given()),
            ArchiveRefusal::BackupInUse { .. } => ApiError::backup_in_use(format!(
                "Backup is being used to restore another table: {}",
                backup.given()
            )),
            ArchiveRefusal::SystemBackup { .. }
            | ArchiveRefusal::TooManyBackups
            | ArchiveRefusal::TooManyStores
            | ArchiveRefusal::TooManyLoads
            | ArchiveRefusal::StoreInUse { .. }
            | ArchiveRefusal::NotLoading(_) => refusal::error(refusal),
        }
    }

    /// The error if a table has the name of the new one.
    fn name_taken(&self, catalog: &Catalog, service: &ServiceInfo) -> ApiError {
        let name = &self.target;
        let table = catalog.table_by_name(name).filter(|it| it.status == TableStatus::Creating);
        let Some(table) = table else { return ApiError::table_already_exists(name) };
        let state = table.restore().map_or("created".to_owned(), |restore| {
            let source = &restore.source.name;
            match restore.backup {
                Some(id) => format!("restored from backup: {}", service.backup_arn(source, id)),
                None => format!("restored from table: {}", service.table_arn(source)),
            }
        });
        ApiError::table_in_use(format!("Table: {name} is already being {state}"))
    }
}

fn being_created(arn: &str) -> ApiError {
    ApiError::backup_in_use(format!("Backup is being created: {arn}"))
}

/// Notes the constraints of the model that the name of a table at this path does not meet.
pub(super) fn check_name(violations: &mut Violations, path: &str, name: Option<&str>) {
    if let Some(name) = name {
        violations.length(path, name, NAME_CHARS_LEAST, NAME_CHARS);
        violations.name_pattern(path, name);
    }
}

/// `TargetTableName`; `None` if it is absent, which is a violation.
pub(super) fn target(violations: &mut Violations, name: Option<String>) -> Option<String> {
    check_name(violations, "targetTableName", name.as_deref());
    violations.required("targetTableName", name)
}

/// The error of a moment to which the table of this name cannot be restored, for it can be restored only to these.
pub fn outside(table: &str, moment: UnixMillis, window: &RangeInclusive<UnixMillis>) -> ApiError {
    let [moment, earliest, latest] = [moment, *window.start(), *window.end()].map(ShortForm);
    ApiError::invalid_restore_time(format!(
        "RestoreDateTime '{moment}' must be within EarliestRestorableDateTime '{earliest}' and \
         LatestRestorableDateTime '{latest}' for table '{table}'"
    ))
}

/// The answer once the restore into this table has begun.
pub fn begun(table: &DescribedTable) -> Reply {
    reply(|reply| table.write(reply.member("TableDescription")))
}

/// Writes the `RestoreSummary` of a table, while it is being restored.
pub(crate) fn write_summary(
    description: &mut JsonWriter,
    table: &TableDescription,
    service: &ServiceInfo,
) {
    let Some(restore) = table.restore() else { return };
    let source = &restore.source.name;
    description.member("RestoreSummary").object(|summary| {
        if let Some(id) = restore.backup {
            summary.member("SourceBackupArn").text(&service.backup_arn(source, id));
        }
        summary.member("SourceTableArn").text(&service.table_arn(source));
        summary.member("RestoreDateTime").timestamp(restore.moment);
        summary.member("RestoreInProgress").flag(true);
    });
}
