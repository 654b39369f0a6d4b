//! DescribeStream: a stream and its shards ("DescribeStream", API reference).

use std::collections::VecDeque;
use std::sync::Arc;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::{PartitionId, Stream, TableDescription, TableStatus, Timestamp, UnixMillis};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use super::names::{ShardId, StreamReference};
use super::{check_limit, check_shard_id, find, page_size};
use crate::ServiceInfo;
use crate::constraint::{Violations, invalid};
use crate::description::write_key_schema;
use crate::options::Choice;
use crate::read::{Part, Place, Shards};

/// Shards on a page, at most and unless the request says less.
const PAGE: usize = 100;

#[derive(Default)]
struct Members {
    stream_arn: Option<String>,
    limit: Option<i32>,
    start: Option<String>,
    filter: Option<ShardFilter>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("DescribeStreamInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "StreamArn" => member.set(&mut it.stream_arn),
            "Limit" => member.set(&mut it.limit),
            "ExclusiveStartShardId" => member.set(&mut it.start),
            "ShardFilter" => member.set(&mut it.filter),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `ShardFilter`.
#[derive(Default)]
struct ShardFilter {
    kind: Option<String>,
    shard: Option<String>,
}

impl Shape for ShardFilter {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ShardFilter")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Type" => member.set(&mut it.kind),
            "ShardId" => member.set(&mut it.shard),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `ShardFilterType`.
#[derive(Clone, Copy)]
enum FilterKind {
    ChildShards,
}

impl Choice for FilterKind {
    const WORDS: &'static [(&'static str, Self)] = &[("CHILD_SHARDS", Self::ChildShards)];
}

/// A DescribeStream request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) stream: StreamReference,
    limit: usize,
    start: Option<String>,
    /// Only shards that follow this one are wanted.
    parent: Option<String>,
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        check_limit(&mut violations, it.limit);
        check_shard_id(&mut violations, "exclusiveStartShardId", it.start.as_deref());
        let kind = it.filter.as_ref().and_then(|filter| filter.kind.as_deref());
        let kind: Option<FilterKind> = violations.choice("shardFilter.type", kind);
        violations.finish()?;
        let stream = StreamReference::parse(it.stream_arn)?;
        let limit = page_size(it.limit, PAGE, "Limit cannot be greater than the maximum:")?;
        let parent = match (kind, it.filter.and_then(|filter| filter.shard)) {
            (Some(FilterKind::ChildShards), Some(shard)) => Some(shard),
            (Some(FilterKind::ChildShards), None) => {
                return Err(invalid("ShardId is required when ShardFilter Type is CHILD_SHARDS"));
            }
            (None, Some(_)) => return Err(invalid("ShardFilter Type cannot be null")),
            (None, None) => None,
        };
        Ok(Self { stream, limit, start: it.start, parent })
    }

    pub(super) fn validate(
        self,
        read: (&Catalog, &ServiceInfo, UnixMillis),
    ) -> Result<DescribeStream, ApiError> {
        let found = find(&self.stream, read);
        let found = found.ok_or_else(|| ApiError::stream_not_found(self.stream.given()))?;
        // Those of a table that is only being made have no leader yet, and nothing to report.
        let partitions = match found.table.status {
            TableStatus::Creating => VecDeque::new(),
            TableStatus::Active | TableStatus::Updating | TableStatus::Deleting => {
                read.0.partitions_of(found.table.id).iter().map(|partition| partition.id).collect()
            }
        };
        let (table, stream) = (Arc::clone(found.table), found.stream);
        Ok(DescribeStream { input: self, table, stream, partitions, shards: Vec::new() })
    }
}

/// A DescribeStream on its way.
#[derive(Debug)]
pub struct DescribeStream {
    input: Input,
    table: Arc<TableDescription>,
    stream: Stream,
    /// Those that have not been asked, in the order of their ranges.
    partitions: VecDeque<PartitionId>,
    shards: Vec<(ShardId, Described)>,
}

impl DescribeStream {
    pub(crate) fn part(&self) -> Option<Part> {
        let place = Place::Shards(*self.partitions.front()?);
        Some(Part { table: self.table.id, consistent: true, place })
    }

