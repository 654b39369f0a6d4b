//! DynamoDB Streams: the operations by which clients read the changes of a table ("DynamoDB Streams", API reference).
//!
//! A stream is read shard by shard. Which shards there are and what is in them their partitions say, so that these are
//! reads as any other, of another place. What is remembered between two of them is in the iterator that the client has.

pub mod describe_stream;
pub mod get_records;
pub mod get_shard_iterator;
mod iterator;
pub mod list_streams;
mod names;
mod record;

use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::{STREAM_RETENTION_MILLIS, Stream, TableDescription, UnixMillis};
use stator_protocol::ApiError;

use crate::constraint::{Violations, invalid};
use crate::{ReadCommand, ServiceInfo};

pub use describe_stream::DescribeStream;
pub use get_records::GetRecords;
pub use get_shard_iterator::GetShardIterator;
pub use names::shard_id;
pub(crate) use names::{StreamReference, label};
pub use record::{Event, EventSource, Mark};

/// Characters of a shard's id.
const SHARD_ID_CHARS: (usize, usize) = (28, 65);

/// A request about one stream, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamRequest {
    /// DescribeStream.
    DescribeStream(describe_stream::Input),
    /// GetShardIterator.
    GetShardIterator(get_shard_iterator::Input),
    /// GetRecords.
    GetRecords(get_records::Input),
}

impl StreamRequest {
    /// Finds the stream that is meant and checks the request against it.
    ///
    /// # Errors
    /// ResourceNotFoundException if there is no such stream; ValidationException; ExpiredIteratorException.
    pub fn validate(
        self,
        catalog: &Catalog,
        service: &ServiceInfo,
        now: UnixMillis,
    ) -> Result<ReadCommand, ApiError> {
        let read = (catalog, service, now);
        Ok(match self {
            Self::DescribeStream(input) => {
                ReadCommand::DescribeStream(input.validate(read)?.into())
            }
            Self::GetShardIterator(input) => {
                ReadCommand::GetShardIterator(input.validate(read)?.into())
            }
            Self::GetRecords(input) => ReadCommand::GetRecords(input.validate(read)?.into()),
        })
    }
}

/// Notes a `Limit` below one.
fn check_limit(violations: &mut Violations, limit: Option<i32>) {
    if limit.is_some_and(|limit| limit < 1) {
        violations.add_unshown("limit", "have value greater than or equal to 1");
    }
}

/// Notes what cannot be the id of a shard, as it is too short or too long.
fn check_shard_id(violations: &mut Violations, path: &str, id: Option<&str>) {
    let (least, most) = SHARD_ID_CHARS;
    let Some(length) = id.map(|id| id.chars().count()) else { return };
    if length < least {
        let constraint = format!("have length greater than or equal to {least}");
        violations.add_unshown(path, &constraint);
    }
    if length > most {
        violations.add_unshown(path, &format!("have length less than or equal to {most}"));
    }
}

/// How much a page has at most, which is `most` unless the request says less.
///
/// # Errors
/// ValidationException, with `text` before the number, if the request says more.
fn page_size(limit: Option<i32>, most: usize, text: &str) -> Result<usize, ApiError> {
    let size = limit.map_or(most, |limit| usize::try_from(limit).unwrap_or(most));
    if size > most { Err(invalid(format!("{text} {most}"))) } else { Ok(size) }
}

/// Records from before then may be gone.
fn oldest(now: UnixMillis) -> UnixMillis {
    UnixMillis(now.0.saturating_sub(STREAM_RETENTION_MILLIS))
}

/// A stream that can be read, and its table.
struct FoundStream<'a> {
    table: &'a Arc<TableDescription>,
    stream: Stream,
}

/// The stream of this ARN; `None` if there is none, or none any more.
fn find<'a>(
    reference: &StreamReference,
    (catalog, service, now): (&'a Catalog, &ServiceInfo, UnixMillis),
) -> Option<FoundStream<'a>> {
    let table = table_of(catalog, reference.local_table(service)?, reference.label())?;
    let stream = table.readable_streams(now).find(|it| label(it.enabled) == reference.label())?;
    catalog.shows_streams(table).then_some(FoundStream { table, stream })
}

/// The table that the ARN of a stream means: a deleted one if the stream is its own, else that of this name.
pub(crate) fn table_of<'a>(
    catalog: &'a Catalog,
    name: &str,
    stream: &str,
) -> Option<&'a Arc<TableDescription>> {
    let is_meant = |it: &Stream| label(it.enabled) == stream;
    let owner = catalog.lives_of(name).find(|table| table.streams.iter().any(is_meant));
    owner.or_else(|| catalog.table_by_name(name))
}

impl ServiceInfo {
    /// The ARN of the stream that was enabled then.
    pub fn stream_arn(&self, table: &str, enabled: UnixMillis) -> String {
        format!("{}/stream/{}", self.table_arn(table), label(enabled))
    }
}
