//! ListStreams: the streams that can be read, also those that are disabled ("ListStreams", API reference).

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_model::{TableDescription, UnixMillis};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use super::names::{StreamReference, label};
use super::{check_limit, page_size};
use crate::ServiceInfo;
use crate::constraint::{Violations, invalid};

/// Streams on a page, at most and unless the request says less.
const PAGE: usize = 100;

#[derive(Default)]
struct Members {
    table_name: Option<String>,
    limit: Option<i32>,
    start: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ListStreamsInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "Limit" => member.set(&mut it.limit),
            "ExclusiveStartStreamArn" => member.set(&mut it.start),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// A ListStreams request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    table: Option<String>,
    limit: usize,
    start: Option<StreamReference>,
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        if let Some(table) = &it.table_name {
            if !(NAME_CHARS_LEAST..=NAME_CHARS).contains(&table.chars().count()) {
                return Err(ApiError::validation(format!(
                    "TableName must be at least {NAME_CHARS_LEAST} characters long and at most \
                     {NAME_CHARS} characters long"
                )));
            }
            violations.name_pattern("tableName", table);
        }
        check_limit(&mut violations, it.limit);
        violations.finish()?;
        let text = "Limit cannot be greater than the maximum allowed size:";
        let limit = page_size(it.limit, PAGE, text)?;
        let start = it.start.map(|start| StreamReference::parse(Some(start))).transpose()?;
        if let (Some(start), Some(table)) = (&start, &it.table_name)
            && start.table() != table
        {
            let given = start.given();
            return Err(invalid(format!("ExclusiveStartStreamArn provided is invalid: {given}")));
        }
        Ok(Self { table: it.table_name, limit, start })
    }

    /// The page, in the order of the tables' names, and of one table the newest first. It begins after the stream of the cursor,
    /// whether that is still there or not.
    pub(crate) fn reply(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
        now: UnixMillis,
    ) -> Output {
        let is_listed = |table: &&std::sync::Arc<TableDescription>| {
            catalog.shows_streams(table)
                && self.table.as_ref().is_none_or(|name| *name == table.name)
        };
        let place = |table: &str, label: &str| (table.to_owned(), Reverse(label.to_owned()));
        let start = self
            .start
            .as_ref()
            .and_then(|start| Some(place(start.local_table(service)?, start.label())));
        let tables = catalog.tables().chain(catalog.deleted_tables()).filter(is_listed);
        let streams = tables.flat_map(|table| {
            table.readable_streams(now).map(|it| place(&table.name, &label(it.enabled)))
        });
        let rest = streams.filter(|at| start.as_ref().is_none_or(|start| at > start));
        let mut rest = rest.collect::<BTreeSet<_>>().into_iter();
        let page = rest.by_ref().take(self.limit).map(|(table, Reverse(label))| Listed {
            arn: format!("{}/stream/{label}", service.table_arn(&table)),
            table,
            label,
        });
        let streams: Vec<Listed> = page.collect();
        Output { streams, has_more: rest.next().is_some() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Listed {
    arn: String,
    table: String,
    label: String,
}

/// What ListStreams answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    streams: Vec<Listed>,
    has_more: bool,
}

impl Output {
    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| {
            reply.member("Streams").array(|list| {
                for stream in &self.streams {
                    list.object(|listed| {
                        listed.member("StreamArn").text(&stream.arn);
                        listed.member("TableName").text(&stream.table);
                        listed.member("StreamLabel").text(&stream.label);
                    });
                }
            });
            if let Some(last) = self.streams.last().filter(|_| self.has_more) {
                reply.member("LastEvaluatedStreamArn").text(&last.arn);
            }
        });
    }
}
