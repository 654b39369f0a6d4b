//! Evaluates commands on the items of one partition.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use stator_model::trigger::Start;
use stator_model::{
    DescriptionVersion, Epoch, KeyRange, LastWrite, LogIndex, NodeId, PartitionId, SharedItem,
    Stamp, TableDescription, TableId, Timestamp, UnixMillis, planted,
};
use stator_operation::expire_item::ExpiryWrites;
use stator_operation::feed::EntryChange;
use stator_operation::{Current, ItemCommand, ItemWrite};
use stator_store::change::{Regions, Transactions};
use stator_store::state::{OpenShard, PartitionState};
use stator_store::{cursor, keys};

pub(super) use self::staged::Staged;
use self::staged::{Totals, stage, stage_local};
use super::changes::{self, ChangeLimits};
use super::{Deferred, Draft, WriteQueue};
use crate::changes::UNIQUE_IDS;
use crate::entry::{Room, WriteSet};
use crate::event::{Answer, NotDone, Now, Upkeep, WriteRequest};
use crate::feed::{self, FeedRequest};
use crate::handle::ReplicaHandle;
use crate::intents::Intents;
use crate::lag::{IndexStatus, Late, Recorded};
use crate::overlay::{Overlay, Seen};
use crate::readers::set_cursor;
use crate::split::SplitRequest;
use crate::{expiry, trigger};

mod intents;
mod regions;
mod split;
mod staged;
mod undecodable;

/// Upkeep that waits, at most. What is refused is found again.
const UPKEEP: usize = 4;

/// Bytes that are looked at in one turn, about: other groups wait meanwhile. What was evaluated ahead costs nothing here; the rest is
/// what several write at the same time.
const LOOKED_AT: usize = 1 << 20;

/// The machine of a table's partition.
pub(crate) struct TableMachine {
    partition: PartitionId,
    limits: ChangeLimits,
    queue: WriteQueue,
    feeds: VecDeque<FeedRequest>,
    /// What the catalog says of the table, as far as the partition has to know it.
    wanted: Option<Configuration>,
    /// How the partition is to be split.
    split: Option<Box<SplitRequest>>,
    upkeep: VecDeque<Upkeep>,
    /// Bytes that were looked at in this turn.
    looked_at: usize,
    leading: Option<Leading>,
}

/// What a partition has to know of its table: it changes with the version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Configuration {
    pub(crate) version: DescriptionVersion,
    /// The label of the stream that is enabled.
    pub(crate) stream: Option<UnixMillis>,
    /// All later writes get timestamps after this one.
    pub(crate) floor: Timestamp,
    /// The versions with which triggers came that start at the latest.
    pub(crate) latest: Vec<DescriptionVersion>,
    /// See [`TableDescription::unique_ids`].
    pub(crate) unique_ids: Option<DescriptionVersion>,
}

impl Configuration {
    /// That of a deleted table: the last shard ends, and no command is taken any more.
    pub(crate) const LAST: Self = Self {
        version: DescriptionVersion::LAST,
        stream: None,
        floor: Timestamp::ZERO,
        latest: Vec::new(),
        unique_ids: None,
    };

    /// What partitions of this table have to know.
    pub(crate) fn of(table: &TableDescription) -> Self {
        let floor = table.replication.as_ref().map_or(Timestamp::ZERO, |it| it.floor);
        let latest = table.triggers.subscriptions().filter(|it| it.start == Start::Latest);
        let (stream, latest) =
            (table.stream().map(|it| it.enabled), latest.map(|it| it.since).collect());
        Self { version: table.version, stream, floor, latest, unique_ids: table.unique_ids }
    }
}

/// What only a leader knows.
struct Leading {
    table: Option<TableId>,
    epoch: Epoch,
    version: DescriptionVersion,
    /// What was applied when it began to lead.
    since: LogIndex,
    /// Another version or a split is proposed: until that is applied nothing is evaluated.
    is_configuring: bool,
    range: KeyRange,
    overlay: Overlay<Option<SharedItem>>,
    /// Sizes of item collections, in a table with local indexes; in one that holds the entries of a global index, up to when each source
    /// is applied.
    collections: Overlay<u64>,
    /// The last writes of items, by their keys, in a global table.
    last_writes: Overlay<LastWrite>,
    totals: Totals,
    /// As they are once everything proposed is applied.
    intents: Intents,
    /// A split at this border waits until no intent behind it writes, and no more come there.
    draining: Option<Bytes>,
    /// What global indexes have to apply.
    recorded: Recorded,
    late: Late,
}

