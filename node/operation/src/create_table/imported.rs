//! `TableCreationParameters` of ImportTable: some of the members of CreateTable, checked by the same rules.

use serde::de::MapAccess;
use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use super::Input;
use super::members::Members;
use crate::constraint::Violations;

const PATH: &str = "tableCreationParameters.";

/// The parameters, as they were read.
pub(crate) struct Parameters(Members);

impl Shape for Parameters {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TableCreationParameters")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Members::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "AttributeDefinitions" => member.set(&mut it.attribute_definitions),
            "KeySchema" => member.set(&mut it.key_schema),
            "BillingMode" => member.set(&mut it.billing_mode),
            "ProvisionedThroughput" => member.set(&mut it.provisioned_throughput),
            "OnDemandThroughput" => member.set(&mut it.on_demand_throughput),
            "GlobalSecondaryIndexes" => member.set(&mut it.global_indexes),
            "VectorIndexes" => member.set(&mut it.vector_indexes),
            "SSESpecification" => it.settings.read(name, member, |other| other.ignore()),
            _ => member.note(&["LocalSecondaryIndexes"], &mut it.present),
        })?;
        Ok(Self(it))
    }
}

impl Parameters {
    /// The table. What is wrong with it is reported together with the `violations` of the other members.
    pub(crate) fn check(self, mut violations: Violations) -> Result<Input, ApiError> {
        let path = format!("{PATH}tableName");
        if let Some(name) = violations.required(&path, self.0.table_name.as_deref()) {
            violations.name_pattern(&path, name);
            violations.length(&path, name, NAME_CHARS_LEAST, NAME_CHARS);
        }
        let name = self.0.table_name.clone();
        let definition = super::definition(self.0, "ImportTable", |own| {
            violations.append(own.within(PATH));
            violations.finish()
        })?;
        Ok(Input { table: crate::TableReference::of_tables(name)?, definition })
    }
}
