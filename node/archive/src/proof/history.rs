//! Whether two copies of an item and the changes between them fit together. Pure.
//!
//! Each change must begin with what the one before it has left, so a missing change shows even if a later one has replaced it. Each
//! copy must be a state that the item had while that copy was read.

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{Fingerprint, Timestamp};
use xxhash_rust::xxh3::xxh3_64;

use crate::record::Record;

/// An item, or its absence.
type State = Option<Fingerprint>;

/// A record with the fingerprints of its images in their place.
pub(super) fn compact(record: Record) -> Record {
    let shorten = |image: Bytes| {
        // Bytes that are no item differ from each item.
        let parsed = BinaryItem::parse(image.clone());
        let hash = parsed.map_or_else(|_| xxh3_64(&image), |item| Fingerprint::of(&item).0);
        Bytes::copy_from_slice(&hash.to_be_bytes())
    };
    Record { old: record.old.map(shorten), new: record.new.map(shorten), ..record }
}

/// What an image of such a record stands for.
pub(super) fn fingerprint(image: Option<&Bytes>) -> State {
    image?.first_chunk().map(|hash| Fingerprint(u64::from_be_bytes(*hash)))
}

/// What a copy has of an item: it was read with all changes up to `after`, and none after `until`.
pub(super) struct Reading {
    state: State,
    after: u64,
    until: u64,
    is_in_history: bool,
}

impl Reading {
    pub(super) const fn new(state: State, after: Timestamp, until: Timestamp) -> Self {
        Self { state, after: after.bits(), until: until.bits(), is_in_history: false }
    }
}

/// See the module.
pub(super) struct History {
    readings: [Reading; 2],
    /// When the last change was made, and what it has left.
    last: Option<(u64, State)>,
    is_broken: bool,
}

impl History {
    pub(super) const fn new(readings: [Reading; 2]) -> Self {
        Self { readings, last: None, is_broken: false }
    }

    /// The next change, [compact].
    pub(super) fn add(&mut self, change: &Record) {
        let old = fingerprint(change.old.as_ref());
        let (since, left) = self.last.unwrap_or((0, old));
        self.is_broken |= left != old;
        self.had(old, since, change.at.saturating_sub(1));
        self.last = Some((change.at, fingerprint(change.new.as_ref())));
    }

    pub(super) fn is_consistent(&mut self) -> bool {
        let (since, state) = self.last.unwrap_or((0, self.readings[0].state));
        self.had(state, since, u64::MAX);
        !self.is_broken && self.readings.iter().all(|reading| reading.is_in_history)
    }

    fn had(&mut self, state: State, from: u64, to: u64) {
        for reading in &mut self.readings {
            reading.is_in_history |=
                reading.state == state && from <= reading.until && reading.after <= to;
        }
    }
}
