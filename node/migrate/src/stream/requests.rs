//! The requests to the Streams API.

use aws_sdk_dynamodbstreams::types::{OperationType, Record, ShardIteratorType, StreamStatus};

use super::RETENTION;
use super::lineage::{Listed, Shard};
use crate::error::{Error, Result};
use crate::now;
use crate::side::Side;
use crate::spool::Change;
use crate::values::from_stream;

/// An empty page is not the end. This many in a row count as the tip of a shard. A wrong guess only makes the lag look smaller.
const EMPTY_PAGES: u32 = 3;
/// A new iterator may have a long way to the first record.
const EMPTY_PAGES_AFTER_SEEK: u32 = 20;

pub(super) struct Stream {
    pub(super) side: Side,
    pub(super) arn: String,
}

/// A shard after one more page.
pub(super) struct Page {
    pub(super) id: String,
    pub(super) shard: Shard,
    pub(super) iterator: Option<String>,
    pub(super) changes: Vec<Change>,
    pub(super) client_writes: u64,
}

impl Stream {
    /// Waits until the stream is enabled.
    pub(super) async fn list(&self) -> Result<Vec<Listed>> {
        let mut request = self.side.streams.describe_stream().stream_arn(&self.arn);
        let mut shards = Vec::new();
        loop {
            self.side.lists_of_shards.spend(1.0).await;
            let page = match self.side.call("DescribeStream", || request.clone().send()).await {
                Err(error) if error.is("ResourceNotFoundException") => None,
                answer => answer?.stream_description,
            };
            let page = page.ok_or(Error::StreamReplaced)?;
            match page.stream_status {
                Some(StreamStatus::Enabled) => {}
                Some(StreamStatus::Enabling) => continue,
                Some(_) | None => return Err(Error::StreamReplaced),
            }
            shards.extend(page.shards.into_iter().flatten().map(|shard| {
                Listed {
                    id: shard.shard_id.unwrap_or_default(),
                    parent: shard.parent_shard_id,
                    is_closed: shard
                        .sequence_number_range
                        .is_some_and(|it| it.ending_sequence_number.is_some()),
                }
            }));
            let Some(last) = page.last_evaluated_shard_id else { return Ok(shards) };
            request = request.exclusive_start_shard_id(last);
        }
    }

    /// Reads up to the first page with records.
    pub(super) async fn read(
        &self,
        id: String,
        shard: Shard,
        iterator: Option<String>,
    ) -> Result<Page> {
        let mut page = Page { id, shard, iterator, changes: Vec::new(), client_writes: 0 };
        match self.fill(&mut page).await {
            Err(error) if error.is("ExpiredIteratorException") => {
                Ok(Page { iterator: None, ..page })
            }
            Err(error)
                if error.is("TrimmedDataAccessException")
                    || error.is("ResourceNotFoundException") =>
            {
                self.list().await?;
                // A shard may be idle for so long that the last record that was read is gone.
                match page.shard.last.take() {
                    Some((_, time)) if time + RETENTION < page.shard.as_of => {
                        Ok(Page { iterator: None, ..page })
                    }
                    Some(_) | None => Err(Error::Trimmed(error.to_string())),
                }
            }
            filled => filled.map(|()| page),
        }
    }

    async fn fill(&self, page: &mut Page) -> Result {
        let (began, mut attempts) = (now(), EMPTY_PAGES);
        if page.iterator.is_none() {
            page.iterator = self.seek(&page.id, &page.shard).await?;
            attempts = EMPTY_PAGES_AFTER_SEEK;
        }
        for _ in 0..attempts {
            let Some(iterator) = page.iterator.take() else { break };
            let send = || self.side.streams.get_records().shard_iterator(&iterator).send();
            let answer = self.side.call("GetRecords", send).await?;
            page.iterator = answer.next_shard_iterator;
            answer.records.into_iter().flatten().try_for_each(|record| page.add(record))?;
            if !page.changes.is_empty() {
                break;
            }
        }
        page.shard.has_ended = page.iterator.is_none();
        if page.changes.is_empty() && !page.shard.has_ended {
            page.shard.as_of = began;
        }
        Ok(())
    }

    async fn seek(&self, id: &str, shard: &Shard) -> Result<Option<String>> {
        let request = self.side.streams.get_shard_iterator().stream_arn(&self.arn).shard_id(id);
        let request = match &shard.last {
            Some((number, _)) => request
                .shard_iterator_type(ShardIteratorType::AfterSequenceNumber)
                .sequence_number(number),
            None => request.shard_iterator_type(ShardIteratorType::TrimHorizon),
        };
        Ok(self.side.call("GetShardIterator", || request.clone().send()).await?.shard_iterator)
    }
}

impl Page {
    fn add(&mut self, record: Record) -> Result {
        let incomplete = || Error::Unexpected("a record has no key or no sequence number");
        let is_expiry = record
            .user_identity
            .is_some_and(|it| it.principal_id() == Some("dynamodb.amazonaws.com"));
        let body = record.dynamodb.ok_or_else(incomplete)?;
        let (key, number) = body.keys.zip(body.sequence_number).ok_or_else(incomplete)?;
        self.changes.push(match body.new_image {
            _ if record.event_name == Some(OperationType::Remove) => {
                Change::Delete(from_stream(key)?)
            }
            Some(image) => Change::Put(from_stream(image)?),
            None => Change::Fetch(from_stream(key)?),
        });
        let created = body.approximate_creation_date_time.and_then(|it| it.to_millis().ok());
        let time = created.map_or(self.shard.as_of, i64::unsigned_abs).min(now());
        self.shard.last = Some((number, time));
        self.shard.as_of = self.shard.as_of.max(time);
        self.client_writes += u64::from(!is_expiry);
        Ok(())
    }
}
