//! Damaged replicas: a leader hands over, and a follower is rebuilt in its place (ADR 34).
//!
//! ```text
//! follower answers heartbeats with "damaged" ──► the leader sends it no more entries ──► and applies those that it has sent
//!                                                                                                   │
//! follower takes the snapshot in place of its tablet and its log ◄──── one snapshot, which has all of them
//! ```
//!
//! The replica keeps its id, its term and its vote, so the members never change. Only the damage of a tablet is repaired: the log is
//! sound, and the replica counts for every majority except while its entries are withheld. That ends as soon as the others need it.
//!
//! If all replicas are damaged, the leader rebuilds one from a [patch](crate::patch), and then hands over to that.
//!
//! A sound replica moves to another keyspace of its store in the same way (ADR 51), but only among three healthy voters.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use raft::{Progress, ProgressState};
use stator_model::{NodeId, ReplicaId, planted};

use super::Group;
use crate::message::HeartbeatAnswer;
use crate::snapshot::{Address, SnapshotCause, SnapshotOrder};

/// What a leader knows of damage in its group.
#[derive(Default)]
pub(super) struct Repairs {
    /// The last answer of each member that has answered in this term.
    conditions: BTreeMap<u64, Condition>,
    rebuild: Option<Rebuild>,
    /// The member whose rebuild began last. A patch may fail for lack of what only that one can read.
    last_rebuilt: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Sound,
    WantsMove,
    Damaged,
}

/// A member that is being rebuilt.
#[derive(Clone, Copy)]
struct Rebuild {
    member: u64,
    /// The last entry that it may have; `None` once the snapshot is ordered.
    waits_for: Option<u64>,
}

impl Repairs {
    /// A member has answered a heartbeat.
    pub(super) fn answered(&mut self, answer: &HeartbeatAnswer) {
        let condition = match (answer.is_damaged, answer.wants_move) {
            (true, _) => Condition::Damaged,
            (false, true) => Condition::WantsMove,
            (false, false) => Condition::Sound,
        };
        self.conditions.insert(answer.from, condition);
        self.rebuild.take_if(|it| it.member == answer.from && condition == Condition::Sound);
    }

    fn members(&self, condition: Condition) -> impl Iterator<Item = u64> {
        self.conditions.iter().filter(move |it| *it.1 == condition).map(|(member, _)| *member)
    }

    fn is_healthy(&self, member: u64) -> bool {
        self.conditions.get(&member).is_some_and(|it| *it != Condition::Damaged)
    }
}

impl Group {
    fn repairs(&self) -> Option<&Repairs> {
        self.leadership.as_ref().map(|leadership| &leadership.repairs)
    }

    /// Whether this replica wants to be rebuilt, or leads one that does.
    pub(crate) fn awaits_rebuild(&self) -> bool {
        let has_any = |it: &Repairs| it.conditions.values().any(|it| *it != Condition::Sound);
        self.handle.wants_rebuild() || self.repairs().is_some_and(has_any)
    }

    /// Whether it rebuilds a member.
    pub(crate) fn is_rebuilding(&self) -> bool {
        self.repairs().is_some_and(|it| it.rebuild.is_some())
    }

    pub(super) fn is_known_to_await_rebuild(&self, member: ReplicaId) -> bool {
        let condition = self.repairs().and_then(|it| it.conditions.get(&member.get()));
        condition.is_some_and(|it| *it != Condition::Sound)
    }

    pub(super) fn withholds_entries(&self, member: u64) -> bool {
        let rebuild = self.repairs().and_then(|it| it.rebuild);
        rebuild.is_some_and(|it| it.member == member) && !planted!(RebuildLosesEntries)
    }

    /// Takes the next step about damage. `is_fit` says which nodes answer and have room. Returns the snapshot that is due.
    pub(crate) fn repair(
        &mut self,
        may_begin: bool,
        is_fit: impl Fn(NodeId) -> bool,
        now: Duration,
    ) -> Option<SnapshotOrder> {
        let (own, members) = (self.replica.get(), self.raft.raft.prs());
        let others = members.iter().map(|(id, _)| *id).filter(|id| *id != own);
        let mut fit: Vec<u64> =
            others.filter(|id| self.nodes.of(*id).is_some_and(&is_fit)).collect();
        fit.sort_unstable();
        if let Some(leadership) = &mut self.leadership {
            leadership.repairs.conditions.retain(|id, _| fit.contains(id));
        }
        let mut patch = None;
        if self.handle.is_damaged() {
            self.wake();
            self.give_way(&fit, now);
            patch = self.handle.patch();
            if patch.is_none() {
                self.set_rebuild(None);
                return None;
            }
        }
        if self.handle.wants_move() {
            self.wake();
        }
        let Some(rebuild) = self.next_rebuild(may_begin, &fit) else {
            self.set_rebuild(None);
            self.hand_over_to_move(&fit, now);
            return None;
        };
        self.wake();
        let index = patch.as_ref().map_or_else(|| self.taken_in(), |patch| patch.index());
        let is_due = rebuild.waits_for.is_some_and(|last| index.get() >= last);
        if patch.is_some() && rebuild.waits_for.is_some() && !is_due {
            self.handle.want_newer_patch();
        }
        let waits_for = rebuild.waits_for.filter(|_| !is_due);
        self.set_rebuild(Some(Rebuild { waits_for, ..rebuild }));
        let node = self.nodes.of(rebuild.member).filter(|_| is_due)?;
        self.sent_snapshots.begin(rebuild.member);
        let (to, term) = (ReplicaId::new(rebuild.member), self.raft.raft.term);
        let address = Address { to, from: self.replica, term };
        let (handle, cause) = (Arc::clone(&self.handle), SnapshotCause::Rebuild);
        Some(SnapshotOrder { node, address, handle, cause, patch })
    }

