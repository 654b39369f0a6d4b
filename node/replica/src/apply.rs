//! The applier: committed entries become batches in the store, and their commands get their answers.
//!
//! It owns the applied state of every replica here and writes it in the same batch as an entry's
//! effects, in the same tablet, so that data and applied index can never disagree whatever the store
//! loses in a crash. It never reads user data, so replaying an entry is exact.
//!
//! What is committed waits in a queue for each keyspace (`lanes`): one whose flushes are behind is skipped
//! and does not hold up the others.
//!
//! IMPORTANT: an entry evaluated under another epoch or description version than the partition's
//! applies as nothing, on every replica alike.

mod gathered;
mod intents;
mod lanes;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use stator_model::{
    DescriptionVersion, KeyHash, LocalIndexId, LogIndex, PartitionId, TabletId, Term, planted,
};
use stator_store::state::{ConfState, IndexTotals, LastSplit, OpenShard, Origin, PartitionState};
use stator_store::{Batch, Digester, Engine, keys};

use crate::digest::{self, Digest};
use crate::entry::{IndexCount, Split, WriteSet};
use crate::handle::ReplicaHandle;
use crate::machine::{Deferred, Fate};
use crate::vectors;

pub use self::gathered::Gathered;
use self::intents::{Inherited, IntentChange};
use self::lanes::Lanes;
pub use self::lanes::Limits;

/// Work for the applier, in the order in which the core handed it out.
pub enum ApplyTask {
    /// A replica begins with this state.
    Open {
        /// What readers see of it.
        handle: Arc<ReplicaHandle>,
        /// What its tablet holds.
        state: Box<PartitionState>,
    },
    /// Committed entries of one replica, contiguous.
    Entries {
        /// What readers see of it.
        handle: Arc<ReplicaHandle>,
        /// The entries.
        entries: VecDeque<CommittedEntry>,
    },
    /// A replica is destroyed: nothing more will come for it.
    Close {
        /// The partition.
        partition: PartitionId,
        /// Where its data lay.
        tablet: TabletId,
    },
}

/// A committed entry and the answers that wait for it.
pub struct CommittedEntry {
    pub(crate) index: LogIndex,
    pub(crate) term: Term,
    /// `None` is the empty entry with which a leader begins its term, or one that changes members.
    pub(crate) writes: Option<WriteSet>,
    /// The members from here on, if this changes them.
    pub(crate) members: Option<ConfState>,
    pub(crate) deferred: Vec<Deferred>,
}

impl CommittedEntry {
    /// Its index.
    pub fn index(&self) -> LogIndex {
        self.index
    }

    /// The term of the leader that proposed it.
    pub fn term(&self) -> Term {
        self.term
    }

    /// The members from here on, if it changes them.
    pub fn members(&self) -> Option<&ConfState> {
        self.members.as_ref()
    }

    /// What it carries; nothing in the entry with which a leader begins its term.
    pub fn writes(&self) -> Option<&WriteSet> {
        self.writes.as_ref()
    }
}

/// What the applier did, for the core.
#[derive(Debug)]
pub enum Applied {
    /// Everything of this partition up to this index is in the store and visible.
    UpTo {
        /// The partition.
        partition: PartitionId,
        /// Where its data lies: a replica that got a snapshot has another tablet since.
        tablet: TabletId,
        /// The last index applied.
        index: LogIndex,
        /// The partition's state then, if a leader's first entry was among them, or one that changes members or version.
        state: Option<Box<PartitionState>>,
    },
    /// A partition was split: the other half has its data, and this state, in the same tablet. To be opened once the store has synced that.
    Split {
        /// The partition that was split.
        parent: PartitionId,
        /// Where the data of both lies.
        tablet: TabletId,
        /// The entry that did it.
        index: LogIndex,
        /// The other half.
        child: Box<Child>,
    },
    /// The replica takes no more entries; its tablet may go.
    Closed {
        /// The partition.
        partition: PartitionId,
        /// Where its data lay.
        tablet: TabletId,
    },
    /// Entries for this keyspace have waited too long, or are too many: leaders refuse writes to it.
    Behind {
        /// The keyspace.
        keyspace: u8,
    },
    /// The keyspace is not behind any more.
    CaughtUp {
        /// The keyspace.
        keyspace: u8,
    },
}

