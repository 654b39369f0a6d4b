//! The network between the nodes: bytes that come late, in another order, twice or not at all.
//!
//! Raft's messages have no connection that anything relies on, and no process that they belong to: one that
//! a process sent is delivered after its death, to whatever process is there. Requests that one node
//! forwards to another, and their answers, belong to a stream between two processes: they are lost with
//! it, the caller is notified after a while, and none arrives twice.

use std::collections::BTreeMap;

use bytes::Bytes;
use stator_coordinator::Rpc;
use stator_model::NodeId;

use crate::plan::Weather;
use crate::random::Random;

/// A call that waits for an answer.
#[derive(Clone, Copy, Debug)]
pub struct Caller {
    /// The place of the node.
    pub node: usize,
    /// The node that it asked.
    pub asked: NodeId,
    /// The number of the call in that process.
    pub call: u64,
}

/// What is sent.
#[derive(Clone, Debug)]
pub enum Payload {
    /// What the core says to its peers.
    Raft(Bytes),
    /// Work for another node.
    Request(Caller, Rpc, Bytes),
    /// Its answer.
    Answer(Caller, Bytes),
    /// The stream ended: there will be no answer.
    Broken(Caller),
    /// A snapshot, in pieces that arrive in their order. It may break off.
    Snapshot(Vec<Bytes>),
}

impl Payload {
    /// The call that waits, if one does.
    pub const fn caller(&self) -> Option<Caller> {
        match self {
            Self::Raft(_) | Self::Snapshot(_) => None,
            Self::Request(caller, ..) | Self::Answer(caller, _) | Self::Broken(caller) => {
                Some(*caller)
            }
        }
    }
}

/// Something on its way.
#[derive(Clone, Debug)]
pub struct Message {
    /// The place of the sender.
    pub from: usize,
    /// The place of the receiver.
    pub to: usize,
    /// What it says.
    pub payload: Payload,
    due: u64,
}

/// See the module.
#[derive(Default)]
pub struct Network {
    messages: Vec<Message>,
    /// Pairs of places, from and to, between which nothing passes until then.
    cuts: BTreeMap<(usize, usize), u64>,
    /// A place whose messages take so many milliseconds longer, both ways.
    slow: Option<(usize, u64)>,
}

impl Network {
    /// Takes a message. Gives it back if it is lost.
    pub fn send(
        &mut self,
        (from, to): (usize, usize),
        payload: Payload,
        time: u64,
        weather: &Weather,
        random: &mut Random,
    ) -> Option<Payload> {
        if self.is_cut(from, to, time) || random.chance(weather.lost, 1_000) {
            return Some(payload);
        }
        let slow = self.slow.filter(|(place, _)| [from, to].contains(place));
        let time = time + slow.map_or(0, |(_, millis)| millis);
        if matches!(payload, Payload::Raft(_)) && random.chance(weather.doubled, 1_000) {
            let due = time + weather.delay(random);
            self.messages.push(Message { from, to, payload: payload.clone(), due });
        }
        let due = time + weather.delay(random);
        self.messages.push(Message { from, to, payload, due });
        None
    }

    /// Puts a message back that is to be delivered later.
    pub fn hold(&mut self, message: Message, due: u64) {
        self.messages.push(Message { due, ..message });
    }

    /// Notifies a caller that there will be no answer.
    pub fn hang_up(&mut self, caller: Caller, time: u64, random: &mut Random) {
        let most = if random.chance(1, 4) { 2_000 } else { 20 };
        let (from, to, due) = (caller.node, caller.node, time + random.below(most));
        self.messages.push(Message { from, to, payload: Payload::Broken(caller), due });
    }

    /// How many messages are due that `takes` lets in.
    pub fn due(&self, time: u64, takes: impl Fn(usize) -> bool) -> usize {
        self.messages.iter().filter(|message| message.due <= time && takes(message.to)).count()
    }

    /// Takes out the so-and-so-manieth of those.
    pub fn take(
        &mut self,
        nth: usize,
        time: u64,
        takes: impl Fn(usize) -> bool,
    ) -> Option<Message> {
        let mut due = self.messages.iter().enumerate();
        let (at, _) = due.by_ref().filter(|(_, it)| it.due <= time && takes(it.to)).nth(nth)?;
        Some(self.messages.remove(at))
    }

    /// When the next message can be delivered, if `opens` says from when on each place takes any.
    pub fn wakes_at(&self, opens: impl Fn(usize) -> u64) -> u64 {
        let due = self.messages.iter().map(|message| message.due.max(opens(message.to)));
        due.min().unwrap_or(u64::MAX)
    }

    /// Whether a request of this kind is on its way.
    pub fn has_request(&self, kind: Rpc) -> bool {
        let mut payloads = self.messages.iter().map(|message| &message.payload);
        payloads.any(|payload| matches!(payload, Payload::Request(_, sent, _) if *sent == kind))
    }

    /// Whether nothing passes from one place to the other.
    pub fn is_cut(&self, from: usize, to: usize, time: u64) -> bool {
        self.cuts.get(&(from, to)).is_some_and(|until| time < *until)
    }

    /// Cuts a link, one way.
    pub fn cut(&mut self, from: usize, to: usize, until: u64) {
        self.cuts.insert((from, to), until);
    }

    /// Cuts these off from all others, both ways.
    pub fn isolate(&mut self, island: &[usize], nodes: usize, until: u64) {
        for other in (0..nodes).filter(|other| !island.contains(other)) {
            let cuts = island.iter().flat_map(|one| [(*one, other), (other, *one)]);
            self.cuts.extend(cuts.map(|cut| (cut, until)));
        }
    }

    /// Lets a node receive nothing; what it sends arrives.
    pub fn cut_incoming(&mut self, place: usize, nodes: usize, until: u64) {
        let others = (0..nodes).filter(|other| *other != place);
        self.cuts.extend(others.map(|other| ((other, place), until)));
    }

    /// Delays all that a node sends and receives.
    pub const fn slow_down(&mut self, place: usize, millis: u64) {
        self.slow = Some((place, millis));
    }

    /// Everything passes again.
    pub fn heal(&mut self) {
        self.cuts.clear();
        self.slow = None;
    }
}
