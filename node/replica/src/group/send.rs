//! What a group sends its peers, and what it keeps for them.

use std::sync::Arc;
use std::time::Duration;

use raft::prelude::Message;
use raft::{ProgressState, StateRole};
use stator_model::{NodeId, PartitionId, ReplicaId, planted};

use super::wire::{self, Beat, Outgoing, Own};
use super::{Group, Leadership};
use crate::message::{Body, PeerBatches, RaftMessage, TimeoutNow};
use crate::snapshot::{Address, SnapshotCause, SnapshotOrder};

impl Group {
    /// Hands leadership over to the replica on that node, if this one leads.
    pub(crate) fn transfer(&mut self, to: NodeId, now: Duration) {
        let Some(successor) = self.nodes.member_on(to) else { return };
        if let Some(leadership) = self.serving_mut() {
            leadership.transfer(successor, now);
            self.wake();
        }
    }

    /// Whether another is to lead.
    pub(crate) fn is_handing_over(&self) -> bool {
        self.leadership.as_ref().is_some_and(|leadership| leadership.is_to_transfer())
            || self.raft.raft.lead_transferee.is_some()
    }

    /// Whether this replica has led for this long, so that another may, and that one has the log.
    /// The caller has to know that its node is there: raft forgets that once a second,
    /// which may always be just before this is asked.
    pub(crate) fn may_give_way(&self, to: ReplicaId, tenure: Duration, now: Duration) -> bool {
        let Some(leadership) = self.serving() else { return false };
        // Under steady writes, a follower that no commit waits for is always a little behind.
        let keeps_up = self
            .raft
            .raft
            .prs()
            .get(to.get())
            .is_some_and(|it| it.matched >= leadership.applied_a_tick_ago());
        let is_able =
            (keeps_up || self.has_applied_entries(to)) && !self.is_known_to_await_rebuild(to);
        leadership.has_served_for(tenure, now) && !self.is_handing_over() && is_able
    }

    /// How long the fastest quorum takes to answer an append, by the round trips to the nodes. `None` if more than commits waits for
    /// the followers: clients do for those of the catalog, and so does a change of members or of the leader, or a repair.
    pub(crate) fn quorum_time(
        &self,
        round_trip: impl Fn(NodeId) -> Option<Duration>,
    ) -> Option<Duration> {
        let is_changing = self.is_unaligned() || self.awaits_rebuild() || self.is_rebuilding();
        if self.partition == PartitionId::CATALOG || !self.may_evaluate() || is_changing {
            return None;
        }
        let members = self.raft.raft.prs();
        let voters = || members.iter().filter(|(id, _)| members.conf().voters().contains(**id));
        let followers = voters()
            .filter(|(id, it)| **id != self.replica.get() && it.state == ProgressState::Replicate);
        let mut times: Vec<_> =
            followers.filter_map(|(id, _)| round_trip(self.nodes.of(*id)?)).collect();
        times.sort_unstable();
        times.get((voters().count() / 2).checked_sub(1)?).copied()
    }

    /// The nodes of the other voters that lack entries which were committed long ago, if this replica leads.
    pub(crate) fn lagging_voters(&self) -> Vec<NodeId> {
        let Some(leadership) = self.serving() else { return Vec::new() };
        let members = self.raft.raft.prs();
        let behind = members.iter().filter(|(_, it)| {
            it.matched < leadership.long_committed()
                || (planted!(LagsByLastAnswer) && !it.recent_active)
        });
        let is_other_voter =
            |id: &u64| *id != self.replica.get() && members.conf().voters().contains(*id);
        behind
            .map(|(id, _)| *id)
            .filter(is_other_voter)
            .filter_map(|id| self.nodes.of(id))
            .collect()
    }

    /// Whether a member is there and has so much of the log that it may be counted on.
    pub(super) fn has_log(&self, member: ReplicaId) -> bool {
        let is_there = self.raft.raft.prs().get(member.get()).is_some_and(|it| it.recent_active);
        is_there && self.has_applied_entries(member)
    }

    /// Whether a member has all entries that are applied here.
    pub(super) fn has_applied_entries(&self, member: ReplicaId) -> bool {
        let raft = &self.raft.raft;
        raft.prs().get(member.get()).is_some_and(|it| it.matched >= raft.raft_log.applied)
    }