/// A partition that was split off another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Child {
    /// The partition.
    pub id: PartitionId,
    /// The state with which it begins, on all nodes alike.
    pub state: PartitionState,
}

/// Whether a round respects the store's back-pressure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// Keyspaces whose flushes are behind are skipped.
    Considerate,
    /// None is skipped, the store may hold up the caller: for the end, when nothing waits any more.
    Regardless,
}

/// The result of a round.
#[derive(Debug, Default)]
pub struct Round {
    /// For the core.
    pub applied: Vec<Applied>,
    /// Whether a batch was committed.
    pub committed: bool,
    /// Keyspaces that were skipped although something waits for them.
    pub skipped: u64,
}

/// The node cannot go on.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store refused a batch: from here on its content is not known.
    #[error("committed entries could not be applied")]
    Store(#[from] stator_store::Error),
    /// Entries of a group do not follow each other: a defect in this program.
    #[error("{partition} is at {applied} and was handed {index}")]
    OutOfOrder {
        /// The partition.
        partition: PartitionId,
        /// Where it is.
        applied: LogIndex,
        /// The index that came.
        index: LogIndex,
    },
}

/// Turns committed entries into store batches. One per node.
pub struct Applier {
    engine: Arc<dyn Engine>,
    /// By tablet too: after a snapshot a replica has another tablet, and entries for
    /// the old one must not change the new one.
    states: HashMap<(PartitionId, TabletId), PartitionState, ahash::RandomState>,
    lanes: Lanes,
    inherited: Inherited,
}

/// What one round will make visible once its batch is in the store.
#[derive(Default)]
struct Staged {
    batch: Batch,
    moved: Vec<Moved>,
    /// For each task that changes intents.
    intents: Vec<(Arc<ReplicaHandle>, Vec<IntentChange>)>,
    settled: Vec<(Deferred, Fate)>,
    /// Splits, and replicas that are closed.
    others: Vec<Applied>,
}

/// A replica at the end of a task with entries. A later task of the round may have gone further.
struct Moved {
    handle: Arc<ReplicaHandle>,
    index: LogIndex,
    /// If the task brought what a leader has to know.
    state: Option<Box<PartitionState>>,
    /// The entries of a vector index that it has changed.
    vectors: Option<Vec<vectors::Key>>,
}

impl Applier {
    /// An applier that knows no replica yet.
    pub fn new(engine: Arc<dyn Engine>) -> Self {
        Self::with_limits(engine, Limits::default())
    }

    /// An applier with other limits.
    pub fn with_limits(engine: Arc<dyn Engine>, limits: Limits) -> Self {
        let (states, inherited) = (HashMap::default(), Inherited::default());
        Self { engine, states, lanes: Lanes::new(limits), inherited }
    }

    /// Takes tasks in; `now` is on a clock that never goes back.
    pub fn push(&mut self, tasks: impl IntoIterator<Item = ApplyTask>, now: Duration) {
        tasks.into_iter().for_each(|task| self.lanes.push(task, now));
    }

    /// Whether nothing waits.
    pub fn is_idle(&self) -> bool {
        self.lanes.is_empty()
    }

    /// Bytes of the entries that wait.
    pub fn waiting_bytes(&self) -> u64 {
        self.lanes.bytes()
    }

    /// Applies some of what waits as one batch, makes it visible to readers, then answers its commands.
    ///
    /// # Errors
    /// If the store fails or entries are out of order: the process must end.
    pub fn apply(&mut self, now: Duration, pace: Pace) -> Result<Round, Error> {
        let mut round = Round::default();
        let tasks = self.lanes.take(now, |keyspace, waited| {
            let skips =
                pace == Pace::Considerate && waited < self.engine.pressure(keyspace).delay();
            round.skipped += u64::from(skips);
            skips
        });
        round.committed = !tasks.is_empty();
        if round.committed {
            round.applied = self.carry_out(tasks)?;
        }
        round.applied.extend(self.lanes.changes(now));
        Ok(round)
    }

