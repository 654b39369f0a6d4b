//! The keys of a tablet.
//!
//! Behind the 8 bytes of the tablet's prefix (start number and counter, big endian; see
//! [`TabletId`](stator_model::TabletId)) each key is one byte of kind and what follows it:
//!
//! ```text
//! 0 state              │ partition id
//! 1 item               │ hash64 │ partition key │ sort key
//! 2 counter            │ partition id │ name
//! 3 local index entry  │ hash64 │ partition key │ index id │ index sort key │ sort key
//! 4 collection size    │ hash64 │ partition key
//! 5 change record      │ partition id │ timestamp
//! 6 expiry entry       │ expiry │ hash64 │ partition key │ sort key
//! 7 cursor             │ partition id │ name
//! 8 job state          │ partition id │ name
//! 9 catalog record     │ the catalog's own key
//! 10 shard that ended  │ partition id │ when it started
//! 11 tombstone         │ hash64 │ partition key │ sort key
//! 12 intent            │ hash64 │ partition key │ sort key │ attempt, 16 bytes
//! 255 compression      │ see `compressed`; only on this node, and in no scan
//! ```
//!
//! Ids, timestamps and expiries (seconds) are 8 bytes, big endian. No two writes of a partition have one timestamp. `hash64 │ partition key │ sort key` is a
//! [`Location`], whose parts end themselves; a name is the last part of its key and needs no end.
//! Hence byte order is logical order within a kind, and a partition, being a range of locations, is
//! one range of items. State comes first: the first keys of a tablet say what it is.
//!
//! Keys are on disk: kinds and layouts never change, and a reserved kind means nothing else.

use bytes::Bytes;
use stator_model::{AttemptId, Expiry, KeyRange, Location, PartitionId, Timestamp};

use crate::record::{Malformed, Problem, Reader};

const RECORD: &str = "key";

/// What a key is the key of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum KeyKind {
    /// A partition's state.
    State = 0,
    /// An item.
    Item = 1,
    /// A counter of a partition.
    Counter = 2,
    /// An entry of a local index.
    LocalIndexEntry = 3,
    /// The size of an item collection, where there are local indexes.
    CollectionSize = 4,
    /// A record of the change log.
    ChangeRecord = 5,
    /// An item's place in the order of expiry.
    ExpiryEntry = 6,
    /// Up to when a consumer has followed a change log.
    Cursor = 7,
    /// The state of a job.
    JobState = 8,
    /// A record of the catalog, in the catalog's tablet.
    CatalogRecord = 9,
    /// A shard of a stream that has ended.
    Shard = 10,
    /// What the delete of an item has left in a global table.
    Tombstone = 11,
    /// What a transaction holds of an item.
    Intent = 12,
}

/// A key, taken apart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Key {
    /// The state of a partition.
    State(PartitionId),
    /// The item that lies here.
    Item(Location),
    /// A counter of a partition.
    Counter(PartitionId, Bytes),
    /// The entry of a local index that lies here.
    LocalIndexEntry(Location),
    /// The size of the item collection whose locations begin with this.
    CollectionSize(Bytes),
    /// The record of the change log about the write with this timestamp.
    ChangeRecord(PartitionId, Timestamp),
    /// The entry that says when the item that lies here expires.
    ExpiryEntry(Expiry, Location),
    /// The cursor of this name.
    Cursor(PartitionId, Bytes),
    /// The state of a job of this name.
    JobState(PartitionId, Bytes),
    /// The record of the catalog with this key of the catalog's own.
    CatalogRecord(Bytes),
    /// The shard that started then, and has ended.
    Shard(PartitionId, Timestamp),
    /// What the delete of the item that lay here has left.
    Tombstone(Location),
    /// What this attempt holds of the item that lies here.
    Intent(Location, AttemptId),
}

