//! Hibernation: a group in which nothing happens sends nothing.
//!
//! ```text
//!  leader, idle for a while ── heartbeats: "the log ends here; sleep if you have all of it" ──► followers
//!        ▲                                                                                      fall asleep
//!        └───────────────────────────── "I sleep" ─────────────────────────────────────────────────┘
//!  all have answered so ──► the leader sleeps
//! ```
//!
//! Sleep means no ticks: no heartbeats, no elections, and soon no lease. Any other message of the group
//! wakes its replica, and so does the silence or the new start of a node that has another member:
//! nodes greet each other whatever groups do ([`Neighbours`](crate::core::Neighbours)). After a while the leader
//! asks again, and a follower that is not asked for a long time wakes up: this repairs whatever else may have gone wrong.
//!
//! IMPORTANT: nothing that must be true rests on sleep. Leases and promises end by the clock, votes and
//! entries are the same for all; a replica that sleeps while the others do not is only slow.

use std::collections::BTreeSet;

use raft::StateRole;
use stator_model::{NodeId, PartitionId};

use super::{Group, Leadership};
use crate::proof::ELECTION_TICKS;

/// The leader asks a sleeping group again after so many times the ticks that it had to be idle.
const SLEEP: u32 = 6;
/// A follower wakes by itself after so many of those.
const OVERSLEEP: u32 = 3;

/// How a replica is on its way to sleep.
#[derive(Default)]
pub(super) struct Sleep {
    /// After how many ticks in which nothing happens it sleeps.
    idle_ticks: u32,
    is_asleep: bool,
    /// Ticks since something happened; asleep, since it fell asleep.
    ticks: u32,
    /// The first round since then that asked members to sleep.
    asked_in: Option<u64>,
    /// Those that answered that round, or a later one, that they sleep.
    sleepers: BTreeSet<u64>,
}

impl Sleep {
    /// Of a replica that sleeps after so many ticks in which nothing happens.
    pub(super) fn after(idle_ticks: u32) -> Self {
        Self { idle_ticks, ..Self::default() }
    }

    /// Whether nothing has happened for long enough.
    fn is_due(&self) -> bool {
        self.ticks >= self.idle_ticks
    }
}

impl Group {
    /// Something happens: the replica does not sleep.
    pub(super) fn wake(&mut self) {
        let awake = Sleep::after(self.sleep.idle_ticks);
        if std::mem::replace(&mut self.sleep, awake).is_asleep {
            self.handle.set_asleep(false);
        }
    }

    /// A node is silent or was started again: wakes the replica if another member is there.
    pub(crate) fn contact_lost(&mut self, node: NodeId) {
        if self.nodes.member_on(node).is_none() {
            return;
        }
        self.wake();
        let leads = self.leader() == Some(node);
        let raft = &mut self.raft.raft;
        if leads && raft.state == StateRole::Follower {
            // As if the time had been ticked through in which no heartbeat came. What was promised stands.
            raft.election_elapsed = raft.election_elapsed.max(ELECTION_TICKS);
        }
    }

    /// A node that was silent is back: wakes the replica if another member is there, which may sleep and lack entries.
    pub(crate) fn contact_regained(&mut self, node: NodeId) {
        if self.nodes.member_on(node).is_some() {
            self.wake();
        }
    }

    /// A tick of a sleeper. Returns whether it sleeps on.
    pub(super) fn sleeps_on(&mut self) -> bool {
        self.sleep.ticks = self.sleep.ticks.saturating_add(1);
        if !self.sleep.is_asleep {
            return false;
        }
        let leads = self.raft.raft.state == StateRole::Leader;
        let idle_ticks = self.sleep.idle_ticks;
        let most = idle_ticks.saturating_mul(if leads { SLEEP } else { SLEEP * OVERSLEEP });
        if self.sleep.ticks < most {
            return true;
        }
        self.wake();
        if leads {
            // Nothing has happened: the next heartbeats ask.
            self.sleep.ticks = idle_ticks;
        }
        false
    }

    /// What heartbeats carry about sleep: where the log ends, if members that have all of it may sleep; else 0.
    pub(super) fn rest(&self) -> u64 {
        if self.may_rest() { self.raft.raft.raft_log.last_index() } else { 0 }
    }

    /// Heartbeats that ask members to sleep leave in this round.
    pub(super) fn ask_to_rest(&mut self, round: u64) {
        self.sleep.asked_in.get_or_insert(round);
    }

    /// Whether this replica leads and all that it knows of is done. The catalog's group never rests: its leader
    /// looks after the others.
    fn may_rest(&self) -> bool {
        self.sleep.is_due()
            && self.partition != PartitionId::CATALOG
            && self.may_evaluate()
            && !self.is_unaligned()
            && !self.is_unreported
            && !self.is_sending()
            && self.has_all(self.raft.raft.raft_log.last_index())
    }

    /// Whether the log ends here, and all of it is synced, committed and applied.
    fn has_all(&self, end: u64) -> bool {
        let log = &self.raft.raft.raft_log;
        let are_applied = |it: &Leadership| it.proposals.are_applied();
        let is_done = self.log.is_synced() && self.leadership.as_ref().is_none_or(are_applied);
        is_done && [log.last_index(), log.committed, log.applied] == [end; 3]
    }

    /// The leader's heartbeat carried this about sleep.
    pub(super) fn follow_to_rest(&mut self, end: u64) {
        self.wake();
        let is_whole = !self.restoration.is_under_way() && !self.handle.wants_rebuild();
        if end != 0 && is_whole && self.has_all(end) {
            self.fall_asleep();
        }
    }

    /// Whether it sleeps.
    pub(super) fn is_asleep(&self) -> bool {
        self.sleep.is_asleep
    }

    /// A member sleeps, as it answers to a round.
    pub(super) fn member_sleeps(&mut self, member: u64, round: u64) {
        if self.sleep.asked_in.is_some_and(|asked| round >= asked) {
            self.sleep.sleepers.insert(member);
        }
    }

    /// Lets the leader sleep if all members do that are not silent, and they are a quorum. The others wake the group
    /// when they are back.
    pub(super) fn rest_with_others(&mut self, is_silent: impl Fn(NodeId) -> bool) {
        let Sleep { asked_in: Some(_), sleepers, .. } = &self.sleep else { return };
        let (own, progress) = (self.replica.get(), self.raft.raft.prs());
        let is_gone = |id: &u64| self.nodes.of(*id).is_some_and(&is_silent);
        let sleeps = |id: &u64| *id == own || sleepers.contains(id);
        let are_quorum = || {
            let asleep = progress.iter().map(|(id, _)| *id).filter(&sleeps);
            progress.has_quorum(&asleep.collect())
        };
        if progress.iter().all(|(id, _)| sleeps(id) || is_gone(id))
            && are_quorum()
            && self.may_rest()
        {
            self.fall_asleep();
        }
    }

    fn fall_asleep(&mut self) {
        self.sleep = Sleep { is_asleep: true, ..Sleep::after(self.sleep.idle_ticks) };
        self.handle.set_asleep(true);
    }
}
