//! What a replica shows to readers: how far it is, and whether it may answer.
//!
//! One [`ReplicaHandle`] per replica, shared by the core (which sets what is committed, which node leads, until
//! when that is certain, and up to when a follower is complete), the applier (which sets what is applied) and
//! edge threads (which read the store once these values allow it). Readers never queue behind writers: they look at atomics.
//!
//! After they have read the store, readers look whether that counts ([`ReplicaHandle::vouches_for`]): the replica may have ended meanwhile,
//! or its partition may have been split.

mod rebuild;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};
use std::time::Duration;

use bytes::Bytes;
use stator_capacity::Meter;
use stator_model::{
    DescriptionVersion, KeyHash, KeyRange, Location, LogIndex, NodeId, PartitionId,
    TableDescription, TabletId, Timestamp, UnixMillis, planted,
};
use stator_operation::read::Place;
use stator_store::state::{IndexTotals, PartitionState};

pub use self::rebuild::Damage;
use crate::digest::Digest;
use crate::expiry::Removal;
use crate::intents::Intents;
use crate::lag::IndexStatus;
use crate::read_index::ReadIndexes;
use crate::vectors::Vectors;
use crate::watches::Watches;

/// A replica as readers see it.
pub struct ReplicaHandle {
    partition: PartitionId,
    tablet: TabletId,
    /// What the partition holds, as of what is committed.
    range: RwLock<KeyRange>,
    /// Whether this replica leads, as far as it knows, and its term's first entry is applied.
    serving: AtomicBool,
    /// Since when, in microseconds.
    since: AtomicU64,
    /// Whether the partition was new then.
    was_new: AtomicBool,
    ended: AtomicBool,
    has_only_streams: AtomicBool,
    asleep: AtomicBool,
    rebuild: rebuild::Flags,
    /// Until when no other node can lead, in microseconds; [`FOR_EVER`] if none ever can.
    lease: AtomicU64,
    /// Up to when all that was acknowledged anywhere is applied here, in microseconds; 0 if that is not known.
    complete: AtomicU64,
    /// The node whose replica leads; [`NO_NODE`] if that is not known.
    leader: AtomicU64,
    committed: AtomicU64,
    applied: AtomicU64,
    items: AtomicU64,
    bytes: AtomicU64,
    local_indexes: Mutex<Vec<IndexTotals>>,
    /// How far global indexes are, as long as this replica leads.
    index_statuses: Mutex<Vec<IndexStatus>>,
    /// The change log has no record from before this timestamp any more.
    trimmed: AtomicU64,
    /// Records up to this timestamp are being deleted.
    forgotten: AtomicU64,
    expiry_removal: Mutex<Removal>,
    /// As of what is applied; `None` until the applier has read them.
    intents: Mutex<Option<Intents>>,
    /// False if it is known that there are none.
    may_have_intents: AtomicBool,
    /// The highest timestamp of what is applied.
    highest: AtomicU64,
    /// For each slot of items, an entry after which none of them was deleted.
    deletes: [AtomicU64; DELETE_SLOTS],
    pub(crate) read_indexes: ReadIndexes,
    waiting: Mutex<Vec<(LogIndex, Wake)>>,
    digest: Mutex<Option<Arc<Digest>>>,
    meter: Meter,
    watches: Watches,
    pub(crate) vectors: Vectors,
}

/// The lease of a single voter.
const FOR_EVER: u64 = u64::MAX;
/// Into how many slots items are sorted for their deletes. A transaction that reads a missing item begins again after a delete in its slot.
const DELETE_SLOTS: usize = 64;
/// A log begins at 1, and each leader adds an entry. The first leader may hand over at once, so a partition is new for three.
const NEW_UP_TO: LogIndex = LogIndex::new(4);
/// No node has this id.
const NO_NODE: u64 = u64::MAX;

type Wake = Box<dyn FnOnce() + Send>;

/// Whether a read may go to the store now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadPoint {
    /// Yes: everything that it must see is applied.
    Now,
    /// Once this index is applied; see [`ReplicaHandle::when_applied`].
    At(LogIndex),
    /// Once the core has proven that this replica still leads: see
    /// [`ProofRequest`](crate::ProofRequest).
    Unproven,
    /// No: this replica does not lead, or is gone.
    NotServing,
}

