//! What a replica has promised to leaders, and when it stands for election.

use std::time::Duration;

use raft::{INVALID_ID, RawNode, StateRole};
use stator_model::{NodeId, PartitionId, planted};

use super::{Error, Group};
use crate::proof::{ELECTION_TICKS, ELECTION_TIMEOUT};
use crate::tail::Tail;

/// See the module.
pub(super) struct Election {
    /// Until then the replica does not vote and does not stand for election.
    promised_until: Duration,
    /// When it stands for election follows from this.
    seed: u64,
    /// How often it stood for election.
    candidacies: u64,
    /// It is the one that is to lead the new group at first.
    stands_first: bool,
}

impl Election {
    pub(super) fn new(promised_until: Duration, seed: u64, stands_first: bool) -> Self {
        Self { promised_until, seed, candidacies: 0, stands_first }
    }

    /// Whether a promise stands at this time.
    pub(super) fn is_promised(&self, at: Duration) -> bool {
        at < self.promised_until && !planted!(PromiseIgnored)
    }

    /// A leader's message arrived `at`: that is a promise.
    pub(super) fn promise(&mut self, at: Duration) {
        self.promised_until = self.promised_until.max(at + ELECTION_TIMEOUT);
    }

    /// The group is not new any more: this replica stands for election like any other.
    pub(super) fn forget_first(&mut self) {
        self.stands_first = false;
    }

    /// Draws how long the replica waits for a leader before it stands for election. Raft draws this itself, from a
    /// source that a seed does not own; it is drawn again here, for each term and candidacy. Each member has a part
    /// of the range for itself: two that stand at one moment would take each other's votes.
    fn draw_timeout(&self, partition: PartitionId, raft: &mut RawNode<Tail>) {
        let raft = &mut raft.raft;
        let parts = [partition.get(), raft.id, raft.term, self.candidacies];
        let drawn = parts.into_iter().fold(self.seed, |seed, part| mix(seed ^ part));
        let drawn = usize::try_from(drawn >> 32).unwrap_or(0);
        let turn = usize::try_from(partition.get().wrapping_add(raft.term)).unwrap_or(0);
        let (members, own) = (raft.prs().iter(), raft.id);
        let count = members.len().max(1);
        let before = members.filter(|(id, _)| **id < own).count();
        let extra = delay(drawn, before.wrapping_add(turn) % count, count);
        raft.set_randomized_election_timeout(ELECTION_TICKS + extra);
    }
}

impl Group {
    /// Stands for election at once, if it is the only voter or the one that is to lead a new group.
    ///
    /// # Errors
    /// If raft refuses.
    pub(crate) fn begin(&mut self) -> Result<(), Error> {
        if self.membership.is_sole_voter() || self.election.stands_first {
            let partition = self.partition;
            self.raft.campaign().map_err(|source| Error::Raft { partition, source })?;
            self.draw_timeout();
        }
        Ok(())
    }

    /// Whether this replica was to lead a new group at first, and no other has led it.
    pub(crate) fn is_first_leader(&self) -> bool {
        // A group begins behind an entry that has a term already.
        let first_term = self.log.installed().term.get() + 1;
        self.election.stands_first && self.raft.raft.term == first_term
    }

    /// A tick; `is_silent` says which nodes send nothing. Returns whether raft may have something to send.
    pub(crate) fn tick(&mut self, now: Duration, is_silent: impl Fn(NodeId) -> bool) -> bool {
        if let Some(leadership) = &mut self.leadership {
            let log = &self.raft.raft.raft_log;
            leadership.tick(log.applied, log.committed);
        }
        self.rest_with_others(is_silent);
        if self.sleeps_on() || self.must_not_stand(now) {
            return false;
        }
        let has_messages = self.tick_raft();
        let gives_up_snapshots = self.sent_snapshots.give_up_late(now, &mut self.raft);
        let gives_up_transfer =
            self.leadership.as_mut().is_some_and(|it| it.gives_up_transfer(now));
        let renews = self.plan_renewal(now);
        has_messages || gives_up_snapshots || gives_up_transfer || renews
    }

    /// Whether raft would stand for election with this tick, and must not.
    fn must_not_stand(&self, now: Duration) -> bool {
        let raft = &self.raft.raft;
        let is_due = raft.election_elapsed + 1 >= raft.randomized_election_timeout();
        // Raft cannot look at the log in between: it begins behind a snapshot that is not in it yet.
        let may_stand = now >= self.election.promised_until && !self.restoration.is_under_way();
        raft.state != StateRole::Leader && is_due && !may_stand
    }

    fn tick_raft(&mut self) -> bool {
        let raft = &self.raft.raft;
        let is_leader = raft.state == StateRole::Leader;
        let is_blank = raft.raft_log.last_index() == self.log.installed().index.get();
        let is_unled = raft.leader_id == INVALID_ID && is_blank;
        // A candidate has found the others. To begin again would drop the votes that they are syncing.
        let is_candidate = raft.state == StateRole::Candidate;
        let has_messages = if self.election.stands_first && is_unled && !is_candidate {
            // The others may not have had their replicas when this one first asked for votes.
            self.raft.campaign().is_ok()
        } else {
            self.raft.tick()
        };
        self.election.candidacies += u64::from(has_messages && !is_leader);
        self.draw_timeout();
        has_messages
    }

    pub(super) fn draw_timeout(&mut self) {
        if !self.is_alone() {
            self.election.draw_timeout(self.partition, &mut self.raft);
        }
    }
}

/// How many ticks later than another a member stands for election that is the `turn`th of `count`: there is a tick
/// between any two, if there are not too many.
fn delay(drawn: usize, turn: usize, count: usize) -> usize {
    let part = ELECTION_TICKS / count;
    turn * ELECTION_TICKS / count + drawn % part.saturating_sub(1).max(1)
}

/// SplitMix64 (Steele, Lea, Flood: "Fast Splittable Pseudorandom Number Generators", 2014).
fn mix(seed: u64) -> u64 {
    let mixed = seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
