//! DescribeBackup: a backup, and its table as it was ("DescribeBackup", API reference).

use stator_catalog::Catalog;
use stator_protocol::ApiError;

use super::arn::{BackupReference, only_backup};
use super::{details, reply};
use crate::only_table::Named;
use crate::{Reply, ServiceInfo};

/// A DescribeBackup request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) backup: BackupReference,
}

impl Named for Input {
    const INPUT: &'static str = "DescribeBackupInput";
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        Ok(Self { backup: only_backup::<Self>(body)? })
    }

    /// The answer, also if the table is gone.
    ///
    /// # Errors
    /// BackupNotFoundException.
    pub fn reply(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Reply, ApiError> {
        let backup = self.backup.find(catalog, service)?;
        Ok(reply(|it| details::write_description(it, backup, details::status(backup), service)))
    }
}
