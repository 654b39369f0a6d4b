//! CreateTable: makes a table ("CreateTable", API reference).

pub(crate) mod faults;
pub(crate) mod imported;
pub(crate) mod indexes;
pub(crate) mod members;
pub(crate) mod schema;

use std::num::NonZeroU32;

use stator_catalog::{Command, NewTable, Refusal};
use stator_model::ResourcePolicies;
use stator_model::definition::ThroughputDraft;
use stator_model::{
    Encryption, TableDefinition, TableDraft, TableOwner, TableSettings, TableStatus,
};
use stator_protocol::{ApiError, JsonWriter, parse};

use crate::constraint::{Violations, none_refused};
use crate::resource_policy;
use crate::{DescribedTable, ServiceInfo, TableReference, refusal, settings, vector_index};

use members::Members;

/// A CreateTable request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    table: TableReference,
    pub(crate) definition: TableDefinition,
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let mut it: Members = parse(body)?;
        let table = TableReference::of_tables(it.table_name.take())?;
        let definition = definition(it, "CreateTable", Violations::finish)?;
        Ok(Self { table, definition })
    }

    /// The table that the request names.
    pub fn table(&self) -> &TableReference {
        &self.table
    }

    /// Makes this a command of the catalog, for a table with these random bits.
    ///
    /// # Errors
    /// ValidationException for the ARN of a table elsewhere.
    pub fn validate(
        self,
        service: &ServiceInfo,
        random: [u8; 32],
        partitions: NonZeroU32,
    ) -> Result<Command, ApiError> {
        let new = self.new_table(service, random, partitions)?;
        Ok(Command::CreateTable(Box::new(new)))
    }

    pub(crate) fn new_table(
        self,
        service: &ServiceInfo,
        random: [u8; 32],
        partitions: NonZeroU32,
    ) -> Result<NewTable, ApiError> {
        let encryption = Some(&self.definition.settings.encryption);
        service.keys.allow(encryption)?;
        let name = self.table.local_name(service)?;
        self.definition
            .settings
            .policies
            .admit(name, None)
            .map_err(resource_policy::inadmissible)?;
        let (name, owner) = (name.to_owned(), TableOwner::Api);
        Ok(NewTable::new(name, self.definition, owner, partitions, random))
    }
}

/// The table that the members define. `finish` reports the constraints that they do not meet.
fn definition(
    it: Members,
    operation: &str,
    finish: impl FnOnce(Violations) -> Result<(), ApiError>,
) -> Result<TableDefinition, ApiError> {
    let mut violations = Violations::new();
    let attributes = schema::definitions(&mut violations, it.attribute_definitions);
    let mode = violations.choice("billingMode", it.billing_mode.as_deref());
    let units = it.provisioned_throughput.and_then(|units| units.check(&mut violations));
    let key_schema =
        schema::elements(&mut violations, "keySchema", it.key_schema, schema::ELEMENTS);
    let global_indexes =
        indexes::global(&mut violations, "globalSecondaryIndexes", it.global_indexes);
    let settings = it.settings.check(&mut violations);
    let stream = it.stream.and_then(|stream| stream.check(&mut violations));
    let local_indexes = indexes::local(&mut violations, "localSecondaryIndexes", it.local_indexes);
    let vector_indexes = vector_index::drafts(&mut violations, "vectorIndexes", it.vector_indexes);
    finish(violations)?;

    none_refused(operation, &it.present)?;
    let mut settings = settings.update()?;
    // A new table may ask for the default, unlike one that has it already.
    settings.encryption.take_if(|it| *it == Encryption::Default);
    let policy = it.resource_policy.as_deref().map(resource_policy::document).transpose()?;
    let policies = ResourcePolicies::declared(policy);
    let draft = TableDraft {
        attributes: attributes.expect("absent definitions are a violation"),
        key_schema: key_schema.expect("an absent key schema is a violation"),
        local_indexes,
        global_indexes,
        vector_indexes,
        stream,
        expiry_attribute: None,
        mode: mode.unwrap_or_default(),
        throughput: ThroughputDraft {
            units,
            caps: it.on_demand_throughput.unwrap_or_default().caps(),
            warm: it.warm_throughput.map(|warm| warm.units()),
        },
        tags: it.tags.into_iter().flatten().map(Into::into).collect(),
        settings: TableSettings {
            policies,
            ..TableSettings::default().updated(&settings).map_err(settings::refused)?
        },
    };
    draft.check().map_err(|found| faults::error(&draft, &found))
}

/// What the client gets when the catalog refuses.
pub fn refused(refusal: &Refusal) -> ApiError {
    if let Refusal::TableInUse { name, status: TableStatus::Active | TableStatus::Updating } =
        refusal
    {
        return already_exists(name);
    }
    if let Refusal::NotOwner { name, .. } = refusal {
        return already_exists(name);
    }
    refusal::error(refusal)
}

/// The error of a CreateTable whose table is there already.
pub fn already_exists(name: &str) -> ApiError {
    ApiError::resource_in_use(format!("Table already exists: {name}"))
}

/// What CreateTable answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    table: DescribedTable,
}

impl Output {
    /// The answer for a table that is being created.
    pub fn new(table: DescribedTable) -> Self {
        Self { table }
    }

    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| self.table.write(reply.member("TableDescription")));
    }
}
