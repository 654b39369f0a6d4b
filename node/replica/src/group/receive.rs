//! What a group receives of its peers.

use std::time::Duration;

use raft::StateRole;
use raft::prelude::Message;
use stator_model::{NodeId, PartitionId, ReplicaId};

use super::Group;
use super::check::{Fault, Standing, check_term};
use super::wire;
use crate::message::{Body, Heartbeat, HeartbeatAnswer, RaftMessage};
use crate::proof::Waiter;

/// What a peer sends one group.
pub(crate) enum Incoming {
    /// That it leads.
    Heartbeat(Heartbeat),
    /// That it follows.
    HeartbeatAnswer(HeartbeatAnswer),
    /// Anything else.
    Raft(RaftMessage),
}

impl Incoming {
    /// Whether it has entries for the log.
    pub(crate) fn brings_entries(&self) -> bool {
        let Self::Raft(RaftMessage { body: Some(Body::Append(append)), .. }) = self else {
            return false;
        };
        !append.entries.is_empty()
    }

    /// Whether the sender stands for election.
    pub(crate) fn asks_for_vote(&self) -> bool {
        matches!(self, Self::Raft(RaftMessage { body: Some(Body::Vote(_)), .. }))
    }

    /// The receiver, the sender and the term.
    fn address(&self) -> (u64, u64, u64) {
        match self {
            Self::Heartbeat(Heartbeat { to, from, term, .. })
            | Self::HeartbeatAnswer(HeartbeatAnswer { to, from, term, .. })
            | Self::Raft(RaftMessage { to, from, term, .. }) => (*to, *from, *term),
        }
    }

    /// Whether it asks for a vote, or whether one would be given, against whatever was promised.
    fn breaks_promises(&self) -> bool {
        match self {
            Self::Raft(RaftMessage { body: Some(Body::Vote(vote)), .. }) => !vote.is_transfer,
            Self::Raft(_) | Self::Heartbeat(_) | Self::HeartbeatAnswer(_) => false,
        }
    }

    /// Whether it asks to stand for election at once.
    fn hands_over(&self) -> bool {
        matches!(self, Self::Raft(RaftMessage { body: Some(Body::TimeoutNow(_)), .. }))
    }

    /// Whether only a leader sends it.
    fn is_of_leader(&self) -> bool {
        match self {
            Self::Heartbeat(_) => true,
            Self::Raft(RaftMessage { body, .. }) => matches!(body, Some(Body::Append(_))),
            Self::HeartbeatAnswer(_) => false,
        }
    }
}

impl Group {
    /// Takes in what a peer sends; `at` is when it arrived. Returns the waiters for what it proves.
    ///
    /// # Errors
    /// If no honest peer sends it.
    pub(crate) fn receive(
        &mut self,
        node: NodeId,
        at: Duration,
        message: Incoming,
    ) -> Result<Vec<Waiter>, Fault> {
        let (to, from, term) = message.address();
        // Meant for a replica that was here before.
        if to != self.replica.get() {
            return Ok(Vec::new());
        }
        check_term(term)?;
        if from == self.replica.get() {
            return Err(Fault::NotAMember { replica: self.replica });
        }
        if !self.nodes.admit((node, from), self.partition == PartitionId::CATALOG)? {
            return Ok(Vec::new());
        }
        if self.refuses_what_it_has(from, &message) {
            return Ok(Vec::new());
        }
        if message.breaks_promises() && self.election.is_promised(at) {
            return Ok(Vec::new());
        }
        if message.hands_over() && self.restoration.is_under_way() {
            return Ok(Vec::new());
        }
        let (is_of_leader, everywhere) = (message.is_of_leader(), everywhere(&message));
        let (mut echo, mut rest, mut answer) = (None, 0, None);
        match &message {
            Incoming::Heartbeat(heartbeat) => (echo, rest) = (heartbeat.echo, heartbeat.rest),
            Incoming::HeartbeatAnswer(received) => answer = Some(*received),
            Incoming::Raft(_) => self.wake(),
        }
        let hands_over = message.hands_over();
        let message = self.checked(from, message)?;
        if hands_over && term >= self.raft.raft.term {
            self.known_leader.handover_term = term + 1;
        }
        // Raft ignores what it does not want: there is nothing to do about that here.
        let _ = self.raft.step(message);
        self.draw_timeout();
        let raft = &self.raft.raft;
        if is_of_leader && raft.term == term && raft.leader_id == from {
            self.election.promise(at);
            self.everywhere = self.everywhere.max(everywhere);
            self.follow_to_rest(rest);
            if let Some(echo) = echo {
                self.freshness.echoed(echo, at);
                self.show_freshness();
            }
        }
        self.release_kept();
        Ok(answer.map_or_else(Vec::new, |answer| self.answered(answer)))
    }

