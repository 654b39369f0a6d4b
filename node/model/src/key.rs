//! Primary keys, and the byte strings that order them.
//!
//! A [`Location`] is where an item lies in its table's key space:
//!
//! ```text
//! hash64 of the partition key │ partition key │ sort key
//! 8 bytes, big endian         │ terminated    │ terminated, absent without a sort key
//! ```
//!
//! Byte order of locations is logical order: by hash, then by sort key within a partition key.
//! Partitions are ranges of locations. The form is on disk: it never changes.

use std::fmt;
use std::hash::Hasher;

use bytes::Bytes;
use siphasher::sip::SipHasher13;

use crate::{AttributeValue, KeyType, Number};

mod sort_range;

pub use sort_range::SortRange;

/// The value of a key attribute.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KeyValue {
    /// String.
    S(String),
    /// Number.
    N(Number),
    /// Binary.
    B(Bytes),
}

impl KeyValue {
    /// The key value that this attribute value is, if it is of a type that keys may have.
    pub fn from_attribute(value: &AttributeValue) -> Option<Self> {
        match value {
            AttributeValue::S(text) => Some(Self::S(text.clone())),
            AttributeValue::N(number) => Some(Self::N(*number)),
            AttributeValue::B(bytes) => Some(Self::B(bytes.clone())),
            AttributeValue::Bool(_)
            | AttributeValue::Null
            | AttributeValue::Ss(_)
            | AttributeValue::Ns(_)
            | AttributeValue::Bs(_)
            | AttributeValue::L(_)
            | AttributeValue::M(_) => None,
        }
    }

    /// As an attribute has it.
    pub fn into_attribute(self) -> AttributeValue {
        match self {
            Self::S(text) => AttributeValue::S(text),
            Self::N(number) => AttributeValue::N(number),
            Self::B(bytes) => AttributeValue::B(bytes),
        }
    }

    /// Its type.
    pub const fn key_type(&self) -> KeyType {
        match self {
            Self::S(_) => KeyType::S,
            Self::N(_) => KeyType::N,
            Self::B(_) => KeyType::B,
        }
    }

    /// Appends the terminated, order-preserving form: byte order is the order of values of one type,
    /// and no form is a prefix of another's.
    ///
    /// Strings and binaries: each 0x00 becomes 0x00 0xFF, then 0x00 0x01 ends it. Numbers: see
    /// [`Number::encode_ordered`], which ends itself.
    pub fn encode_ordered(&self, out: &mut Vec<u8>) {
        match self {
            Self::S(text) => encode_terminated(text.as_bytes(), out),
            Self::B(bytes) => encode_terminated(bytes, out),
            Self::N(number) => number.encode_ordered(out),
        }
    }

    /// Appends that with which the forms of all values begin that begin with this one, if it is a string
    /// or binary; a number's own form.
    fn encode_beginning(&self, out: &mut Vec<u8>) {
        match self {
            Self::S(text) => encode_escaped(text.as_bytes(), out),
            Self::B(bytes) => encode_escaped(bytes, out),
            Self::N(number) => number.encode_ordered(out),
        }
    }

    /// Appends the place of this value, as a partition key, in a table with this secret: what the locations
    /// of all its items begin with, and of no others.
    pub fn encode_partition(&self, secret: &HashSecret, out: &mut Vec<u8>) {
        encode_partition(std::slice::from_ref(self), secret, out);
    }

    /// Bytes that count for the limit of a key: numbers have none.
    pub const fn bytes(&self) -> usize {
        match self {
            Self::S(text) => text.len(),
            Self::B(bytes) => bytes.len(),
            Self::N(_) => 0,
        }
    }

    /// Whether the value is within `limit` bytes. Numbers always are.
    pub const fn fits(&self, limit: usize) -> bool {
        self.bytes() <= limit
    }

    /// Whether it is the empty string or the empty binary, which no key may be.
    pub const fn is_empty(&self) -> bool {
        match self {
            Self::S(text) => text.is_empty(),
            Self::B(bytes) => bytes.is_empty(),
            Self::N(_) => false,
        }
    }
}

impl KeyType {
    /// How many of these bytes are the [ordered form](KeyValue::encode_ordered) of the value with which they
    /// begin; `None` if they begin with none of this type.
    pub fn ordered_len(self, bytes: &[u8]) -> Option<usize> {
        match self {
            Self::S | Self::B => {
                let mut at = 0;
                loop {
                    at += bytes.get(at..)?.iter().position(|&byte| byte == 0)? + 2;
                    match bytes.get(at - 1)? {
                        0x01 => return Some(at),
                        0xff => {}
                        _ => return None,
                    }
                }
            }
            Self::N => Number::ordered_len(bytes),
        }
    }