    fn set_rebuild(&mut self, rebuild: Option<Rebuild>) {
        if let Some(leadership) = &mut self.leadership {
            let repairs = &mut leadership.repairs;
            repairs.rebuild = rebuild;
            repairs.last_rebuilt = rebuild.map(|it| it.member).or(repairs.last_rebuilt);
        }
    }

    /// Has a healthy voter lead in place of this damaged replica. If there is none, this is the last copy.
    fn give_way(&mut self, fit: &[u64], now: Duration) {
        let Some(leadership) = self.serving() else { return };
        let (raft, repairs) = (&self.raft.raft, &leadership.repairs);
        let voters = || fit.iter().copied().filter(|id| raft.prs().conf().voters().contains(*id));
        let matched = |id: &u64| raft.prs().get(*id).map_or(0, |member| member.matched);
        // One that needs a snapshot would get it from here.
        let has_log = |id: &u64| matched(id) + 1 >= raft.raft_log.first_index();
        let healthy = voters().filter(|id| repairs.is_healthy(*id) && has_log(id));
        let successor = healthy.max_by_key(matched).and_then(|id| self.nodes.of(id));
        let all_have_answered = voters().all(|id| repairs.conditions.contains_key(&id));
        self.handle.set_last_copy(successor.is_none() && all_have_answered);
        if let Some(node) = successor.filter(|_| !self.is_handing_over()) {
            self.transfer(node, now);
        }
    }

    /// Only a follower can be rebuilt.
    fn hand_over_to_move(&mut self, fit: &[u64], now: Duration) {
        if !self.handle.wants_move() || !self.is_whole(fit) || self.is_handing_over() {
            return;
        }
        let voters = self.raft.raft.prs().conf().voters();
        let mut sound = self.repairs().into_iter().flat_map(|it| it.members(Condition::Sound));
        let successor = sound.find(|id| voters.contains(*id)).and_then(|id| self.nodes.of(id));
        drop(sound);
        if let Some(node) = successor {
            self.transfer(node, now);
        }
    }

    fn follows(&self, member: u64) -> bool {
        let raft = &self.raft.raft;
        // In an idle group a member that has everything may stay in any state.
        let keeps_up = |it: &Progress| {
            it.state == ProgressState::Replicate || it.matched == raft.raft_log.last_index()
        };
        raft.prs().get(member).is_some_and(keeps_up)
    }

    /// Whether this replica leads three voters or more, which are all healthy and keep up.
    fn is_whole(&self, fit: &[u64]) -> bool {
        let Some(leadership) = self.serving() else { return false };
        let raft = &self.raft.raft;
        let voters = raft.prs().conf().voters().ids();
        let others = || voters.iter().filter(|id| *id != raft.id);
        let is_well =
            |id| fit.contains(&id) && self.follows(id) && leadership.repairs.is_healthy(id);
        others().count() >= 2 && others().all(is_well)
    }

    /// The rebuild that goes on, or begins now.
    fn next_rebuild(&self, may_begin: bool, fit: &[u64]) -> Option<Rebuild> {
        let (repairs, raft) = (&self.serving()?.repairs, &self.raft.raft);
        let can_be_spared = |member: u64| {
            let others = fit.iter().copied().filter(|id| *id != member && self.follows(*id));
            fit.contains(&member) && raft.prs().has_quorum(&others.chain([raft.id]).collect())
        };
        if let Some(rebuild) = repairs.rebuild {
            let is_lost = rebuild.waits_for.is_none() && !self.sent_snapshots.has(rebuild.member);
            return (!is_lost && can_be_spared(rebuild.member)).then_some(rebuild);
        }
        let is_ready =
            |id: &u64| can_be_spared(*id) && self.has_applied_entries(ReplicaId::new(*id));
        let movers = repairs.members(Condition::WantsMove).filter(|_| self.is_whole(fit));
        let member = repairs
            .members(Condition::Damaged)
            .chain(movers)
            .filter(is_ready)
            .min_by_key(|id| Some(*id) == repairs.last_rebuilt)
            .filter(|_| may_begin)?;
        Some(Rebuild { member, waits_for: Some(raft.raft_log.last_index()) })
    }
}
