//! Sends entries in batches to the followers that a commit does not need (ADR 48).
//!
//! It only delays appends, and keeps their order. So it can do nothing to Raft that a network cannot.

use std::collections::BTreeMap;
use std::time::Duration;

use prost::Message as _;
use stator_model::{LogIndex, NodeId, PartitionId};

use super::replicas::LocalReplicas;
use crate::event::Now;
use crate::message::{Body, Envelope, PeerMessage, RaftMessage};

/// Appends may wait if their node got others less than this long ago. The first one after that takes them along.
const INTERVAL: Duration = Duration::from_millis(15);
/// They leave so long after those others if no append comes.
const LONGEST_WAIT: Duration = Duration::from_millis(25);
/// They leave if an entry is uncommitted for twice the time that a quorum takes as a rule, but not before this.
const LEAST_PATIENCE: Duration = Duration::from_millis(2);
/// So many wait at most: half of what raft sends a follower without an answer.
const MOST_APPENDS: usize = 32;
const MOST_BYTES: usize = 256 << 10;
/// The round trip to a node is an average of about so many.
const SAMPLES: u32 = 8;
/// An append that is not answered in this time counts as lost.
const LOST_AFTER: Duration = Duration::from_secs(1);

/// See the module.
#[derive(Default)]
pub(super) struct Deferral(BTreeMap<NodeId, Follower>);

/// A node that gets appends from this one.
#[derive(Default)]
struct Follower {
    /// From an append to its answer.
    round_trip: Option<Duration>,
    /// The append that is being timed, and when it left.
    timed: Option<(LastEntry, Duration)>,
    sent_at: Duration,
    waiting: Vec<RaftMessage>,
    bytes: usize,
    /// The entries of those that are not committed, each with when it should be.
    uncommitted: Vec<(LastEntry, Duration)>,
}

/// Of an append.
type LastEntry = (PartitionId, LogIndex);

fn last_entry(message: &RaftMessage) -> Option<LastEntry> {
    let Some(Body::Append(append)) = &message.body else { return None };
    let index = LogIndex::new(append.index + append.entries.len() as u64);
    (!append.entries.is_empty()).then(|| (PartitionId::new(message.group), index))
}

/// These are of groups that the other node leads, and overtake what waits.
const fn is_answer(message: &RaftMessage) -> bool {
    matches!(message.body, Some(Body::AppendAnswer(_)))
}

impl Deferral {
    /// Takes the appends that may wait out of what a flush sends, and adds those that have waited enough.
    pub(super) fn sift(&mut self, send: &mut Vec<Envelope>, replicas: &LocalReplicas, now: Now) {
        // For all first, so that no two nodes wait because of each other.
        let verdicts: Vec<_> =
            send.iter().map(|it| self.patience(it, replicas, now.running)).collect();
        for (Envelope { to, message }, patience) in send.iter_mut().zip(verdicts) {
            if message.heartbeats.is_empty() && message.raft.iter().all(is_answer) {
                continue;
            }
            let follower = self.0.entry(*to).or_default();
            match patience.filter(|_| follower.has_room_for(message)) {
                Some(patience) => follower.defer(message, now.running + patience),
                None => follower.send_with(message, now.running),
            }
        }
        let empty = PeerMessage { wall: now.wall.0, ..PeerMessage::default() };
        send.retain(|it| it.message != empty);
        for (node, follower) in &mut self.0 {
            follower.uncommitted.retain(|((partition, index), _)| {
                replicas.get(*partition).is_some_and(|it| it.group.committed() < *index)
            });
            if follower.due().is_some_and(|due| due <= now.running) {
                let mut message = empty.clone();
                follower.send_with(&mut message, now.running);
                send.push(Envelope { to: *node, message });
            }
        }
    }

    /// When to flush for the appends that wait.
    pub(super) fn until(&self) -> Option<Duration> {
        self.0.values().filter_map(Follower::due).min()
    }

    /// A message of Raft has arrived at this time.
    pub(super) fn received(&mut self, from: NodeId, message: &RaftMessage, at: Duration) {
        if let Some(Body::AppendAnswer(answer)) = &message.body
            && let Some(follower) = self.0.get_mut(&from)
            && let Some(((partition, index), _)) = follower.timed
            && partition.get() == message.group
            && index.get() <= answer.index
        {
            follower.end_timing(at);
        }
    }

    /// If the appends in an envelope may wait: for how long without a commit.
    fn patience(
        &self,
        envelope: &Envelope,
        replicas: &LocalReplicas,
        now: Duration,
    ) -> Option<Duration> {
        let Envelope { to, message } = envelope;
        self.0.get(to).filter(|it| now < it.sent_at + INTERVAL && message.heartbeats.is_empty())?;
        let round_trip = |node| self.0.get(&node)?.expected(now);
        let mut appends = message.raft.iter().filter(|it| !is_answer(it));
        appends.try_fold(LEAST_PATIENCE, |patience, append| {
            let (partition, index) = last_entry(append)?;
            let group = &replicas.get(partition)?.group;
            // A follower that lacks committed entries is catching up.
            let quorum = group.quorum_time(round_trip).filter(|_| index > group.committed())?;
            (quorum < round_trip(*to)?).then(|| patience.max(2 * quorum))
        })
    }
}

impl Follower {
    /// Its round trip. A node that does not answer becomes slower and slower.
    fn expected(&self, now: Duration) -> Option<Duration> {
        let silence = self.timed.map(|(_, since)| now.saturating_sub(since)).unwrap_or_default();
        Some(self.round_trip?.max(silence / 2))
    }

    fn end_timing(&mut self, now: Duration) {
        let Some((_, since)) = self.timed.take() else { return };
        let took = now.saturating_sub(since).min(LOST_AFTER);
        self.round_trip = Some((self.round_trip.unwrap_or(took) * (SAMPLES - 1) + took) / SAMPLES);
    }

    fn defer(&mut self, message: &mut PeerMessage, commit_by: Duration) {
        for append in message.raft.extract_if(.., |it| !is_answer(it)) {
            self.uncommitted.extend(last_entry(&append).map(|entry| (entry, commit_by)));
            self.bytes += append.encoded_len();
            self.waiting.push(append);
        }
    }

    /// Puts all that waits at the start of a message that leaves now.
    fn send_with(&mut self, message: &mut PeerMessage, now: Duration) {
        message.raft.splice(..0, self.waiting.drain(..));
        self.uncommitted.clear();
        self.bytes = 0;
        let Some(entry) = message.raft.iter().rev().find_map(last_entry) else { return };
        if self.timed.is_some_and(|(_, since)| now >= since + LOST_AFTER) {
            self.end_timing(now);
        }
        self.timed.get_or_insert((entry, now));
        self.sent_at = now;
    }

    fn has_room_for(&self, message: &PeerMessage) -> bool {
        self.waiting.len() + message.raft.len() <= MOST_APPENDS
            && self.bytes + message.encoded_len() <= MOST_BYTES
    }

    fn due(&self) -> Option<Duration> {
        let commits = self.uncommitted.iter().map(|(_, by)| *by);
        (!self.waiting.is_empty()).then(|| commits.fold(self.sent_at + LONGEST_WAIT, Duration::min))
    }
}
