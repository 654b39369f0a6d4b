//! What another node answers to a part of a read.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use stator_model::binary::BinaryItem;
use stator_model::{
    ItemSize, KeyRange, NodeId, PartitionId, Shard, SharedItem, Timestamp, UnixMillis, planted,
};
use stator_protocol::ApiError;

use super::part::{RangeMessage, VersionMessage, range, range_message};
use super::refusal::{self, RefusalMessage};
use super::search::HitsMessage;
use super::{Error, open, seal};
use crate::read::{
    ChangeWalk, Changes, LoggedChange, Order, Part, PartContent, Place, Row, Rows, Shards, Source,
    Version, Versioned, Walk, Wanted,
};

/// What came of a part of a read at another node.
#[derive(Clone)]
pub enum ReadAnswer {
    /// What that node's replica holds of it.
    Found(PartContent),
    /// Its replica may not answer: for a consistent read it does not lead, for another it is not fresh
    /// enough. The leader, as far as it knows.
    NotServing(Option<NodeId>),
    /// It could not read.
    Failed(ApiError),
}

#[derive(Clone, PartialEq, Message)]
struct AnswerMessage {
    #[prost(oneof = "Kind", tags = "1, 2, 3, 4, 5, 6, 7, 8")]
    kind: Option<Kind>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Kind {
    #[prost(message, tag = "1")]
    Item(ItemMessage),
    #[prost(message, tag = "2")]
    Rows(RowsMessage),
    #[prost(message, tag = "3")]
    NotServing(NotServingMessage),
    #[prost(message, tag = "4")]
    Failed(RefusalMessage),
    #[prost(message, tag = "5")]
    Shards(ShardsMessage),
    #[prost(message, tag = "6")]
    Changes(ChangesMessage),
    #[prost(message, tag = "7")]
    Versioned(VersionedMessage),
    #[prost(message, tag = "8")]
    Hits(HitsMessage),
}

#[derive(Clone, PartialEq, Message)]
struct VersionedMessage {
    #[prost(message, optional, tag = "1")]
    version: Option<VersionMessage>,
    #[prost(uint32, tag = "2")]
    size: u32,
    #[prost(bytes = "bytes", optional, tag = "3")]
    item: Option<Bytes>,
}

/// Timestamps are raw, here and below.
#[derive(Clone, PartialEq, Message)]
struct ShardsMessage {
    #[prost(message, repeated, tag = "1")]
    shards: Vec<ShardMessage>,
    #[prost(fixed64, tag = "2")]
    highest: u64,
    /// 0: none.
    #[prost(fixed64, tag = "3")]
    trimmed: u64,
    #[prost(uint64, optional, tag = "4")]
    parent: Option<u64>,
    /// When the partition was split off its parent.
    #[prost(fixed64, tag = "5")]
    split_off: u64,
    #[prost(uint64, optional, tag = "6")]
    next: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct ShardMessage {
    #[prost(uint64, tag = "1")]
    stream: u64,
    #[prost(fixed64, tag = "2")]
    started: u64,
    #[prost(fixed64, optional, tag = "3")]
    parent: Option<u64>,
    #[prost(fixed64, optional, tag = "4")]
    ended: Option<u64>,
}

#[derive(Clone, PartialEq, Message)]
struct ChangesMessage {
    /// There is such a shard.
    #[prost(bool, tag = "1")]
    is_there: bool,
    #[prost(message, repeated, tag = "2")]
    changes: Vec<ChangeMessage>,
    #[prost(bool, tag = "3")]
    has_ended: bool,
    #[prost(bool, tag = "4")]
    is_trimmed: bool,
    #[prost(fixed64, tag = "5")]
    passed: u64,
}

#[derive(Clone, PartialEq, Message)]
struct ChangeMessage {
    #[prost(fixed64, tag = "1")]
    at: u64,
    #[prost(bytes = "bytes", optional, tag = "2")]
    old: Option<Bytes>,
    #[prost(bytes = "bytes", optional, tag = "3")]
    new: Option<Bytes>,
    #[prost(bool, tag = "4")]
    by_service: bool,
    #[prost(bool, tag = "5")]
    has_unique_id: bool,
}

#[derive(Clone, PartialEq, Message)]
struct ItemMessage {
    #[prost(bytes = "bytes", optional, tag = "1")]
    item: Option<Bytes>,
}

#[derive(Clone, PartialEq, Message)]
struct RowsMessage {
    #[prost(message, repeated, tag = "1")]
    rows: Vec<RowMessage>,
    #[prost(message, optional, tag = "2")]
    unseen: Option<RangeMessage>,
}

#[derive(Clone, PartialEq, Message)]
struct RowMessage {
    #[prost(bytes = "bytes", tag = "1")]
    item: Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    behind: Option<Bytes>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct NotServingMessage {
    #[prost(uint64, optional, tag = "1")]
    leader: Option<u64>,
}

impl ReadAnswer {
    /// The bytes of the answer.
    pub fn encode(&self) -> Bytes {
        let kind = match self {
            Self::Found(PartContent::Item(item)) => {
                Kind::Item(ItemMessage { item: item.as_ref().map(bytes) })
            }
            Self::Found(PartContent::Versioned(found)) => Kind::Versioned(VersionedMessage {
                version: Some(found.version.into()),
                size: found.size.0,
                item: found.item.as_ref().map(bytes),
            }),
            Self::Found(PartContent::Rows(rows)) => Kind::Rows(rows_message(rows)),
            Self::Found(PartContent::Shards(shards)) => Kind::Shards(shards_message(shards)),
            Self::Found(PartContent::Changes(changes)) => {
                Kind::Changes(changes_message(changes.as_ref()))
            }
            Self::Found(PartContent::Hits(hits)) => match hits.check_size() {
                Ok(()) => Kind::Hits(HitsMessage::new(hits)),
                Err(error) => Kind::Failed(refusal::message(&error)),
            },
            Self::NotServing(leader) => {
                Kind::NotServing(NotServingMessage { leader: leader.map(NodeId::get) })
            }
            Self::Failed(error) => Kind::Failed(refusal::message(error)),
        };
        seal(&AnswerMessage { kind: Some(kind) })
    }

