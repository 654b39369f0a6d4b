//! How a group begins: from what the log and the store still have of its replica, or from nothing.

use std::sync::Arc;
use std::time::Duration;

use raft::RawNode;
use raft::prelude::{Entry, EntryType, HardState};
use stator_log::LogEntry;
use stator_model::{LogIndex, PartitionId, ReplicaId, Term, planted};
use stator_store::state;

use super::leader_change::KnownLeader;
use super::{
    Election, Error, Group, GroupLog, Installed, MAX_UNDER_WAY_BYTES, MemberNodes, Membership,
    Restoration, SentSnapshots, Sleep, membership,
};
use crate::entry;
use crate::fresh::Freshness;
use crate::handle::ReplicaHandle;
use crate::proof::{ELECTION_TICKS, ELECTION_TIMEOUT, HEARTBEAT_TICKS};
use crate::tail::Tail;

/// Committed entries that one Ready may carry, in bytes.
const MAX_COMMITTED_BYTES: u64 = 1 << 20;
/// Entries that one message may carry, in bytes.
const MAX_MESSAGE_BYTES: u64 = 1 << 20;
/// Messages with entries that may be on their way to one follower.
const MAX_IN_FLIGHT: usize = 64;

/// What a group is rebuilt from.
pub(crate) struct GroupStart {
    pub(crate) partition: PartitionId,
    pub(crate) replica: ReplicaId,
    pub(crate) installed: Installed,
    pub(crate) hard_state: stator_log::HardState,
    pub(crate) applied: (LogIndex, Term),
    pub(crate) durable: LogIndex,
    /// The end of its log, contiguous; it may begin before `applied`.
    pub(crate) entries: Vec<LogEntry>,
    pub(crate) past: Past,
    pub(crate) now: Duration,
    pub(crate) settings: GroupSettings,
}

/// What all groups of a node have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupSettings {
    /// Random: when replicas stand for election follows from it.
    pub(crate) seed: u64,
    /// After how many ticks in which nothing happens a group sleeps.
    pub(crate) idle_ticks: u32,
    /// Bytes of the longest entry that members take.
    pub(crate) longest_entry: usize,
}

/// What a replica may have promised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Past {
    /// Nothing: it begins here.
    New,
    /// Nothing: its partition was split off another one.
    SplitOff {
        /// Whether it is the first to stand for election.
        stands_first: bool,
    },
    /// Whatever a voter can have: the process was started again.
    Restarted,
}

impl Group {
    /// The replica that the log and its tablet describe; it follows until [`campaign`](Self::campaign).
    ///
    /// # Errors
    /// If an entry does not decode or raft refuses the state.
    pub(crate) fn new(
        start: GroupStart,
        members: &state::ConfState,
        handle: Arc<ReplicaHandle>,
    ) -> Result<Self, Error> {
        let partition = start.partition;
        let GroupSettings { seed, idle_ticks, longest_entry } = start.settings;
        let (applied, applied_term) = start.applied;
        let vote = start.hard_state.vote.filter(|_| !planted!(VoterForgets));
        let hard_state = HardState {
            term: start.hard_state.term.get().max(applied_term.get()),
            vote: vote.map_or(0, ReplicaId::get),
            commit: start.hard_state.commit.get().max(applied.get()),
            ..HardState::default()
        };
        let membership = Membership::of(members, start.replica);
        let mut entries = Vec::with_capacity(start.entries.len());
        for logged in &start.entries {
            let entry = entry::of_record(logged.index.get(), logged.term.get(), &logged.body);
            let unreadable = |source| Error::Entry { partition, index: logged.index, source };
            entries.push(entry.map_err(unreadable)?);
        }
        let applied = (applied.get(), applied_term.get());
        let installed = (start.installed.index.get(), start.installed.term.get());
        let base = base(&entries, installed, applied, membership.is_only_member());
        let is_change = |entry: &Entry| entry.get_entry_type() != EntryType::EntryNormal;
        // With them it may turn out that it is not the only voter any more.
        let changes = entries.iter().any(|entry| entry.index > applied.0 && is_change(entry));
        let mut tail = Tail::new(base, hard_state, membership::to_raft(members));
        tail.append(entries.into_iter().filter(|entry| entry.index > base.0));
        tail.applied(applied.0);
        let config = raft::Config {
            id: start.replica.get(),
            election_tick: ELECTION_TICKS,
            heartbeat_tick: HEARTBEAT_TICKS,
            applied: applied.0,
            pre_vote: true,
            check_quorum: !planted!(PromiseIgnored),
            max_size_per_msg: MAX_MESSAGE_BYTES,
            max_inflight_msgs: MAX_IN_FLIGHT,
            max_uncommitted_size: MAX_UNDER_WAY_BYTES * 2,
            max_committed_size_per_ready: MAX_COMMITTED_BYTES,
            // Followers get the commit index with the next entries, or with the next heartbeat: a message of its own
            // would double what a write costs them. That of the catalog they get at once, for clients ask any node
            // for the table that they just made.
            skip_bcast_commit: partition != PartitionId::CATALOG,
            ..raft::Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raft = RawNode::new(&config, tail, &logger)
            .map_err(|source| Error::Raft { partition, source })?;
        let promised_until = match start.past {
            Past::Restarted
                if (!membership.is_sole_voter() || changes) && !planted!(VoterForgets) =>
            {
                start.now + ELECTION_TIMEOUT
            }
            Past::Restarted | Past::SplitOff { .. } | Past::New => Duration::ZERO,
        };
        let stands_first = match start.past {
            // The catalog gave the first id to the one that is to lead, so that leaders are spread.
            Past::New => members.voters.iter().min() == Some(&start.replica),
            Past::SplitOff { stands_first } => stands_first,
            Past::Restarted => false,
        };
        let mut group = Self {
            partition,
            replica: start.replica,
            raft,
            handle,
            leadership: None,
            last_round: 0,
            log: GroupLog::new((partition, start.replica), start.installed, start.durable),
            restoration: Restoration::default(),
            sent_snapshots: SentSnapshots::default(),
            membership,
            nodes: MemberNodes::default(),
            known_leader: KnownLeader::default(),
            election: Election::new(promised_until, seed, stands_first),
            sleep: Sleep::after(idle_ticks),
            freshness: Freshness::new(seed),
            everywhere: 0,
            is_unreported: false,
            longest_entry,
        };
        group.draw_timeout();
        Ok(group)
    }
}

/// After which entry the tail begins: as early as the log goes where a follower may ask for it.
fn base(entries: &[Entry], installed: (u64, u64), applied: (u64, u64), alone: bool) -> (u64, u64) {
    let has_applied = entries.iter().any(|entry| (entry.index, entry.term) == applied);
    match entries.first() {
        Some(first) if !alone && first.index == installed.0 + 1 => installed,
        Some(first) if has_applied && !alone => (first.index, first.term),
        Some(_) | None => applied,
    }
}
