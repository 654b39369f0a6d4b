//! What this node asks others for: a question is sent once, and its answer is matched by its number.
//!
//! Whatever a client waits for ends here in time: with an answer, with the certainty that nothing was sent, or with no answer, when the time
//! is up or the node is not reached any more. Nothing is sent again here: whether that may be is for the
//! route to say. Questions under way are bounded by the requests that the edge admits.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use stator_catalog::forming::Report;
use stator_coordinator::{Calls, Lost, Rpc};
use stator_model::NodeId;
use tokio::sync::Semaphore;

use super::call_message::{CallMessage, Kind};
use super::membership::{ControlMessage, Registration};
use crate::peer::{Lane, Peers};
use crate::{clock, random};

/// How long a node that ends is asked nothing: by then it has ended, or its message came late and it runs again.
const LEAVES: Duration = Duration::from_secs(10);
/// Questions of others in hand, at most.
const IN_HAND: u32 = 4_096;

/// The other nodes, as this one asks them.
#[derive(Debug)]
pub(super) struct Others {
    peers: Peers,
    calls: Calls,
    /// Nodes that end, and are asked nothing more until then.
    leaving: Mutex<HashMap<NodeId, Duration>>,
    /// Room for what they ask here.
    in_hand: Arc<Semaphore>,
}

impl Others {
    pub(super) fn new(peers: Peers) -> Self {
        let calls = Calls::new(u64::from_le_bytes(random::secret()));
        let in_hand = Arc::new(Semaphore::new(IN_HAND as usize));
        Self { peers, calls, leaving: Mutex::default(), in_hand }
    }

    /// The transport to them.
    pub(super) const fn peers(&self) -> &Peers {
        &self.peers
    }

    /// Has the node that leads the catalog note what a node says of itself.
    pub(super) async fn register(
        &self,
        node: NodeId,
        report: Report,
        remaining: Duration,
    ) -> Registration {
        let request = ControlMessage::Join(Box::new(report)).encode()?;
        let answer = self.ask(node, Rpc::Register, request, remaining).await.ok()?;
        match ControlMessage::decode(&answer) {
            Ok(ControlMessage::Joined(outcome)) => Some(outcome),
            // It does not lead the catalog.
            Ok(ControlMessage::Report(_) | ControlMessage::Join(_)) | Err(_) => None,
        }
    }

    /// Room for one more question of theirs, until it is answered.
    pub(super) const fn in_hand(&self) -> &Arc<Semaphore> {
        &self.in_hand
    }

    /// Takes on no more questions, and waits until those in hand are answered.
    pub(super) async fn answer_last(&self) {
        // Never closed.
        if let Ok(all) = self.in_hand.acquire_many(IN_HAND).await {
            all.forget();
        }
    }

    /// Has these nodes ask this one nothing more. What goes to a node keeps its order, and so does what comes: once this
    /// returns they have got all answers that were sent, and no question of theirs is on its way. One that does not say so
    /// in time is not waited for.
    pub(super) async fn leave(&self, nodes: &[NodeId], limit: Duration) {
        join_all(nodes.iter().map(|node| self.ask(*node, Rpc::Leave, Bytes::new(), limit))).await;
    }

    /// A node ends: it is asked nothing more until it is here again.
    pub(super) fn leaves(&self, node: NodeId) {
        self.leaving().insert(node, clock::running() + LEAVES);
    }

    /// Asks a node, and waits for the answer as long as it is of use.
    pub(super) async fn ask(
        &self,
        node: NodeId,
        question: Rpc,
        bytes: Bytes,
        remaining: Duration,
    ) -> Result<Bytes, Lost> {
        if self.leaving().get(&node).is_some_and(|until| clock::running() < *until) {
            return Err(Lost::NotTaken);
        }
        let call = self.calls.begin(node);
        let question = CallMessage { kind: Kind::Question(question), number: call.number(), bytes };
        if self.peers.send(node, Lane::Forward, question.encode()).is_err() {
            return Err(Lost::NotTaken);
        }
        tokio::time::timeout(remaining, call.answer()).await.unwrap_or(Err(Lost::Unanswered))
    }

    /// Takes in what a node answered; `None`: it has too much to do.
    pub(super) fn answered(&self, from: NodeId, number: u64, answer: Option<Bytes>) {
        self.calls.answered(from, number, answer.ok_or(Lost::NotTaken));
    }

    /// The node is not reached any more: nothing need wait for its answers.
    pub(super) fn disconnected(&self, node: NodeId) {
        self.calls.disconnected(node);
        self.leaving().remove(&node);
    }

    fn leaving(&self) -> MutexGuard<'_, HashMap<NodeId, Duration>> {
        self.leaving.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
