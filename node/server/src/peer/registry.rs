//! The nodes that are known, those that are linked, and what waits for each.
//!
//! One lock, held for moments and never across a wait.

use std::collections::{HashMap, HashSet, VecDeque};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use stator_model::NodeId;
use stator_model::lives::Life;
use tokio::sync::{Notify, oneshot};

use super::hello::{Hello, Refusal};
use super::queue::Queue;
use super::witness::{Seen, Witness};
use super::{KnownNode, Lane, LaneLimits, NODES, NotSent, PerLane};
use crate::clock;

/// Addresses that are dialled because a report said that a node is there, at most.
const INVITED: usize = 64;

/// The registry. See the module.
#[derive(Debug)]
pub(super) struct Registry {
    nodes: Mutex<Nodes>,
    limits: PerLane<LaneLimits>,
    /// A node that is not linked has dialled this one: a task that pauses before dialling it need not.
    pub(super) received: Notify,
}

#[derive(Debug, Default)]
struct Nodes {
    peers: HashMap<NodeId, Peer>,
    /// Names of nodes, as the catalog has them.
    known: HashMap<NodeId, String>,
    /// Those that are refused with [`Refusal::DeclaredLost`].
    lost: HashSet<NodeId>,
    /// Addresses of nodes that are to be known; the oldest goes when there are too many.
    invited: VecDeque<String>,
    next_stream: u64,
}

#[derive(Debug)]
struct Peer {
    witness: Witness,
    /// The address by which it is linked.
    linked: Option<SocketAddr>,
    queues: Arc<PerLane<Queue>>,
    /// Streams from it: dropping the sender ends the stream.
    inbound: PerLane<Option<(u64, oneshot::Sender<()>)>>,
    /// Ends the link when another process of the node is let in.
    kick: Option<oneshot::Sender<()>>,
}

/// A stream from another node was let in.
pub(super) struct Admitted {
    pub(super) stream: u64,
    pub(super) seen: Arc<Seen>,
    /// Ends when a newer stream takes its place.
    pub(super) replaced: oneshot::Receiver<()>,
}

/// A node is linked by this address.
pub(super) struct Linked {
    pub(super) queues: Arc<PerLane<Queue>>,
    /// Ends when another process of the node is let in.
    pub(super) kicked: oneshot::Receiver<()>,
}

impl Registry {
    pub(super) fn new(limits: PerLane<LaneLimits>) -> Self {
        Self { nodes: Mutex::default(), limits, received: Notify::new() }
    }

    /// Queues a message for a node. Never waits.
    pub(super) fn send(&self, node: NodeId, lane: Lane, message: Bytes) -> Result<(), NotSent> {
        let peer = self.lock().peers.get(&node).map(|peer| Arc::clone(&peer.queues));
        peer.ok_or(NotSent::Down)?.of(lane).push(message)
    }

    pub(super) fn know(&self, nodes: &[KnownNode]) {
        let known = nodes.iter().take(NODES).map(|node| (node.id, node.name.clone()));
        self.lock().known = known.collect();
    }

    /// From now on these are refused. Their streams end, so that they dial and get the refusal.
    pub(super) fn refuse(&self, lost: &[NodeId]) {
        let mut nodes = self.lock();
        for node in lost {
            if let Some(peer) = nodes.peers.get_mut(node) {
                peer.inbound = PerLane { raft: None, forward: None, snapshot: None, control: None };
            }
        }
        nodes.lost = lost.iter().take(NODES).copied().collect();
    }

    /// Lets an address be dialled, too.
    pub(super) fn invite(&self, address: &str) {
        let mut nodes = self.lock();
        if !nodes.invited.iter().any(|it| it == address) {
            if nodes.invited.len() >= INVITED {
                nodes.invited.pop_front();
            }
            nodes.invited.push_back(address.to_owned());
        }
    }

    /// The addresses that are dialled though no known node is there.
    pub(super) fn invited(&self) -> Vec<String> {
        self.lock().invited.iter().cloned().collect()
    }

    /// Whether a node may be the one it claims, by what is known of it; notes its process.
    pub(super) fn meet(&self, theirs: &Hello) -> Result<(), Refusal> {
        let mut nodes = self.lock();
        let node = theirs.node;
        if nodes.lost.contains(&node) {
            return Err(Refusal::DeclaredLost);
        }
        if let Some(known) = nodes.known.get(&node).filter(|known| **known != theirs.name) {
            let (known, name) = (known.clone(), theirs.name.clone());
            return Err(Refusal::Copied { node, known, name });
        }
        nodes.make_room(node)?;
        let limits = &self.limits;
        let peer = nodes.peers.entry(node).or_insert_with(|| Peer::new(*theirs.life(), limits));
        if peer.witness.meet(theirs, peer.has_streams(), clock::running())? {
            // Whatever belongs to the process before is over.
            peer.inbound = PerLane { raft: None, forward: None, snapshot: None, control: None };
            peer.kick = None;
        }
        Ok(())
    }