impl Key {
    /// Takes a key (without the tablet's prefix) apart.
    ///
    /// # Errors
    /// If no key has this form. The parts of a location are not looked into.
    pub fn parse(key: &[u8]) -> Result<Self, Malformed> {
        let mut reader = Reader::new(RECORD, key);
        match reader.byte()? {
            kind if kind == KeyKind::State as u8 => {
                let partition = partition_id(&mut reader)?;
                reader.finish()?;
                Ok(Self::State(partition))
            }
            kind if kind == KeyKind::Item as u8 => {
                Ok(Self::Item(Location::from_bytes(Bytes::copy_from_slice(reader.rest()))))
            }
            kind if kind == KeyKind::Counter as u8 => {
                let partition = partition_id(&mut reader)?;
                Ok(Self::Counter(partition, Bytes::copy_from_slice(reader.rest())))
            }
            kind if kind == KeyKind::LocalIndexEntry as u8 => Ok(Self::LocalIndexEntry(
                Location::from_bytes(Bytes::copy_from_slice(reader.rest())),
            )),
            kind if kind == KeyKind::CollectionSize as u8 => {
                Ok(Self::CollectionSize(Bytes::copy_from_slice(reader.rest())))
            }
            kind if kind == KeyKind::ChangeRecord as u8 => {
                let (partition, at) = (partition_id(&mut reader)?, timestamp(&mut reader)?);
                reader.finish()?;
                Ok(Self::ChangeRecord(partition, at))
            }
            kind if kind == KeyKind::ExpiryEntry as u8 => {
                let expiry = Expiry(u64::from_be_bytes(reader.array()?));
                let location = Location::from_bytes(Bytes::copy_from_slice(reader.rest()));
                Ok(Self::ExpiryEntry(expiry, location))
            }
            kind if kind == KeyKind::Cursor as u8 => {
                let partition = partition_id(&mut reader)?;
                Ok(Self::Cursor(partition, Bytes::copy_from_slice(reader.rest())))
            }
            kind if kind == KeyKind::JobState as u8 => {
                let partition = partition_id(&mut reader)?;
                Ok(Self::JobState(partition, Bytes::copy_from_slice(reader.rest())))
            }
            kind if kind == KeyKind::Shard as u8 => {
                let (partition, at) = (partition_id(&mut reader)?, timestamp(&mut reader)?);
                reader.finish()?;
                Ok(Self::Shard(partition, at))
            }
            kind if kind == KeyKind::CatalogRecord as u8 => {
                Ok(Self::CatalogRecord(Bytes::copy_from_slice(reader.rest())))
            }
            kind if kind == KeyKind::Tombstone as u8 => {
                Ok(Self::Tombstone(Location::from_bytes(Bytes::copy_from_slice(reader.rest()))))
            }
            kind if kind == KeyKind::Intent as u8 => {
                intent(key).map(|(location, attempt)| Self::Intent(location, attempt))
            }
            kind => Err(reader.malformed_at(0, Problem::Tag(kind))),
        }
    }
}

fn partition_id(reader: &mut Reader<'_>) -> Result<PartitionId, Malformed> {
    reader.array().map(|raw| PartitionId::new(u64::from_be_bytes(raw)))
}

fn timestamp(reader: &mut Reader<'_>) -> Result<Timestamp, Malformed> {
    reader.array().map(|raw| Timestamp::from_bits(u64::from_be_bytes(raw)))
}

/// The key of a partition's state.
pub fn state_key(partition: PartitionId) -> [u8; 9] {
    let [a, b, c, d, e, f, g, h] = partition.get().to_be_bytes();
    [KeyKind::State as u8, a, b, c, d, e, f, g, h]
}

/// The key of the item at `location`.
pub fn item_key(location: &Location) -> Vec<u8> {
    item_bound(location.as_bytes())
}

/// The key at which the items from `location` on begin, where `location` may be the bound of a
/// [`KeyRange`]: any bytes that order among locations.
pub fn item_bound(location: &[u8]) -> Vec<u8> {
    behind(KeyKind::Item, location)
}

/// Where the item with this key lies, if it is the key of an item.
pub fn item_location(key: &[u8]) -> Option<&[u8]> {
    key.strip_prefix(&[KeyKind::Item as u8])
}

