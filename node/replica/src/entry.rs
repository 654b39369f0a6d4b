//! What a Raft entry carries: a [`WriteSet`], the blind effects of the commands evaluated together.
//!
//! Never the commands themselves: logic above Raft may differ between versions of the program, logic
//! below may not. The form is on disk and on the wire between nodes: a version byte, then protobuf.
//!
//! ```text
//! body of a log record: kind 1 byte │ data
//!   kind 0  the empty entry with which a leader begins its term
//!   kind 1  WriteSet: version 1 byte, 2 if it splits the partition │ protobuf
//!   kind 2  MemberChange: protobuf, see there
//! ```

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use raft::prelude::{Entry, EntryType};
use stator_model::{DescriptionVersion, Epoch, PartitionId, Shard, Timestamp, UnixMillis, planted};
use stator_store::state::OpenShard;

use crate::members::MemberChange;

/// The longest entry that members of a group take, by default.
pub const LONGEST_ENTRY: usize = 8 << 20;
/// An entry takes nothing more once it has this part of the longest. What comes last may be as long as the rest: an item with
/// its entries in local indexes and its record, a feed, or a step of upkeep.
const CLOSED_AT: usize = 8;
/// Nor once it has so many bytes. Small writes to other partitions wait for it at each thread, and at the disk of each replica.
pub(crate) const FULL_BYTES: usize = 256 << 10;
/// Bytes of the effects of one step of upkeep, but for the last of them.
pub(crate) const STEP_BYTES: usize = 1 << 20;

const VERSION: u8 = 1;
/// The version of one that splits its partition: programs that know nothing of splits must not take it for another.
const SPLIT_VERSION: u8 = 2;
const KIND_EMPTY: u8 = 0;
const KIND_WRITES: u8 = 1;
const KIND_MEMBERS: u8 = 2;

/// The effects of one entry on one tablet: puts and deletes by key, in order, and the absolute values
/// of the partition's counters once they are applied. Applying it twice is applying it once.
#[derive(Clone, PartialEq, Message)]
pub struct WriteSet {
    /// The epoch under which the commands were evaluated; apply turns a mismatch into nothing.
    #[prost(uint64, tag = "1")]
    epoch: u64,
    /// The description version under which they were evaluated; likewise.
    #[prost(uint64, tag = "2")]
    version: u64,
    /// The highest timestamp given to any of them.
    #[prost(fixed64, tag = "3")]
    highest: u64,
    /// Items in the partition afterwards.
    #[prost(uint64, tag = "4")]
    pub items: u64,
    /// Bytes of items in the partition afterwards, by the service's rule.
    #[prost(uint64, tag = "5")]
    pub bytes: u64,
    /// The effects, in order.
    #[prost(message, repeated, tag = "6")]
    pub effects: Vec<Effect>,
    /// What the partition holds of each local index afterwards; none is there of which it never held
    /// anything.
    #[prost(message, repeated, tag = "7")]
    pub local_indexes: Vec<IndexCount>,
    /// The shard to which changes go afterwards.
    #[prost(message, optional, tag = "8")]
    pub shard: Option<ShardCount>,
    /// The version of the table's description that the partition runs under afterwards; 0: the same.
    #[prost(uint64, tag = "9")]
    next_version: u64,
    /// The partition is two afterwards. The effects are records of the two halves, and no items.
    #[prost(message, optional, tag = "10")]
    pub(crate) split: Option<Split>,
}

/// A partition loses the end of its range to another one, its child. What the child holds is not counted for that: both get a share of the
/// counters, and only their sum is right from then on. A share may fall below zero, and wraps.
#[derive(Clone, PartialEq, Message)]
pub struct Split {
    /// The first location of the child.
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) border: Bytes,
    #[prost(uint64, tag = "2")]
    child: u64,
    /// Items that count as the child's.
    #[prost(uint64, tag = "3")]
    pub(crate) items: u64,
    /// Their bytes, by the service's rule.
    #[prost(uint64, tag = "4")]
    pub(crate) bytes: u64,
    /// What counts as its part of each local index.
    #[prost(message, repeated, tag = "5")]
    pub(crate) local_indexes: Vec<IndexCount>,
}

impl Split {
    /// Nothing counts as the child's yet.
    pub(crate) fn new(border: Bytes, child: PartitionId) -> Self {
        Self { border, child: child.get(), ..Self::default() }
    }