    /// Lets a stream from a node in; one that was there on its lane ends.
    pub(super) fn admit(&self, theirs: &Hello) -> Result<Admitted, Refusal> {
        let mut nodes = self.lock();
        nodes.next_stream += 1;
        let stream = nodes.next_stream;
        let (keep, replaced) = oneshot::channel();
        let peer = nodes.peers.get_mut(&theirs.node).ok_or(Refusal::Full)?;
        if theirs.life() != peer.witness.life() {
            return Err(Refusal::Running(theirs.node));
        }
        let seen = peer.witness.seen();
        *peer.inbound.of_mut(theirs.lane) = Some((stream, keep));
        if peer.linked.is_none() {
            self.received.notify_waiters();
        }
        Ok(Admitted { stream, seen, replaced })
    }

    /// A stream from a node has ended.
    pub(super) fn leave(&self, theirs: &Hello, stream: u64) {
        let mut nodes = self.lock();
        let Some(peer) = nodes.peers.get_mut(&theirs.node) else { return };
        let slot = peer.inbound.of_mut(theirs.lane);
        if slot.as_ref().is_some_and(|(current, _)| *current == stream) {
            *slot = None;
        }
    }

    /// Links a node by this address, unless it is linked by another one.
    pub(super) fn link(&self, theirs: &Hello, address: SocketAddr) -> Option<Linked> {
        let mut nodes = self.lock();
        let peer = nodes.peers.get_mut(&theirs.node)?;
        if peer.linked.is_some() || theirs.life() != peer.witness.life() {
            return None;
        }
        let (kick, kicked) = oneshot::channel();
        peer.linked = Some(address);
        peer.kick = Some(kick);
        Some(Linked { queues: Arc::clone(&peer.queues), kicked })
    }

    /// The link of a node has ended.
    pub(super) fn unlink(&self, node: NodeId) {
        let mut nodes = self.lock();
        let Some(peer) = nodes.peers.get_mut(&node) else { return };
        peer.linked = None;
        peer.kick = None;
        Lane::ALL.into_iter().for_each(|lane| peer.queues.of(lane).close());
    }

    /// Whether the node that is linked by this address is one that may be.
    pub(super) fn is_kept(&self, address: SocketAddr) -> bool {
        let nodes = self.lock();
        let at = |peer: &Peer| peer.linked == Some(address);
        let linked = nodes.peers.iter().find(|(_, peer)| at(peer));
        linked.is_some_and(|(node, _)| nodes.known.is_empty() || nodes.known.contains_key(node))
    }

    /// Whether a node is linked by this address.
    pub(super) fn is_linked(&self, address: SocketAddr) -> bool {
        let at = |peer: &Peer| peer.linked == Some(address);
        self.lock().peers.values().any(at)
    }

    /// Whether this node is linked by any address.
    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.lock().peers.get(&node).is_some_and(|peer| peer.linked.is_some())
    }

    pub(super) fn late(&self) -> PerLane<u64> {
        let nodes = self.lock();
        let sum = |lane| nodes.peers.values().map(|peer| peer.queues.of(lane).late()).sum();
        PerLane {
            raft: sum(Lane::Raft),
            forward: sum(Lane::Forward),
            snapshot: sum(Lane::Snapshot),
            control: sum(Lane::Control),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Nodes> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Nodes {
    /// Makes room for a node, unless it is there: those that are neither known nor linked go first.
    fn make_room(&mut self, node: NodeId) -> Result<(), Refusal> {
        if self.peers.len() < NODES || self.peers.contains_key(&node) {
            return Ok(());
        }
        let known = &self.known;
        self.peers.retain(|node, peer| known.contains_key(node) || peer.is_in_use());
        let full = self.peers.len() >= NODES && !known.contains_key(&node);
        if full { Err(Refusal::Full) } else { Ok(()) }
    }
}

impl Peer {
    fn new(life: Life, limits: &PerLane<LaneLimits>) -> Self {
        let queues = Arc::new(limits.map(|lane| Queue::new(*lane)));
        let inbound = PerLane { raft: None, forward: None, snapshot: None, control: None };
        Self { witness: Witness::new(life), linked: None, queues, inbound, kick: None }
    }

    fn is_in_use(&self) -> bool {
        self.linked.is_some() || self.has_streams()
    }

    fn has_streams(&self) -> bool {
        Lane::ALL.into_iter().any(|lane| self.inbound.of(lane).is_some())
    }
}