/// The keys of the items in a range: from the first to the second, which is outside.
pub fn item_bounds(range: &KeyRange) -> (Vec<u8>, Vec<u8>) {
    let end = range.end.as_deref().map_or_else(|| items_end().to_vec(), item_bound);
    (item_bound(&range.start), end)
}

/// The key behind every item: the end of a partition without an end.
pub const fn items_end() -> [u8; 1] {
    [KeyKind::Item as u8 + 1]
}

/// The key of the entry of a local index at `location`, or the key at which the entries from there on begin:
/// as [`item_key`] and [`item_bound`].
pub fn entry_bound(location: &[u8]) -> Vec<u8> {
    behind(KeyKind::LocalIndexEntry, location)
}

/// The key behind every entry of a local index.
pub const fn entries_end() -> [u8; 1] {
    [KeyKind::LocalIndexEntry as u8 + 1]
}

/// Where the entry with this key lies, if it is one of a local index.
pub fn entry_location(key: &[u8]) -> Option<&[u8]> {
    key.strip_prefix(&[KeyKind::LocalIndexEntry as u8])
}

/// Whether the value of this key has the form of an item: it is one, or an entry of a local index.
#[inline]
pub fn holds_item(key: &[u8]) -> bool {
    key.first()
        .is_some_and(|&kind| kind == KeyKind::Item as u8 || kind == KeyKind::LocalIndexEntry as u8)
}

/// The key of the size of the item collection whose locations begin with this.
pub fn collection_key(collection: &[u8]) -> Vec<u8> {
    behind(KeyKind::CollectionSize, collection)
}

fn behind(kind: KeyKind, rest: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(1 + rest.len());
    key.push(kind as u8);
    key.extend_from_slice(rest);
    key
}

/// The key of the entry that says when the item at `location` expires.
pub fn expiry_key(expiry: Expiry, location: &Location) -> Vec<u8> {
    [&expiry_bound(expiry), location.as_bytes()].concat()
}

/// The key at which the entries of what expires then begin.
pub fn expiry_bound(expiry: Expiry) -> [u8; 9] {
    let [a, b, c, d, e, f, g, h] = expiry.0.to_be_bytes();
    [KeyKind::ExpiryEntry as u8, a, b, c, d, e, f, g, h]
}

/// The key behind every entry of the order of expiry.
pub const fn expiry_end() -> [u8; 1] {
    [KeyKind::ExpiryEntry as u8 + 1]
}

/// What the key of an entry of the order of expiry says.
///
/// # Errors
/// If it is the key of something else.
pub fn expiry_entry(key: &[u8]) -> Result<(Expiry, Location), Malformed> {
    match Key::parse(key)? {
        Key::ExpiryEntry(expiry, location) => Ok((expiry, location)),
        Key::State(_)
        | Key::Item(_)
        | Key::Counter(..)
        | Key::LocalIndexEntry(_)
        | Key::CollectionSize(_)
        | Key::ChangeRecord(..)
        | Key::Cursor(..)
        | Key::JobState(..)
        | Key::CatalogRecord(_)
        | Key::Tombstone(_)
        | Key::Intent(..)
        | Key::Shard(..) => Err(another(key)),
    }
}

/// The key of the tombstone of the item at `location`.
pub fn tombstone_key(location: &Location) -> Vec<u8> {
    behind(KeyKind::Tombstone, location.as_bytes())
}

/// The keys of the tombstones in a range: from the first to the second, which is outside.
pub fn tombstone_bounds(range: &KeyRange) -> (Vec<u8>, Vec<u8>) {
    let end = range.end.as_deref().map(|end| behind(KeyKind::Tombstone, end));
    let end = end.unwrap_or_else(|| vec![KeyKind::Tombstone as u8 + 1]);
    (behind(KeyKind::Tombstone, &range.start), end)
}

/// The key of what an attempt holds of the item at `location`.
pub fn intent_key(location: &Location, attempt: AttemptId) -> Vec<u8> {
    [&[KeyKind::Intent as u8], location.as_bytes(), &attempt.0].concat()
}

