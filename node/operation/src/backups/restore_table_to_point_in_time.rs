//! RestoreTableToPointInTime: makes a new table from another as it was at some second ("RestoreTableToPointInTime", API reference).

use serde::de::MapAccess;
use stator_protocol::{ApiError, JsonKind, Moment, Scope, Shape, read_members};

use super::invalid_request;
use super::overrides::OverrideMembers;
use super::restore::{self, Input, SourceReference};
use crate::TableReference;
use crate::constraint::{Violations, invalid};
use crate::table::ARN_CHARS;

#[derive(Default)]
struct Members {
    source_arn: Option<String>,
    source_name: Option<String>,
    target: Option<String>,
    is_latest: Option<bool>,
    moment: Option<Moment>,
    overrides: OverrideMembers,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("RestoreTableToPointInTimeInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "SourceTableArn" => member.set(&mut it.source_arn),
            "SourceTableName" => member.set(&mut it.source_name),
            "TargetTableName" => member.set(&mut it.target),
            "UseLatestRestorableTime" => member.set(&mut it.is_latest),
            "RestoreDateTime" => member.set(&mut it.moment),
            _ => it.overrides.read(name, member),
        })?;
        Ok(it)
    }
}

/// Reads and checks a body.
///
/// # Errors
/// SerializationException and ValidationException.
pub fn parse(body: &[u8]) -> Result<Input, ApiError> {
    let it: Members = stator_protocol::parse(body)?;
    let mut violations = Violations::new();
    if let Some(arn) = &it.source_arn {
        violations.length("sourceTableArn", arn, 1, ARN_CHARS);
    }
    restore::check_name(&mut violations, "sourceTableName", it.source_name.as_deref());
    let target = restore::target(&mut violations, it.target);
    let overrides = it.overrides.check(violations)?;
    let table = match (it.source_arn, it.source_name) {
        (Some(arn), None) if !arn.starts_with("arn:") => {
            return Err(invalid(format!("ARNs must start with 'arn:': {arn}")));
        }
        (Some(given), None) | (None, Some(given)) => TableReference::of_tables(Some(given))?,
        (Some(_), Some(_)) | (None, None) => {
            let text = "Must provide exactly one of: sourceTableArn, sourceTableName";
            return Err(ApiError::validation(text));
        }
    };
    if it.is_latest.unwrap_or(false) == it.moment.is_some() {
        return Err(invalid_request(
            "Either one of RestoreDateTime or UseLatestRestorableTime must be specified, but not both",
        ));
    }
    let source = SourceReference::PointInTime(table, it.moment.map(|Moment(at)| at));
    Ok(Input { source, target: target.expect("an absent target is a violation"), overrides })
}
