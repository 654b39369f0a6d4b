//! DescribeExport, DescribeImport, ListExports and ListImports ("DescribeExport" and the others, API reference).
//! Lists begin with the newest job.

use std::borrow::Cow;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::transfer::{Job, JobId};
use stator_model::{TableStatus, UnixMillis};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, parse, read_members};

use super::description::{job_arn, write_summary};
use super::{described, invalid_request, reply};
use crate::constraint::Violations;
use crate::{Reply, ServiceInfo, TableReference};

/// Jobs on a page, at most and unless the request says less.
const PAGE: usize = 25;

/// The names in which the operations on exports differ from those on imports.
struct Words {
    kind: &'static str,
    /// The member with the ARN, and its path.
    arn: (&'static str, &'static str),
    limit: (&'static str, &'static str),
    list: &'static str,
}

const fn words(is_export: bool) -> Words {
    if is_export {
        let (arn, limit) = (("ExportArn", "exportArn"), ("MaxResults", "maxResults"));
        Words { kind: "Export", arn, limit, list: "ExportSummaries" }
    } else {
        let (arn, limit) = (("ImportArn", "importArn"), ("PageSize", "pageSize"));
        Words { kind: "Import", arn, limit, list: "ImportSummaryList" }
    }
}

/// The body of a request about one job.
struct One<const IS_EXPORT: bool>(Option<String>);

impl<const IS_EXPORT: bool> Shape for One<IS_EXPORT> {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure(if IS_EXPORT {
            "DescribeExportInput"
        } else {
            "DescribeImportInput"
        })
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut arn = None;
        read_members(object, scope, |name, member| {
            if name == words(IS_EXPORT).arn.0 { member.set(&mut arn) } else { member.ignore() }
        })?;
        Ok(Self(arn))
    }
}

/// The body of a request for a list.
#[derive(Default)]
struct Many<const IS_EXPORT: bool> {
    table: Option<String>,
    limit: Option<i32>,
    token: Option<String>,
}

impl<const IS_EXPORT: bool> Shape for Many<IS_EXPORT> {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure(if IS_EXPORT { "ListExportsInput" } else { "ListImportsInput" })
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableArn" => member.set(&mut it.table),
            "NextToken" => member.set(&mut it.token),
            _ if name == words(IS_EXPORT).limit.0 => member.set(&mut it.limit),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// A request that looks at jobs, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Describe {
    is_export: bool,
    wanted: Wanted,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Wanted {
    One { arn: String, table: TableReference, id: Option<JobId> },
    Page { table: Option<TableReference>, limit: usize, before: Option<JobId> },
}

impl Describe {
    pub(super) fn one<const IS_EXPORT: bool>(body: &[u8]) -> Result<Self, ApiError> {
        let Words { kind, arn: (_, path), .. } = words(IS_EXPORT);
        let One::<IS_EXPORT>(arn) = parse(body)?;
        let mut violations = Violations::new();
        let arn = violations.required(path, arn);
        arn.iter().for_each(|arn| violations.length(path, arn, 37, 1024));
        violations.finish()?;
        let arn = arn.expect("an absent ARN is a violation");
        let invalid = || ApiError::validation(format!("Invalid {kind} ARN"));
        let parts = arn.rsplit_once(&format!("/{}/", kind.to_lowercase()));
        let (table, id) = parts.filter(|_| arn.starts_with("arn:")).ok_or_else(invalid)?;
        let table = TableReference::of_tables(Some(table.to_owned())).map_err(|_| invalid())?;
        Ok(Self { is_export: IS_EXPORT, wanted: Wanted::One { id: id.parse().ok(), table, arn } })
    }

    /// The ARN of the one that is described, and the table whose are listed.
    pub(crate) fn about(&self) -> (Option<&str>, Option<&TableReference>) {
        match &self.wanted {
            Wanted::One { arn, .. } => (Some(arn), None),
            Wanted::Page { table, .. } => (None, table.as_ref()),
        }
    }

