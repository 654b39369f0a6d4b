//! Feeds: how global indexes are fed changes.
//!
//! Each partition of a table sends each index what its changes make of entries, in their order; what lies in one partition of the index is one
//! feed. That partition remembers up to when it has applied each source's changes, in the same entry of its log as what it made of them. So a feed may
//! be sent again, by the leader that the source has by then, and changes nothing twice; and one that comes late changes nothing any more.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf as _, BufMut as _, Bytes, BytesMut};
use prost::Message;
use stator_catalog::Catalog;
use stator_model::binary::BinaryItem;
use stator_model::{
    Item, ItemView as _, KeyRange, Location, NodeId, PartitionId, TableId, Timestamp, to_item,
};

use crate::wire::Error;

/// What one partition of a table sends one partition of an index.
#[derive(Clone, Debug, PartialEq)]
pub struct Feed {
    /// The index.
    pub index: TableId,
    /// The partition that sends it.
    pub source: PartitionId,
    /// It has sent everything up to then, with this.
    pub until: Timestamp,
    /// The changes, in their order. There is at least one, unless there is a range.
    pub changes: Vec<EntryChange>,
    /// A range of the index that has to learn how far the source is, although nothing changes there.
    pub range: Option<KeyRange>,
}

/// What a change of an item makes of an entry.
#[derive(Clone, Debug, PartialEq)]
pub struct EntryChange {
    /// When the item was changed. `None`: it was there before the index, and is so up to when the feed goes.
    pub at: Option<Timestamp>,
    /// Where the entry lies.
    pub location: Location,
    /// The entry that is there from then on.
    pub entry: Option<Arc<Item>>,
}

/// A feed until the partition of the index has taken all of it.
///
/// One that is not taken may be too much for a partition that is behind, and is in the way of what clients ask of its node. So less of it
/// goes each time, and later; what was taken does not go again.
#[derive(Debug)]
pub struct Delivery {
    left: Feed,
    refusals: u32,
}

/// What becomes of a feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Taken {
    /// It is in the index, for good.
    Yes,
    /// Not here, or not now; with the leader of that partition, as far as is known. To be sent again.
    No(Option<NodeId>),
}

#[derive(Clone, PartialEq, Message)]
struct FeedMessage {
    #[prost(bytes = "bytes", tag = "1")]
    index: Bytes,
    #[prost(uint64, tag = "2")]
    source: u64,
    #[prost(fixed64, tag = "3")]
    until: u64,
    #[prost(message, repeated, tag = "4")]
    changes: Vec<ChangeMessage>,
    #[prost(bytes = "bytes", optional, tag = "5")]
    range_start: Option<Bytes>,
    #[prost(bytes = "bytes", optional, tag = "6")]
    range_end: Option<Bytes>,
}

#[derive(Clone, PartialEq, Message)]
struct ChangeMessage {
    /// 0: it was not changed.
    #[prost(fixed64, tag = "1")]
    at: u64,
    #[prost(bytes = "bytes", tag = "2")]
    location: Bytes,
    #[prost(bytes = "bytes", optional, tag = "3")]
    entry: Option<Bytes>,
}

/// How long to wait before a feed goes again that was not taken: twice as long each time.
const AGAIN_AFTER: Duration = Duration::from_millis(10);
/// But no more than so many times: that is 0.6 seconds.
const DOUBLED: u32 = 6;

const VERSION: u8 = 1;
const YES: u8 = 1;
const NO: u8 = 0;

impl Feed {
    /// Whether the index gets entries from it, and does not only lose some.
    pub fn adds_data(&self) -> bool {
        self.changes.iter().any(|change| change.entry.is_some())
    }

    /// The location by which its partition is found; `None` if there is nothing to send.
    pub fn location(&self) -> Option<Location> {
        let start = self.range.as_ref().map(|range| Location::from_bytes(range.start.clone()));
        start.or_else(|| self.changes.first().map(|change| change.location.clone()))
    }

    /// Whether all of it is for the partition with this range.
    pub fn lies_in(&self, partition: &KeyRange) -> bool {
        self.range.as_ref().is_none_or(|range| partition.covers(range))
            && self.changes.iter().all(|change| partition.contains(&change.location))
    }

