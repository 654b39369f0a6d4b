//! What objects hold of items.

use bytes::Bytes;
use prost::Message;
use stator_model::binary::BinaryItem;
use stator_model::{Location, Timestamp};

/// What one write, or several, made of an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Where the item lies.
    pub location: Location,
    /// When it was written last.
    pub at: Timestamp,
    /// The item before, if there was one.
    pub old: Option<BinaryItem>,
    /// The item after, if there is one.
    pub new: Option<BinaryItem>,
}

/// A change, or an item of a base: that has a location and a new image. Images are in the form of [`stator_model::binary`].
#[derive(Clone, PartialEq, Eq, Message)]
pub(crate) struct Record {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) location: Bytes,
    /// The timestamp of the write that left the new image.
    #[prost(fixed64, tag = "2")]
    pub(crate) at: u64,
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub(crate) old: Option<Bytes>,
    #[prost(bytes = "bytes", optional, tag = "4")]
    pub(crate) new: Option<Bytes>,
    /// The timestamp of the write that found the old image. Only while changes are sorted.
    #[prost(fixed64, tag = "15")]
    pub(crate) first: u64,
}

impl Record {
    pub(crate) fn of_item(location: &Location, item: Bytes) -> Self {
        let location = Bytes::copy_from_slice(location.as_bytes());
        Self { location, new: Some(item), ..Self::default() }
    }

    /// Bytes of memory that it takes, about.
    pub(crate) fn bytes(&self) -> usize {
        2 * size_of::<Self>() + self.payload()
    }

    /// Bytes of its location and its images.
    pub(crate) fn payload(&self) -> usize {
        let image = |image: &Option<Bytes>| image.as_ref().map_or(0, Bytes::len);
        self.location.len() + image(&self.old) + image(&self.new)
    }

    /// The same, without holding on to the frame that it was read from.
    pub(crate) fn detached(self) -> Self {
        let copy = |bytes: Bytes| Bytes::copy_from_slice(&bytes);
        let (old, new) = (self.old.map(copy), self.new.map(copy));
        Self { location: copy(self.location), old, new, ..self }
    }

    /// With another of the same item: the earlier old image, and the later new one. The order does not matter, and neither do repeats.
    pub(crate) fn join(&mut self, other: Self) {
        if other.first < self.first {
            (self.first, self.old) = (other.first, other.old);
        }
        if other.at > self.at {
            (self.at, self.new) = (other.at, other.new);
        }
    }

    /// Adds it to the bytes of a frame.
    pub(crate) fn append(&self, frame: &mut Vec<u8>) {
        self.encode_length_delimited(frame).expect("a vector grows");
    }

    /// The records of a frame; `None` if it is something else.
    pub(crate) fn all_of(mut frame: Bytes) -> Option<Vec<Self>> {
        let mut records = Vec::new();
        while !frame.is_empty() {
            records.push(Self::decode_length_delimited(&mut frame).ok()?);
        }
        Some(records)
    }
}

impl From<&Change> for Record {
    fn from(change: &Change) -> Self {
        let image = |image: &Option<BinaryItem>| image.as_ref().map(|it| it.bytes().clone());
        let location = Bytes::copy_from_slice(change.location.as_bytes());
        let (old, new) = (image(&change.old), image(&change.new));
        Self { location, at: change.at.bits(), old, new, first: 0 }
    }
}