impl TableMachine {
    pub(crate) fn new(partition: PartitionId, limits: ChangeLimits) -> Self {
        let (queue, feeds, upkeep) = (WriteQueue::new(), VecDeque::new(), VecDeque::new());
        let (wanted, split, leading) = (None, None, None);
        Self { partition, limits, queue, feeds, wanted, split, upkeep, looked_at: 0, leading }
    }

    /// The version of the table's description that the partition runs under, if it is led here.
    pub(crate) fn version(&self) -> Option<DescriptionVersion> {
        self.leading.as_ref().map(|leading| leading.version)
    }

    /// Has the partition run under this.
    pub(crate) fn configure(&mut self, wanted: Configuration) {
        self.wanted = Some(wanted);
    }

    /// Has the partition be split so.
    pub(crate) fn split(&mut self, request: Box<SplitRequest>) {
        self.split = Some(request);
    }

    /// The partition runs under what was wanted, or is split.
    pub(crate) fn configured(&mut self, state: &PartitionState, handle: &ReplicaHandle) {
        if self.leading.as_ref().is_some_and(|leading| leading.epoch != state.epoch) {
            // Nothing is under way: it goes on with what is left of it.
            return self.lead(state, handle);
        }
        if let Some(leading) = &mut self.leading
            && leading.version != state.description_version
        {
            leading.version = state.description_version;
            leading.is_configuring = false;
            // IMPORTANT: the table may not have been global until now.
            leading.last_writes = Overlay::new(state.applied);
        }
    }

    /// Queues what is to be done to the partition's own records.
    pub(crate) fn keep_up(&mut self, upkeep: Upkeep) {
        if self.upkeep.len() < UPKEEP {
            self.upkeep.push_back(upkeep);
        }
    }

    /// Queues a command.
    pub(crate) fn push(&mut self, request: WriteRequest) {
        self.queue.push_back(request);
    }

    /// Queues what an index is fed.
    pub(crate) fn push_feed(&mut self, request: FeedRequest) {
        self.feeds.push_back(request);
    }

    pub(super) fn has_had_its_turn(&self) -> bool {
        self.looked_at >= LOOKED_AT
    }

    pub(super) fn begin_turn(&mut self) {
        self.looked_at = 0;
    }