    /// The answer in these bytes, to this part. Items share the buffer.
    ///
    /// # Errors
    /// If the bytes are no answer, or none to this part: more than there was room for, or no progress.
    pub fn decode(bytes: Bytes, part: &Part) -> Result<Self, Error> {
        let message: AnswerMessage = open(bytes)?;
        match (message.kind.ok_or(Error::Field("answer"))?, &part.place) {
            (Kind::Item(message), Place::Item(_)) => {
                let found = message.item.map(|bytes| item("item", bytes)).transpose()?;
                Ok(Self::Found(PartContent::Item(found)))
            }
            (Kind::Versioned(message), Place::Versioned(_, wanted)) => {
                versioned(message, *wanted).map(|found| Self::Found(PartContent::Versioned(found)))
            }
            (Kind::Rows(message), Place::Range(walk)) => {
                rows(message, walk).map(|rows| Self::Found(PartContent::Rows(rows)))
            }
            (Kind::Hits(message), Place::Near(range, query)) => {
                message.hits(range, query).map(|hits| Self::Found(PartContent::Hits(hits.into())))
            }
            (Kind::Shards(message), Place::Shards(_)) => {
                Ok(Self::Found(PartContent::Shards(shards(message))))
            }
            (Kind::Changes(message), Place::Changes(walk)) => {
                changes(message, walk).map(|changes| Self::Found(PartContent::Changes(changes)))
            }
            (
                Kind::Item(_)
                | Kind::Versioned(_)
                | Kind::Rows(_)
                | Kind::Hits(_)
                | Kind::Shards(_)
                | Kind::Changes(_),
                _,
            ) => Err(Error::Field("answer")),
            (Kind::NotServing(message), _) => Ok(Self::NotServing(message.leader.map(NodeId::new))),
            (Kind::Failed(message), _) => refusal::error(message, false).map(Self::Failed),
        }
    }
}

pub(super) fn bytes(item: &SharedItem) -> Bytes {
    let mut bytes = Vec::with_capacity(item.size().0 as usize + 64);
    item.put_binary(&mut bytes);
    bytes.into()
}

pub(super) fn item(field: &'static str, bytes: Bytes) -> Result<SharedItem, Error> {
    let item = BinaryItem::parse(bytes);
    let item = item.map_err(|source| Error::Attributes { field, source })?;
    Ok(Arc::new(item))
}

fn versioned(message: VersionedMessage, wanted: Wanted) -> Result<Versioned, Error> {
    let version = message.version.ok_or(Error::Field("version"))?.into();
    let is_due = wanted == Wanted::Item(version) && matches!(version, Version::Written(_));
    if message.item.is_some() != is_due && !planted!(NoSecondLook) {
        return Err(Error::Field("item"));
    }
    let item = message.item.map(|bytes| item("item", bytes)).transpose()?;
    Ok(Versioned { version, size: ItemSize(message.size), item })
}

fn shards_message(shards: &Shards) -> ShardsMessage {
    let message = |shard: &Shard| ShardMessage {
        stream: shard.stream.0,
        started: shard.started.bits(),
        parent: shard.parent.map(Timestamp::bits),
        ended: shard.ended.map(Timestamp::bits),
    };
    let (highest, trimmed) = (shards.highest.bits(), shards.trimmed.bits());
    ShardsMessage {
        shards: shards.shards.iter().map(message).collect(),
        highest,
        trimmed,
        parent: shards.origin.map(|(parent, _)| parent.get()),
        split_off: shards.origin.map_or(0, |(_, at)| at.bits()),
        next: shards.next.map(PartitionId::get),
    }
}

fn shards(message: ShardsMessage) -> Shards {
    let shard = |message: ShardMessage| Shard {
        stream: UnixMillis(message.stream),
        started: Timestamp::from_bits(message.started),
        parent: message.parent.map(Timestamp::from_bits),
        ended: message.ended.map(Timestamp::from_bits),
    };
    let (highest, trimmed) =
        (Timestamp::from_bits(message.highest), Timestamp::from_bits(message.trimmed));
    let origin =
        message.parent.map(|id| (PartitionId::new(id), Timestamp::from_bits(message.split_off)));
    let next = message.next.map(PartitionId::new);
    Shards {
        shards: message.shards.into_iter().map(shard).collect(),
        highest,
        trimmed,
        origin,
        next,
    }
}

fn changes_message(changes: Option<&Changes>) -> ChangesMessage {
    let Some(changes) = changes else { return ChangesMessage::default() };
    let message = |change: &LoggedChange| ChangeMessage {
        at: change.at.bits(),
        old: change.old.as_ref().map(bytes),
        new: change.new.as_ref().map(bytes),
        by_service: change.by_service,
        has_unique_id: change.has_unique_id,
    };
    let all = changes.changes.iter().map(message).collect();
    let Changes { has_ended, is_trimmed, passed, .. } = *changes;
    ChangesMessage { is_there: true, changes: all, has_ended, is_trimmed, passed: passed.bits() }
}

fn changes(message: ChangesMessage, walk: &ChangeWalk) -> Result<Option<Changes>, Error> {
    let (mut room, mut last) = (walk.room, walk.after);
    let mut changes = Vec::with_capacity(message.changes.len());
    for ChangeMessage { at, old, new, by_service, has_unique_id } in message.changes {
        let change = LoggedChange {
            at: Timestamp::from_bits(at),
            old: old.map(|bytes| item("old image", bytes)).transpose()?,
            new: new.map(|bytes| item("new image", bytes)).transpose()?,
            by_service,
            has_unique_id,
        };
        if room.is_used_up() || change.at <= last {
            return Err(Error::Field("change"));
        }
        last = change.at;
        room.take_bytes(change.bytes());
        changes.push(change);
    }
    let (has_ended, is_trimmed) = (message.has_ended, message.is_trimmed);
    Ok(message.is_there.then_some(Changes {
        changes,
        has_ended,
        is_trimmed,
        passed: Timestamp::from_bits(message.passed),
    }))
}

fn rows_message(rows: &Rows) -> RowsMessage {
    let row =
        |row: &Row| RowMessage { item: bytes(&row.item), behind: row.behind.as_ref().map(bytes) };
    RowsMessage {
        rows: rows.rows.iter().map(row).collect(),
        unseen: rows.unseen.as_ref().map(range_message),
    }
}

fn rows(message: RowsMessage, walk: &Walk) -> Result<Rows, Error> {
    let with_items = match walk.source {
        Source::Items => false,
        Source::LocalIndex(source) => source.with_items,
    };
    let mut room = walk.room;
    let mut rows = Vec::with_capacity(message.rows.len());
    for RowMessage { item: bytes, behind } in message.rows {
        if room.is_used_up() || behind.is_some() != with_items {
            return Err(Error::Field("row"));
        }
        let behind = behind.map(|bytes| item("item behind an entry", bytes)).transpose()?;
        let row = Row { item: item("item", bytes)?, behind };
        room.take(&row);
        rows.push(row);
    }
    let unseen = message.unseen.map(range).transpose()?;
    if unseen.as_ref().is_some_and(|unseen| !gets_on(walk, unseen)) {
        return Err(Error::Field("unseen"));
    }
    Ok(Rows { rows, unseen })
}

/// Whether what was not seen of a walk's range is less than all of it, and its end.
fn gets_on(walk: &Walk, unseen: &KeyRange) -> bool {
    match walk.order {
        Order::Ascending => unseen.start > walk.range.start && unseen.end == walk.range.end,
        Order::Descending => {
            let is_less = match (&unseen.end, &walk.range.end) {
                (Some(unseen), Some(all)) => unseen < all,
                (Some(_), None) => true,
                (None, _) => false,
            };
            is_less && unseen.start == walk.range.start
        }
    }
}