    /// The value of this type with whose [ordered form](KeyValue::encode_ordered) these bytes begin, and
    /// what follows it.
    pub fn decode_ordered(self, bytes: &[u8]) -> Option<(KeyValue, &[u8])> {
        let (form, rest) = bytes.split_at_checked(self.ordered_len(bytes)?)?;
        let value = match self {
            Self::S => KeyValue::S(String::from_utf8(decode_terminated(form)).ok()?),
            Self::B => KeyValue::B(decode_terminated(form).into()),
            Self::N => KeyValue::N(Number::decode_ordered(form)?),
        };
        Some((value, rest))
    }
}

/// Appends the place of a partition key of these values, one behind the other: see [`KeyValue::encode_partition`].
pub fn encode_partition(values: &[KeyValue], secret: &HashSecret, out: &mut Vec<u8>) {
    // The hash takes its place once it is known.
    let at = out.len();
    out.extend_from_slice(&[0; 8]);
    values.iter().for_each(|value| value.encode_ordered(out));
    let (_, own) = out.split_at_mut(at);
    let (place, partition) = own.split_at_mut(8);
    place.copy_from_slice(&secret.hash(partition).0.to_be_bytes());
}

/// What a form was made of that is known to end, and to escape each zero.
fn decode_terminated(form: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(form.len());
    let mut rest = form.strip_suffix(&[0x00, 0x01]).unwrap_or(form);
    while let Some((&byte, behind)) = rest.split_first() {
        bytes.push(byte);
        rest = if byte == 0 { behind.get(1..).unwrap_or_default() } else { behind };
    }
    bytes
}

fn encode_terminated(bytes: &[u8], out: &mut Vec<u8>) {
    encode_escaped(bytes, out);
    out.extend_from_slice(&[0x00, 0x01]);
}

fn encode_escaped(bytes: &[u8], out: &mut Vec<u8>) {
    out.reserve(bytes.len() + 2);
    for &byte in bytes {
        out.push(byte);
        if byte == 0 {
            out.push(0xff);
        }
    }
}

/// The first bytes behind everything that begins with `prefix`; `None` if nothing is behind it.
fn prefix_end(prefix: &[u8]) -> Option<Bytes> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if let Some(next) = last.checked_add(1) {
            end.push(next);
            return Some(end.into());
        }
    }
    None
}

/// The primary key of an item.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PrimaryKey {
    /// The partition key (HASH on the wire).
    pub partition: KeyValue,
    /// The sort key (RANGE on the wire), where the table has one.
    pub sort: Option<KeyValue>,
}

impl PrimaryKey {
    /// Where the item with this key lies in a table with this secret.
    pub fn location(&self, secret: &HashSecret) -> Location {
        // Room for most keys, so that one allocation is enough.
        let mut bytes = Vec::with_capacity(96);
        self.partition.encode_partition(secret, &mut bytes);
        if let Some(sort) = &self.sort {
            sort.encode_ordered(&mut bytes);
        }
        Location(bytes.into())
    }
}

/// The hash of a partition key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyHash(pub u64);

impl KeyHash {
    /// The one with which a location, or a bound of a range, begins.
    pub fn at(bound: &[u8]) -> Self {
        Self(hash_at(bound))
    }
}

/// The secret of a table's lineage under which its partition keys are hashed, so that clients cannot
/// aim at one partition. Backups carry it; restores reuse it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct HashSecret([u8; 16]);

impl HashSecret {
    /// The secret with these bits.
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// The bits, for codecs. Never logged.
    pub const fn as_bytes(&self) -> &[u8; 16] {
        &self.0
    }

    /// SipHash-1-3 of an encoded partition key.
    pub fn hash(&self, encoded_partition_key: &[u8]) -> KeyHash {
        let mut hasher = SipHasher13::new_with_key(&self.0);
        hasher.write(encoded_partition_key);
        KeyHash(hasher.finish())
    }
}

impl fmt::Debug for HashSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HashSecret(..)")
    }
}

/// Where an item lies in its table's key space. See the module for the layout.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Location(Bytes);

impl Location {
    /// The location with these bytes, read from a key that was written by [`PrimaryKey::location`].
    pub fn from_bytes(bytes: Bytes) -> Self {
        Self(bytes)
    }

    /// The bytes.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// The first place behind this location. No location is a prefix of another, so that none lies in
    /// between.
    pub fn successor(&self) -> Bytes {
        let mut next = Vec::with_capacity(self.0.len() + 1);
        next.extend_from_slice(&self.0);
        next.push(0);
        next.into()
    }
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The key itself is user data and stays out of logs; the hash distinguishes partitions.
        match self.0.first_chunk::<8>() {
            Some(hash) => write!(f, "Location({:016x}..)", u64::from_be_bytes(*hash)),
            None => f.write_str("Location(short)"),
        }
    }
}

/// A half-open range of locations: what one partition holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyRange {
    /// The first location inside; empty means from the beginning.
    pub start: Bytes,
    /// The first location outside; `None` means to the end.
    pub end: Option<Bytes>,
}

