//! The answers that are kept, and whether each still counts.
//!
//! ```text
//! Fresh ──its watch ends without a change──► Doubtful ──┐
//!   └────────────its lifetime ends─────────► Expired ◄──┘      a change, or the greatest age, ends each of them
//! ```
//!
//! A request names its table, and that name may pass to another table. Deleting a table ends its watches, an answer without a watch
//! expires within moments, and a map with other hashes ends all answers.

use std::hash::{BuildHasherDefault, Hasher};
use std::sync::Arc;
use std::time::Duration;

use quick_cache::Weighter;
use quick_cache::unsync::{Cache as Entries, DefaultLifecycle};
use stator_model::PartitionId;
use stator_protocol::sidecar::SubscriberId;

use crate::changes::{Changes, Moment, TableSlot, Topic};
use crate::digest::Digest;
use crate::streams::Streams;
use crate::{Answer, Destination, Served, Source};

/// What an entry takes beside the body of its answer.
const OWN_BYTES: u64 = 448;
/// What a usual one takes in all.
const USUAL_BYTES: u64 = 2 << 10;

/// See the module.
pub(crate) struct Cache(Entries<Digest, Entry, ByBytes, BuildHasherDefault<AsItIs>>);

pub(crate) struct Entry {
    pub(crate) answer: Arc<Answer>,
    /// When its request was sent.
    pub(crate) sent: Moment,
    /// What it has read.
    pub(crate) topics: Box<[Topic]>,
    pub(crate) table: TableSlot,
    /// From then on it needs to be renewed.
    pub(crate) expires: Duration,
    /// From then on it is never returned.
    pub(crate) ends: Duration,
    pub(crate) watch: Option<Watch>,
}

/// Where a change of an entry would come from.
pub(crate) struct Watch {
    pub(crate) from: Destination,
    pub(crate) subscriber: SubscriberId,
    pub(crate) partition: PartitionId,
}

/// An entry of which no change is known.
pub(crate) enum Found<'a> {
    Fresh(&'a Entry),
    Doubtful(&'a Entry),
    Expired(&'a Entry),
}

impl Entry {
    pub(crate) fn serve(&self, source: fn(Duration) -> Source, now: Duration) -> Served {
        let age = now.saturating_sub(self.sent.time());
        Served { answer: Arc::clone(&self.answer), source: source(age) }
    }
}

impl Cache {
    pub(crate) fn new(bytes: u64) -> Self {
        let count = usize::try_from(bytes / USUAL_BYTES).unwrap_or(usize::MAX);
        Self(Entries::with(count, bytes, ByBytes, Default::default(), DefaultLifecycle::default()))
    }

    pub(crate) fn find(
        &self,
        key: Digest,
        (changes, streams): (&Changes, &Streams),
        now: Duration,
    ) -> Option<Found<'_>> {
        let entry = self.0.get(&key)?;
        let is_watched = |watch: &Watch| {
            streams.is_open(&watch.from, watch.subscriber)
                && changes.last(&[Topic::Watches(watch.partition)]) < entry.sent
        };
        if now >= entry.ends || changes.last(&entry.topics) > entry.sent {
            None
        } else if now >= entry.expires {
            Some(Found::Expired(entry))
        } else if entry.watch.as_ref().is_none_or(is_watched) {
            Some(Found::Fresh(entry))
        } else {
            Some(Found::Doubtful(entry))
        }
    }

    /// Keeps an entry, unless there is a newer one.
    pub(crate) fn keep(&mut self, key: Digest, entry: Entry) {
        if self.0.peek(&key).is_none_or(|there| there.sent < entry.sent) {
            self.0.insert(key, entry);
        }
    }

    pub(crate) fn remove(&mut self, key: Digest) {
        self.0.remove(&key);
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Its entries, and their bytes.
    pub(crate) fn size(&self) -> (usize, u64) {
        (self.0.len(), self.0.weight())
    }
}

#[derive(Clone)]
struct ByBytes;

impl Weighter<Digest, Entry> for ByBytes {
    fn weight(&self, _key: &Digest, entry: &Entry) -> u64 {
        OWN_BYTES + (entry.answer.body.len() + size_of_val(&*entry.topics)) as u64
    }
}

/// A digest is a hash already.
#[derive(Default)]
struct AsItIs(u64);

impl Hasher for AsItIs {
    fn write(&mut self, bytes: &[u8]) {
        self.0 = bytes.first_chunk().copied().map_or(0, u64::from_ne_bytes);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
