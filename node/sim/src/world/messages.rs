//! What nodes send to each other, and what happens where it arrives.

use std::sync::Arc;

use bytes::Bytes;
use stator_coordinator::{Lost, Rpc};
use stator_model::NodeId;
use stator_replica::{Envelope, Event, PeerMessage};

use super::short::Short;
use super::{Fallen, World};
use crate::environment::Outgoing;
use crate::flight::Job;
use crate::network::{Caller, Message, Payload};
use crate::node::{Node, id_of};
use crate::violation::{Verdict, Violation};

impl World<'_> {
    pub(super) fn place_of(&self, node: NodeId) -> Option<usize> {
        (0..self.nodes.len()).find(|place| id_of(*place) == node)
    }

    /// A core says something to a peer.
    pub(super) fn post(&mut self, from: usize, envelope: Envelope) -> Verdict {
        let Envelope { to, message } = envelope;
        self.agreement.said(id_of(from), &message)?;
        self.staleness.sent(id_of(from), &message)?;
        let Some(place) = self.place_of(to) else {
            return Err(Violation::new("agreement", format!("{to} is spoken to, and unknown")));
        };
        self.trace.note(format_args!(
            "{} n{} to n{}:{}",
            self.moment,
            from + 1,
            place + 1,
            Short(&message)
        ));
        self.send(from, place, Payload::Raft(message.encode_bytes()));
        Ok(())
    }

    /// A node sends a snapshot.
    pub(super) fn stream(&mut self, from: usize, to: NodeId, pieces: Vec<Bytes>) {
        let Some(to) = self.place_of(to) else { return };
        let (moment, count) = (self.moment, pieces.len());
        self.trace.note(format_args!("{moment} n{} to n{}: {count} pieces", from + 1, to + 1));
        self.summary.snapshots += 1;
        self.send(from, to, Payload::Snapshot(pieces));
    }

    fn send(&mut self, from: usize, to: usize, payload: Payload) {
        let (time, weather) = (self.time, &self.weather);
        let lost = self.network.send((from, to), payload, time, weather, &mut self.random);
        if let Some(caller) = lost.and_then(|payload| payload.caller()) {
            self.network.hang_up(caller, time, &mut self.random);
        }
    }

    /// A node asks another to do something for it.
    pub(super) fn call(&mut self, from: usize, call: Outgoing) {
        let Outgoing { to, call, question, bytes } = call;
        let (Some(to), Some(node)) = (self.place_of(to), self.nodes.get(from)) else { return };
        let caller = Caller { node: from, asked: id_of(to), call };
        let is_up = self.nodes.get(to).is_some_and(|node| node.process.is_some());
        let is_linked = is_up
            && !self.network.is_cut(from, to, self.time)
            && !self.network.is_cut(to, from, self.time);
        // Sometimes that is known before anything was sent.
        if !is_linked && self.random.chance(1, 2) {
            return answered(node, caller, Err(Lost::NotTaken));
        }
        self.send(from, to, Payload::Request(caller, question, bytes));
    }

    /// Delivers the so-and-so-manieth of the messages that are due.
    pub(super) fn deliver(&mut self, nth: usize) -> Result<(), Fallen> {
        let (time, nodes) = (self.time, &self.nodes);
        let takes = |to: usize| nodes.get(to).is_some_and(|node| time >= node.stopped_until);
        let Some(mut message) = self.network.take(nth, time, takes) else { return Ok(()) };
        if let Payload::Request(caller, question, _) = &mut message.payload
            && !self.is_calm
            && !self.plan.limps
            && self.random.chance(1, if *question == Rpc::Feed { 6 } else { 50 })
        {
            // The stream ends, and the request waits at the other node. It is done all the same; nothing waits for the answer.
            self.network.hang_up(*caller, time, &mut self.random);
            caller.call = 0;
            self.network.hold(message, time + self.random.below(3_000));
            return Ok(());
        }
        let Message { from, to, payload, .. } = message;
        let is_cut = self.network.is_cut(from, to, time);
        let Some(node) = self.nodes.get_mut(to) else { return Ok(()) };
        let now = node.now(time).running;
        let is_up = node.process.is_some();
        let (Some(process), false) = (&mut node.process, is_cut) else {
            let waits = |caller: &Caller| caller.node != to || is_up;
            if let Some(caller) = payload.caller().filter(waits) {
                self.network.hang_up(caller, time, &mut self.random);
            }
            return Ok(());
        };
        match payload {
            Payload::Raft(bytes) => {
                let message = PeerMessage::decode_bytes(&bytes)
                    .map_err(|error| Violation::new("agreement", error.to_string()))?;
                let (from, message) = (id_of(from), Box::new(message));
                process.events.push_back(Event::Peer { from, at: now, message });
            }
            Payload::Snapshot(mut pieces) => {
                if !self.is_calm && !self.plan.limps && self.random.chance(1, 5) {
                    pieces.truncate(self.random.place(pieces.len()));
                }
                let stored = process.store_snapshot(id_of(from), &pieces);
                stored.map_err(|death| Fallen { at: to, death })?;
            }
            Payload::Request(caller, question, bytes) => {
                let around = Arc::clone(&process.around);
                node.jobs.push(Job::new(around, id_of(from), caller, (question, bytes)));
            }
            Payload::Answer(caller, bytes) => answered(node, caller, Ok(bytes)),
            Payload::Broken(caller) => answered(node, caller, Err(Lost::Unanswered)),
        }
        Ok(())
    }

    /// Lets work for another node go on by one step.
    pub(super) fn run_job(&mut self, at: usize, nth: usize) -> Result<(), Fallen> {
        let Some(node) = self.nodes.get_mut(at).filter(|node| nth < node.jobs.len()) else {
            return Ok(());
        };
        let mut job = node.jobs.remove(nth);
        let caller = job.caller;
        match self.step_task(at, &mut job.task) {
            Ok((Some(bytes), _)) => self.send(at, caller.node, Payload::Answer(caller, bytes)),
            Ok((None, _)) => {
                if let Some(node) = self.nodes.get_mut(at) {
                    node.jobs.push(job);
                }
            }
            Err(fallen) => {
                self.network.hang_up(caller, self.time, &mut self.random);
                return Err(fallen);
            }
        }
        Ok(())
    }
}

/// A node gets the answer to what it asked another, or that there will be none.
fn answered(node: &Node, caller: Caller, answer: Result<Bytes, Lost>) {
    if let Some(process) = &node.process {
        process.around.answered(caller.asked, caller.call, answer);
    }
}