    /// One feed for each partition that holds a part of this one.
    pub fn split(self, catalog: &Catalog) -> Vec<Self> {
        let Self { index, source, until, changes, range } = self;
        if let Some(range) = range {
            let parts = catalog.partitions_of(index).iter().map(|it| it.range.intersect(&range));
            let feed =
                |range| Self { index, source, until, changes: Vec::new(), range: Some(range) };
            return parts.filter(|part| !part.is_empty()).map(feed).collect();
        }
        let mut of_partition: BTreeMap<Option<PartitionId>, Vec<EntryChange>> = BTreeMap::new();
        for change in changes {
            let partition = catalog.locate(index, &change.location).map(|found| found.id);
            of_partition.entry(partition).or_default().push(change);
        }
        let feed = |changes| Self { index, source, until, changes, range: None };
        of_partition.into_values().map(feed).collect()
    }

    /// The bytes that another node gets.
    pub fn encode(&self) -> Bytes {
        let change = |change: &EntryChange| ChangeMessage {
            at: change.at.map_or(0, Timestamp::bits),
            location: Bytes::copy_from_slice(change.location.as_bytes()),
            entry: change.entry.as_ref().map(|entry| {
                let mut bytes = Vec::with_capacity(entry.size().0 as usize + 64);
                entry.put_binary(&mut bytes);
                bytes.into()
            }),
        };
        let message = FeedMessage {
            index: Bytes::copy_from_slice(self.index.as_bytes()),
            source: self.source.get(),
            until: self.until.bits(),
            changes: self.changes.iter().map(change).collect(),
            range_start: self.range.as_ref().map(|range| range.start.clone()),
            range_end: self.range.as_ref().and_then(|range| range.end.clone()),
        };
        let mut bytes = BytesMut::with_capacity(1 + message.encoded_len());
        bytes.put_u8(VERSION);
        message.encode(&mut bytes).expect("the buffer grows");
        bytes.freeze()
    }

    /// The feed in these bytes.
    ///
    /// # Errors
    /// If they are none.
    pub fn decode(mut bytes: Bytes) -> Result<Self, Error> {
        match bytes.first() {
            None => return Err(Error::Empty),
            Some(&VERSION) => bytes.advance(1),
            Some(&version) => return Err(Error::Version(version)),
        }
        let message = FeedMessage::decode(bytes)?;
        let index = message.index.as_ref().try_into().map_err(|_| Error::Field("index"))?;
        let change = |change: ChangeMessage| {
            let entry = change.entry.map(BinaryItem::parse).transpose();
            let entry = entry.map_err(|source| Error::Attributes { field: "entry", source })?;
            Ok(EntryChange {
                at: Some(Timestamp::from_bits(change.at)).filter(|at| *at > Timestamp::ZERO),
                location: Location::from_bytes(change.location),
                entry: entry.map(|entry| Arc::new(to_item(&entry))),
            })
        };
        let changes: Result<Vec<EntryChange>, Error> =
            message.changes.into_iter().map(change).collect();
        let changes = changes?;
        let range = message.range_start.map(|start| KeyRange { start, end: message.range_end });
        if changes.is_empty() != range.is_some() {
            return Err(Error::Field("changes"));
        }
        Ok(Self {
            index: TableId::from_bytes(index),
            source: PartitionId::new(message.source),
            until: Timestamp::from_bits(message.until),
            changes,
            range,
        })
    }
}

impl EntryChange {
    /// Bytes of it, about.
    pub fn bytes(&self) -> usize {
        self.location.as_bytes().len() + self.entry.as_ref().map_or(0, |it| it.size().0 as usize)
    }
}

impl Delivery {
    /// One of which nothing has gone yet.
    pub fn new(feed: Feed) -> Self {
        Self { left: feed, refusals: 0 }
    }

    /// What goes next: all that is left, or the first part of that if not even so much was taken.
    pub fn next(&self) -> Feed {
        let Feed { index, source, until, ref changes, ref range } = self.left;
        let (first, rest) = changes.split_at(self.cut());
        // IMPORTANT: all changes up to the moment that is said, and so all of one moment.
        let last = first.last().and_then(|change| change.at);
        let until = match rest.first().and_then(|change| change.at) {
            Some(_) => last.unwrap_or(until),
            None => until,
        };
        Feed { index, source, until, changes: first.to_vec(), range: range.clone() }
    }

    /// All that is not taken.
    pub const fn left(&self) -> &Feed {
        &self.left
    }

    /// What went is taken. Returns whether that was all.
    pub fn taken(&mut self) -> bool {
        self.left.changes.drain(..self.cut());
        self.refusals = self.refusals.saturating_sub(1);
        self.left.changes.is_empty()
    }

    /// What went is not taken. Returns how long to wait.
    pub fn refused(&mut self) -> Duration {
        let pause = AGAIN_AFTER * (1 << self.refusals.min(DOUBLED));
        self.refusals += 1;
        pause
    }

