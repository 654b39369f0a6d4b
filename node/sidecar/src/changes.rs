//! When things last changed, as far as this sidecar knows.
//!
//! One rule decides all races: **an answer counts only if its request was sent after the last known change of what it read.** Messages
//! of leaders and the ends of own writes note changes. So a late answer is not used, and no read shares a request that began too early.
//!
//! The memory is fixed: things share slots, and a collision costs a miss.

use std::hash::Hasher as _;
use std::time::Duration;

use siphasher::sip::SipHasher13;
use stator_model::{KeyHash, PartitionId};

const KEYS: usize = 1 << 16;
pub(crate) const TABLES: usize = 1 << 10;
const PARTITIONS: usize = 1 << 10;

/// A time in nanoseconds. No two are the same, so that each two have an order. The default is before all others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment(u64);

/// The slot of a table, by its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TableSlot(pub(crate) usize);

/// Something that changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// The items with this partition key.
    Key(KeyHash),
    /// Some item of a table, by an own write.
    SomeItem(TableSlot),
    /// Every item of a table, for all that is known.
    AllItems(TableSlot),
    /// Some item of a table, by an own transaction. It ends no answer, but says where reads go.
    Transaction(TableSlot),
    /// Which node has the watches of a partition.
    Watches(PartitionId),
}

/// See the module.
pub(crate) struct Changes {
    /// Those of keys, of some items, of all items, of transactions, and of watches.
    slots: Box<[u64]>,
    all: Moment,
    last: Moment,
}

impl Moment {
    pub(crate) const fn time(self) -> Duration {
        Duration::from_nanos(self.0)
    }
}

impl TableSlot {
    pub(crate) fn of(name: &str) -> Self {
        let mut hasher = SipHasher13::new();
        hasher.write(name.as_bytes());
        Self(slot(hasher.finish(), TABLES))
    }
}

impl Topic {
    fn slot(self) -> usize {
        match self {
            Self::Key(hash) => slot(hash.0, KEYS),
            Self::SomeItem(table) => KEYS + table.0,
            Self::AllItems(table) => KEYS + TABLES + table.0,
            Self::Transaction(table) => KEYS + 2 * TABLES + table.0,
            Self::Watches(partition) => KEYS + 3 * TABLES + slot(partition.get(), PARTITIONS),
        }
    }
}

fn slot(number: u64, slots: usize) -> usize {
    usize::try_from(number % slots as u64).unwrap_or_default()
}

impl Changes {
    pub(crate) fn new() -> Self {
        let slots = vec![0; KEYS + 3 * TABLES + PARTITIONS].into();
        Self { slots, all: Moment::default(), last: Moment::default() }
    }

    /// A moment at this time, after all before.
    pub(crate) fn moment(&mut self, now: Duration) -> Moment {
        self.last = Moment(u64::try_from(now.as_nanos()).unwrap_or(u64::MAX).max(self.last.0 + 1));
        self.last
    }

    pub(crate) fn note(&mut self, topics: impl IntoIterator<Item = Topic>, now: Duration) {
        let Moment(moment) = self.moment(now);
        for topic in topics {
            self.slots.get_mut(topic.slot()).into_iter().for_each(|slot| *slot = moment);
        }
    }

    pub(crate) fn note_all(&mut self, now: Duration) {
        self.all = self.moment(now);
    }

    /// The last change of any of these.
    pub(crate) fn last(&self, topics: &[Topic]) -> Moment {
        let moments = topics.iter().filter_map(|topic| self.slots.get(topic.slot()));
        moments.copied().map(Moment).fold(self.all, Moment::max)
    }

    /// Until when the last change of any of these is more recent than `length`, if that is after `now`.
    pub(crate) fn recent_until(
        &self,
        topics: &[Topic],
        length: Duration,
        now: Duration,
    ) -> Option<Duration> {
        let last = Some(self.last(topics)).filter(|last| *last != Moment::default())?;
        Some(last.time().saturating_add(length)).filter(|until| now < *until)
    }
}