    pub(crate) fn queued_writes(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn has_queued(&self) -> bool {
        !self.queue.is_empty() || !self.feeds.is_empty() || !self.upkeep.is_empty()
    }

    pub(super) fn lead(&mut self, state: &PartitionState, handle: &ReplicaHandle) {
        let intents = handle.intents().filter(|_| !planted!(LeadsWithoutIntents));
        self.leading = Some(Leading {
            table: state.table,
            epoch: state.epoch,
            version: state.description_version,
            since: state.applied,
            is_configuring: false,
            range: state.range.clone(),
            overlay: Overlay::new(state.applied),
            collections: Overlay::new(state.applied),
            last_writes: Overlay::new(state.applied),
            totals: Totals {
                items: state.items,
                bytes: state.bytes,
                local_indexes: state.local_indexes.clone(),
                highest: state.highest,
                shard: state.shard,
            },
            intents: intents.unwrap_or_default(),
            draining: None,
            recorded: Recorded::default(),
            late: Late::default(),
        });
    }

    pub(super) fn retire(&mut self, leader: Option<NodeId>) {
        self.leading = None;
        self.upkeep.clear();
        let reason = NotDone::NotLeader(leader);
        self.queue.drain(..).for_each(|request| request.refuse(reason));
        self.feeds.drain(..).for_each(|request| (request.responder)(Err(reason)));
    }

    /// Evaluates what is queued, as far as there is room; `index_statuses` is how far global indexes are.
    pub(super) fn draft(
        &mut self,
        Now { wall: now, running }: Now,
        index_statuses: &[IndexStatus],
        mut room: Room,
    ) -> Option<Draft> {
        let leading = self.leading.as_mut()?;
        leading.late = leading.recorded.late(index_statuses, self.limits.lag, now);
        if leading.is_configuring && !planted!(EvaluatesWhileConfigured) {
            return None;
        }
        let mut staged = Staged {
            items: BTreeMap::new(),
            collections: BTreeMap::new(),
            last_writes: BTreeMap::new(),
            totals: leading.totals.clone(),
            intents: leading.intents.clone(),
            recorded: 0,
            configures: false,
            closes: false,
        };
        let mut writes = WriteSet::new(leading.epoch, leading.version);
        let mut deferred = Vec::new();
        // IMPORTANT: a transaction is acknowledged before it has its records, so the last shard waits for all intents.
        let wanted =
            self.wanted.take_if(|it| *it != Configuration::LAST || leading.intents.is_empty());
        if let Some(wanted) = wanted.filter(|wanted| wanted.version > leading.version) {
            let new = wanted.latest.iter().filter(|since| **since > leading.version);
            let begin =
                |since: &_| trigger::set_position(self.partition, *since, leading.totals.highest);
            writes.effects.extend(new.map(begin));
            if wanted.unique_ids.is_some_and(|since| since > leading.version) {
                writes.effects.push(set_cursor(self.partition, UNIQUE_IDS, leading.totals.highest));
            }
            staged.configure(self.partition, &wanted, now, &mut writes);
            return Some(staged.draft(writes, deferred));
        }
        self.split.take_if(|request| !leading.may_split(request));
        leading.draining = self.split.as_ref().and_then(|request| leading.must_drain(request));
        if let Some(request) = self.split.take_if(|_| leading.draining.is_none()) {
            leading.split(*request, now, &mut staged, &mut writes);
            staged.configures = !planted!(EvaluatesWhileSplitting);
            return Some(staged.draft(writes, deferred));
        }
        // A clock that is ahead of all others would have changes forgotten before their time.
        let is_valid = |it: &Upkeep| {
            it.version == leading.version && it.found >= leading.since && now >= it.not_before
        };
        while room.is_left(&writes)
            && let Some(upkeep) = self.upkeep.pop_front()
        {
            if is_valid(&upkeep) {
                staged.closes |= upkeep.closes > staged.totals.highest;
                staged.totals.highest = staged.totals.highest.max(upkeep.closes);
                let effects = upkeep.effects.into_iter();
                writes.effects.extend(effects.filter(|it| leading.still_holds(it, upkeep.found)));
            }
        }
        let is_full = |open: OpenShard| self.limits.shards.are_reached(&open, now);
        if !self.queue.is_empty() && leading.totals.shard.is_some_and(is_full) {
            let stream = leading.totals.shard.map(|open| open.shard.stream);
            staged.begin_shard(self.partition, stream, now, &mut writes);
        }
        while room.is_left(&writes)
            && self.looked_at < LOOKED_AT
            && let Some(request) = self.queue.pop_front()
        {
            if running >= request.deadline {
                request.refuse(NotDone::Busy);
                continue;
            }
            let place = (self.partition, now);
            self.looked_at +=
                leading.evaluate(request, place, &mut staged, &mut writes, &mut deferred);
        }
        while room.is_left(&writes)
            && let Some(request) = self.feeds.pop_front()
        {
            leading.feed(request, (self.partition, now), &mut staged, &mut writes, &mut deferred);
        }
        if deferred.is_empty() && writes.is_void() && !staged.closes {
            return None;
        }
        Some(staged.draft(writes, deferred))
    }

    pub(super) fn proposed(&mut self, index: LogIndex, staged: Staged) {
        if let Some(leading) = &mut self.leading {
            leading.recorded.add(staged.recorded, staged.totals.highest);
            leading.totals = staged.totals;
            leading.intents = staged.intents;
            leading.is_configuring |= staged.configures;
            for (key, item) in staged.items {
                let bytes = item.as_ref().map_or(0, |item| item.size().0 as usize);
                leading.overlay.insert(index, key, item, bytes);
            }
            for (key, bytes) in staged.collections {
                leading.collections.insert(index, key, bytes, size_of::<u64>());
            }
            for (key, write) in staged.last_writes {
                leading.last_writes.insert(index, key, write, size_of::<LastWrite>());
            }
        }
    }

    /// Returns the weight of what the overlays have taken since the last call.
    pub(super) fn applied(&mut self, index: LogIndex) -> usize {
        let Some(Leading { overlay, collections, last_writes, .. }) = &mut self.leading else {
            return 0;
        };
        overlay.applied(index) + collections.applied(index) + last_writes.applied(index)
    }

    /// See [`Generations`](crate::overlay::Generations).
    pub(crate) fn end_generation(&mut self) {
        if let Some(leading) = &mut self.leading {
            leading.overlay.end_generation();
            leading.collections.end_generation();
            leading.last_writes.end_generation();
        }
    }
}

impl Leading {
    /// Evaluates one command. Returns how many bytes were looked at for it.
    fn evaluate(
        &self,
        request: WriteRequest,
        (partition, now): (PartitionId, UnixMillis),
        staged: &mut Staged,
        writes: &mut WriteSet,
        deferred: &mut Vec<Deferred>,
    ) -> usize {
        let key = Bytes::from(keys::item_key(request.command.location()));
        let current = match self.admit(&request, &key, now, staged) {
            Ok(admitted) => admitted,
            Err(reason) => {
                request.refuse(reason);
                return 0;
            }
        };
        let WriteRequest { command, responder, prefetched, .. } = request;
        if let Some(intent) = staged.holder(&command) {
            responder(Answer::Held(intent, command));
            return 0;
        }
        let mut current = Current { preview: prefetched.preview, ..current };
        let mut commit = None;
        if let ItemCommand::Prepare(prepare) = &*command {
            let (reply, looked_at) = self.prepare((&command, prepare), current, staged, writes);
            deferred.push(Deferred::Item(responder, reply));
            return looked_at;
        } else if let ItemCommand::Finish(finish) = &*command {
            commit = staged.release((command.location(), finish), &mut current, writes);
        }
        let timestamp = current.timestamp;
        let is_unwritten =
            || matches!(look_up(&key, &staged.items, &self.overlay, prefetched.applied), Ok(None));
        let replaced = prefetched.undecodable.filter(|_| is_unwritten());
        let before = current.item.as_ref().map(|item| u64::from(item.size().0));
        let before = before.or(replaced.as_ref().map(|_| 0));
        let recording =
            command.recording().filter(|_| !planted!(RecordedOnce) || writes.effects.is_empty());
        let recording = recording.filter(|_| !planted!(FinishNotRecorded) || commit.is_none());
        let last_write = current.last_write;
        let mut found = recording.as_ref().and(match planted!(RecordedByStore) {
            true => prefetched.item,
            false => current.item.clone(),
        });
        let evaluation = command.evaluate(current);
        if let Some(write) = evaluation.write {
            let mut stamp = Stamp::here(commit.map_or(timestamp, |commit| commit.at));
            let mut regions = Regions::default();
            if command.description().global().is_some() {
                let write = regions::GlobalWrite {
                    command: &command,
                    write: &write,
                    timestamp,
                    last_write,
                };
                (stamp, regions) = write.stage(stamp, &mut found, staged, writes);
            }
            let after = stage(write, stamp, key.clone(), staged, writes);
            if let Some(recording) = recording {
                let left = staged.items.get(&key).and_then(Option::as_ref);
                let (place, open) = ((partition, timestamp), &mut staged.totals.shard);
                let images = (found.as_ref(), left);
                let transactions =
                    Transactions { oldest_intent: staged.intents.oldest_write(), commit };
                let bytes = changes::record(
                    place,
                    (recording, transactions, regions),
                    images,
                    open,
                    writes,
                );
                staged.recorded += if recording.is_for_indexes() { bytes } else { 0 };
            }
            staged.totals.count(before, after);
            staged.totals.highest = timestamp;
            if let Some(entries) = replaced {
                let local = evaluation.local.as_ref();
                staged.forget_undecodable(
                    partition,
                    command.description(),
                    &entries,
                    local,
                    writes,
                );
            }
            if let Some(local) = evaluation.local {
                stage_local(local, timestamp, staged, writes);
            }
        }
        let ExpiryWrites { before, after } = evaluation.expiry;
        let place = |expiry, is_there| expiry::entry(expiry, command.location(), is_there);
        writes.effects.extend(before.map(|expiry| place(expiry, false)));
        writes.effects.extend(after.map(|expiry| place(expiry, true)));
        deferred.push(Deferred::Item(responder, evaluation.reply));
        evaluation.looked_at
    }