    /// How many changes go next.
    fn cut(&self) -> usize {
        let changes = &self.left.changes;
        let most = changes.len() >> self.refusals.min(usize::BITS - 1);
        let (first, rest) = changes.split_at(most.max(1).min(changes.len()));
        let last = first.last().and_then(|change| change.at);
        let is_same = |change: &&EntryChange| last.is_some() && change.at == last;
        first.len() + rest.iter().take_while(is_same).count()
    }
}

impl Taken {
    /// The bytes of the answer.
    pub fn encode(self) -> Bytes {
        let mut bytes = vec![VERSION];
        match self {
            Self::Yes => bytes.push(YES),
            Self::No(leader) => {
                bytes.push(NO);
                bytes.extend(leader.map_or(0, NodeId::get).to_le_bytes());
            }
        }
        bytes.into()
    }

    /// The answer in these bytes; `None` if they are none.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [VERSION, YES] => Some(Self::Yes),
            [VERSION, NO, leader @ ..] => {
                let leader = u64::from_le_bytes(leader.try_into().ok()?);
                Some(Self::No((leader != 0).then(|| NodeId::new(leader))))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use stator_model::AttributeValue;

    use super::*;

    #[test]
    fn a_feed_is_these_bytes_for_ever() {
        let pair = ("k".to_owned(), AttributeValue::S("a".to_owned()));
        let entry = Some(Arc::new(Item::from_pairs(vec![pair]).unwrap()));
        let change = |at, entry| EntryChange {
            at: Some(Timestamp::from_bits(at)),
            location: Location::from_bytes(Bytes::from_static(b"here")),
            entry,
        };
        let feed = Feed {
            range: None,
            index: TableId::from_bytes(*b"fedcba9876543210"),
            source: PartitionId::new(3),
            until: Timestamp::from_bits(5),
            changes: vec![change(4, entry), change(5, None)],
        };
        let golden = b"\x01\x0a\x10fedcba9876543210\x10\x03\x19\x05\0\0\0\0\0\0\0\
            \x22\x17\x09\x04\0\0\0\0\0\0\0\x12\x04here\x1a\x06\x01\x01k\x01\x01a\
            \x22\x0f\x09\x05\0\0\0\0\0\0\0\x12\x04here";
        assert_eq!(feed.encode(), golden.as_slice());
        assert_eq!(Feed::decode(Bytes::from_static(golden)), Ok(feed));
        for bytes in [&[][..], &[2], &[1], &[1, 0x0a, 1, 0]] {
            assert!(Feed::decode(Bytes::copy_from_slice(bytes)).is_err(), "{bytes:?}");
        }
    }

    #[test]
    fn a_feed_that_is_refused_goes_in_parts_and_nothing_that_was_taken_goes_again() {
        let change = |at: u64| EntryChange {
            at: (at > 0).then(|| Timestamp::from_bits(at)),
            location: Location::from_bytes(Bytes::from_static(b"here")),
            entry: None,
        };
        // Two changes of one moment, and items that were there before.
        let changes = [1, 2, 2, 3, 4, 5, 0, 0].map(change).to_vec();
        let (index, source) = (TableId::from_bytes([1; 16]), PartitionId::new(3));
        let feed = Feed { range: None, index, source, until: Timestamp::from_bits(9), changes };
        let mut delivery = Delivery::new(feed.clone());
        assert_eq!(delivery.next(), feed);
        let pauses: Vec<_> = (0..9).map(|_| delivery.refused().as_millis()).collect();
        assert_eq!(pauses, [10, 20, 40, 80, 160, 320, 640, 640, 640]);
        let mut went = Vec::new();
        loop {
            let Feed { until, changes, .. } = delivery.next();
            went.push((until.bits(), changes.len()));
            if delivery.taken() {
                break;
            }
        }
        assert_eq!(went, [(1, 1), (2, 2), (3, 1), (4, 1), (9, 1), (9, 1), (9, 1)]);

        let mut delivery = Delivery::new(feed);
        delivery.refused();
        assert_eq!((delivery.next().changes.len(), delivery.taken()), (4, false));
        assert_eq!(
            (delivery.next().changes.len(), delivery.taken()),
            (4, true),
            "it goes well again"
        );
    }

    #[test]
    fn answers_come_back() {
        for taken in [Taken::Yes, Taken::No(None), Taken::No(Some(NodeId::new(7)))] {
            assert_eq!(Taken::decode(&taken.encode()), Some(taken));
        }
        assert_eq!(Taken::decode(&[1, 0, 1]), None);
    }
}
