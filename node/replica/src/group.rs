//! One Raft group's replica: `RawNode` in asynchronous mode, and the proposals under way in it.
//!
//! ```text
//!             campaign            first entry of the term applied
//!  following ──────────► elected ────────────────────────────────► serving
//!      ▲                    │                                         │
//!      └────────────────────┴────────── leadership lost ──────────────┘
//! ```
//!
//! What only a leader has is one value, [`Leadership`]. It begins with the election and is dropped as a whole. What a replica
//! knows about its group, and what it has promised, stays.
//!
//! A Ready's entries and hard state go to the log as records of one task; `on_persist_ready` is called
//! when that task is synced. Only then does raft commit them, and only committed entries leave here for
//! the applier. The tail keeps an entry readable from the moment raft hands it out until it is applied.

mod check;
mod election;
mod hibernation;
mod leader_change;
mod leadership;
mod log;
mod membership;
mod nodes;
mod receive;
mod renewal;
mod repair;
mod restore;
mod send;
mod snapshots;
mod start;
mod wire;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft::prelude::{Entry, EntryType, Message, MessageType};
use raft::{INVALID_ID, RawNode, StateRole};
use stator_log::{GroupCheckpoint, Record};
use stator_model::{LogIndex, NodeId, PartitionId, ReplicaId, TabletId, Term, planted};
use stator_store::state::PartitionState;

use crate::apply::CommittedEntry;
use crate::entry::{EntryError, FULL_BYTES, Room, WriteSet};
use crate::event::{LogTaskId, NotDone};
use crate::fresh::Freshness;
use crate::handle::ReplicaHandle;
use crate::machine::{Deferred, Fate};
use crate::message::PeerBatches;
use crate::proof::{ProofResponder, Waiter};
use crate::snapshot::SnapshotOrder;
use crate::tail::Tail;

pub use check::{Fault, Refused};
use election::Election;
use hibernation::Sleep;
use leader_change::KnownLeader;
pub use leader_change::{LeaderCause, LeaderChange};
use leadership::{Leadership, MAX_UNDER_WAY_BYTES};
use log::GroupLog;
use membership::Membership;
use nodes::MemberNodes;
pub(crate) use receive::Incoming;
use restore::Restoration;
pub(crate) use restore::{Restored, Taken};
use snapshots::SentSnapshots;
pub(crate) use start::{GroupSettings, GroupStart, Past};

/// On which nodes the members of a group are.
pub(crate) type Members = [(NodeId, ReplicaId)];

/// The tablet of a replica, and the entry from which on it has it. The log has this as its `Installed` record.
#[derive(Clone, Debug)]
pub(crate) struct Installed {
    pub(crate) tablet: TabletId,
    pub(crate) index: LogIndex,
    pub(crate) term: Term,
    /// The encoded partition state at that index.
    pub(crate) state: Bytes,
}

impl Installed {
    /// The log's record.
    pub(crate) fn record(&self, group: PartitionId, replica: ReplicaId) -> Record {
        let Self { tablet, index, term, ref state } = *self;
        Record::Installed { group, replica, tablet, index, term, state: state.clone() }
    }
}

/// Why an entry was not proposed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NotProposed {
    /// The replica does not lead any more, or raft has too much under way.
    Dropped,
    /// It has so many bytes, more than members take.
    TooLong(usize),
}

/// What becomes of a group once entries are applied.
pub(crate) struct Advance {
    /// Whether the replica leads from here on: its term's first entry was among them.
    pub(crate) leads: bool,
    /// Answers that waited for them.
    pub(crate) settled: Vec<Deferred>,
}

/// A replica of one Raft group.
pub(crate) struct Group {
    partition: PartitionId,
    replica: ReplicaId,
    raft: RawNode<Tail>,
    handle: Arc<ReplicaHandle>,
    /// Present while this replica leads, as the last Ready showed it.
    leadership: Option<Leadership>,
    /// The newest round of proof of the last leadership. The next one continues from there.
    last_round: u64,
    log: GroupLog,
    restoration: Restoration,
    sent_snapshots: SentSnapshots,
    membership: Membership,
    nodes: MemberNodes,
    election: Election,
    known_leader: KnownLeader,
    sleep: Sleep,
    freshness: Freshness,
    /// Every member has the log up to here, as the leader reports.
    everywhere: u64,
    /// The catalog does not know that the partition is led.
    is_unreported: bool,
    /// Bytes of the longest entry that members take.
    longest_entry: usize,
}

