//! ExportTableToPointInTime: begins to write a table, or its changes in a period, into a bucket
//! ("ExportTableToPointInTime", API reference).

use serde::de::MapAccess;
use stator_catalog::{Catalog, JobCommand, JobRefusal, NewJob, Refusal};
use stator_model::UnixMillis;
use stator_model::limits::KMS_KEY_CHARS;
use stator_model::transfer::{Export, ExportFormat, ExportView, Extent, Place};
use stator_protocol::{ApiError, JsonKind, Moment, Scope, Shape, parse, read_members};

use super::filter::{ExportFilter, FilterMembers};
use super::place::{PlaceMembers, check_folders, check_token};
use super::{Occasion, invalid_request};
use crate::constraint::Violations;
use crate::options::Choice;
use crate::{ServiceInfo, TableReference, refusal};

/// The key that S3 uses if `KMS` names none.
const MANAGED_KEY: &str = "alias/aws/s3";

#[derive(Default)]
struct Members {
    table_arn: Option<String>,
    time: Option<Moment>,
    token: Option<String>,
    place: PlaceMembers,
    algorithm: Option<String>,
    format: Option<String>,
    export_type: Option<String>,
    incremental: Option<Specification>,
    filter: Option<FilterMembers>,
    kms_key: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ExportTableToPointInTimeInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableArn" => member.set(&mut it.table_arn),
            "ExportTime" => member.set(&mut it.time),
            "ClientToken" => member.set(&mut it.token),
            "S3Bucket" => member.set(&mut it.place.bucket),
            "S3BucketOwner" => member.set(&mut it.place.owner),
            "S3Prefix" => member.set(&mut it.place.prefix),
            "S3SseAlgorithm" => member.set(&mut it.algorithm),
            "ExportFormat" => member.set(&mut it.format),
            "ExportType" => member.set(&mut it.export_type),
            "IncrementalExportSpecification" => member.set(&mut it.incremental),
            "FilterSpecification" => member.set(&mut it.filter),
            "S3SseKmsKeyId" => member.set(&mut it.kms_key),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `IncrementalExportSpecification`.
#[derive(Default)]
struct Specification {
    from: Option<Moment>,
    to: Option<Moment>,
    view: Option<String>,
}

impl Shape for Specification {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("IncrementalExportSpecification")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "ExportFromTime" => member.set(&mut it.from),
            "ExportToTime" => member.set(&mut it.to),
            "ExportViewType" => member.set(&mut it.view),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

#[derive(Clone, Copy)]
enum ExportType {
    Full,
    Incremental,
}

impl Choice for ExportType {
    const WORDS: &'static [(&'static str, Self)] =
        &[("FULL_EXPORT", Self::Full), ("INCREMENTAL_EXPORT", Self::Incremental)];
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Algorithm {
    Aes,
    Kms,
}

impl Choice for Algorithm {
    const WORDS: &'static [(&'static str, Self)] = &[("AES256", Self::Aes), ("KMS", Self::Kms)];
}

impl Choice for ExportFormat {
    const WORDS: &'static [(&'static str, Self)] =
        &[("DYNAMODB_JSON", Self::DynamoDbJson), ("ION", Self::Ion)];
}

impl Choice for ExportView {
    const WORDS: &'static [(&'static str, Self)] =
        &[("NEW_IMAGE", Self::NewImage), ("NEW_AND_OLD_IMAGES", Self::NewAndOldImages)];
}

/// An ExportTableToPointInTime request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) table: TableReference,
    token: Option<String>,
    place: Place,
    format: ExportFormat,
    is_typed: bool,
    /// The start and the view of an incremental export.
    since: Option<(UnixMillis, ExportView)>,
    until: Option<UnixMillis>,
    filter: Option<String>,
    kms_key: Option<String>,
}

impl Input {
    pub(super) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        let arn = violations.required("tableArn", it.table_arn);
        arn.iter().for_each(|arn| violations.length("tableArn", arn, 1, 1024));
        check_token(&mut violations, it.token.as_deref());
        let place = it.place.check(&mut violations, "", "s3Prefix");
        let algorithm = violations.choice("s3SseAlgorithm", it.algorithm.as_deref());
        let format = violations.choice("exportFormat", it.format.as_deref());
        let export_type = violations.choice("exportType", it.export_type.as_deref());
        let view = it.incremental.as_ref().and_then(|it| it.view.as_deref());
        let view = violations.choice("incrementalExportSpecification.exportViewType", view);
        it.kms_key.iter().for_each(|key| violations.length("s3SseKmsKeyId", key, 1, KMS_KEY_CHARS));
        violations.finish()?;