impl ReplicaHandle {
    /// Of a replica whose tablet holds this state.
    pub(crate) fn new(partition: PartitionId, tablet: TabletId, state: &PartitionState) -> Self {
        let applied = state.applied;
        Self {
            partition,
            tablet,
            range: RwLock::new(state.range.clone()),
            serving: AtomicBool::new(false),
            since: AtomicU64::new(0),
            was_new: AtomicBool::new(false),
            ended: AtomicBool::new(false),
            has_only_streams: AtomicBool::new(
                state.description_version == DescriptionVersion::LAST,
            ),
            asleep: AtomicBool::new(false),
            rebuild: rebuild::Flags::default(),
            lease: AtomicU64::new(0),
            complete: AtomicU64::new(0),
            leader: AtomicU64::new(NO_NODE),
            committed: AtomicU64::new(applied.get()),
            applied: AtomicU64::new(applied.get()),
            items: AtomicU64::new(0),
            bytes: AtomicU64::new(0),
            local_indexes: Mutex::new(Vec::new()),
            index_statuses: Mutex::new(Vec::new()),
            trimmed: AtomicU64::new(0),
            forgotten: AtomicU64::new(0),
            expiry_removal: Mutex::default(),
            intents: Mutex::new(None),
            may_have_intents: AtomicBool::new(true),
            highest: AtomicU64::new(0),
            deletes: std::array::from_fn(|_| AtomicU64::new(applied.get())),
            read_indexes: ReadIndexes::new(applied),
            waiting: Mutex::new(Vec::new()),
            digest: Mutex::new(None),
            meter: Meter::default(),
            watches: Watches::default(),
            vectors: Vectors::default(),
        }
    }

    /// The partition.
    pub fn partition(&self) -> PartitionId {
        self.partition
    }

    /// Where its data lies.
    pub fn tablet(&self) -> TabletId {
        self.tablet
    }

    /// What the partition holds.
    pub fn range(&self) -> KeyRange {
        self.range.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The partition was split there, and holds only what lies before.
    ///
    /// IMPORTANT: as soon as that is committed here. Others learn it later, and only then can the other half take a write.
    pub(crate) fn cut(&self, border: &Bytes) {
        let mut range = self.range.write().unwrap_or_else(PoisonError::into_inner);
        if let Some((left, _)) = range.cut(border) {
            *range = left;
            drop(range);
            self.watches.doubt(self.partition);
        }
    }

    /// Whether what was read at a place until now counts. It does not if the replica has ended meanwhile: then it may have lost its tablet. Nor
    /// if the place belongs to another partition by now, or always did, or if its items are being deleted.
    pub fn vouches_for(&self, place: &Place) -> bool {
        self.covers(place)
            && !self.has_ended()
            && !self.must_yield()
            && (place.is_of_stream() || !self.has_only_streams())
    }

    /// Whether it has applied the deletion of its table.
    pub(crate) fn has_only_streams(&self) -> bool {
        self.has_only_streams.load(Ordering::Acquire)
    }

    /// IMPORTANT: before an item is deleted. A reader whose catalog still has the table must not find it empty.
    pub(crate) fn keep_only_streams(&self) {
        self.has_only_streams.store(true, Ordering::Release);
        self.watches.doubt(self.partition);
    }

    /// Whether all of a place lies in the partition.
    pub fn covers(&self, place: &Place) -> bool {
        let is_own = match place {
            Place::Item(location) | Place::Versioned(location, _) => self.contains(location),
            Place::Range(walk) => self.range().covers(&walk.range),
            Place::Near(range, _) => self.range().covers(range),
            Place::Shards(_) | Place::Changes(_) => true,
        };
        is_own || planted!(ReadBeyondRange)
    }

    /// Whether a location lies in the partition.
    pub fn contains(&self, location: &Location) -> bool {
        self.range.read().unwrap_or_else(PoisonError::into_inner).contains(location)
    }

    /// The index up to which the store holds this partition.
    pub fn applied(&self) -> LogIndex {
        LogIndex::new(self.applied.load(Ordering::Acquire))
    }

    /// The index up to which entries are committed, as far as the core has noted.
    pub fn committed(&self) -> LogIndex {
        LogIndex::new(self.committed.load(Ordering::Acquire))
    }

    /// Items here and their bytes by the service's rule, as of what is applied.
    pub fn statistics(&self) -> (u64, u64) {
        (self.items.load(Ordering::Relaxed), self.bytes.load(Ordering::Relaxed))
    }

    /// Its items. After a split they are an estimate.
    pub fn items(&self) -> u64 {
        self.items.load(Ordering::Relaxed).cast_signed().max(0).cast_unsigned()
    }

    /// Bytes of its items. After a split they are an estimate.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed).cast_signed().max(0).cast_unsigned()
    }

