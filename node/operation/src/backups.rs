//! Point-in-time recovery, backups and restores ("Backup and restore for DynamoDB", developer guide).
//!
//! The operations here read requests, check them against the catalog, and write replies. They never look at the archive: the
//! coordinator does that between two of their steps, and passes in what it found.

mod arn;
pub mod create_backup;
pub mod delete_backup;
pub mod describe_backup;
pub mod describe_continuous_backups;
mod details;
pub mod list_backups;
mod overrides;
pub mod restore;
pub mod restore_table_from_backup;
pub mod restore_table_to_point_in_time;
pub mod update_continuous_backups;

use std::fmt::Display;
use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::{TableDescription, TableStatus};
use stator_protocol::{ApiError, JsonWriter};

use crate::{Reply, ServiceInfo, TableReference};

/// A request that the leader of the catalog decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupChange {
    /// UpdateContinuousBackups.
    UpdateContinuousBackups(update_continuous_backups::Input),
    /// CreateBackup.
    CreateBackup(create_backup::Input),
    /// DeleteBackup.
    DeleteBackup(delete_backup::Input),
    /// RestoreTableToPointInTime or RestoreTableFromBackup.
    Restore(Arc<restore::Input>),
}

/// A request that any node answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupLook {
    /// DescribeContinuousBackups.
    DescribeContinuousBackups(describe_continuous_backups::Input),
    /// DescribeBackup.
    DescribeBackup(describe_backup::Input),
    /// ListBackups.
    ListBackups(Arc<list_backups::Input>),
}

/// The table that an operation on backups means. One that is being created or restored is not found yet.
fn created<'a>(
    catalog: &'a Catalog,
    service: &ServiceInfo,
    reference: &TableReference,
) -> Result<&'a Arc<TableDescription>, ApiError> {
    catalog
        .table_by_name(reference.local_name(service)?)
        .filter(|table| table.status != TableStatus::Creating)
        .ok_or_else(|| ApiError::no_table_to_back_up(reference.name()))
}

/// A rule across parameters that a request breaks, in the words of these operations.
fn invalid_request(text: impl Display) -> ApiError {
    ApiError::validation(format!("Invalid Request: {text}"))
}

/// The reply with these members.
fn reply(members: impl FnOnce(&mut JsonWriter)) -> Reply {
    let mut writer = JsonWriter::new();
    writer.object(members);
    Reply::Backups(String::from_utf8_lossy(&writer.into_bytes()).into_owned())
}