    /// Whether a member refuses entries that it has confirmed since: the refusal is late. Raft would act
    /// on it, and look for older entries that are not in the log any more.
    fn refuses_what_it_has(&self, from: u64, message: &Incoming) -> bool {
        let Incoming::Raft(RaftMessage { term, body, .. }) = message else { return false };
        let Some(Body::AppendAnswer(answer)) = body else { return false };
        let raft = &self.raft.raft;
        let has = raft.prs().get(from).map_or(0, |member| member.matched);
        let is_current = raft.state == StateRole::Leader && raft.term == *term;
        let is_late = answer.refused.is_some() && answer.index <= has;
        is_current && is_late
    }

    /// The message for raft, if that may see it.
    fn checked(&self, from: u64, message: Incoming) -> Result<Message, Fault> {
        let standing = self.standing();
        match message {
            Incoming::Heartbeat(heartbeat) => {
                standing.check_heartbeat(&heartbeat)?;
                Ok(wire::heartbeat(&heartbeat))
            }
            Incoming::HeartbeatAnswer(answer) => Ok(wire::heartbeat_answer(&answer)),
            Incoming::Raft(RaftMessage { term, body, .. }) => {
                let body = body.ok_or(Fault::Kind)?;
                standing.check(term, &body)?;
                Ok(wire::incoming(ReplicaId::new(from), term, body))
            }
        }
    }

    /// A member has answered a heartbeat. Returns the waiters for what that proves.
    fn answered(&mut self, answer: HeartbeatAnswer) -> Vec<Waiter> {
        let HeartbeatAnswer { from, term, round, stamp, sleeps, .. } = answer;
        let leadership = self.leadership.as_mut().filter(|it| it.is_current(&self.raft));
        let Some(leadership) = leadership.filter(|it| it.is_of(term)) else { return Vec::new() };
        leadership.stamps.answered(from, stamp);
        leadership.repairs.answered(&answer);
        let (own, members) = (self.replica.get(), self.raft.raft.prs());
        let is_quorum = |others: &mut dyn Iterator<Item = u64>| {
            members.has_quorum(&others.chain(std::iter::once(own)).collect())
        };
        let due = leadership.proofs.answered(from, round, is_quorum);
        if leadership.is_serving() {
            self.handle.set_lease(self.lease());
        }
        if sleeps {
            self.member_sleeps(from, round);
        }
        due
    }

    /// Shows readers up to when this replica is complete, if that has changed.
    pub(super) fn show_freshness(&mut self) {
        if let Some(until) = self.freshness.applied(self.handle.applied()) {
            self.handle.set_complete(until);
        }
    }

    pub(super) fn standing(&self) -> Standing {
        let log = &self.raft.raft.raft_log;
        Standing {
            term: self.raft.raft.term,
            committed: log.commit_info(),
            last: log.last_index(),
            leads: self.raft.raft.state == StateRole::Leader,
            longest_entry: self.longest_entry,
        }
    }
}

fn everywhere(message: &Incoming) -> u64 {
    match message {
        Incoming::Heartbeat(heartbeat) => heartbeat.everywhere,
        Incoming::HeartbeatAnswer(_) | Incoming::Raft(_) => 0,
    }
}
