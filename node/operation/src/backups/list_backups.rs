//! ListBackups: backups in the order in which they were made ("ListBackups", API reference).

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::{Backup, BackupKind, UnixMillis};
use stator_protocol::{ApiError, JsonKind, Moment, Scope, Shape, parse, read_members};

use super::arn::BackupReference;
use super::{details, reply};
use crate::constraint::{Violations, invalid};
use crate::options::Choice;
use crate::{Reply, ServiceInfo, TableReference};

/// Backups on a page, at most and unless the request says less.
const PAGE: u8 = 100;

#[derive(Default)]
struct Members {
    table_name: Option<String>,
    limit: Option<i32>,
    from: Option<Moment>,
    before: Option<Moment>,
    start: Option<String>,
    kind: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ListBackupsInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "Limit" => member.set(&mut it.limit),
            "TimeRangeLowerBound" => member.set(&mut it.from),
            "TimeRangeUpperBound" => member.set(&mut it.before),
            "ExclusiveStartBackupArn" => member.set(&mut it.start),
            "BackupType" => member.set(&mut it.kind),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `BackupTypeFilter`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum TypeFilter {
    #[default]
    User,
    System,
    /// Those of AWS Backup: there are none.
    AwsBackup,
    All,
}

impl Choice for TypeFilter {
    const WORDS: &'static [(&'static str, Self)] = &[
        ("USER", Self::User),
        ("SYSTEM", Self::System),
        ("AWS_BACKUP", Self::AwsBackup),
        ("ALL", Self::All),
    ];
}

/// A ListBackups request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) table: Option<TableReference>,
    limit: usize,
    from: Option<UnixMillis>,
    before: Option<UnixMillis>,
    start: Option<BackupReference>,
    kind: TypeFilter,
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let table = it.table_name.map(|name| TableReference::of_tables(Some(name))).transpose()?;
        let mut violations = Violations::new();
        let limit = it.limit.map_or(PAGE.into(), i64::from);
        violations.at_least("limit", limit, 1);
        violations.at_most("limit", limit, PAGE.into());
        BackupReference::check(&mut violations, "exclusiveStartBackupArn", it.start.as_deref());
        let kind = violations.choice("backupType", it.kind.as_deref()).unwrap_or_default();
        violations.finish()?;
        let [from, before] = [it.from, it.before].map(|bound| bound.map(|Moment(at)| at));
        if from.zip(before).is_some_and(|(from, before)| from > before) {
            return Err(invalid(
                "Time range lower bound must be less than or equal to upper bound",
            ));
        }
        let start = it.start.map(|start| BackupReference::parse(Some(start))).transpose()?;
        let limit = usize::try_from(limit).unwrap_or(PAGE.into());
        Ok(Self { table, limit, from, before, start, kind })
    }

    /// The page. It begins after the backup of the cursor, whether that is still there or not.
    ///
    /// # Errors
    /// AccessDeniedException for the table of another account.
    pub fn reply(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Reply, ApiError> {
        let table = self.table.as_ref().map(|table| table.local_name(service)).transpose()?;
        let mut rest = catalog.backups().filter(|backup| {
            table.is_none_or(|name| name == backup.table.name) && self.lists(backup)
        });
        let page: Vec<_> = rest.by_ref().take(self.limit).collect();
        let last = rest.next().and(page.last());
        Ok(reply(|reply| {
            reply.member("BackupSummaries").array(|list| {
                for backup in &page {
                    list.object(|summary| {
                        details::write_names(summary, &backup.table, service);
                        details::write_details(summary, backup, details::status(backup), service);
                    });
                }
            });
            if let Some(last) = last {
                let arn = service.backup_arn(&last.table.name, last.id);
                reply.member("LastEvaluatedBackupArn").text(&arn);
            }
        }))
    }

    fn lists(&self, backup: &Backup) -> bool {
        let is_of_type = match self.kind {
            TypeFilter::User => backup.kind != BackupKind::System,
            TypeFilter::System => backup.kind == BackupKind::System,
            TypeFilter::AwsBackup => false,
            TypeFilter::All => true,
        };
        is_of_type
            && self.start.as_ref().is_none_or(|start| backup.id > start.id())
            && self.from.is_none_or(|from| backup.id.created >= from)
            && self.before.is_none_or(|before| backup.id.created < before)
    }
}
