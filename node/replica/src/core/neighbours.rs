//! The other nodes: which of them are silent, and which have room. All nodes of the cluster greet each other, whatever groups do.
//!
//! A node greets only so many others in each round. If there are more they take turns, and silence takes as many times longer to show. But
//! the leader of the catalog exchanges heartbeats with all nodes anyway, so its greetings name those that are silent (ADR 36).
//!
//! Groups that sleep have no heartbeats, and wake when a node falls silent that has another member. And the
//! leader of the catalog gives up nodes that were silent for long. That time counts from when it began to look: a
//! new leader, or a machine that slept, has received nothing, and the others may be well.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::ops::Bound::{Excluded, Unbounded};
use std::time::Duration;

use stator_model::{NodeId, StartNumber};

use crate::message::PeerBatches;
use crate::proof::{ELECTION_TIMEOUT, HEARTBEAT_TICKS, TICK};

/// After so long without a look it begins anew. Looks are a second apart.
const FORGOTTEN: Duration = Duration::from_secs(5);

/// Another node.
struct Neighbour {
    /// Which start of it greeted last; 0 if none did.
    start: u32,
    received: Duration,
    is_silent: bool,
    /// It has no room for new data.
    is_low: bool,
}

/// What a message shows of the node that sent it.
pub(super) struct Received {
    /// It was started again since it greeted last.
    pub(super) has_begun_anew: bool,
    /// It has room for new data and had none, or the other way round.
    pub(super) has_other_room: bool,
    /// It was silent, and may not know that: the silence of this node takes longer to show there.
    pub(super) is_back_unaware: bool,
}

/// The leader of the catalog.
struct CatalogLeader {
    node: NodeId,
    /// When this node learned of it.
    since: Duration,
    /// The nodes that its last greeting named as silent.
    silent: BTreeSet<NodeId>,
}

/// The other nodes. See the module.
pub(crate) struct Neighbours {
    here: NodeId,
    /// Which start of this node it is, as others get it.
    start: u32,
    nodes: BTreeMap<NodeId, Neighbour>,
    greeted: Duration,
    /// How many nodes are greeted in a round, if they may take turns.
    at_once: NonZeroUsize,
    /// Whether they may: older nodes expect a greeting in every round.
    may_take_turns: bool,
    /// The node whose turn it was last.
    last_greeted: NodeId,
    leader: Option<CatalogLeader>,
    /// When the looks for long silence began, and when the last one was.
    looked: (Duration, Duration),
}

impl Neighbours {
    /// None yet, of a node that has started so often.
    pub(super) fn new(here: NodeId, start: StartNumber, at_once: NonZeroUsize) -> Self {
        Self {
            here,
            // 0 is no greeting.
            start: start.0.wrapping_add(1).max(1),
            nodes: BTreeMap::new(),
            greeted: Duration::ZERO,
            at_once,
            may_take_turns: false,
            last_greeted: here,
            leader: None,
            looked: (Duration::ZERO, Duration::ZERO),
        }
    }

    /// Notes what the catalog is like now: its leader, and whether its feature level lets nodes take turns.
    pub(super) fn follow(&mut self, leader: Option<NodeId>, may_take_turns: bool, now: Duration) {
        self.may_take_turns = may_take_turns;
        if self.leader.as_ref().map(|it| it.node) != leader {
            self.leader =
                leader.map(|node| CatalogLeader { node, since: now, silent: BTreeSet::new() });
        }
    }

    /// Notes which nodes a greeting names as silent.
    pub(super) fn reported(&mut self, from: NodeId, silent: &[u64]) {
        if let Some(leader) = self.leader.as_mut().filter(|it| it.node == from) {
            leader.silent = silent.iter().copied().map(NodeId::new).collect();
        }
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.keys().copied()
    }

    /// How many rounds it takes to greet all.
    pub(super) fn rounds(&self) -> u32 {
        let rounds = self.nodes.len().div_ceil(self.at_once.get());
        if self.may_take_turns { u32::try_from(rounds).unwrap_or(u32::MAX).max(1) } else { 1 }
    }