        let table =
            TableReference::of_tables(arn).map_err(|_| invalid_request("Table ARN is invalid."))?;
        let (from, until) =
            moments(export_type, it.incremental, it.time).map_err(invalid_request)?;
        let place = place.expect("an absent bucket is a violation");
        check_folders(
            "S3Prefix",
            place.prefix.as_deref().unwrap_or_default().trim_end_matches('/'),
        )?;
        Ok(Self {
            table,
            token: it.token,
            filter: it.filter.map(FilterMembers::check).transpose()?,
            kms_key: kms_key(algorithm, it.kms_key).map_err(invalid_request)?,
            place,
            format: format.unwrap_or_default(),
            is_typed: export_type.is_some(),
            since: from.map(|Moment(from)| (from.whole_second(), view.unwrap_or_default())),
            until: until.map(|Moment(until)| until.whole_second()),
        })
    }

    pub(super) fn validate(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
        occasion: Occasion,
    ) -> Result<JobCommand, ApiError> {
        let table = self.table.local_name(service)?.to_owned();
        let (filter, kms_key) = (self.filter.clone(), self.kms_key.clone());
        if let Some(table) = catalog.table_by_name(&table) {
            ExportFilter::new(filter.as_deref(), table)?;
        }
        // The end of the current second, so that the export has all that was written before the request.
        let to = self.until.unwrap_or(UnixMillis(occasion.now.whole_second().0 + 1000));
        let extent = match self.since {
            Some((from, view)) => Extent::Incremental { from, to, view },
            None => Extent::Full(to),
        };
        let (format, is_typed, is_timed) = (self.format, self.is_typed, self.until.is_some());
        Ok(JobCommand::Export {
            new: NewJob {
                token: self.token.clone(),
                requester: occasion.requester,
                place: self.place.clone(),
                tag: occasion.tag,
            },
            table,
            export: Export { format, extent, is_typed, is_timed, filter, kms_key },
            shortest: occasion.shortest_period,
        })
    }

    pub(super) fn refused(&self, refusal: &Refusal) -> ApiError {
        if let Refusal::TableNotFound { .. } = refusal {
            return self.not_found();
        }
        let Refusal::Job(refusal) = refusal else { return refusal::error(refusal) };
        let period = "Difference between export period from time and export period to time is";
        ApiError::invalid_export_time(match refusal {
            JobRefusal::Conflict => return ApiError::export_conflict(),
            JobRefusal::NoRecovery(name) => return ApiError::recovery_not_enabled(name),
            JobRefusal::TooManyExports => {
                return ApiError::limit_exceeded(format!("Subscriber limit exceeded: {refusal}"));
            }
            JobRefusal::Overtaken(_) => return ApiError::internal(),
            JobRefusal::OutsideWindow => "Export Time is invalid".to_owned(),
            JobRefusal::ShortPeriod => format!("{period} less than 15 minutes"),
            JobRefusal::LongPeriod => format!("{period} more than 24 hours"),
            JobRefusal::BeforeCreation(created) => format!(
                "Incremental export period from time cannot be less than the table creation time : {}",
                created.whole_second()
            ),
        })
    }

    fn not_found(&self) -> ApiError {
        ApiError::no_table_to_back_up(self.table.given())
    }
}

/// The start and the end that a request names, or the rule that it breaks.
fn moments(
    export_type: Option<ExportType>,
    incremental: Option<Specification>,
    time: Option<Moment>,
) -> Result<(Option<Moment>, Option<Moment>), &'static str> {
    match (export_type, incremental) {
        (None | Some(ExportType::Full), None) => Ok((None, time)),
        (None, Some(_)) => Err(
            "Export Type expected to be Incremental Export when incremental export specification is provided",
        ),
        (Some(ExportType::Full), Some(_)) => Err(
            "When Export Type is Full Export , Incremental Export Specification should not be provided",
        ),
        (Some(ExportType::Incremental), None) => Err(
            "Incremental Export Specification expected when export type is set as Incremental Export",
        ),
        (Some(ExportType::Incremental), Some(Specification { from: None, .. })) => {
            Err("ExportFromTime must be provided in IncrementalExportSpecification")
        }
        (Some(ExportType::Incremental), Some(Specification { from, to, .. })) => match time {
            Some(_) if to != time => {
                Err("An incremental export ends at ExportToTime, not at ExportTime")
            }
            Some(_) | None => Ok((from, to)),
        },
    }
}

/// The key that a request names, or the rule that it breaks.
fn kms_key(
    algorithm: Option<Algorithm>,
    key: Option<String>,
) -> Result<Option<String>, &'static str> {
    match (algorithm == Some(Algorithm::Kms), key) {
        (false, None) => Ok(None),
        (false, Some(_)) => Err("S3SseKmsKeyId requires S3SseAlgorithm KMS"),
        (true, Some(key)) if !key.bytes().all(|byte| byte.is_ascii_graphic()) => {
            Err("S3SseKmsKeyId must be the id, the alias or the ARN of a key")
        }
        (true, key) => Ok(Some(key.unwrap_or_else(|| MANAGED_KEY.to_owned()))),
    }
}