    pub(super) fn page<const IS_EXPORT: bool>(body: &[u8]) -> Result<Self, ApiError> {
        let it: Many<IS_EXPORT> = parse(body)?;
        let mut violations = Violations::new();
        it.table.iter().for_each(|arn| violations.length("tableArn", arn, 1, 1024));
        if let Some(limit) = it.limit {
            violations.at_least(words(IS_EXPORT).limit.1, limit.into(), 1);
            violations.at_most(words(IS_EXPORT).limit.1, limit.into(), 25);
        }
        violations.finish()?;
        let table = it.table.map(|arn| TableReference::of_tables(Some(arn))).transpose();
        let table = table.map_err(|_| invalid_request("Table ARN is invalid."))?;
        let before = it.token.map(|text| {
            let invalid = || invalid_request(format!("Provided nextToken is invalid: {text}"));
            token_id(&text).filter(|id| token(*id, IS_EXPORT) == text).ok_or_else(invalid)
        });
        let limit = it.limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(PAGE);
        Ok(Self {
            is_export: IS_EXPORT,
            wanted: Wanted::Page { table, limit, before: before.transpose()? },
        })
    }

    /// The answer.
    ///
    /// # Errors
    /// ExportNotFoundException and ImportNotFoundException; AccessDeniedException for the ARN of another account.
    pub fn reply(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Reply, ApiError> {
        let is_of_kind = |job: &Job| job.export().is_some() == self.is_export;
        match &self.wanted {
            Wanted::One { arn, table, id } => {
                table.local_name(service)?;
                match id
                    .and_then(|id| catalog.job(id))
                    .filter(|job| service.is_same_arn(arn, &job_arn(job, service)))
                {
                    Some(job) => Ok(described(&shown(job, catalog), service)),
                    None if self.is_export => Err(ApiError::export_not_found(arn)),
                    None => Err(ApiError::import_not_found(arn)),
                }
            }
            Wanted::Page { table, limit, before } => {
                let name = table.as_ref().map(|table| table.local_name(service)).transpose()?;
                // The exports of a deleted table are no longer found by its ARN; its import is.
                let is_of = |job: &Job, name: &str| {
                    name == job.table.name
                        && (!self.is_export || catalog.named_table(&job.table.id).is_some())
                };
                let jobs = catalog.jobs().rev().map(|job| &**job).filter(|job| {
                    is_of_kind(job)
                        && before.is_none_or(|before| job.id < before)
                        && name.is_none_or(|name| is_of(job, name))
                });
                Ok(self.list(jobs.map(|job| shown(job, catalog)), *limit, service))
            }
        }
    }

    fn list<'a>(
        &self,
        mut jobs: impl Iterator<Item = Cow<'a, Job>>,
        limit: usize,
        service: &ServiceInfo,
    ) -> Reply {
        let page: Vec<_> = jobs.by_ref().take(limit).collect();
        reply(|reply| {
            reply.member(words(self.is_export).list).array(|list| {
                page.iter().for_each(|job| list.object(|it| write_summary(it, job, service)));
            });
            if let (Some(last), Some(_)) = (page.last(), jobs.next()) {
                reply.member("NextToken").text(&token(last.id, self.is_export));
            }
        })
    }
}

/// A job as clients see it. An import has ended for them once its table serves, which is a moment after its last item.
fn shown<'a>(job: &'a Job, catalog: &Catalog) -> Cow<'a, Job> {
    let is_creating =
        catalog.table(&job.table.id).is_some_and(|it| it.status == TableStatus::Creating);
    match job.export().is_none() && is_creating {
        true => Cow::Owned(Job { end: None, ..job.clone() }),
        false => Cow::Borrowed(job),
    }
}

/// SDKs send a token of ListImports only if it has at least 112 hexadecimal digits.
fn token(id: JobId, is_export: bool) -> String {
    format!("{:016x}{:016x}{:080x}", id.started.0, id.tag, u8::from(is_export))
}

fn token_id(token: &str) -> Option<JobId> {
    let started = UnixMillis(u64::from_str_radix(token.get(..16)?, 16).ok()?);
    Some(JobId { started, tag: u32::from_str_radix(token.get(16..32)?, 16).ok()? })
}
