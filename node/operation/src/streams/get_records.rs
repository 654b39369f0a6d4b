//! GetRecords: the records that follow a place in a shard ("GetRecords", API reference).

use std::fmt;
use std::sync::Arc;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::{Stream, TableDescription, Timestamp, UnixMillis};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use super::iterator::ShardIterator;
use super::record::Record;
use super::{check_limit, find, oldest, page_size};
use crate::ServiceInfo;
use crate::constraint::Violations;
use crate::read::{ChangeWalk, Changes, Part, Place, Room};

/// Records on a page, at most and unless the request says less.
const PAGE: usize = 1_000;
/// Bytes of items after which a page ends.
const PAGE_BYTES: usize = 1 << 20;

#[derive(Default)]
struct Members {
    iterator: Option<String>,
    limit: Option<i32>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("GetRecordsInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "ShardIterator" => member.set(&mut it.iterator),
            "Limit" => member.set(&mut it.limit),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// A GetRecords request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    iterator: ShardIterator,
    limit: usize,
}

impl Input {
    pub(crate) const fn stream(&self) -> &super::StreamReference {
        &self.iterator.stream
    }

    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        let iterator = violations.required("shardIterator", it.iterator);
        check_limit(&mut violations, it.limit);
        violations.finish()?;
        let limit = page_size(it.limit, PAGE, "Limit should be less than or equal to")?;
        let iterator = iterator.expect("an absent iterator is a violation");
        Ok(Self { iterator: ShardIterator::decode(&iterator)?, limit })
    }

    pub(super) fn validate(
        self,
        read: (&Catalog, &ServiceInfo, UnixMillis),
    ) -> Result<GetRecords, ApiError> {
        let (_, service, now) = read;
        if self.iterator.has_expired(now) {
            return Err(ApiError::expired_iterator());
        }
        if self.iterator.is_trimmed(now) {
            return Err(ApiError::trimmed());
        }
        let found = find(&self.iterator.stream, read).ok_or_else(ApiError::stream_is_gone)?;
        let partition = read.0.partition(self.iterator.partition);
        if partition.is_none_or(|partition| partition.table != found.table.id) {
            return Err(ApiError::shard_is_gone());
        }
        Ok(GetRecords {
            table: Arc::clone(found.table),
            stream: found.stream,
            region: service.region.clone(),
            now,
            input: self,
            found: None,
        })
    }
}

/// A GetRecords on its way.
pub struct GetRecords {
    input: Input,
    table: Arc<TableDescription>,
    stream: Stream,
    region: String,
    now: UnixMillis,
    found: Option<Option<Changes>>,
}

impl GetRecords {
    pub(crate) fn part(&self) -> Option<Part> {
        let ShardIterator { partition, shard, after, .. } = self.input.iterator;
        let room = Room::new(self.input.limit, PAGE_BYTES);
        let walk = ChangeWalk { partition, shard, after, room };
        let place = Place::Changes(walk);
        self.found.is_none().then_some(Part { table: self.table.id, consistent: true, place })
    }

    pub(crate) fn found(&mut self, found: Option<Changes>) {
        self.found = Some(found);
    }

    pub(crate) fn reply(self) -> Result<Output, ApiError> {
        let changes = self.found.flatten().ok_or_else(ApiError::shard_is_gone)?;
        if changes.is_trimmed {
            return Err(ApiError::trimmed());
        }
        let next = (!changes.has_ended).then(|| {
            let before = self.input.iterator.clone();
            let after = match changes.changes.last() {
                Some(last) => last.at.max(changes.passed),
                None if changes.passed > before.after => changes.passed,
                // What comes is of now. A client that has all that there is misses nothing, however old that is.
                None => before.after.max(Timestamp::ZERO.after(oldest(self.now))),
            };
            ShardIterator { after, made: self.now, ..before }.encode()
        });
        let Self { table, stream, region, .. } = self;
        Ok(Output { changes, next, table, stream, region })
    }
}

impl fmt::Debug for GetRecords {
    /// Without records: contents of items stay out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GetRecords").field("input", &self.input).finish_non_exhaustive()
    }
}

/// What GetRecords answers.
pub struct Output {
    changes: Changes,
    /// `None` once there is nothing more in the shard, and never will be.
    next: Option<String>,
    table: Arc<TableDescription>,
    stream: Stream,
    region: String,
}

impl Output {
    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| {
            reply.member("Records").array(|list| {
                for change in &self.changes.changes {
                    let (table, view) = (&*self.table, self.stream.view);
                    Record { change, table, view, region: &self.region, source: None }.write(list);
                }
            });
            if let Some(next) = &self.next {
                reply.member("NextShardIterator").text(next);
            }
        });
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.changes.changes.len();
        f.debug_struct("GetRecords").field("records", &count).finish_non_exhaustive()
    }
}