    /// The child.
    pub fn child(&self) -> PartitionId {
        PartitionId::new(self.child)
    }
}

/// The shard of a stream to which a partition's changes go. Timestamps are raw.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ShardCount {
    /// The label of the stream.
    #[prost(uint64, tag = "1")]
    pub stream: u64,
    /// When it started.
    #[prost(fixed64, tag = "2")]
    pub started: u64,
    /// When the shard started that it follows.
    #[prost(fixed64, optional, tag = "3")]
    pub parent: Option<u64>,
    /// Bytes of its records.
    #[prost(uint64, tag = "4")]
    pub bytes: u64,
}

impl From<OpenShard> for ShardCount {
    fn from(OpenShard { shard, bytes }: OpenShard) -> Self {
        let (stream, started) = (shard.stream.0, shard.started.bits());
        Self { stream, started, parent: shard.parent.map(Timestamp::bits), bytes }
    }
}

impl From<ShardCount> for OpenShard {
    fn from(ShardCount { stream, started, parent, bytes }: ShardCount) -> Self {
        let shard = Shard {
            stream: UnixMillis(stream),
            started: Timestamp::from_bits(started),
            parent: parent.map(Timestamp::from_bits),
            ended: None,
        };
        Self { shard, bytes }
    }
}

/// What a partition holds of a local index.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct IndexCount {
    /// The index's id.
    #[prost(uint32, tag = "1")]
    pub index: u32,
    /// Entries.
    #[prost(uint64, tag = "2")]
    pub entries: u64,
    /// Their bytes, by the service's rule.
    #[prost(uint64, tag = "3")]
    pub bytes: u64,
}

/// One effect: what the key holds from then on.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Effect {
    /// The key within the tablet.
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    /// The value; `None` deletes.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub value: Option<Bytes>,
}

impl Effect {
    /// Bytes that it adds to an entry, or somewhat more.
    pub(crate) fn bytes(&self) -> usize {
        const AROUND: usize = 16;
        AROUND + self.key.len() + self.value.as_ref().map_or(0, Bytes::len)
    }
}

/// How much an entry that is being made still takes.
///
/// IMPORTANT: every machine asks this before each thing that it adds. Members refuse what is longer than the longest entry, again and
/// again, and their group would stand still.
pub(crate) struct Room {
    closed_at: usize,
    bytes: usize,
    weighed: usize,
}

impl Room {
    /// That of an entry of a group whose members take so many bytes.
    pub(crate) fn new(longest: usize) -> Self {
        Self { closed_at: (longest / CLOSED_AT).min(FULL_BYTES), bytes: 0, weighed: 0 }
    }

    /// Whether something more may go into an entry that has these effects.
    pub(crate) fn is_left(&mut self, writes: &WriteSet) -> bool {
        self.bytes += writes.effects.iter().skip(self.weighed).map(Effect::bytes).sum::<usize>();
        self.weighed = writes.effects.len();
        self.bytes < self.closed_at || planted!(EntryTooLong)
    }
}

/// Bytes that are not an entry.
#[derive(Debug, thiserror::Error)]
pub enum EntryError {
    /// No bytes at all where a kind must stand.
    #[error("entry body is empty")]
    Missing,
    /// Written by a later program.
    #[error("entry of unknown kind {kind} or version {version}")]
    Unknown {
        /// The kind byte.
        kind: u8,
        /// The version byte, 0 if there is none.
        version: u8,
    },
    /// The protobuf does not decode.
    #[error("entry does not decode")]
    Malformed(#[from] prost::DecodeError),
}

impl WriteSet {
    /// Whether it leaves the range of its partition and the version of its table as they are.
    pub(crate) fn is_plain(&self) -> bool {
        self.split.is_none() && self.next_version().is_none()
    }

    /// No effects yet, evaluated under these.
    pub fn new(epoch: Epoch, version: DescriptionVersion) -> Self {
        Self { epoch: epoch.get(), version: version.get(), ..Self::default() }
    }

    /// The epoch under which the commands were evaluated.
    pub fn epoch(&self) -> Epoch {
        Epoch::new(self.epoch)
    }

    /// The description version under which they were evaluated.
    pub fn version(&self) -> DescriptionVersion {
        DescriptionVersion::new(self.version)
    }

    /// The highest timestamp given to any of them.
    pub fn highest(&self) -> Timestamp {
        Timestamp::from_bits(self.highest)
    }

