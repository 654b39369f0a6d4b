//! Parts of reads.

use bytes::Bytes;
use prost::Message;
use stator_catalog::Catalog;
use stator_model::{
    KeyRange, LocalIndexId, Location, LogIndex, PartitionId, RegionId, Stamp, TableDescription,
    Timestamp,
};

use super::search::SearchMessage;
use super::{Error, table_id};
use crate::page::PAGE_BYTES;
use crate::read::{
    ChangeWalk, IndexSource, Order, Part, Place, Room, Source, Version, Walk, Wanted,
};
use crate::transaction::Admission;

#[derive(Clone, PartialEq, Message)]
pub(super) struct PartMessage {
    #[prost(bytes = "bytes", tag = "1")]
    table: Bytes,
    #[prost(bool, tag = "2")]
    consistent: bool,
    #[prost(oneof = "PlaceMessage", tags = "3, 4, 5, 6, 7, 8")]
    place: Option<PlaceMessage>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum PlaceMessage {
    /// The location of an item.
    #[prost(bytes = "bytes", tag = "3")]
    Item(Bytes),
    #[prost(message, tag = "4")]
    Walk(WalkMessage),
    /// The partition whose shards are wanted.
    #[prost(uint64, tag = "5")]
    Shards(u64),
    #[prost(message, tag = "6")]
    Changes(ChangeWalkMessage),
    #[prost(message, tag = "7")]
    Versioned(WantedMessage),
    #[prost(message, tag = "8")]
    Search(Box<SearchMessage>),
}

#[derive(Clone, PartialEq, Message)]
struct WantedMessage {
    #[prost(bytes = "bytes", tag = "1")]
    location: Bytes,
    #[prost(bool, tag = "2")]
    is_charged: bool,
    /// The item is wanted if it has this version.
    #[prost(message, optional, tag = "3")]
    version: Option<VersionMessage>,
    /// Its transaction was admitted as a whole.
    #[prost(bool, tag = "4")]
    is_admitted: bool,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct VersionMessage {
    /// That of an item which is missing.
    #[prost(uint64, optional, tag = "1")]
    partition: Option<u64>,
    /// The index of its log; else the raw stamp.
    #[prost(fixed64, tag = "2")]
    number: u64,
    /// The region of the stamp.
    #[prost(uint32, tag = "3")]
    region: u32,
}

impl From<Version> for VersionMessage {
    fn from(version: Version) -> Self {
        match version {
            Version::Written(Stamp { at, region }) => {
                Self { partition: None, number: at.bits(), region: region.0.into() }
            }
            Version::Missing(partition, index) => {
                Self { partition: Some(partition.get()), number: index.get(), region: 0 }
            }
        }
    }
}

impl From<VersionMessage> for Version {
    fn from(VersionMessage { partition, number, region }: VersionMessage) -> Self {
        match partition {
            None => {
                let region = RegionId(u16::try_from(region).unwrap_or(u16::MAX));
                Self::Written(Stamp { at: Timestamp::from_bits(number), region })
            }
            Some(partition) => Self::Missing(PartitionId::new(partition), LogIndex::new(number)),
        }
    }
}

/// Timestamps are raw.
#[derive(Clone, Copy, PartialEq, Message)]
struct ChangeWalkMessage {
    #[prost(uint64, tag = "1")]
    partition: u64,
    #[prost(fixed64, tag = "2")]
    shard: u64,
    #[prost(fixed64, tag = "3")]
    after: u64,
    #[prost(uint64, tag = "4")]
    records: u64,
    #[prost(uint64, tag = "5")]
    bytes: u64,
}

#[derive(Clone, PartialEq, Message)]
struct WalkMessage {
    /// Items of the table, if there is none.
    #[prost(message, optional, tag = "1")]
    index: Option<IndexMessage>,
    #[prost(message, optional, tag = "2")]
    range: Option<RangeMessage>,
    #[prost(bool, tag = "3")]
    descending: bool,
    #[prost(uint64, tag = "4")]
    items: u64,
    #[prost(uint64, tag = "5")]
    bytes: u64,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct IndexMessage {
    #[prost(uint32, tag = "1")]
    index: u32,
    #[prost(bool, tag = "2")]
    with_items: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct RangeMessage {
    #[prost(bytes = "bytes", tag = "1")]
    start: Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    end: Option<Bytes>,
}

pub(super) fn message(part: &Part) -> PartMessage {
    let place = match &part.place {
        Place::Item(location) => PlaceMessage::Item(Bytes::copy_from_slice(location.as_bytes())),
        Place::Versioned(location, wanted) => {
            let (charged, version) = match *wanted {
                Wanted::Version { charged } => (charged, None),
                Wanted::Item(version) => (None, Some(version.into())),
            };
            let location = Bytes::copy_from_slice(location.as_bytes());
            let (is_charged, is_admitted) = (charged.is_some(), charged == Some(Admission::Whole));
            PlaceMessage::Versioned(WantedMessage { location, is_charged, version, is_admitted })
        }
        Place::Range(walk) => PlaceMessage::Walk(walk_message(walk)),
        Place::Near(range, query) => PlaceMessage::Search(SearchMessage::new(range, query).into()),
        Place::Shards(partition) => PlaceMessage::Shards(partition.get()),
        Place::Changes(walk) => {
            let (records, bytes) = walk.room.parts();
            PlaceMessage::Changes(ChangeWalkMessage {
                partition: walk.partition.get(),
                shard: walk.shard.bits(),
                after: walk.after.bits(),
                records: records as u64,
                bytes: bytes as u64,
            })
        }
    };
    PartMessage {
        table: Bytes::copy_from_slice(part.table.as_bytes()),
        consistent: part.consistent,
        place: Some(place),
    }
}

fn walk_message(walk: &Walk) -> WalkMessage {
    let index = match walk.source {
        Source::Items => None,
        Source::LocalIndex(IndexSource { index, with_items, .. }) => {
            Some(IndexMessage { index: index.0.into(), with_items })
        }
    };
    let (items, bytes) = walk.room.parts();
    WalkMessage {
        index,
        range: Some(range_message(&walk.range)),
        descending: walk.order == Order::Descending,
        items: items as u64,
        bytes: bytes as u64,
    }
}

pub(super) fn range_message(range: &KeyRange) -> RangeMessage {
    RangeMessage { start: range.start.clone(), end: range.end.clone() }
}

pub(super) fn range(message: RangeMessage) -> Result<KeyRange, Error> {
    let range = KeyRange { start: message.start, end: message.end };
    if range.is_empty() { Err(Error::Field("range")) } else { Ok(range) }
}

/// The part that a message says, of a table as it is known here.
pub(super) fn part(message: PartMessage, catalog: &Catalog) -> Result<Part, Error> {
    let id = table_id(&message.table)?;
    let table = catalog.table(&id).ok_or(Error::Stale(id))?;
    let located = |bytes| {
        let location = Location::from_bytes(bytes);
        table.key_schema.key_at(&location).map(|_| location).ok_or(Error::Field("location"))
    };
    let place = match message.place.ok_or(Error::Field("place"))? {
        PlaceMessage::Item(location) => Place::Item(located(location)?),
        PlaceMessage::Versioned(WantedMessage { location, is_charged, version, is_admitted }) => {
            let charged = is_charged.then_some(Admission::whole_if(is_admitted));
            let wanted = version.map_or(Wanted::Version { charged }, |it| Wanted::Item(it.into()));
            Place::Versioned(located(location)?, wanted)
        }
        PlaceMessage::Walk(message) => Place::Range(walk(message, table)?),
        PlaceMessage::Search(message) => {
            message.place(catalog.vector_index(id).ok_or(Error::Stale(id))?.1)?
        }
        PlaceMessage::Shards(partition) => Place::Shards(PartitionId::new(partition)),
        PlaceMessage::Changes(message) => Place::Changes(ChangeWalk {
            partition: PartitionId::new(message.partition),
            shard: Timestamp::from_bits(message.shard),
            after: Timestamp::from_bits(message.after),
            room: room(message.records, message.bytes)?,
        }),
    };
    Ok(Part { table: id, consistent: message.consistent, place })
}

fn room(items: u64, bytes: u64) -> Result<Room, Error> {
    // No limit is more than a machine has room for.
    let items = usize::try_from(items).unwrap_or(usize::MAX);
    let bytes = usize::try_from(bytes).ok().filter(|bytes| *bytes <= PAGE_BYTES);
    let room = Room::new(items, bytes.ok_or(Error::Field("room"))?);
    if room.is_used_up() { Err(Error::Field("room")) } else { Ok(room) }
}

fn walk(message: WalkMessage, table: &TableDescription) -> Result<Walk, Error> {
    let room = room(message.items, message.bytes)?;
    Ok(Walk {
        source: message.index.map_or(Ok(Source::Items), |index| source(index, table))?,
        range: range(message.range.ok_or(Error::Field("range"))?)?,
        order: if message.descending { Order::Descending } else { Order::Ascending },
        room,
    })
}

/// The index, with the types that its keys have here: entries are taken apart by them.
fn source(message: IndexMessage, table: &TableDescription) -> Result<Source, Error> {
    let id = u8::try_from(message.index).map(LocalIndexId).ok();
    let index = table.local_indexes.iter().find(|index| Some(index.id) == id);
    let index = index.ok_or(Error::Field("index"))?;
    Ok(Source::LocalIndex(IndexSource {
        index: index.id,
        partition: table.key_schema.partition.key_type,
        sort: index.sort.key_type,
        with_items: message.with_items,
    }))
}