/// Keys among which are those of all intents in a range. Others are, too: a border may lie inside of a key.
pub fn intent_bounds(range: &KeyRange) -> (Vec<u8>, Vec<u8>) {
    (behind(KeyKind::Intent, &range.start), vec![KeyKind::Intent as u8 + 1])
}

/// What the key of an intent says.
///
/// # Errors
/// If it is the key of something else.
pub fn intent(key: &[u8]) -> Result<(Location, AttemptId), Malformed> {
    let parts = key.strip_prefix(&[KeyKind::Intent as u8]).and_then(<[u8]>::split_last_chunk);
    let (location, attempt) = parts.ok_or_else(|| another(key))?;
    Ok((Location::from_bytes(Bytes::copy_from_slice(location)), AttemptId(*attempt)))
}

/// The key of a partition's counter of this name.
pub fn counter_key(partition: PartitionId, name: &[u8]) -> Vec<u8> {
    named(KeyKind::Counter, partition, name)
}

/// The key of a partition's cursor of this name.
pub fn cursor_key(partition: PartitionId, name: &[u8]) -> Vec<u8> {
    named(KeyKind::Cursor, partition, name)
}

/// The key of the state of a partition's job of this name.
pub fn job_key(partition: PartitionId, name: &[u8]) -> Vec<u8> {
    named(KeyKind::JobState, partition, name)
}

fn named(kind: KeyKind, partition: PartitionId, name: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(9 + name.len());
    key.push(kind as u8);
    key.extend_from_slice(&partition.get().to_be_bytes());
    key.extend_from_slice(name);
    key
}

/// The key of the change record of the write with this timestamp, whether there is one or not.
pub fn change_key(partition: PartitionId, at: Timestamp) -> [u8; 17] {
    in_partition(KeyKind::ChangeRecord, partition, at)
}

/// The key of the shard that started then, once it has ended.
pub fn shard_key(partition: PartitionId, started: Timestamp) -> [u8; 17] {
    in_partition(KeyKind::Shard, partition, started)
}

/// The timestamp in the key of a change record or of a shard.
///
/// # Errors
/// If it is the key of something else.
pub fn timestamp_in(key: &[u8]) -> Result<Timestamp, Malformed> {
    match Key::parse(key)? {
        Key::ChangeRecord(_, at) | Key::Shard(_, at) => Ok(at),
        Key::State(_)
        | Key::Item(_)
        | Key::Counter(..)
        | Key::LocalIndexEntry(_)
        | Key::CollectionSize(_)
        | Key::ExpiryEntry(..)
        | Key::Cursor(..)
        | Key::JobState(..)
        | Key::Tombstone(_)
        | Key::Intent(..)
        | Key::CatalogRecord(_) => Err(another(key)),
    }
}

/// The key is of another kind than it should be.
fn another(key: &[u8]) -> Malformed {
    let kind = key.first().copied().unwrap_or_default();
    Reader::new(RECORD, key).malformed_at(0, Problem::Tag(kind))
}

fn in_partition(kind: KeyKind, partition: PartitionId, at: Timestamp) -> [u8; 17] {
    let mut key = [kind as u8; 17];
    let rest = [partition.get(), at.bits()].map(u64::to_be_bytes);
    let places = key.iter_mut().skip(1);
    places.zip(rest.into_iter().flatten()).for_each(|(place, byte)| *place = byte);
    key
}

/// The key of the catalog's record with this key of the catalog's own.
pub fn catalog_key(record: &[u8]) -> Vec<u8> {
    behind(KeyKind::CatalogRecord, record)
}

/// The catalog's own key in `key`, if it is that of a catalog record.
pub fn catalog_record(key: &[u8]) -> Option<&[u8]> {
    key.strip_prefix(&[KeyKind::CatalogRecord as u8])
}

/// The keys of all catalog records: from the first to the second, which is outside.
pub const fn catalog_range() -> ([u8; 1], [u8; 1]) {
    ([KeyKind::CatalogRecord as u8], [KeyKind::CatalogRecord as u8 + 1])
}

#[cfg(test)]
mod tests;
