//! What comes from other nodes: messages by lane, each within bounds, and which nodes are reached.

use std::sync::Arc;

use bytes::Bytes;
use stator_catalog::FeatureRange;
use stator_model::{NodeId, StartNumber};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::lane::{LaneLimits, PerLane};

/// Messages of a lane that wait to be taken, at most; mostly it is their bytes that are too many.
const MESSAGES: usize = 4_096;
/// Bytes for one permit of a lane's room.
const UNIT_BYTES: usize = 1_024;

/// What comes in: one bounded channel for each lane, and one for nodes that come and go.
#[derive(Debug)]
pub struct Inbound {
    /// Messages by lane.
    pub lanes: PerLane<mpsc::Receiver<Message>>,
    /// Nodes that come and go.
    pub events: mpsc::Receiver<PeerEvent>,
}

/// A message from another node.
#[derive(Debug)]
pub struct Message {
    /// The node.
    pub from: NodeId,
    /// How often its process had started.
    pub start: StartNumber,
    /// The message.
    pub bytes: Bytes,
    /// Room in the lane, given back when the message is dropped.
    _room: Option<OwnedSemaphorePermit>,
}

/// Another node comes or goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerEvent {
    /// It is reached: messages can be sent to it on [`Lane::Control`](super::Lane::Control) and [`Lane::Raft`](super::Lane::Raft), and on
    /// the other lanes within moments. Of every node, ups and downs take turns.
    Up {
        /// The node.
        node: NodeId,
        /// Its name.
        name: String,
        /// How often its process has started: another number is another process.
        start: StartNumber,
        /// What it can read and write.
        features: FeatureRange,
    },
    /// It is not reached any more.
    Down {
        /// The node.
        node: NodeId,
        /// The number of the process that was reached.
        start: StartNumber,
    },
    /// It says that this node was [declared lost](super::Peers::refuse). Comes again and again.
    DeclaredLost,
    /// It has a log mark of this node that this disk has not passed. Comes again and again.
    OlderCopy,
}

/// Where messages of one lane go in.
#[derive(Debug)]
pub(super) struct Intake {
    sender: mpsc::Sender<Message>,
    room: Arc<Semaphore>,
    units: u32,
}

impl Intake {
    /// The two ends of a lane.
    pub(super) fn new(limits: &LaneLimits) -> (Self, mpsc::Receiver<Message>) {
        let (sender, receiver) = mpsc::channel(MESSAGES);
        let units = limits.inbound_bytes.max(limits.message_bytes).div_ceil(UNIT_BYTES);
        let room = Arc::new(Semaphore::new(units.min(Semaphore::MAX_PERMITS)));
        let units = u32::try_from(units).unwrap_or(u32::MAX);
        (Self { sender, room, units }, receiver)
    }

    /// Room for a message of this length; waits for it.
    pub(super) async fn room(&self, length: usize) -> Option<OwnedSemaphorePermit> {
        let units = u32::try_from(length.div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX);
        let units = units.clamp(1, self.units);
        Arc::clone(&self.room).acquire_many_owned(units).await.ok()
    }

    /// Hands a message on, with the room that it has. `false` if nothing takes messages any more.
    pub(super) async fn hand_on(
        &self,
        (from, start): (NodeId, StartNumber),
        bytes: Bytes,
        room: Option<OwnedSemaphorePermit>,
    ) -> bool {
        self.sender.send(Message { from, start, bytes, _room: room }).await.is_ok()
    }
}
