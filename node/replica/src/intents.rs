//! The intents of a partition, in memory.
//!
//! Every replica has those that it has applied: the applier reads them from the store when the replica is opened, and then follows the
//! effects of its entries. So readers never search the store for them, where they would pass all that were ever deleted. A leader
//! evaluates against a copy, which has what is proposed too.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};
use stator_model::{AttemptId, Intent, IntentKind, KeyRange, Location, TabletId, Timestamp};
use stator_operation::read::{Place, Source};
use stator_store::{Engine, Result, intent, keys};

/// What an intent counts for beside its item and its location.
const OWN_BYTES: usize = 256;

/// See the module. A clone shares all that neither has changed since.
#[derive(Clone, Debug, Default)]
pub struct Intents {
    all: RedBlackTreeMapSync<(Location, AttemptId), Arc<Intent>>,
    /// When those were prepared that write. No two have one timestamp.
    writing: RedBlackTreeSetSync<Timestamp>,
    bytes: usize,
}

/// An intent, and where its item lies.
pub type Located<'a> = (&'a Location, &'a Arc<Intent>);

fn bytes(location: &Location, intent: &Intent) -> usize {
    let item = match &intent.kind {
        IntentKind::Put(item) => item.size().0 as usize,
        IntentKind::Check | IntentKind::Delete => 0,
    };
    OWN_BYTES + location.as_bytes().len() + item
}

impl Intents {
    /// Those that a tablet has in this range.
    pub(crate) fn read(engine: &dyn Engine, tablet: TabletId, range: &KeyRange) -> Result<Self> {
        let (view, (start, end)) = (engine.snapshot()?, keys::intent_bounds(range));
        let mut intents = Self::default();
        for entry in view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end)) {
            let (key, value) = entry?;
            let (location, attempt) = keys::intent(&key)?;
            if range.contains(&location) {
                intents.insert(location, Arc::new(intent::decode(attempt, &value)?));
            }
        }
        Ok(intents)
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    /// Bytes that they take, about.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    /// When the oldest of those was prepared that write.
    pub fn oldest_write(&self) -> Option<Timestamp> {
        self.writing.first().copied()
    }

    /// All of them, in the order of their items.
    pub fn iter(&self) -> impl Iterator<Item = Located<'_>> {
        self.all.iter().map(|((location, _), intent)| (location, intent))
    }

    /// Those whose items lie at this bound or behind it.
    pub(crate) fn from(&self, start: &[u8]) -> impl Iterator<Item = Located<'_>> + use<'_> {
        let first = (Location::from_bytes(Bytes::copy_from_slice(start)), AttemptId([0; 16]));
        self.all.range(first..).map(|((location, _), intent)| (location, intent))
    }

    /// Those of one item.
    pub(crate) fn of(&self, item: &Location) -> impl Iterator<Item = Located<'_>> {
        self.from(item.as_bytes()).take_while(move |(location, _)| *location == item)
    }

    /// Those that may change what a read finds at this place.
    pub fn writes_at(&self, place: &Place) -> Vec<Located<'_>> {
        let range = match place {
            Place::Item(item) | Place::Versioned(item, _) => KeyRange {
                start: Bytes::copy_from_slice(item.as_bytes()),
                end: Some(item.successor()),
            },
            Place::Range(walk) if walk.source == Source::Items => walk.range.clone(),
            // An entry of a local index has only its hash in common with its item.
            Place::Range(walk) => KeyRange {
                start: walk.range.start.slice(..walk.range.start.len().min(size_of::<u64>())),
                end: walk.range.end.as_ref().and_then(|end| KeyRange::of_hash(end).end),
            },
            Place::Near(..) | Place::Shards(_) | Place::Changes(_) => return Vec::new(),
        };
        let inside = self.from(&range.start).take_while(|(location, _)| range.contains(location));
        inside.filter(|(_, intent)| intent.writes()).collect()
    }

    /// What an attempt holds of an item.
    pub(crate) fn get(&self, location: &Location, attempt: AttemptId) -> Option<&Arc<Intent>> {
        self.all.get(&(location.clone(), attempt))
    }

    pub(crate) fn insert(&mut self, location: Location, intent: Arc<Intent>) {
        self.remove(&location, intent.attempt);
        self.bytes += bytes(&location, &intent);
        if intent.writes() {
            self.writing.insert_mut(intent.prepared);
        }
        self.all.insert_mut((location, intent.attempt), intent);
    }

    pub(crate) fn remove(&mut self, location: &Location, attempt: AttemptId) {
        let key = (location.clone(), attempt);
        if let Some(intent) = self.all.get(&key) {
            self.bytes -= bytes(location, intent);
            self.writing.remove_mut(&intent.prepared);
            self.all.remove_mut(&key);
        }
    }

    /// Takes out those from a border on.
    pub(crate) fn split_off(&mut self, border: &[u8]) -> Self {
        let mut behind = Self::default();
        for (location, intent) in self.clone().from(border) {
            self.remove(location, intent.attempt);
            behind.insert(location.clone(), Arc::clone(intent));
        }
        behind
    }
}