    /// Whether it is worth to look at its [intents](Self::intents). To be asked before the store is read.
    pub fn may_have_intents(&self) -> bool {
        self.may_have_intents.load(Ordering::Acquire)
    }

    /// Its intents, as of what is applied; `None` for a moment after it was opened.
    pub fn intents(&self) -> Option<Intents> {
        self.intents.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set_intents(&self, intents: Intents) {
        let mut shown = self.intents.lock().unwrap_or_else(PoisonError::into_inner);
        self.may_have_intents.store(!intents.is_empty(), Ordering::Release);
        *shown = Some(intents);
    }

    /// Up to where the partition is closed: the store has every write that counts by then, and no other will. A write of a transaction
    /// counts at the timestamp of its commit, which is not before its prepare.
    pub(crate) fn closed(&self) -> Timestamp {
        // IMPORTANT: before the intents. The applier shows it after them.
        let highest = Timestamp::from_bits(self.highest.load(Ordering::Acquire));
        let oldest = self.intents().and_then(|intents| intents.oldest_write());
        let oldest = oldest.filter(|_| !planted!(ClosedDespiteIntents));
        oldest.map_or(highest, |oldest| highest.min(Timestamp::from_bits(oldest.bits() - 1)))
    }

    fn delete_slot(&self, location: &[u8]) -> &AtomicU64 {
        let mix = |hash: usize, byte: &u8| hash.wrapping_mul(31).wrapping_add(usize::from(*byte));
        let slot = self.deletes.get(location.iter().fold(0, mix) % DELETE_SLOTS);
        slot.expect("a remainder is less than the length")
    }

    /// An entry after which this item was not deleted. To be asked after the store is read.
    pub(crate) fn last_delete(&self, location: &Location) -> LogIndex {
        LogIndex::new(self.delete_slot(location.as_bytes()).load(Ordering::Acquire))
    }

    /// The entry at this index deletes an item.
    pub(crate) fn note_delete(&self, location: &[u8], index: LogIndex) {
        self.delete_slot(location).store(index.get(), Ordering::Release);
    }

    /// The digest that was requested last.
    pub fn digest(&self) -> Option<Arc<Digest>> {
        self.digest.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set_digest(&self, digest: Digest) {
        *self.digest.lock().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(digest));
    }

    /// Drops the digest, and the view that it pins, if no step of it was taken during so many calls.
    pub fn expire_digest(&self, calls: u32) {
        self.digest.lock().unwrap_or_else(PoisonError::into_inner).take_if(|it| it.age() >= calls);
    }

    /// What this replica serves.
    pub fn meter(&self) -> &Meter {
        &self.meter
    }

    /// What sidecars have cached of it.
    pub fn watches(&self) -> &Watches {
        &self.watches
    }

    /// What is here of local indexes, as of what is applied.
    pub fn local_indexes(&self) -> Vec<IndexTotals> {
        self.local_indexes.lock().unwrap_or_else(|poison| poison.into_inner()).clone()
    }

    /// Since when the oldest change waits that a global index has not applied, if one does.
    pub fn index_waits_since(&self) -> Option<UnixMillis> {
        self.index_statuses().iter().filter_map(|status| status.waits_since).min()
    }

    /// How far global indexes are, those of which it is known.
    pub(crate) fn index_statuses(&self) -> Vec<IndexStatus> {
        self.index_statuses.lock().unwrap_or_else(|poison| poison.into_inner()).clone()
    }

    /// Shows how far an index of this table is.
    pub(crate) fn show_index_status(&self, table: &TableDescription, status: IndexStatus) {
        let mut index_statuses =
            self.index_statuses.lock().unwrap_or_else(|poison| poison.into_inner());
        let is_there = |id| table.global_indexes.iter().any(|index| index.id == id);
        index_statuses.retain(|it| it.index != status.index && is_there(it.index));
        index_statuses.push(status);
    }

    /// Where the change log begins, or later: what is deleted before is not looked through again.
    pub(crate) fn trimmed(&self) -> Timestamp {
        Timestamp::from_bits(self.trimmed.load(Ordering::Relaxed))
    }

    /// Notes that no change is there, and none will be, from before this.
    pub(crate) fn set_trimmed(&self, until: Timestamp) {
        self.trimmed.fetch_max(until.bits(), Ordering::Relaxed);
    }

    /// Up to when records of the change log are being deleted.
    pub(crate) fn forgotten(&self) -> Timestamp {
        Timestamp::from_bits(self.forgotten.load(Ordering::Relaxed))
    }

    /// Notes that records of the change log up to then are being deleted.
    pub(crate) fn forget_up_to(&self, until: Timestamp) {
        self.forgotten.fetch_max(until.bits(), Ordering::Relaxed);
    }

    fn forget_index_statuses(&self) {
        self.index_statuses.lock().unwrap_or_else(|poison| poison.into_inner()).clear();
    }

    /// Whether this replica answers reads and writes, as far as it knows.
    pub fn is_serving(&self) -> bool {
        self.serving.load(Ordering::Acquire)
    }

    /// Since when it serves, at the earliest, on the clock of [`Now::running`](crate::Now::running); `None` if it does not.
    pub fn serves_since(&self) -> Option<Duration> {
        self.is_serving().then(|| Duration::from_micros(self.since.load(Ordering::Relaxed)))
    }

    /// Whether the partition was new when this replica began to serve: it had no write yet, and this is one of its first leaders.
    pub fn serves_since_new(&self) -> bool {
        self.is_serving() && self.was_new.load(Ordering::Relaxed)
    }

    /// Whether the group sleeps, because nothing happens in it.
    pub fn is_asleep(&self) -> bool {
        self.asleep.load(Ordering::Relaxed)
    }

    /// The node whose replica leads, as far as this one knows.
    pub fn leader(&self) -> Option<NodeId> {
        let leader = self.leader.load(Ordering::Acquire);
        (leader != NO_NODE).then(|| NodeId::new(leader))
    }

    /// Until when no other node can lead, on the clock of [`Now::running`](crate::Now::running); `None` if
    /// none ever can.
    pub fn lease(&self) -> Option<Duration> {
        let lease = self.lease.load(Ordering::Acquire);
        (lease != FOR_EVER).then(|| Duration::from_micros(lease))
    }

    /// Where a strongly consistent read may begin: after proof of leadership, at the commit index. `now` is
    /// asked for the time on the clock of [`Now::running`](crate::Now::running) if that matters; it must
    /// not be a time from before the request.
    pub fn read_point(&self, now: impl FnOnce() -> Duration) -> ReadPoint {
        if !self.is_serving() {
            return if planted!(ReadAtFollower) { ReadPoint::Now } else { ReadPoint::NotServing };
        }
        if self.lease().is_some_and(|lease| now() >= lease) {
            return ReadPoint::Unproven;
        }
        // IMPORTANT: after the lease. What was committed when it was looked at is in this.
        let committed = LogIndex::new(self.committed.load(Ordering::Acquire));
        if self.applied() >= committed { ReadPoint::Now } else { ReadPoint::At(committed) }
    }

    /// What a follower must have applied to answer a consistent read of an item, which began before `now`. `None` if this replica
    /// could not answer it at once.
    pub fn read_index(&self, key: KeyHash, now: Duration) -> Option<LogIndex> {
        match self.read_point(|| now) {
            ReadPoint::Now => Some(self.read_indexes.of(key)),
            ReadPoint::At(_) if planted!(IndexNamedBeforeApply) => Some(self.read_indexes.of(key)),
            ReadPoint::At(_) | ReadPoint::Unproven | ReadPoint::NotServing => None,
        }
    }

    /// Where an eventually consistent read may begin, which has to see what was acknowledged longer than `bound`
    /// before it. `now` is asked as in [`read_point`](Self::read_point).
    pub fn eventual_read_point(
        &self,
        now: impl FnOnce() -> Duration,
        bound: Duration,
    ) -> ReadPoint {
        // As long as no other node can lead, a leader has applied all that was acknowledged.
        let complete =
            self.complete.load(Ordering::Acquire).max(self.lease.load(Ordering::Acquire));
        let is_fresh = match complete {
            0 => false,
            FOR_EVER => true,
            micros => now() <= Duration::from_micros(micros).saturating_add(bound),
        };
        match (is_fresh, self.is_serving()) {
            _ if self.must_yield() => ReadPoint::NotServing,
            (true, _) if !self.has_ended() => ReadPoint::Now,
            (_, true) => ReadPoint::Unproven,
            (_, false) => ReadPoint::NotServing,
        }
    }

    /// Calls `wake` once `index` is applied or the replica stops serving; at once if either is so.
    pub fn when_applied(&self, index: LogIndex, wake: Box<dyn FnOnce() + Send>) {
        {
            let mut waiting = self.waiting.lock().unwrap_or_else(|poison| poison.into_inner());
            // Looked at under the lock that `wake_up_to` takes after it stored the new index: either
            // this sees the index, or `wake_up_to` sees this.
            if self.applied() < index && self.is_serving() {
                waiting.push((index, wake));
                return;
            }
        }
        wake();
    }

    pub(crate) fn expiry_removal(&self) -> MutexGuard<'_, Removal> {
        self.expiry_removal.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_asleep(&self, asleep: bool) {
        self.asleep.store(asleep, Ordering::Relaxed);
    }

    pub(crate) fn set_committed(&self, index: LogIndex) {
        self.committed.store(index.get(), Ordering::Release);
    }

    pub(crate) fn set_leader(&self, leader: Option<NodeId>) {
        self.leader.store(leader.map_or(NO_NODE, NodeId::get), Ordering::Release);
    }

    /// Notes until when no other node can lead.
    pub(crate) fn set_lease(&self, until: Duration) {
        // A lease that a single voter has is as long as can be stored.
        let micros = u64::try_from(until.as_micros()).unwrap_or(FOR_EVER);
        self.lease.store(micros, Ordering::Release);
    }

    /// All that was acknowledged anywhere up to `until` is applied here.
    pub(crate) fn set_complete(&self, until: Duration) {
        let micros = u64::try_from(until.as_micros()).unwrap_or(0);
        self.complete.fetch_max(micros, Ordering::AcqRel);
    }

    /// The replica serves, from this state on; no other node can lead until then.
    pub(crate) fn serve(&self, state: &PartitionState, now: Duration, until: Duration) {
        let is_new = state.highest == Timestamp::ZERO && state.applied <= NEW_UP_TO;
        self.was_new.store(is_new, Ordering::Relaxed);
        self.since.store(u64::try_from(now.as_micros()).unwrap_or(0), Ordering::Relaxed);
        self.set_lease(until);
        // Of an earlier time as leader.
        self.forget_index_statuses();
        self.serving.store(true, Ordering::Release);
    }

    /// Whether nothing more is applied to this tablet, which may be gone.
    pub fn has_ended(&self) -> bool {
        self.ended.load(Ordering::Acquire)
    }

    /// The replica is no more, or has another tablet.
    pub(crate) fn end(&self) {
        self.ended.store(true, Ordering::Release);
        self.retire();
    }

    /// The replica does not serve any more.
    pub(crate) fn retire(&self) {
        self.serving.store(false, Ordering::Release);
        self.set_lease(Duration::ZERO);
        self.set_last_copy(false);
        self.forget_index_statuses();
        self.watches.doubt(self.partition);
        self.wake_up_to(LogIndex::new(u64::MAX));
    }

    pub(crate) fn set_statistics(&self, state: &PartitionState) {
        self.highest.store(state.highest.bits(), Ordering::Release);
        self.items.store(state.items, Ordering::Relaxed);
        self.bytes.store(state.bytes, Ordering::Relaxed);
        if !state.local_indexes.is_empty() {
            let mut held = self.local_indexes.lock().unwrap_or_else(|poison| poison.into_inner());
            held.clone_from(&state.local_indexes);
        }
    }

    pub(crate) fn set_applied(&self, index: LogIndex) {
        let before = self.applied.swap(index.get(), Ordering::AcqRel);
        assert!(before <= index.get(), "the applied index never goes backwards");
        self.wake_up_to(index);
    }

    fn wake_up_to(&self, index: LogIndex) {
        let due: Vec<Wake> = {
            let mut waiting = self.waiting.lock().unwrap_or_else(|poison| poison.into_inner());
            if waiting.is_empty() {
                return;
            }
            waiting.extract_if(.., |(at, _)| *at <= index).map(|(_, wake)| wake).collect()
        };
        due.into_iter().for_each(|wake| wake());
    }
}