impl KeyRange {
    /// Whether ranges with these starts and ends have every key together. They may overlap.
    pub fn cover_all<'a>(ranges: impl Iterator<Item = (&'a Bytes, Option<&'a Bytes>)>) -> bool {
        let mut ranges: Vec<_> = ranges.collect();
        ranges.sort();
        let mut covered: &[u8] = &[];
        for (start, end) in ranges {
            match end {
                _ if **start > *covered => return false,
                Some(end) => covered = covered.max(end),
                None => return true,
            }
        }
        false
    }

    /// The whole key space of a table.
    pub const ALL: Self = Self { start: Bytes::new(), end: None };

    /// One of `count` ranges that divide the key space by hash, all but equally wide: the one of this
    /// number, counted from 0.
    pub fn of_segment(number: u32, count: u32) -> Self {
        // The first hash at or behind the border between the segments before and after.
        let border = |at: u32| {
            let hash = (u128::from(at) << 64).div_ceil(u128::from(count.max(1)));
            u64::try_from(hash).ok().map(|hash| Bytes::copy_from_slice(&hash.to_be_bytes()))
        };
        let start = if number == 0 { Some(Bytes::new()) } else { border(number) };
        Self { start: start.unwrap_or_default(), end: border(number.saturating_add(1)) }
    }

    /// All that begins with these bytes.
    pub fn of_prefix(prefix: &[u8]) -> Self {
        Self { start: Bytes::copy_from_slice(prefix), end: prefix_end(prefix) }
    }

    /// Whether nothing can lie inside.
    pub fn is_empty(&self) -> bool {
        self.end.as_ref().is_some_and(|end| *end <= self.start)
    }

    /// What lies in both ranges; if nothing does, the end is not behind the start.
    #[must_use]
    pub fn intersect(&self, other: &Self) -> Self {
        let end = match (&self.end, &other.end) {
            (Some(left), Some(right)) => Some(left.min(right)),
            (left, right) => left.as_ref().or(right.as_ref()),
        };
        Self { start: self.start.clone().max(other.start.clone()), end: end.cloned() }
    }

    /// What of the range lies behind `location`.
    #[must_use]
    pub fn behind(self, location: &Location) -> Self {
        Self { start: self.start.max(location.successor()), end: self.end }
    }

    /// What of the range lies before `location`.
    #[must_use]
    pub fn before(self, location: &Location) -> Self {
        self.intersect(&Self { start: Bytes::new(), end: Some(location.0.clone()) })
    }

    /// The locations that have the hash of this one: its item collection, which local indexes keep in one partition.
    pub fn of_hash(location: &[u8]) -> Self {
        let bound = |hash: u64| Bytes::copy_from_slice(&hash.to_be_bytes());
        let hash = hash_at(location);
        Self { start: bound(hash), end: hash.checked_add(1).map(bound) }
    }

    /// How many hashes lie between its ends.
    pub fn hashes(&self) -> u128 {
        let end = self.end.as_deref().map_or(1 << 64, |end| u128::from(hash_at(end)));
        end.saturating_sub(hash_at(&self.start).into())
    }

    /// The hash that halves the range, as the first location behind it; `None` if no hash lies inside. All items of one partition key stay on
    /// one side of it.
    pub fn middle(&self) -> Option<Bytes> {
        let middle = hash_at(&self.start) + u64::try_from(self.hashes() / 2).ok()?;
        Some(Bytes::copy_from_slice(&middle.to_be_bytes()))
            .filter(|middle| self.cut(middle).is_some())
    }

    /// What lies before a location, and the rest; `None` if one of them would be empty.
    pub fn cut(&self, border: &Bytes) -> Option<(Self, Self)> {
        let is_inside = self.start < *border && self.end.as_ref().is_none_or(|end| border < end);
        let left = Self { start: self.start.clone(), end: Some(border.clone()) };
        let right = Self { start: border.clone(), end: self.end.clone() };
        is_inside.then_some((left, right))
    }

    /// Whether all of another range lies inside.
    pub fn covers(&self, other: &Self) -> bool {
        let ends_inside = match (&self.end, &other.end) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(end), Some(other)) => other <= end,
        };
        self.start <= other.start && ends_inside
    }

    /// Whether `location` lies inside.
    pub fn contains(&self, location: &Location) -> bool {
        self.holds(&location.0)
    }

    /// Whether the location with these bytes lies inside.
    pub fn holds(&self, location: &[u8]) -> bool {
        *location >= *self.start && self.end.as_deref().is_none_or(|end| location < end)
    }
}

/// The hash with which a bound of a range begins.
fn hash_at(bound: &[u8]) -> u64 {
    let mut hash = [0; 8];
    hash.iter_mut().zip(bound).for_each(|(place, byte)| *place = *byte);
    u64::from_be_bytes(hash)
}

#[cfg(test)]
pub(crate) mod tests;
