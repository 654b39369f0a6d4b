//! DescribeTimeToLive: whether items of a table expire ("DescribeTimeToLive", API reference).

use stator_catalog::Catalog;
use stator_model::{TableDescription, TableStatus};
use stator_protocol::{ApiError, JsonWriter};

use crate::only_table::{Named, only_table};
use crate::table::loaded;
use crate::{ServiceInfo, TableReference};

/// A DescribeTimeToLive request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) table: TableReference,
}

impl Named for Input {
    const INPUT: &'static str = "DescribeTimeToLiveInput";
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        Ok(Self { table: only_table::<Self>(body)? })
    }

    /// The answer.
    ///
    /// # Errors
    /// ResourceNotFoundException if there is no such table; ValidationException if it does not serve.
    pub fn reply(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Output, ApiError> {
        let table = loaded(catalog, self.table.local_name(service)?);
        let table = table.ok_or_else(|| ApiError::named_table_not_found(self.table.name()))?;
        match table.status {
            TableStatus::Active | TableStatus::Updating => Ok(Output::of(table, catalog)),
            status @ (TableStatus::Creating | TableStatus::Deleting) => {
                let state = status.name();
                Err(ApiError::validation(format!(
                    "Cannot describe time to live while table is in {state} state: Current table \
                     state is {state}"
                )))
            }
        }
    }
}

/// What DescribeTimeToLive answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    status: &'static str,
    attribute: Option<String>,
}

impl Output {
    /// A change is under way until every partition knows of it.
    fn of(table: &TableDescription, catalog: &Catalog) -> Self {
        let Some(time_to_live) = &table.time_to_live else {
            return Self { status: "DISABLED", attribute: None };
        };
        let is_done = catalog.runs_under(table.id, time_to_live.since);
        let status = match (time_to_live.is_enabled, is_done) {
            (true, true) => "ENABLED",
            (true, false) => "ENABLING",
            (false, false) => "DISABLING",
            (false, true) => "DISABLED",
        };
        let is_shown = time_to_live.is_enabled || !is_done;
        Self { status, attribute: is_shown.then(|| time_to_live.attribute.clone()) }
    }

    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| {
            reply.member("TimeToLiveDescription").object(|description| {
                description.member("TimeToLiveStatus").text(self.status);
                if let Some(attribute) = &self.attribute {
                    description.member("AttributeName").text(attribute);
                }
            });
        });
    }
}
