//! The change log, as the leader of a partition writes it.
//!
//! IMPORTANT: a record is an effect of the entry that holds its write. So there is no write without its record, and no
//! record without its write, whatever happens to the entry; and where a record is follows from the write's timestamp, which
//! is later than all before it.

use std::time::Duration;

use bytes::Bytes;
use stator_model::{PartitionId, Shard, SharedItem, Timestamp, UnixMillis, is_same_item, planted};
use stator_operation::Recording;
use stator_store::change::{Regions, Transactions};
use stator_store::state::OpenShard;
use stator_store::{change, keys, shard};

use crate::entry::WriteSet;
use crate::lag::LagLimits;

/// What shards may come to, and when one ends and the next begins: see "Read a stream in DynamoDB Streams", developer guide.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardLimits {
    /// How long it takes records.
    pub age: Duration,
    /// Bytes of its records.
    pub bytes: u64,
    /// Whether records stay their time though a disk is nearly full, so that writes are refused in the end.
    pub keeps_when_full: bool,
}

impl Default for ShardLimits {
    /// Four hours, as the service has it, and 1 GiB; the oldest make room.
    fn default() -> Self {
        Self { age: Duration::from_secs(4 * 60 * 60), bytes: 1 << 30, keeps_when_full: false }
    }
}

/// What the change log of a partition may come to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ChangeLimits {
    /// When shards of streams end.
    pub shards: ShardLimits,
    /// How far global indexes may be behind.
    pub lag: LagLimits,
}

impl ShardLimits {
    /// Whether the next record belongs into another shard.
    pub(super) fn are_reached(self, open: &OpenShard, now: UnixMillis) -> bool {
        let age = now.0.saturating_sub(open.shard.started.millis().0);
        u128::from(age) >= self.age.as_millis() || open.bytes >= self.bytes
    }
}

/// A moment after all writes, for a shard to begin with: in a millisecond of its own, which names it.
pub(super) fn turn(highest: Timestamp, now: UnixMillis) -> Timestamp {
    highest.after(UnixMillis(now.0.max(highest.millis().0 + 1)))
}

/// Ends the shard that is open, if one is, and begins one of this stream, if there is one.
pub(super) fn begin_shard(
    partition: PartitionId,
    open: &mut Option<OpenShard>,
    stream: Option<UnixMillis>,
    at: Timestamp,
    writes: &mut WriteSet,
) {
    let before = open.take().map(|open| open.shard);
    if let Some(before) = before.filter(|_| !planted!(ShardForgotten)) {
        let key = keys::shard_key(partition, before.started);
        let value = shard::encode(&before, at);
        writes.push(Bytes::copy_from_slice(&key), Some(Bytes::copy_from_slice(&value)));
    }
    *open = stream.map(|stream| {
        let parent = before.filter(|it| it.stream == stream).map(|it| it.started);
        let shard = Shard { stream, started: at, parent, ended: None };
        OpenShard { shard, bytes: 0 }
    });
}

/// Whether a write leaves its item as it was.
pub(super) fn is_unchanged(before: Option<&SharedItem>, after: Option<&SharedItem>) -> bool {
    match (before, after) {
        (Some(before), Some(after)) => is_same_item(before.as_ref(), after.as_ref()),
        (None, None) => true,
        (Some(_), None) | (None, Some(_)) => false,
    }
}

/// Records a write, unless it leaves the item as it was and no other region needs it. Returns the bytes of the record.
pub(super) fn record(
    (partition, at): (PartitionId, Timestamp),
    (recording, transactions, regions): (Recording<'_>, Transactions, Regions),
    (before, after): (Option<&SharedItem>, Option<&SharedItem>),
    open: &mut Option<OpenShard>,
    writes: &mut WriteSet,
) -> u64 {
    if open.is_none() && recording.needs_stream() {
        return 0;
    }
    if !regions.is_unchanged && is_unchanged(before, after) {
        return 0;
    }
    let old = before.map(|item| recording.before(item.as_ref()));
    let new = after.map(|item| recording.after(item.as_ref()));
    let views = (old.as_ref().map(|it| it.view()), new.as_ref().map(|it| it.view()));
    let value = Bytes::from(change::encode(
        recording.is_by_service(),
        (transactions, regions),
        views.0,
        views.1,
    ));
    let bytes = value.len() as u64;
    if let Some(open) = open {
        open.bytes += bytes;
    }
    writes.push(Bytes::copy_from_slice(&keys::change_key(partition, at)), Some(value));
    bytes
}