/// Where a group puts what leaves it.
pub(crate) struct Outbox<'a> {
    /// The log task that `records` become.
    pub(crate) task: LogTaskId,
    /// The time; read before anything of this leaves the node.
    pub(crate) now: Duration,
    pub(crate) records: Vec<Record>,
    /// What may go to peers now.
    pub(crate) at_once: &'a mut PeerBatches,
    /// What may go to them once `records` are synced.
    pub(crate) after_sync: &'a mut PeerBatches,
    /// Snapshots that followers need.
    pub(crate) snapshots: &'a mut Vec<SnapshotOrder>,
    pub(crate) leader_changes: &'a mut Vec<LeaderChange>,
}

/// What one Ready brought.
#[derive(Default)]
pub(crate) struct Progress {
    pub(crate) committed: Vec<CommittedEntry>,
    /// Leadership ended with this Ready.
    pub(crate) retired: bool,
    /// The leader or the members have changed.
    pub(crate) changed: bool,
    /// The replica begins anew with this.
    pub(crate) restored: Option<Restored>,
}

/// A Raft group cannot go on.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An entry of the log does not decode.
    #[error("{partition}: entry {index} of the Raft log is not readable")]
    Entry {
        /// The partition.
        partition: PartitionId,
        /// The entry's index.
        index: LogIndex,
        /// What is wrong with it.
        #[source]
        source: EntryError,
    },
    /// An entry of the catalog's log is not a catalog record.
    #[error("the catalog's entry {index} is not readable")]
    Catalog {
        /// The entry's index.
        index: LogIndex,
        /// What is wrong with it.
        #[source]
        source: stator_catalog::Error,
    },
    /// Raft refused.
    #[error("{partition}: raft refused")]
    Raft {
        /// The partition.
        partition: PartitionId,
        /// Why.
        #[source]
        source: raft::Error,
    },
}

impl Group {
    pub(crate) fn handle(&self) -> &Arc<ReplicaHandle> {
        &self.handle
    }

    pub(crate) fn replica(&self) -> ReplicaId {
        self.replica
    }

    pub(crate) fn tablet(&self) -> TabletId {
        self.log.installed().tablet
    }

    /// Entries that are not applied.
    pub(crate) fn entries_held(&self) -> usize {
        self.raft.store().unapplied().count()
    }

    /// Whether this replica leads and has applied its term's first entry.
    pub(crate) fn is_leading(&self) -> bool {
        self.serving().is_some()
    }

    fn serving(&self) -> Option<&Leadership> {
        self.leadership.as_ref().filter(|it| it.is_serving() && it.is_current(&self.raft))
    }

    fn serving_mut(&mut self) -> Option<&mut Leadership> {
        self.leadership.as_mut().filter(|it| it.is_serving() && it.is_current(&self.raft))
    }

    /// Whether this replica may evaluate commands: it leads and is not handing over.
    pub(crate) fn may_evaluate(&self) -> bool {
        self.is_leading() && !self.is_handing_over()
    }

    /// Whether enough is under way that nothing more should be evaluated.
    pub(crate) fn is_full(&self) -> bool {
        self.under_way_bytes() >= MAX_UNDER_WAY_BYTES
    }

    /// Whether its writes may wait for more. With one voter the pace of the log is enough, and large writes fill entries anyway.
    pub(crate) fn may_gather(&self) -> bool {
        !self.is_sole_voter() && self.under_way_bytes() < FULL_BYTES as u64
    }

    /// How many writes that were proposed at a recent time are not committed.
    pub(crate) fn uncommitted_writes(&self, is_recent: impl Fn(Duration) -> bool) -> usize {
        self.serving().map_or(0, |it| it.proposals.commands_after(self.committed(), is_recent))
    }

    /// Bytes of entries that were proposed here and are not applied.
    pub(crate) fn under_way_bytes(&self) -> u64 {
        self.leadership.as_ref().map_or(0, |leadership| leadership.proposals.bytes())
    }

