//! The threads that carry snapshots: one sends those that followers need, one stores those that come.
//!
//! One at a time in each direction: a replica that is made anew must not take processor, disk and network from
//! clients. Both threads may wait, for the store and for the other node, and nothing waits for them. They are sent no
//! faster than [`Pace`] allows. How much is on its way is bounded by the lane of the transport, whose room is given
//! back once a piece is in the store.

use std::sync::Arc;
use std::sync::mpsc::{self as queue, Receiver};
use std::time::Duration;

use stator_model::{PartitionId, StartNumber};
use stator_replica::{Event, PIECE_BYTES, PieceError, SnapshotInbox, SnapshotOrder};
use stator_store::Engine;
use tokio::sync::mpsc;

use super::history::{History, SnapshotOutcome};
use super::pace::Pace;
use super::{Picture, describe, fail_stop, report_unreadable};
use crate::clock;
use crate::node::Space;
use crate::node::encryption::Encryption;
use crate::node::mailbox::Sender;
use crate::peer::{Lane, Message, NotSent, Peers};
use crate::priority::give_way;

/// How long to wait before a piece is sent again for which there was no room.
const SEND_AGAIN: Duration = Duration::from_millis(5);
/// For so long a node may take nothing before the snapshot is given up.
const PATIENCE: Duration = Duration::from_secs(30);

/// Sends snapshots, one after the other.
pub(super) struct Sending {
    pub(super) engine: Arc<dyn Engine>,
    pub(super) peers: Peers,
    pub(super) core: Sender<Event>,
    pub(super) pace: Pace,
    pub(super) picture: Arc<Picture>,
    pub(super) history: History,
}

impl Sending {
    /// Runs on a thread of its own, until the core has ended.
    pub(super) fn run(mut self, orders: &Receiver<Vec<SnapshotOrder>>) {
        give_way();
        for order in orders.iter().flatten() {
            // IMPORTANT: before a view is taken. The order comes again and again, and a keyspace with a view is not compacted.
            let is_whole = !self.would_be_refused(&order) && self.send(&order);
            let _ = self.core.send(order.sent(is_whole));
        }
    }

    /// See [`Storing`].
    fn would_be_refused(&self, order: &SnapshotOrder) -> bool {
        order.partition() != PartitionId::CATALOG
            && self.picture.load().full.contains(&order.node())
    }

    /// Returns whether all of it was sent.
    fn send(&mut self, order: &SnapshotOrder) -> bool {
        let (node, partition, began) = (order.node(), order.partition(), clock::running());
        let (engine, mut outcome) = (Arc::clone(&self.engine), SnapshotOutcome::default());
        self.pace.begin(partition, node);
        let sent = order.send(&*engine, PIECE_BYTES, |piece| {
            if self.would_be_refused(order) {
                return false;
            }
            outcome.pieces += 1;
            outcome.bytes += piece.len();
            wait(self.pace.take(piece.len(), clock::running()));
            put(&self.peers, node, &piece)
        });
        let report = |error: &_| report_unreadable(partition, "a snapshot cannot be read", error);
        outcome.is_whole = sent.inspect_err(report).unwrap_or(false);
        outcome.millis = clock::millis_since(began);
        self.history.snapshot_sent(order, outcome);
        outcome.is_whole
    }
}

#[expect(clippy::disallowed_methods, reason = "time is what is waited for")]
fn wait(time: Duration) {
    std::thread::sleep(time);
}

/// Sends a piece once there is room for it; `false` if the node does not take it.
#[expect(clippy::disallowed_methods, reason = "the transport does not say when there is room")]
fn put(peers: &Peers, node: stator_model::NodeId, piece: &bytes::Bytes) -> bool {
    let began = clock::running();
    loop {
        match peers.send(node, Lane::Snapshot, piece.clone()) {
            Ok(()) => return true,
            Err(NotSent::Full) if clock::running() < began + PATIENCE => {
                std::thread::sleep(SEND_AGAIN);
            }
            Err(NotSent::Full | NotSent::Down | NotSent::TooLong) => return false,
        }
    }
}

/// Carries what comes to the thread that stores it. Runs on the transport's runtime, until that is stopped.
pub(in crate::node) async fn carry(
    mut lane: mpsc::Receiver<Message>,
    pieces: queue::Sender<Message>,
) {
    while let Some(message) = lane.recv().await {
        if pieces.send(message).is_err() {
            return;
        }
    }
}

/// Stores snapshots as they come.
pub(in crate::node) struct Storing {
    pub(in crate::node) engine: Arc<dyn Engine>,
    pub(in crate::node) start: StartNumber,
    pub(in crate::node) picture: Arc<Picture>,
    pub(in crate::node) space: Arc<Space>,
    pub(in crate::node) core: Sender<Event>,
    pub(in crate::node) encryption: Option<Arc<Encryption>>,
}

impl Storing {
    /// Runs on a thread of its own, until nothing more can come.
    pub(in crate::node) fn run(self, pieces: &Receiver<Message>) {
        give_way();
        let mut inbox = SnapshotInbox::new(self.engine, self.start);
        if let Some(encryption) = self.encryption {
            inbox = inbox
                .on_new_tablet(move |partition, tablet| encryption.receives(partition, tablet));
        }
        for message in pieces {
            let has_room = || !self.space.is_low(clock::running());
            let is_wanted = |partition| {
                self.picture.load().replicas.contains_key(&partition)
                    && (partition == PartitionId::CATALOG || has_room())
            };
            match inbox.take(message.from, &message.bytes, is_wanted) {
                Ok(events) => events.into_iter().for_each(|event| drop(self.core.send(event))),
                Err(PieceError::Store(error)) => fail_stop("a snapshot cannot be stored", &error),
                Err(error) => {
                    let (node, error) = (message.from, describe(&error));
                    tracing::warn!(%node, error, "a peer's snapshot is not understood");
                }
            }
        }
    }
}
