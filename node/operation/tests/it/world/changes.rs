//! The change log of a server in memory: what the partitions of a node write, without a limit to a shard.

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_model::{
    ItemView, PartitionId, Shard, SharedItem, Timestamp, UnixMillis, is_same_item, to_item_of,
};
use stator_operation::Recording;
use stator_operation::read::{ChangeWalk, Changes, LoggedChange, Shards};

#[derive(Clone, Default)]
pub(super) struct ChangeLog {
    /// By the partition that writes them, in order.
    shards: BTreeMap<PartitionId, Vec<Shard>>,
    changes: BTreeMap<(PartitionId, Timestamp), LoggedChange>,
    highest: Timestamp,
}

impl ChangeLog {
    /// The partition writes to this stream from now on, or to none.
    pub(super) fn configure(
        &mut self,
        partition: PartitionId,
        stream: Option<UnixMillis>,
        now: UnixMillis,
    ) {
        let at = self.next(now);
        let shards = self.shards.entry(partition).or_default();
        let open = shards.last().filter(|shard| shard.ended.is_none());
        if open.map(|shard| shard.stream) == stream {
            return;
        }
        if let Some(open) = shards.last_mut().filter(|shard| shard.ended.is_none()) {
            open.ended = Some(at);
        }
        shards.extend(stream.map(|stream| Shard {
            stream,
            started: at,
            parent: None,
            ended: None,
        }));
    }

    pub(super) fn record(
        &mut self,
        partition: PartitionId,
        recording: Recording<'_>,
        [old, new]: [Option<&SharedItem>; 2],
        now: UnixMillis,
    ) {
        let whole = |image: &dyn ItemView| Arc::new(to_item_of(image, &|_| true)) as SharedItem;
        let is_same = match (old, new) {
            (Some(old), Some(new)) => is_same_item(old.as_ref(), new.as_ref()),
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => false,
        };
        if is_same {
            return;
        }
        let at = self.next(now);
        let old = old.map(|item| whole(recording.before(item.as_ref()).view()));
        let new = new.map(|item| whole(recording.after(item.as_ref()).view()));
        self.changes.insert(
            (partition, at),
            LoggedChange {
                at,
                // So the sessions pin both forms.
                has_unique_id: old.is_some(),
                old,
                new,
                by_service: recording.is_by_service(),
            },
        );
    }

    pub(super) fn shards(&self, partition: PartitionId) -> Shards {
        let shards = self.shards.get(&partition).cloned().unwrap_or_default();
        Shards { shards, highest: self.highest, ..Shards::default() }
    }

    pub(super) fn walk(&self, walk: &ChangeWalk) -> Option<Changes> {
        let shards = self.shards.get(&walk.partition)?;
        let shard = shards.iter().find(|shard| shard.started == walk.shard)?;
        let end = shard.ended.unwrap_or(Timestamp::from_bits(u64::MAX));
        let is_meant = |at: Timestamp| at > walk.after.max(shard.started) && at <= end;
        let mine =
            self.changes.iter().filter(|((by, at), _)| *by == walk.partition && is_meant(*at));
        let mut room = walk.room;
        let mut rest = mine.map(|(_, change)| change).peekable();
        let mut changes = Vec::new();
        while let Some(change) = rest.next_if(|_| !room.is_used_up()) {
            room.take_bytes(change.bytes());
            changes.push(change.clone());
        }
        let has_ended = rest.peek().is_none() && shard.ended.is_some();
        Some(Changes { changes, has_ended, is_trimmed: false, passed: Timestamp::ZERO })
    }

    fn next(&mut self, now: UnixMillis) -> Timestamp {
        self.highest = self.highest.after(now);
        self.highest
    }
}