    /// Makes entries of an index as they are fed, but for what was applied before.
    fn feed(
        &self,
        request: FeedRequest,
        (partition, now): (PartitionId, UnixMillis),
        staged: &mut Staged,
        writes: &mut WriteSet,
        deferred: &mut Vec<Deferred>,
    ) {
        let FeedRequest { feed, found, responder, .. } = request;
        let reason = match () {
            () if self.table != Some(feed.index) => Some(NotDone::Stale),
            () if !feed.lies_in(&self.range) => Some(NotDone::NotHere),
            () if found.applied < self.overlay.floor().max(self.collections.floor()) => {
                Some(NotDone::PrefetchTooOld)
            }
            () => None,
        };
        if let Some(reason) = reason {
            return responder(Err(reason));
        }
        let source_key = Bytes::from(feed::source_key(partition, &feed));
        let known = |key: &[u8]| match staged.collections.get(key) {
            Some(until) => Some(*until),
            None => match self.collections.get(key) {
                Seen::Written(until) => Some(until),
                Seen::Unwritten => None,
            },
        };
        let applied_until = known(&source_key).map_or(found.applied_until, Timestamp::from_bits);
        // An earlier leader of the source may still feed what is long applied.
        let is_late = feed.until < applied_until && !planted!(FedTwice);
        let is_new = |change: &EntryChange| {
            (!is_late || change.at.is_none() && planted!(LateItemTaken))
                && change.at.is_none_or(|at| at > applied_until || planted!(FedTwice))
        };
        let changes = feed.changes.into_iter().zip(found.entries);
        let changes: Vec<_> = changes.filter(|(change, _)| is_new(change)).collect();
        if !changes.is_empty() {
            let timestamp = staged.totals.highest.after(now);
            staged.totals.highest = timestamp;
            for (change, entry) in changes {
                let key = Bytes::from(keys::item_key(&change.location));
                let before = match staged.items.get(&key) {
                    Some(entry) => entry.clone(),
                    None => match self.overlay.get(&key) {
                        Seen::Written(entry) => entry,
                        Seen::Unwritten => entry,
                    },
                };
                let before = before.map(|entry| u64::from(entry.size().0));
                let write = change.entry.map_or(ItemWrite::Delete, |entry| ItemWrite::Put(entry));
                let after = stage(write, Stamp::here(timestamp), key, staged, writes);
                staged.totals.count(before, after);
            }
        }
        if feed.until > applied_until || planted!(FedTwice) {
            let value = Bytes::copy_from_slice(&cursor::encode(feed.until));
            writes.push(source_key.clone(), Some(value));
            staged.collections.insert(source_key, feed.until.bits());
        }
        deferred.push(Deferred::Feed(responder));
    }