    pub(crate) fn found(&mut self, partition: PartitionId, found: Shards) {
        self.partitions.retain(|waiting| *waiting != partition);
        // IMPORTANT: a consumer that sees a shard end must see all shards that follow it, also if the catalog here lacks a split.
        if let Some(next) = found.next.filter(|next| !self.partitions.contains(next)) {
            self.partitions.push_front(next);
        }
        for shard in found.shards.iter().filter(|shard| shard.stream == self.stream.enabled) {
            let id = ShardId::new(shard.started, partition);
            let origin = found.origin.filter(|(_, at)| *at == shard.started);
            let of_parent = origin.map_or(partition, |(parent, _)| parent);
            let described = Described {
                id: id.to_string(),
                parent: shard.parent.map(|parent| ShardId::new(parent, of_parent).to_string()),
                first: Timestamp::sequence_number(shard.started),
                last: shard.ended.map(Timestamp::sequence_number),
            };
            self.shards.push((id, described));
        }
    }

    /// A page of the shards, in the order of their ids.
    pub(crate) fn reply(mut self) -> Output {
        let input = &self.input;
        self.shards.sort_by_key(|(id, _)| *id);
        let is_open = self.shards.iter().any(|(_, shard)| shard.last.is_none());
        let is_wanted = |shard: &Described| {
            input.start.as_ref().is_none_or(|start| shard.id > *start)
                && (input.parent.is_none() || shard.parent == input.parent)
        };
        let mut rest = self.shards.into_iter().map(|(_, shard)| shard).filter(is_wanted);
        let shards: Vec<Described> = rest.by_ref().take(input.limit).collect();
        let has_more = rest.next().is_some();
        drop(rest);
        Output {
            arn: Arc::clone(self.input.stream.given()),
            label: self.input.stream.label().to_owned(),
            table: self.table,
            stream: self.stream,
            shards,
            has_more,
            is_open,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Described {
    id: String,
    parent: Option<String>,
    first: String,
    last: Option<String>,
}

/// What DescribeStream answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    arn: Arc<str>,
    label: String,
    table: Arc<TableDescription>,
    stream: Stream,
    shards: Vec<Described>,
    has_more: bool,
    /// Whether a shard has not ended, on any page.
    is_open: bool,
}

impl Output {
    fn status(&self) -> &'static str {
        let is_latest = self.table.streams.last() == Some(&self.stream);
        let changes = matches!(self.table.status, TableStatus::Creating | TableStatus::Updating);
        match (self.stream.disabled, is_latest && changes) {
            (None, true) => "ENABLING",
            (None, false) => "ENABLED",
            (Some(_), true) => "DISABLING",
            (Some(_), false) if self.is_open => "DISABLING",
            (Some(_), false) => "DISABLED",
        }
    }

    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| {
            reply.member("StreamDescription").object(|stream| {
                stream.member("StreamArn").text(&self.arn);
                stream.member("StreamLabel").text(&self.label);
                stream.member("StreamStatus").text(self.status());
                stream.member("StreamViewType").text(self.stream.view.name());
                stream.member("CreationRequestDateTime").timestamp(self.stream.enabled);
                stream.member("TableName").text(&self.table.name);
                let schema = &self.table.key_schema;
                stream.member("KeySchema").array(|list| write_key_schema(list, &schema.into()));
                stream
                    .member("Shards")
                    .array(|list| self.shards.iter().for_each(|it| it.write(list)));
                if let Some(last) = self.shards.last().filter(|_| self.has_more) {
                    stream.member("LastEvaluatedShardId").text(&last.id);
                }
            });
        });
    }
}

impl Described {
    fn write(&self, list: &mut JsonWriter) {
        list.object(|shard| {
            shard.member("ShardId").text(&self.id);
            shard.member("SequenceNumberRange").object(|range| {
                range.member("StartingSequenceNumber").text(&self.first);
                if let Some(last) = &self.last {
                    range.member("EndingSequenceNumber").text(last);
                }
            });
            if let Some(parent) = &self.parent {
                shard.member("ParentShardId").text(parent);
            }
        });
    }
}
