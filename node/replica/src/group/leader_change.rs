//! Changes of leaders, for counters and the log. Only the replica that begins or ceases to lead knows the cause, so only it reports.

use raft::{INVALID_ID, StateRole};
use stator_model::{NodeId, PartitionId, Term};

use super::Group;

/// The replica on this node has begun to lead, or has stepped down without a successor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderChange {
    /// The group.
    pub partition: PartitionId,
    /// The term that it leads, or has led.
    pub term: Term,
    /// The node of the last leader that this replica knew.
    pub before: Option<NodeId>,
    /// Why.
    pub cause: LeaderCause,
}

/// Why a leader has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderCause {
    /// The replica is new, or its node has started, and it has known no leader.
    Start,
    /// The last leader has asked it to take over.
    Handover,
    /// The last leader was silent for an election timeout.
    Timeout,
    /// It has stepped down, for no quorum answered.
    QuorumLost,
}

impl LeaderCause {
    /// All of them.
    pub const ALL: [Self; 4] = [Self::Start, Self::Handover, Self::Timeout, Self::QuorumLost];

    /// Its name in metrics and in the log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Handover => "handover",
            Self::Timeout => "timeout",
            Self::QuorumLost => "quorum-lost",
        }
    }
}

/// What a replica remembers to name the cause.
#[derive(Default)]
pub(super) struct KnownLeader {
    /// The term of the last leader that it knew; 0 if there was none.
    term: u64,
    node: Option<NodeId>,
    is_here: bool,
    /// The term for which it was last asked to stand.
    pub(super) handover_term: u64,
}

impl Group {
    /// Raft has another role or leader. Returns the change, if this replica is the one to report it.
    pub(super) fn note_leader(&mut self) -> Option<LeaderChange> {
        let (raft, node) = (&self.raft.raft, self.leader());
        let known = &mut self.known_leader;
        let (leads, before) = (raft.state == StateRole::Leader, known.node);
        let cause = match (leads, known.term == raft.term) {
            (true, false) if known.handover_term == raft.term => Some(LeaderCause::Handover),
            (true, false) if known.term == 0 => Some(LeaderCause::Start),
            (true, false) => Some(LeaderCause::Timeout),
            (false, true) if known.is_here && raft.promotable() => Some(LeaderCause::QuorumLost),
            (true | false, _) => None,
        };
        known.is_here = leads;
        if raft.leader_id != INVALID_ID {
            (known.term, known.node) = (raft.term, node);
        }
        let cause = cause.filter(|_| !self.membership.is_only_member())?;
        Some(LeaderChange { partition: self.partition, term: Term::new(raft.term), before, cause })
    }
}