    /// When a node counts as silent, unless it sends something before.
    fn deadline(&self, id: NodeId, node: &Neighbour) -> Duration {
        let by_turns = node.received + ELECTION_TIMEOUT * self.rounds();
        match &self.leader {
            Some(leader) if leader.node == id || leader.node == self.here => {
                by_turns.min(node.received.max(leader.since) + ELECTION_TIMEOUT)
            }
            Some(leader) if leader.silent.contains(&id) => node.received + ELECTION_TIMEOUT,
            Some(_) | None => by_turns,
        }
    }

    /// Whether a node has sent nothing for long, or ever.
    pub(super) fn is_silent(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|it| it.is_silent)
    }

    /// Whether a node had no room for new data when it last greeted.
    fn is_low(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|it| it.is_low)
    }

    /// Whether a node is there and has room for new data.
    pub(super) fn has_room(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|it| !it.is_silent && !it.is_low)
    }

    /// The nodes that had no room for new data when they last greeted.
    pub(super) fn full(&self) -> impl Iterator<Item = NodeId> {
        self.nodes.iter().filter(|(_, it)| it.is_low).map(|(id, _)| *id)
    }

    /// For how long each node has been silent; those that are not are left out.
    pub(super) fn silence(&mut self, now: Duration) -> BTreeMap<NodeId, Duration> {
        let (began, last) = &mut self.looked;
        if now > *last + FORGOTTEN {
            *began = now;
        }
        *last = now;
        let silent = self.nodes.iter().filter(|(_, it)| it.is_silent);
        silent.map(|(id, it)| (*id, now.saturating_sub(it.received.max(*began)))).collect()
    }

    /// These are the neighbours from now on. Returns which are none any more.
    pub(super) fn replace(&mut self, nodes: &BTreeSet<NodeId>) -> Vec<NodeId> {
        let gone = self.nodes.extract_if(.., |id, _| !nodes.contains(id)).map(|(id, _)| id);
        let gone = gone.collect();
        for id in nodes {
            let new =
                Neighbour { start: 0, received: Duration::ZERO, is_silent: true, is_low: false };
            self.nodes.entry(*id).or_insert(new);
        }
        gone
    }

    /// Notes a node's message, and whether the node has room, should it greet.
    pub(super) fn receive(
        &mut self,
        from: NodeId,
        start: u32,
        at: Duration,
        is_low: bool,
    ) -> Received {
        let was_low = self.is_low(from);
        let is_back_unaware = self.is_silent(from) && self.rounds() > 1;
        let has_begun_anew = self.note(from, start, at, is_low);
        Received { has_begun_anew, has_other_room: self.is_low(from) != was_low, is_back_unaware }
    }

    fn note(&mut self, from: NodeId, start: u32, at: Duration, is_low: bool) -> bool {
        let Some(node) = self.nodes.get_mut(&from) else { return false };
        node.received = node.received.max(at);
        node.is_silent = false;
        if start == 0 {
            return false;
        }
        node.is_low = is_low;
        let before = std::mem::replace(&mut node.start, start);
        before != 0 && before != start
    }

    /// Those that have sent nothing for too long, since the last call.
    pub(super) fn fall_silent(&mut self, now: Duration) -> Vec<NodeId> {
        let is_late =
            |(id, it): &(&NodeId, &Neighbour)| !it.is_silent && now >= self.deadline(**id, it);
        let late: Vec<NodeId> = self.nodes.iter().filter(is_late).map(|(id, _)| *id).collect();
        for id in &late {
            self.nodes.entry(*id).and_modify(|node| node.is_silent = true);
        }
        late
    }

    /// Greets those whose turn it is, if a round is due. Returns them.
    pub(super) fn greet(
        &mut self,
        now: Duration,
        is_low: bool,
        batches: &mut PeerBatches,
    ) -> Option<BTreeSet<NodeId>> {
        let pause = TICK * u32::try_from(HEARTBEAT_TICKS).unwrap_or(1);
        if now < self.greeted + pause {
            return None;
        }
        self.greeted = now;
        let silent = self.to_report(now);
        let turns = self.next_turns();
        turns.iter().for_each(|node| batches.greet(*node, self.start, is_low, &silent));
        Some(turns)
    }

    /// The nodes that this one names as silent in its greetings.
    fn to_report(&self, now: Duration) -> Vec<u64> {
        let leads = |it: &&CatalogLeader| it.node == self.here && self.rounds() > 1;
        let Some(leader) = self.leader.as_ref().filter(leads) else { return Vec::new() };
        // Before that, nodes may not know yet that they have to greet this one in every round.
        let is_certain = now >= leader.since + ELECTION_TIMEOUT;
        let silent = self.nodes.iter().filter(|(_, node)| is_certain && node.is_silent);
        silent.map(|(id, _)| id.get()).collect()
    }

    fn next_turns(&mut self) -> BTreeSet<NodeId> {
        let leader = self.leader.as_ref().map(|it| it.node);
        if self.rounds() == 1 || leader == Some(self.here) {
            return self.nodes.keys().copied().collect();
        }
        let later = self.nodes.range((Excluded(self.last_greeted), Unbounded));
        let turns: Vec<NodeId> =
            later.chain(&self.nodes).map(|(id, _)| *id).take(self.at_once.get()).collect();
        self.last_greeted = turns.last().copied().unwrap_or(self.here);
        turns.into_iter().chain(leader).collect()
    }
}