    /// Sends these; a heartbeat is part of `round`, which begins with the first.
    pub(super) fn send(
        &mut self,
        messages: Vec<Message>,
        round: &mut Option<u64>,
        now: Duration,
        batches: &mut PeerBatches,
        snapshots: &mut Vec<SnapshotOrder>,
    ) {
        // IMPORTANT: without a lease others may have committed more.
        let is_sure = self.is_leading() && (now < self.lease() || planted!(EchoWithoutLease));
        let (committed, rest) = (self.committed(), self.rest());
        let own = Own {
            stamp: self.freshness.stamp(now),
            sleeps: self.is_asleep(),
            is_damaged: self.handle.is_damaged(),
            wants_move: self.handle.wants_move(),
        };
        for mut message in messages {
            let Some(node) = self.nodes.of(message.to) else { continue };
            let (to, last_round) = (message.to, &mut self.last_round);
            let (leadership, progress) = (&mut self.leadership, self.raft.raft.prs());
            let beat = || Beat {
                round: *round.get_or_insert_with(|| next_round(leadership, last_round, now)),
                everywhere: progress.iter().map(|(_, member)| member.matched).min().unwrap_or(0),
                echo: leadership
                    .as_ref()
                    .filter(|_| is_sure)
                    .and_then(|it| it.stamps.echo(to, committed)),
                rest,
            };
            match wire::outgoing(self.partition, &mut message, own, beat) {
                Outgoing::Heartbeat(heartbeat) => batches.heartbeat(node, heartbeat),
                Outgoing::HeartbeatAnswer(answer) => batches.heartbeat_answer(node, answer),
                Outgoing::Raft(RaftMessage { body: Some(Body::Append(_)), .. })
                    if self.withholds_entries(to) => {}
                Outgoing::Raft(message) => {
                    if let Some(Body::TimeoutNow(TimeoutNow {})) = message.body
                        && !planted!(LeaseKeptAfterTransfer)
                    {
                        // IMPORTANT: before it leaves.
                        if let Some(leadership) = &mut self.leadership {
                            leadership.proofs.hand_over();
                        }
                        self.handle.set_lease(Duration::ZERO);
                    }
                    batches.raft(node, message);
                }
                Outgoing::Snapshot => {
                    self.sent_snapshots.begin(message.to);
                    let (to, from) = (ReplicaId::new(message.to), self.replica);
                    let address = Address { to, from, term: message.term };
                    let (handle, cause) = (Arc::clone(&self.handle), SnapshotCause::CatchUp);
                    let patch = handle.patch();
                    snapshots.push(SnapshotOrder { node, address, handle, cause, patch });
                }
                Outgoing::Nothing => {}
            }
        }
        if let Some(round) = round.filter(|_| rest != 0) {
            self.ask_to_rest(round);
        }
    }

    /// All of a snapshot was sent, or sending it has failed.
    pub(crate) fn snapshot_sent(&mut self, to: ReplicaId, whole: bool, now: Duration) {
        self.sent_snapshots.sent(to.get(), whole, now, &mut self.raft);
    }

    /// Whether a snapshot is on its way to a follower.
    pub(crate) fn is_sending(&self) -> bool {
        !self.sent_snapshots.is_empty()
    }

    /// Lets entries go that are applied and that no member will ask for.
    pub(super) fn release_kept(&mut self) {
        let raft = &self.raft.raft;
        let until = if self.membership.is_only_member() {
            u64::MAX
        } else if raft.state == StateRole::Leader {
            raft.prs().iter().map(|(_, member)| member.matched).min().unwrap_or(0)
        } else {
            self.everywhere
        };
        self.raft.mut_store().release(until);
    }

    /// Bytes of entries that are kept for slow followers only.
    pub(crate) fn kept_bytes(&self) -> u64 {
        self.raft.store().kept_bytes()
    }

    /// Lets the oldest of them go until the others weigh no more than this.
    pub(crate) fn bound_kept(&mut self, bytes: u64) {
        self.raft.mut_store().bound_kept(bytes);
    }
}

/// The round of heartbeats that leave now.
fn next_round(leadership: &mut Option<Leadership>, last_round: &mut u64, now: Duration) -> u64 {
    match leadership {
        Some(leadership) => leadership.proofs.round(now),
        None => {
            // Raft had these ready when it lost leadership: they prove nothing.
            *last_round += 1;
            *last_round
        }
    }
}