    fn carry_out(&mut self, tasks: Vec<ApplyTask>) -> Result<Vec<Applied>, Error> {
        let mut staged = Staged::default();
        for task in tasks {
            self.stage(task, &mut staged)?;
        }
        self.engine.commit(staged.batch)?;
        for (handle, changes) in staged.intents {
            self.inherited.show(&handle, changes);
        }
        let mut done = Vec::with_capacity(staged.moved.len() + staged.others.len());
        staged.moved.iter_mut().for_each(|it| it.handle.vectors.applied(it.vectors.take()));
        for Moved { handle, index, state: changed, .. } in staged.moved {
            let partition = handle.partition();
            let Some(state) = self.states.get(&(partition, handle.tablet())) else { continue };
            handle.set_statistics(state);
            if state.description_version == DescriptionVersion::LAST {
                handle.keep_only_streams();
            }
            handle.set_applied(state.applied);
            let tablet = handle.tablet();
            done.push(Applied::UpTo { partition, tablet, index, state: changed });
        }
        done.extend(staged.others);
        // Answers last: a read after an answer finds what it confirms.
        for (deferred, fate) in staged.settled {
            deferred.settle(fate);
        }
        Ok(done)
    }

    fn stage(&mut self, task: ApplyTask, staged: &mut Staged) -> Result<(), Error> {
        match task {
            ApplyTask::Open { handle, state } => {
                self.inherited.open(&*self.engine, &handle, &state)?;
                handle.set_statistics(&state);
                self.states.insert((handle.partition(), handle.tablet()), *state);
            }
            ApplyTask::Close { partition, tablet } => {
                self.states.remove(&(partition, tablet));
                self.inherited.close(tablet);
                staged.others.push(Applied::Closed { partition, tablet });
            }
            ApplyTask::Entries { handle, entries } => {
                self.stage_entries(handle, entries, staged)?
            }
        }
        Ok(())
    }

    fn stage_entries(
        &mut self,
        handle: Arc<ReplicaHandle>,
        entries: VecDeque<CommittedEntry>,
        staged: &mut Staged,
    ) -> Result<(), Error> {
        let partition = handle.partition();
        let Some(state) = self.states.get_mut(&(partition, handle.tablet())) else { return Ok(()) };
        let (mut has_other_state, mut changes) = (false, Vec::new());
        let vectors = handle.vectors.keys(entries.iter().filter_map(CommittedEntry::writes));
        for entry in entries {
            if entry.index != state.applied.next() {
                return Err(Error::OutOfOrder {
                    partition,
                    applied: state.applied,
                    index: entry.index,
                });
            }
            (state.applied, state.applied_term) = (entry.index, entry.term);
            handle.read_indexes.note(entry.index, entry.writes());
            let wants_digest = entry.writes.as_ref().is_some_and(digest::is_requested);
            let fate = match entry.writes {
                None => {
                    // Or a change of members, which may come with it: the leader from there on needs the state.
                    has_other_state = true;
                    Fate::Applied
                }
                Some(writes) => {
                    // The leader goes on with the state as it is then.
                    has_other_state |= !writes.is_plain();
                    if takes_effect(state, &writes) {
                        intents::stage(&handle, (entry.index, &writes), &mut changes)?;
                        end_watches(&handle, &writes);
                    }
                    let place = (partition, handle.tablet());
                    let (fate, child) = stage_writes(state, place, writes, &mut staged.batch);
                    let (parent, tablet, index) = (partition, handle.tablet(), entry.index);
                    let split = |child| Applied::Split { parent, tablet, index, child };
                    staged.others.extend(child.map(Box::new).map(split));
                    fate
                }
            };
            state.conf_state =
                entry.members.unwrap_or_else(|| std::mem::take(&mut state.conf_state));
            staged.settled.extend(entry.deferred.into_iter().map(|deferred| (deferred, fate)));
            if wants_digest {
                // The batch ends here, so that the view has this entry and no later one.
                staged.batch.put(handle.tablet(), &keys::state_key(partition), state.encode());
                self.engine.commit(std::mem::take(&mut staged.batch))?;
                let own = (partition, state.range.clone());
                let view = self.engine.long_view(handle.tablet())?;
                let digester = Digester::new(view, handle.tablet(), own);
                handle.set_digest(Digest::new(entry.index, digester));
            }
        }
        if planted!(AppliedTooEarly) {
            let mut alone = Batch::default();
            alone.put(handle.tablet(), &keys::state_key(partition), state.encode());
            self.engine.commit(alone)?;
        }
        staged.batch.put(handle.tablet(), &keys::state_key(partition), state.encode());
        let index = state.applied;
        let is_needed = has_other_state || planted!(LeadsTooEarly);
        let state = is_needed.then(|| Box::new(state.clone()));
        if !changes.is_empty() {
            staged.intents.push((Arc::clone(&handle), changes));
        }
        staged.moved.push(Moved { handle, index, state, vectors });
        Ok(())
    }
}