#[cfg(test)]
mod tests {
    use stator_model::UnixMillis;

    use super::*;
    use crate::GREETED_AT_ONCE;

    const NEAR: NodeId = NodeId::new(2);

    const fn at(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn neighbours() -> Neighbours {
        let mut neighbours = Neighbours::new(NodeId::new(1), StartNumber(0), GREETED_AT_ONCE);
        neighbours.replace(&BTreeSet::from([NEAR]));
        neighbours
    }

    #[test]
    fn a_node_falls_silent_once_and_may_come_back() {
        let mut neighbours = neighbours();
        assert!(neighbours.is_silent(NEAR), "it has sent nothing yet");
        assert_eq!(neighbours.fall_silent(at(5_000)), []);
        assert!(!neighbours.note(NEAR, 1, at(5_100), false));
        assert_eq!(neighbours.fall_silent(at(6_099)), []);
        assert_eq!(neighbours.fall_silent(at(6_100)), [NEAR]);
        assert_eq!(neighbours.fall_silent(at(6_200)), []);
        assert!(neighbours.is_silent(NEAR));
        assert!(!neighbours.note(NEAR, 1, at(6_300), false));
        assert!(!neighbours.is_silent(NEAR));
        assert_eq!(neighbours.fall_silent(at(7_300)), [NEAR]);
    }

    /// Nodes that do nothing but greet each other.
    struct Idle {
        nodes: BTreeMap<NodeId, Neighbours>,
        leader: NodeId,
        now: Duration,
    }

    impl Idle {
        fn of(count: u64) -> Self {
            let all: BTreeSet<NodeId> = (1..=count).map(NodeId::new).collect();
            let node = |id: &NodeId| {
                let mut node = Neighbours::new(*id, StartNumber(0), GREETED_AT_ONCE);
                node.replace(&(&all - &BTreeSet::from([*id])));
                (*id, node)
            };
            Self { nodes: all.iter().map(node).collect(), leader: NodeId::new(1), now: at(0) }
        }

        /// Lets time pass. Returns how often each node fell silent at another, and how many messages each sent.
        fn pass(&mut self, millis: u64) -> [BTreeMap<u64, usize>; 2] {
            let (mut fallen, mut sent) = (BTreeMap::new(), BTreeMap::new());
            let end = self.now + at(millis);
            while self.now < end {
                self.now += TICK;
                let mut mail = Vec::new();
                for (id, node) in &mut self.nodes {
                    node.follow(Some(self.leader), true, self.now);
                    for silent in node.fall_silent(self.now) {
                        *fallen.entry(silent.get()).or_default() += 1;
                    }
                    let mut batches = PeerBatches::default();
                    node.greet(self.now, false, &mut batches);
                    mail.extend(batches.close(UnixMillis(0)).into_iter().map(|it| (*id, it)));
                }
                for (from, envelope) in mail {
                    *sent.entry(from.get()).or_default() += 1;
                    if let Some(node) = self.nodes.get_mut(&envelope.to) {
                        node.receive(from, envelope.message.start, self.now, false);
                        node.reported(from, &envelope.message.silent);
                    }
                }
            }
            [fallen, sent]
        }
    }

    #[test]
    fn an_idle_node_sends_no_more_among_300_than_among_30() {
        for count in [30, 300] {
            let [fallen, mut sent] = Idle::of(count).pass(10_000);
            assert_eq!(fallen, BTreeMap::new());
            sent.remove(&1);
            assert!(sent.values().all(|sent| *sent <= 17 * 50), "{sent:?}");
        }
    }

    #[test]
    fn among_300_all_notice_a_stopped_node_at_once_and_no_other() {
        let mut idle = Idle::of(300);
        idle.pass(5_000);
        idle.nodes.remove(&NodeId::new(7));
        assert_eq!(idle.pass(1_400)[0], BTreeMap::from([(7, 299)]));

        // The leader of the catalog stops with another node.
        idle.nodes.retain(|id, _| ![1, 8].contains(&id.get()));
        assert_eq!(idle.pass(1_200)[0], BTreeMap::from([(1, 297)]));
        idle.leader = NodeId::new(2);
        assert_eq!(idle.pass(1_400)[0], BTreeMap::from([(8, 297)]));
    }

    #[test]
    fn without_a_leader_of_the_catalog_silence_shows_later() {
        let mut idle = Idle::of(40);
        idle.pass(1_000);
        idle.nodes.retain(|id, _| ![1, 8].contains(&id.get()));
        assert_eq!(idle.pass(3_000)[0], BTreeMap::from([(1, 38), (8, 38)]));
    }

    #[test]
    fn a_new_start_is_noticed_and_a_first_greeting_is_none() {
        let mut neighbours = neighbours();
        assert!(!neighbours.note(NEAR, 0, at(1), false));
        assert!(!neighbours.note(NEAR, 7, at(2), false));
        assert!(!neighbours.note(NEAR, 0, at(3), false));
        assert!(!neighbours.note(NEAR, 7, at(4), false));
        assert!(neighbours.note(NEAR, 8, at(5), false));
        assert!(!neighbours.note(NEAR, 8, at(6), false));
    }

    #[test]
    fn what_is_known_of_a_neighbour_stays_while_it_is_one() {
        let mut neighbours = neighbours();
        assert!(!neighbours.note(NEAR, 7, at(1), false));
        neighbours.replace(&BTreeSet::from([NEAR, NodeId::new(3)]));
        assert_eq!(neighbours.fall_silent(at(1_001)), [NEAR]);
        assert_eq!(neighbours.replace(&BTreeSet::new()), [NEAR, NodeId::new(3)]);
        assert!(!neighbours.is_silent(NEAR));
    }

    #[test]
    fn a_node_has_room_until_a_greeting_says_otherwise_or_it_is_silent() {
        let mut neighbours = neighbours();
        assert!(!neighbours.has_room(NEAR), "it has sent nothing yet");
        neighbours.note(NEAR, 1, at(1), false);
        assert!(neighbours.has_room(NEAR));
        neighbours.note(NEAR, 1, at(2), true);
        neighbours.note(NEAR, 0, at(3), false);
        assert!(!neighbours.has_room(NEAR), "only a greeting changes that");
    }

    #[test]
    fn silence_counts_from_the_last_message_or_from_the_first_look() {
        let seconds = |seconds: u64| at(seconds * 1_000);
        let mut neighbours = neighbours();
        let mut look = |now| neighbours.silence(seconds(now)).get(&NEAR).map(Duration::as_secs);
        assert_eq!([100, 104, 108].map(&mut look), [Some(0), Some(4), Some(8)]);
        assert_eq!(look(200), Some(0), "no look for long");
        neighbours.note(NEAR, 1, seconds(202), false);
        assert_eq!(neighbours.silence(seconds(203)), BTreeMap::new());
        neighbours.fall_silent(seconds(204));
        assert_eq!(neighbours.silence(seconds(206)), BTreeMap::from([(NEAR, seconds(4))]));
    }
}