    /// Whether the command may be evaluated here and now; if so, what it finds.
    fn admit(
        &self,
        request: &WriteRequest,
        key: &Bytes,
        now: UnixMillis,
        staged: &Staged,
    ) -> Result<Current, NotDone> {
        let command = &request.command;
        if self.table != Some(command.table()) || self.version != command.version() {
            return Err(NotDone::Stale);
        }
        if !self.range.contains(command.location()) {
            return Err(NotDone::NotHere);
        }
        // Above all before it, whatever the clock shows: a write never waits for one that went back.
        let mut timestamp = staged.totals.highest.after(now);
        let prefetched = &request.prefetched;
        let found = look_up(key, &staged.items, &self.overlay, prefetched.applied)?;
        let found = found.filter(|_| !planted!(UnderWayIgnored));
        let item = found.unwrap_or_else(|| prefetched.item.clone());
        let collection_bytes = match command.collection() {
            None => 0,
            Some(collection) => {
                let key = keys::collection_key(collection);
                let (staged, overlay) = (&staged.collections, &self.collections);
                let found = look_up(&key, staged, overlay, prefetched.applied)?;
                found.unwrap_or(prefetched.collection_bytes)
            }
        };
        let mut last_write = None;
        if command.reads_stamp() {
            let found = look_up(key, &staged.last_writes, &self.last_writes, prefetched.applied)?;
            last_write = found.filter(|_| !planted!(MergedByStore)).or(prefetched.last_write);
            // IMPORTANT: above the stamp that comes, so that later writes win without a look.
            if let ItemCommand::Merge(merge) = &**command {
                timestamp = timestamp.max(merge.write.stamp.at.after(now));
            }
        }
        let late =
            if command.is_by_service() { &self.late.for_service } else { &self.late.for_clients };
        let late_indexes = late.clone();
        let (preview, intent) = (None, None);
        Ok(Current {
            item,
            preview,
            collection_bytes,
            late_indexes,
            intent,
            last_write,
            timestamp,
            now,
        })
    }
}

/// What was written of a key last; `None` if what was read ahead is current.
fn look_up<T: Clone>(
    key: &[u8],
    staged: &BTreeMap<Bytes, T>,
    overlay: &Overlay<T>,
    applied: LogIndex,
) -> Result<Option<T>, NotDone> {
    if let Some(result) = staged.get(key) {
        return Ok(Some(result.clone()));
    }
    match overlay.get_after(applied, key) {
        Some(result) => Ok(Some(result)),
        None if applied >= overlay.floor() => Ok(None),
        None => Err(NotDone::PrefetchTooOld),
    }
}