    /// Whether this replica is the only member, and leads: then it needs no ticks. One that has a change of
    /// members to apply first stands for election later.
    pub(crate) fn is_alone(&self) -> bool {
        self.membership.is_only_member() && self.raft.raft.state == StateRole::Leader
    }

    /// Whether this is the only voter.
    pub(crate) fn is_sole_voter(&self) -> bool {
        self.membership.is_sole_voter()
    }

    /// The node whose replica leads, as far as this one knows.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.nodes.of(self.raft.raft.leader_id)
    }

    /// Whether this replica answers, or follows one that may.
    pub(crate) fn is_led(&self) -> bool {
        let follows = self.leadership.is_none() && self.raft.raft.leader_id != INVALID_ID;
        self.handle.is_serving() || (follows && !self.is_sole_voter())
    }

    /// The nodes that members are on.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.all()
    }

    /// Notes on which nodes the members are, according to the catalog. The list is empty while the catalog is still being read.
    pub(crate) fn learn_members(&mut self, members: &Members) {
        if !members.is_empty() {
            self.nodes.learn(members);
            self.handle.set_leader(self.leader());
        }
    }

    /// Notes whether the catalog knows that the partition is led.
    pub(crate) fn set_unreported(&mut self, is_unreported: bool) {
        self.is_unreported = is_unreported;
    }

    /// Whether the partition is led from here and the catalog does not know.
    pub(crate) fn is_unreported(&self) -> bool {
        self.is_unreported && self.is_leading()
    }

    /// What is committed, as far as this replica knows.
    pub(crate) fn committed(&self) -> LogIndex {
        LogIndex::new(self.raft.raft.raft_log.committed)
    }

    /// Up to where the core knows that the store holds it.
    pub(crate) fn taken_in(&self) -> LogIndex {
        LogIndex::new(self.raft.raft.raft_log.applied)
    }

    /// The term's first entry is applied: the replica answers from here on.
    pub(crate) fn serve(&mut self, state: &PartitionState, now: Duration) {
        if let Some(leadership) = &mut self.leadership {
            leadership.serve(now);
        }
        self.handle.serve(state, now, self.lease());
    }

    /// What an entry takes that is to be proposed here.
    pub(crate) fn room(&self) -> Room {
        Room::new(self.longest_entry)
    }

    /// Proposes `writes` as one entry; returns its index. The answers are owed from
    /// [`attach`](Self::attach) on.
    ///
    /// # Errors
    /// If it cannot be: nothing was proposed.
    pub(crate) fn propose(
        &mut self,
        writes: WriteSet,
        now: Duration,
    ) -> Result<LogIndex, NotProposed> {
        // Otherwise raft would forward it to the leader, and report that it was proposed.
        let leadership = self.leadership.as_mut().filter(|it| it.is_current(&self.raft));
        let Some(leadership) = leadership else { return Err(NotProposed::Dropped) };
        let data = writes.encode_entry();
        // IMPORTANT: the others would refuse it for ever, and with it whatever comes after.
        if data.len() > self.longest_entry && !planted!(EntryTooLong) {
            return Err(NotProposed::TooLong(data.len()));
        }
        let bytes = data.len() as u64;
        let index = LogIndex::new(self.raft.raft.raft_log.last_index()).next();
        let mut message = Message { from: self.replica.get(), ..Message::default() };
        message.set_msg_type(MessageType::MsgPropose);
        message.set_entries(vec![Entry { data, ..Entry::default() }].into());
        // Not `RawNode::propose`, which takes a `Vec` and would copy the data once more.
        self.raft.raft.step(message).map_err(|_| NotProposed::Dropped)?;
        if let Some(split) = writes.split() {
            leadership.split = Some((index, split.border.clone()));
        }
        leadership.proposals.push(index, bytes, writes, now);
        Ok(index)
    }

    /// Owes answers that write nothing. They are reads: what they looked at may be committed, and another node may lead
    /// all the same, because the votes for that commit may be old. Returns those that are due now.
    #[must_use]
    pub(crate) fn attach(&mut self, deferred: Vec<Deferred>, now: Duration) -> Vec<Deferred> {
        let is_sure = now < self.lease() || planted!(RefusedWithoutProof);
        match &mut self.leadership {
            Some(leadership) if !is_sure => leadership.proofs.wait(Waiter::Answers(deferred)),
            Some(_) | None => return self.hold(deferred),
        }
        Vec::new()
    }

    /// Owes `deferred`, for which leadership is proven or will be by the newest proposal, until that is
    /// applied: after an answer that an item is there, or is not, any kind of read finds it so. With nothing
    /// under way it gives them back: all they looked at is applied, in this term.
    #[must_use]
    pub(crate) fn hold(&mut self, deferred: Vec<Deferred>) -> Vec<Deferred> {
        if let Some(leadership) = &mut self.leadership {
            return leadership.proposals.hold(deferred);
        }
        deferred.into_iter().for_each(|answer| answer.settle(Fate::Unknown));
        Vec::new()
    }

    /// Gives a read the index from which on it may be answered, once it is proven that this replica leads; at
    /// once if it is alone or cannot lead.
    pub(crate) fn prove(&mut self, responder: ProofResponder) {
        let is_sole_voter = self.is_sole_voter();
        match self.serving_mut() {
            None => responder(Err(NotDone::NotLeader(self.leader()))),
            Some(_) if is_sole_voter => responder(Ok(self.committed())),
            Some(leadership) => leadership.proofs.wait(Waiter::Read(responder)),
        }
    }

    /// Until when no other node can lead.
    fn lease(&self) -> Duration {
        match &self.leadership {
            _ if self.is_sole_voter() => Duration::MAX,
            Some(leadership) => leadership.proofs.lease(),
            None => Duration::ZERO,
        }
    }

    /// Hands out what raft has ready: records for the log, committed entries, messages.
    ///
    /// # Errors
    /// If a committed entry does not decode.
    pub(crate) fn collect(&mut self, outbox: &mut Outbox<'_>) -> Result<Progress, Error> {
        let mut progress = Progress::default();
        // IMPORTANT: after raft has stepped down, it would send appends in the next leader's term, and what is committed at the index
        // of a split may be another entry.
        if let Some(leadership) = self.leadership.as_mut().filter(|it| it.is_current(&self.raft)) {
            // IMPORTANT: before a follower can learn of the commit. Raft hands the entry out only when it is synced here too.
            let committed = self.raft.raft.raft_log.committed;
            if let Some((_, border)) = leadership.split.take_if(|(at, _)| at.get() <= committed) {
                self.handle.cut(&border);
                // Followers would learn it with the next heartbeat, and writes wait for the child.
                self.raft.raft.bcast_append();
            }
            let needs_round = leadership.proofs.is_awaited() && leadership.proofs.has_room();
            match leadership.due_transfer() {
                Some(successor) if successor == self.replica => self.renew(),
                Some(successor) => self.raft.transfer_leader(successor.get()),
                None => {}
            }
            if needs_round {
                self.wake();
                self.raft.ping();
            }
        }
        let mut round = None;
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            let entries = [ready.entries(), ready.committed_entries().as_slice()];
            if ready.ss().is_some() || entries.iter().any(|entries| !entries.is_empty()) {
                self.wake();
            }
            if let Some(soft_state) = ready.ss() {
                let leads = soft_state.raft_state == StateRole::Leader;
                progress.retired |= self.change_role(leads);
                outbox.leader_changes.extend(self.note_leader());
                progress.changed |= progress.retired || !self.membership.is_only_member();
            }
            let (free, bound) = (ready.take_messages(), ready.take_persisted_messages());
            if !ready.snapshot().is_empty() {
                progress.restored = self.restore(ready.number(), &mut outbox.records);
            }
            let records = &mut outbox.records;
            let is_due = !ready.entries().is_empty() || ready.must_sync();
            self.log.push_hard_state(ready.hs(), is_due, self.raft.mut_store(), records);
            self.log.push_entries(ready.entries(), records);
            let entries = ready.take_entries();
            self.raft.mut_store().append(entries);
            let committed = ready.take_committed_entries();
            // A Ready that need not be synced is covered by the next that must.
            if ready.must_sync() {
                self.log.begin(outbox.task, ready.number());
            }
            self.raft.advance_append_async(ready);
            self.commit(committed, &mut progress)?;
            // IMPORTANT: what a follower or a candidate sends rests on everything before it in its log.
            let is_synced = self.log.is_synced() || planted!(SaidBeforeSync);
            let snapshots = &mut *outbox.snapshots;
            self.send(free, &mut round, outbox.now, outbox.at_once, snapshots);
            let bound_to = if is_synced { &mut *outbox.at_once } else { &mut *outbox.after_sync };
            self.send(bound, &mut round, outbox.now, bound_to, snapshots);
        }
        self.handle.set_committed(self.committed());
        Ok(progress)
    }

    /// Begins and ends leadership as raft does. Returns whether it ended.
    fn change_role(&mut self, leads: bool) -> bool {
        self.handle.set_leader(self.leader());
        let raft = &self.raft.raft;
        let (term, last) = (raft.term, LogIndex::new(raft.raft_log.last_index()));
        let ended = self.leadership.take_if(|it| !leads || !it.is_of(term));
        let has_ended = ended.is_some();
        if let Some(leadership) = ended {
            self.handle.retire();
            self.last_round = leadership.end(NotDone::NotLeader(None));
        }
        if leads {
            let begin = || Leadership::new(term, last, self.last_round);
            self.leadership.get_or_insert_with(begin);
        }
        has_ended
    }

    fn commit(&mut self, entries: Vec<Entry>, progress: &mut Progress) -> Result<(), Error> {
        for entry in entries {
            let (index, term) = (LogIndex::new(entry.index), Term::new(entry.term));
            if entry.get_entry_type() != EntryType::EntryNormal {
                let members = Some(self.change_members(&entry)?);
                progress.changed = true;
                let deferred = Vec::new();
                progress.committed.push(CommittedEntry {
                    index,
                    term,
                    writes: None,
                    members,
                    deferred,
                });
                continue;
            }
            let leadership = self.leadership.as_mut();
            let proposed = leadership.and_then(|it| it.committed(index, term));
            let committed = match proposed {
                Some((writes, deferred)) => {
                    CommittedEntry { index, term, writes: Some(writes), members: None, deferred }
                }
                None => {
                    let writes = (!entry.data.is_empty())
                        .then(|| WriteSet::decode_entry(&entry.data))
                        .transpose()
                        .map_err(|source| Error::Entry {
                            partition: self.partition,
                            index,
                            source,
                        })?;
                    CommittedEntry { index, term, writes, members: None, deferred: Vec::new() }
                }
            };
            if let Some(split) = committed.writes().and_then(WriteSet::split) {
                self.handle.cut(&split.border);
            }
            progress.committed.push(committed);
        }
        Ok(())
    }

    /// Notes that the log task `task`, and all before it, are synced. Returns whether one of them
    /// carried something of this group.
    pub(crate) fn logged(&mut self, task: LogTaskId) -> bool {
        let Some(ready) = self.log.synced(task) else { return false };
        self.raft.on_persist_ready(ready);
        if let Some(index) = self.restoration.synced(ready) {
            self.raft.advance_apply_to(index);
        }
        true
    }

    /// Notes that the store holds everything up to `index`.
    pub(crate) fn applied(&mut self, index: LogIndex) -> Advance {
        self.raft.advance_apply_to(index.get());
        self.raft.mut_store().applied(index.get());
        self.show_freshness();
        self.release_kept();
        let Some(leadership) = &mut self.leadership else {
            return Advance { leads: false, settled: Vec::new() };
        };
        let settled = leadership.proposals.applied(index);
        Advance { leads: leadership.begins_to_serve(index), settled }
    }

    /// Notes that the store has synced everything up to `index`.
    pub(crate) fn durable(&mut self, index: LogIndex) {
        self.log.durable(index);
    }

    /// Everything the log must know of this replica if it forgets all records from before.
    pub(crate) fn checkpoint(&self) -> GroupCheckpoint {
        self.log.checkpoint(self.raft.store())
    }

    /// Ends the replica: what is under way is answered as unknown. Returns the tablet of a snapshot that had just come: no
    /// record of the log names it.
    pub(crate) fn destroy(self) -> Option<TabletId> {
        self.handle.end();
        if let Some(leadership) = self.leadership {
            leadership.end(NotDone::NotHere);
        }
        self.restoration.end()
    }
}
