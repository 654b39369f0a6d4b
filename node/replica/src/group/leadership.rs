//! What only a leader has: it begins when this replica is elected, and ends as a whole when it leads no more.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;
use raft::{RawNode, StateRole};
use stator_model::{LogIndex, ReplicaId, Term, planted};

use super::repair::Repairs;
use crate::entry::WriteSet;
use crate::event::NotDone;
use crate::fresh::Stamps;
use crate::machine::{Deferred, Fate};
use crate::proof::{ELECTION_TIMEOUT, Proofs};
use crate::tail::Tail;

/// Entries proposed in one group and not applied, in bytes. Above it the core evaluates nothing, so
/// that raft, which would drop a proposal, never has to.
pub(super) const MAX_UNDER_WAY_BYTES: u64 = 64 << 20;

/// A voter lags if it lacks what was committed between one and two times so many ticks ago.
const LAG_TICKS: u32 = 100;

/// One term that this replica leads.
pub(super) struct Leadership {
    term: u64,
    stage: Stage,
    /// Since when it serves, or when it last began to hand over.
    since: Duration,
    /// The next leader, once all that is under way here is answered. Raft would hand over at once, and what others then
    /// commit could not be reported to the callers that wait for it here.
    transfer_to: Option<ReplicaId>,
    /// What was applied at the last two ticks, the earlier one first.
    applied_at_ticks: [u64; 2],
    /// Likewise what was committed at the last two multiples of [`LAG_TICKS`].
    committed_at_marks: [u64; 2],
    ticks: u32,
    /// Members may not be those that are wanted. So it begins: the leader before may have left a change half done.
    pub(super) is_unaligned: bool,
    /// The entry that was proposed to split the partition, and its border, until it is committed.
    pub(super) split: Option<(LogIndex, Bytes)>,
    pub(super) proofs: Proofs,
    pub(super) stamps: Stamps,
    pub(super) proposals: Proposals,
    pub(super) repairs: Repairs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The term's first entry, which this is, is not applied.
    Elected(LogIndex),
    /// It is: commands are evaluated and reads are answered.
    Serving,
}

impl Leadership {
    /// Of a replica that was elected in `term` and has this first entry in it. Rounds of proof are counted on from `round`.
    pub(super) fn new(term: u64, first: LogIndex, round: u64) -> Self {
        Self {
            term,
            stage: Stage::Elected(first),
            since: Duration::ZERO,
            transfer_to: None,
            applied_at_ticks: [u64::MAX; 2],
            committed_at_marks: [0; 2],
            ticks: 0,
            is_unaligned: true,
            split: None,
            proofs: Proofs::after(round),
            stamps: Stamps::default(),
            proposals: Proposals::default(),
            repairs: Repairs::default(),
        }
    }

    /// Whether it is of this term.
    pub(super) fn is_of(&self, term: u64) -> bool {
        self.term == term
    }

    /// Whether raft still leads in this term. It may have stepped down since the last Ready.
    pub(super) fn is_current(&self, raft: &RawNode<Tail>) -> bool {
        raft.raft.state == StateRole::Leader && raft.raft.term == self.term
    }

    /// Whether the term's first entry is applied.
    pub(super) fn is_serving(&self) -> bool {
        self.stage == Stage::Serving
    }

    /// Everything up to `index` is applied. Returns whether the replica serves from here on.
    pub(super) fn begins_to_serve(&mut self, index: LogIndex) -> bool {
        match self.stage {
            Stage::Elected(first) if index >= first || planted!(LeadsTooEarly) => {
                self.stage = Stage::Serving;
                true
            }
            Stage::Elected(_) | Stage::Serving => false,
        }
    }

    /// It serves from now on.
    pub(super) fn serve(&mut self, now: Duration) {
        self.since = now;
    }

    /// Whether it has served for this long, and did not try to hand over meanwhile.
    pub(super) fn has_served_for(&self, time: Duration, now: Duration) -> bool {
        now >= self.since + time
    }

    /// A tick finds the log applied and committed up to these indexes.
    pub(super) const fn tick(&mut self, applied: u64, committed: u64) {
        self.applied_at_ticks = [self.applied_at_ticks[1], applied];
        if self.ticks.is_multiple_of(LAG_TICKS) {
            self.committed_at_marks = [self.committed_at_marks[1], committed];
        }
        self.ticks = self.ticks.wrapping_add(1);
    }

    /// A voter that lacks this entry lags. IMPORTANT: an index, and not the age of an answer, for a group that sleeps has none.
    pub(super) const fn long_committed(&self) -> u64 {
        self.committed_at_marks[0]
    }

    /// What was applied at the tick before the last one; [`u64::MAX`] if it did not lead then.
    pub(super) const fn applied_a_tick_ago(&self) -> u64 {
        self.applied_at_ticks[0]
    }

