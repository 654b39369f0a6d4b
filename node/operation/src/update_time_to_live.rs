//! UpdateTimeToLive: has items of a table expire, or not any more ("UpdateTimeToLive", API reference).

use serde::de::MapAccess;
use stator_catalog::Command;
use stator_model::{TableUpdate, TimeToLiveUpdate, limits};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use crate::constraint::Violations;
use crate::{ServiceInfo, TableReference};

#[derive(Default)]
struct Members {
    table_name: Option<String>,
    specification: Option<Specification>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("UpdateTimeToLiveInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "TimeToLiveSpecification" => member.set(&mut it.specification),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `TimeToLiveSpecification`.
#[derive(Default)]
struct Specification {
    enabled: Option<bool>,
    attribute: Option<String>,
}

impl Shape for Specification {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TimeToLiveSpecification")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Enabled" => member.set(&mut it.enabled),
            "AttributeName" => member.set(&mut it.attribute),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl Specification {
    /// `None` if a member is absent, which is a violation.
    fn check(self, violations: &mut Violations) -> Option<(bool, String)> {
        let path = "timeToLiveSpecification.attributeName";
        let enabled = violations.required("timeToLiveSpecification.enabled", self.enabled);
        let attribute = violations.required(path, self.attribute);
        if let Some(name) = &attribute {
            violations.length(path, name, 1, limits::KEY_NAME_BYTES);
        }
        enabled.zip(attribute)
    }
}

/// An UpdateTimeToLive request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    table: TableReference,
    enabled: bool,
    attribute: String,
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let table = TableReference::of_tables(it.table_name)?;
        let mut violations = Violations::new();
        let specification = violations.required("timeToLiveSpecification", it.specification);
        let specified = specification.and_then(|it| it.check(&mut violations));
        violations.finish()?;
        let (enabled, attribute) = specified.expect("what is absent is a violation");
        Ok(Self { table, enabled, attribute })
    }

    /// The table that the request names.
    pub fn table(&self) -> &TableReference {
        &self.table
    }

    /// Makes this a command of the catalog.
    ///
    /// # Errors
    /// For the ARN of a table elsewhere.
    pub fn validate(&self, service: &ServiceInfo) -> Result<Command, ApiError> {
        let name = self.table.local_name(service)?;
        let attribute = self.attribute.clone();
        let update = match self.enabled {
            true => TimeToLiveUpdate::Enable(attribute),
            false => TimeToLiveUpdate::Disable(attribute),
        };
        let update = TableUpdate { time_to_live: Some(update), ..TableUpdate::default() };
        Ok(Command::update_table(name, update))
    }

    /// Writes the body: what was asked for.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| {
            reply.member("TimeToLiveSpecification").object(|specification| {
                specification.member("Enabled").flag(self.enabled);
                specification.member("AttributeName").text(&self.attribute);
            });
        });
    }
}