    /// Notes a timestamp given to one of them.
    pub fn raise(&mut self, timestamp: Timestamp) {
        self.highest = self.highest.max(timestamp.bits());
    }

    /// The version that the partition runs under afterwards, if that is another one.
    pub fn next_version(&self) -> Option<DescriptionVersion> {
        (self.next_version != 0).then(|| DescriptionVersion::new(self.next_version))
    }

    /// Has the partition run under another version afterwards.
    pub(crate) fn configure(&mut self, version: DescriptionVersion) {
        self.next_version = version.get();
    }

    /// How the partition is split by this, if it is.
    pub fn split(&self) -> Option<&Split> {
        self.split.as_ref()
    }

    /// Whether the entry would change nothing.
    pub(crate) fn is_void(&self) -> bool {
        self.effects.is_empty() && self.next_version == 0 && self.split.is_none()
    }

    /// Adds an effect.
    pub fn push(&mut self, key: Bytes, value: Option<Bytes>) {
        self.effects.push(Effect { key, value });
    }

    /// The data of a Raft entry.
    pub fn encode_entry(&self) -> Bytes {
        let mut data = BytesMut::with_capacity(self.encoded_len() + 1);
        data.put_u8(if self.split.is_some() { SPLIT_VERSION } else { VERSION });
        self.encode(&mut data).expect("BytesMut grows");
        data.freeze()
    }