    /// Evaluates nothing more, and hands over once all is answered.
    pub(super) fn transfer(&mut self, to: ReplicaId, now: Duration) {
        // Should it fail, it is not tried again at once: the term has lost its lease.
        self.since = now;
        self.transfer_to = Some(to);
    }

    /// Whether it hands over once all is answered.
    pub(super) fn is_to_transfer(&self) -> bool {
        self.transfer_to.is_some()
    }

    /// The next leader, if nothing waits any more for an answer that only this one can give.
    pub(super) fn due_transfer(&mut self) -> Option<ReplicaId> {
        let Self { transfer_to, proposals, proofs, .. } = self;
        transfer_to.take_if(|_| proposals.are_applied() && !proofs.owes_answers())
    }

    /// Goes on to lead if what is under way takes too long. Returns whether that is so.
    pub(super) fn gives_up_transfer(&mut self, now: Duration) -> bool {
        let since = self.since;
        self.transfer_to.take_if(|_| now >= since + ELECTION_TIMEOUT).is_some()
    }

    /// The entry at this index is committed. Returns what was proposed here, if it is that entry.
    pub(super) fn committed(
        &mut self,
        index: LogIndex,
        term: Term,
    ) -> Option<(WriteSet, Vec<Deferred>)> {
        let Pending { writes, deferred, .. } = self.proposals.committed(index)?;
        if term.get() == self.term {
            return Some((writes, deferred));
        }
        // Another leader's entry took the index: this proposal was not committed.
        deferred.into_iter().for_each(|answer| answer.settle(Fate::Unknown));
        None
    }

    /// It leads no more: all that waits is answered. Returns the newest round of proof.
    pub(super) fn end(self, reason: NotDone) -> u64 {
        self.proposals.end();
        self.proofs.end(reason)
    }
}

/// What was proposed in this term and is not applied.
#[derive(Default)]
pub(super) struct Proposals {
    /// Those whose entries are not committed.
    pending: VecDeque<Pending>,
    /// The entries of all of them.
    under_way: VecDeque<UnderWay>,
    /// Bytes of these.
    bytes: u64,
}

struct Pending {
    index: LogIndex,
    proposed_at: Duration,
    writes: WriteSet,
    deferred: Vec<Deferred>,
}

struct UnderWay {
    index: LogIndex,
    bytes: u64,
    /// Answers that write nothing and looked at this entry when it was committed already.
    deferred: Vec<Deferred>,
}

impl Proposals {
    /// An entry of so many bytes was proposed.
    pub(super) fn push(&mut self, index: LogIndex, bytes: u64, writes: WriteSet, now: Duration) {
        self.under_way.push_back(UnderWay { index, bytes, deferred: Vec::new() });
        self.bytes += bytes;
        self.pending.push_back(Pending { index, proposed_at: now, writes, deferred: Vec::new() });
    }

    /// How many commands the recent entries after this index have.
    pub(super) fn commands_after(
        &self,
        index: LogIndex,
        is_recent: impl Fn(Duration) -> bool,
    ) -> usize {
        let recent = self
            .pending
            .iter()
            .rev()
            .take_while(|it| it.index > index && is_recent(it.proposed_at));
        recent.map(|pending| pending.deferred.len()).sum()
    }

    /// Has answers wait for the newest proposal. With nothing under way it gives them back.
    #[must_use]
    pub(super) fn hold(&mut self, deferred: Vec<Deferred>) -> Vec<Deferred> {
        let newest = match (self.pending.back_mut(), self.under_way.back_mut()) {
            (Some(pending), _) => &mut pending.deferred,
            (None, Some(committed)) => &mut committed.deferred,
            (None, None) => return deferred,
        };
        newest.extend(deferred);
        Vec::new()
    }

    fn committed(&mut self, index: LogIndex) -> Option<Pending> {
        self.pending.pop_front_if(|pending| pending.index <= index)
    }

    /// Everything up to `index` is applied. Returns answers that waited for it.
    pub(super) fn applied(&mut self, index: LogIndex) -> Vec<Deferred> {
        let mut settled = Vec::new();
        while let Some(entry) = self.under_way.pop_front_if(|entry| entry.index <= index) {
            self.bytes -= entry.bytes;
            settled.extend(entry.deferred);
        }
        settled
    }

    /// Whether nothing is under way.
    pub(super) fn are_applied(&self) -> bool {
        self.under_way.is_empty()
    }

    /// Bytes of the entries under way.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The next leader may still commit what was not committed.
    fn end(self) {
        let pending = self.pending.into_iter().flat_map(|pending| pending.deferred);
        let under_way = self.under_way.into_iter().flat_map(|entry| entry.deferred);
        pending.chain(under_way).for_each(|deferred| deferred.settle(Fate::Unknown));
    }
}