/// Has sidecars forget the items that an entry writes.
fn end_watches(handle: &ReplicaHandle, writes: &WriteSet) {
    let items = writes.effects.iter().filter_map(|effect| keys::item_location(&effect.key));
    handle.watches().changed(items.filter(|_| !planted!(InvalidatedTooEarly)).map(KeyHash::at));
}

/// `None` for an id that no local index has: one of a later program.
fn index_totals(count: &IndexCount) -> Option<IndexTotals> {
    let index = LocalIndexId(u8::try_from(count.index).ok()?);
    Some(IndexTotals { index, entries: count.entries, bytes: count.bytes })
}

/// Whether an entry was evaluated under the epoch and the version that the partition has.
fn takes_effect(state: &PartitionState, writes: &WriteSet) -> bool {
    let is_of_epoch = writes.epoch() == state.epoch || planted!(EvaluatesWhileSplitting);
    is_of_epoch && writes.version() == state.description_version
}

/// Puts what an entry writes into the batch, and counts it in the state, which names the entry as applied. Returns what was split off, too.
pub(crate) fn stage_writes(
    state: &mut PartitionState,
    (partition, tablet): (PartitionId, TabletId),
    writes: WriteSet,
    batch: &mut Batch,
) -> (Fate, Option<Child>) {
    if !takes_effect(state, &writes) {
        return (Fate::Void, None);
    }
    state.highest = state.highest.max(writes.highest());
    state.items = writes.items;
    state.bytes = writes.bytes;
    state.local_indexes = writes.local_indexes.iter().filter_map(index_totals).collect();
    state.shard = writes.shard.map(OpenShard::from);
    state.description_version = writes.next_version().unwrap_or(state.description_version);
    let child = writes.split.and_then(|split| split_off(partition, state, split));
    if let Some(child) = &child {
        batch.put(tablet, &keys::state_key(child.id), child.state.encode());
    }
    for effect in writes.effects {
        match effect.value {
            Some(value) => batch.put(tablet, &effect.key, value),
            None => batch.delete(tablet, &effect.key),
        }
    }
    (Fate::Applied, child)
}

/// Takes the end of its range from a partition. Nothing is moved: the items stay where they are, and belong to the child.
pub(crate) fn split_off(
    partition: PartitionId,
    state: &mut PartitionState,
    split: Split,
) -> Option<Child> {
    let (left, right) = state.range.cut(&split.border)?;
    state.range = left;
    if planted!(BorderInBothHalves) {
        state.range.end = Some([&*split.border, &[0]].concat().into());
    }
    let (index, term, at) = (state.applied, state.applied_term, state.highest);
    state.last_split = Some(LastSplit { index, term, at });
    // The entry has ended the shard. Each half has one that follows it.
    let mut shard = state.shard;
    if let Some(open) = shard.as_mut().filter(|_| planted!(ShardWithoutParent)) {
        open.shard.parent = None;
    }
    // What was evaluated before, and is behind this in the log, applies as nothing.
    state.epoch = state.epoch.next();
    let state = PartitionState {
        epoch: state.epoch,
        range: right,
        table: state.table,
        description_version: state.description_version,
        highest: state.highest,
        origin: Some(Origin { parent: partition, at }),
        next: state.next.replace(split.child()),
        shard,
        items: split.items,
        bytes: split.bytes,
        local_indexes: split.local_indexes.iter().filter_map(index_totals).collect(),
        ..PartitionState::founding(state.conf_state.voters.clone())
    };
    Some(Child { id: split.child(), state })
}