    /// The write set in the data of a Raft entry.
    ///
    /// # Errors
    /// If the bytes are of a later version or do not decode.
    pub fn decode_entry(data: &Bytes) -> Result<Self, EntryError> {
        match data.first() {
            None => Err(EntryError::Missing),
            Some(&(VERSION | SPLIT_VERSION)) => Ok(Self::decode(data.slice(1..))?),
            Some(&version) => Err(EntryError::Unknown { kind: KIND_WRITES, version }),
        }
    }
}

/// Whether the data of a Raft entry are of a kind and version that this program knows.
pub(crate) fn is_known(data: &Bytes, changes_members: bool) -> bool {
    if changes_members {
        return MemberChange::decode(data.clone()).is_ok_and(|change| change.is_known());
    }
    data.first().is_none_or(|version| matches!(*version, VERSION | SPLIT_VERSION))
}

/// The body of a log record for this Raft entry; one without data is a term's first.
pub(crate) fn record_body(entry: &Entry) -> Bytes {
    let kind = match entry.get_entry_type() {
        EntryType::EntryNormal if entry.data.is_empty() => KIND_EMPTY,
        EntryType::EntryNormal => KIND_WRITES,
        EntryType::EntryConfChange | EntryType::EntryConfChangeV2 => KIND_MEMBERS,
    };
    let mut body = BytesMut::with_capacity(entry.data.len() + 1);
    body.put_u8(kind);
    body.extend_from_slice(&entry.data);
    body.freeze()
}

/// The Raft entry at this place, out of the body of its log record.
pub(crate) fn of_record(index: u64, term: u64, body: &Bytes) -> Result<Entry, EntryError> {
    let Some(&kind) = body.first() else { return Err(EntryError::Missing) };
    let data = body.slice(1..);
    match kind {
        KIND_EMPTY => Ok(entry(index, term, Bytes::new(), false)),
        KIND_WRITES => Ok(entry(index, term, data, false)),
        KIND_MEMBERS => Ok(entry(index, term, data, true)),
        kind => Err(EntryError::Unknown { kind, version: data.first().copied().unwrap_or(0) }),
    }
}

/// A Raft entry.
pub(crate) fn entry(index: u64, term: u64, data: Bytes, changes_members: bool) -> Entry {
    let mut entry = Entry { index, term, data, ..Entry::default() };
    if changes_members {
        entry.set_entry_type(EntryType::EntryConfChangeV2);
    }
    entry
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample() -> WriteSet {
        let mut set = WriteSet::new(Epoch::new(3), DescriptionVersion::new(2));
        set.raise(Timestamp::from_bits(0x0102_0304_0506_0708));
        set.items = 7;
        set.bytes = 900;
        set.push(Bytes::from_static(b"k1"), Some(Bytes::from_static(b"v")));
        set.push(Bytes::from_static(b"k2"), None);
        set
    }

    #[test]
    fn bytes_of_an_entry_never_change() {
        let golden = [
            1, 8, 3, 16, 2, 25, 8, 7, 6, 5, 4, 3, 2, 1, 32, 7, 40, 132, 7, 50, 7, 10, 2, b'k',
            b'1', 18, 1, b'v', 50, 4, 10, 2, b'k', b'2',
        ];
        assert_eq!(sample().encode_entry().as_ref(), golden);
        assert_eq!(WriteSet::decode_entry(&Bytes::copy_from_slice(&golden)).unwrap(), sample());
    }

    #[test]
    fn bytes_of_an_entry_with_local_indexes_never_change() {
        let mut set = WriteSet::new(Epoch::new(3), DescriptionVersion::new(2));
        set.local_indexes.push(IndexCount { index: 1, entries: 2, bytes: 300 });
        let golden = [1, 8, 3, 16, 2, 58, 7, 8, 1, 16, 2, 24, 172, 2];
        assert_eq!(set.encode_entry().as_ref(), golden);
        assert_eq!(WriteSet::decode_entry(&Bytes::copy_from_slice(&golden)).unwrap(), set);
    }

    #[test]
    fn bytes_of_an_entry_that_begins_a_shard_never_change() {
        let mut set = WriteSet::new(Epoch::new(3), DescriptionVersion::new(2));
        set.configure(DescriptionVersion::new(4));
        set.shard = Some(ShardCount { stream: 5, started: 6, parent: Some(7), bytes: 8 });
        let golden = [
            1, 8, 3, 16, 2, 66, 22, 8, 5, 17, 6, 0, 0, 0, 0, 0, 0, 0, 25, 7, 0, 0, 0, 0, 0, 0, 0,
            32, 8, 72, 4,
        ];
        assert_eq!(set.encode_entry().as_ref(), golden);
        assert_eq!(WriteSet::decode_entry(&Bytes::copy_from_slice(&golden)).unwrap(), set);
    }

    #[test]
    fn bytes_of_an_entry_that_splits_its_partition_never_change() {
        let mut set = WriteSet::new(Epoch::new(3), DescriptionVersion::new(2));
        let local_indexes = vec![IndexCount { index: 1, entries: 2, bytes: 3 }];
        let split = Split::new(Bytes::from_static(b"b"), PartitionId::new(8));
        set.split = Some(Split { items: 4, bytes: 5, local_indexes, ..split });
        let golden =
            [2, 8, 3, 16, 2, 82, 17, 10, 1, b'b', 16, 8, 24, 4, 32, 5, 42, 6, 8, 1, 16, 2, 24, 3];
        assert_eq!(set.encode_entry().as_ref(), golden);
        assert!(is_known(&set.encode_entry(), false) && !set.is_void());
        assert_eq!(WriteSet::decode_entry(&Bytes::copy_from_slice(&golden)).unwrap(), set);
    }

    #[test]
    fn an_empty_value_is_not_a_delete() {
        let mut set = WriteSet::new(Epoch::new(0), DescriptionVersion::new(0));
        set.push(Bytes::from_static(b"k"), Some(Bytes::new()));
        let back = WriteSet::decode_entry(&set.encode_entry()).unwrap();
        assert_eq!(back.effects[0].value, Some(Bytes::new()));
    }

    #[test]
    fn a_record_body_distinguishes_the_kinds_of_entries() {
        let writes = sample().encode_entry();
        let change = Bytes::from(MemberChange::leave().encode_to_vec());
        for (data, changes_members) in [(Bytes::new(), false), (writes, false), (change, true)] {
            let entry = entry(7, 3, data, changes_members);
            assert_eq!(of_record(7, 3, &record_body(&entry)).unwrap(), entry);
        }
    }

    #[test]
    fn later_versions_and_damage_are_refused() {
        assert!(matches!(
            WriteSet::decode_entry(&Bytes::from_static(&[9, 1])),
            Err(EntryError::Unknown { version: 9, .. })
        ));
        assert!(matches!(
            of_record(1, 1, &Bytes::from_static(&[7])),
            Err(EntryError::Unknown { kind: 7, .. })
        ));
        assert!(matches!(
            WriteSet::decode_entry(&Bytes::from_static(&[1, 0x32, 0x7f])),
            Err(EntryError::Malformed(_))
        ));
        assert!(matches!(of_record(1, 1, &Bytes::new()), Err(EntryError::Missing)));
    }
}
