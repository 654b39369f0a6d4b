//! What other nodes ask of this one.
//!
//! Everything comes on one lane, questions and answers, and is taken from it at once, by the
//! poller: an answer must never wait behind a question. Each question becomes a task of the executor, which may
//! block on the store. How many are in hand is bounded, and how many bytes they have, since each keeps its room
//! in the lane until it is answered; so are the bytes of answers that wait to be sent. One question more is sent
//! back unread. What is asked for is done here or not at all, so that no question goes in circles.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use stator_catalog::forming::Report;
use stator_catalog::{Command, NodeCommand, NodeOutcome, Outcome, Refusal};
use stator_coordinator::tables::propose;
use stator_coordinator::{
    DEADLINE, Rpc, admin, archive, balance, follower_reads, held, hot_keys, loads, regions, scrub,
    serve, storage, tasks, throughput, transactions,
};
use stator_model::NodeId;
use stator_operation::read::{Part, Place};
use stator_operation::wire::{self, ReadAnswer, WriteAnswer};
use tokio::sync::{Semaphore, mpsc, oneshot};

use super::Node;
use super::ask::Others;
use super::call_message::{CallMessage, Kind};
use super::membership::{ControlMessage, Registration};
use crate::peer::{Lane, Message};
use crate::turns::{Apart, LARGE, Turns, threads};
use crate::{clock, executor};

/// Kibibytes of questions in hand, at most: half of the lane's room, so that answers always find some.
const QUESTIONS_KIB: usize = 64 << 10;
/// Bytes of answers that wait to be sent, beyond which no question is taken on.
const ANSWER_BYTES: usize = 128 << 20;
/// How long to wait before an answer is sent again that was not taken: the stream back may not stand yet.
const SEND_AGAIN: Duration = Duration::from_millis(20);

/// How long it takes to read what other nodes have sent during a pause.
const BACKLOG: Duration = Duration::from_millis(200);

/// Answers other nodes. See the module.
pub(super) struct Answering {
    node: Arc<Node>,
    others: Arc<Others>,
    /// Kibibytes of questions in hand.
    room: Arc<Semaphore>,
    /// Bytes of answers that wait to be sent.
    unsent: AtomicUsize,
    /// For walks through ranges, of which each node has its own.
    walks: Arc<Turns<NodeId>>,
    /// For writes that take long.
    apart: Apart,
}

impl Answering {
    pub(super) fn new(node: Arc<Node>, others: Arc<Others>, apart: Apart) -> Arc<Self> {
        let (room, unsent) = (Arc::new(Semaphore::new(QUESTIONS_KIB)), AtomicUsize::new(0));
        // Half of the threads may be at work for clients of this node.
        let walks = Turns::new(threads() / 4);
        Arc::new(Self { node, others, room, unsent, walks, apart })
    }

    /// Takes everything from the lane until the transport ends.
    pub(super) async fn run(self: Arc<Self>, mut lane: mpsc::Receiver<Message>) {
        while let Some(message) = lane.recv().await {
            match CallMessage::decode(message.bytes.clone()) {
                Ok(CallMessage { kind: Kind::Question(Rpc::Leave), number, bytes }) => {
                    self.others.leaves(message.from);
                    self.reply(message.from, number, bytes);
                }
                Ok(CallMessage { kind: Kind::Question(Rpc::ReadIndexes), number, bytes }) => {
                    self.reply(message.from, number, follower_reads::answer(&*self.node, &bytes));
                }
                Ok(CallMessage { kind: Kind::Question(question), number, bytes }) => {
                    self.take_on(message, question, number, bytes);
                }
                Ok(CallMessage { kind: Kind::Answer, number, bytes }) => {
                    self.others.answered(message.from, number, Some(bytes));
                }
                Ok(CallMessage { kind: Kind::Busy, number, .. }) => {
                    self.others.answered(message.from, number, None);
                }
                Err(error) => {
                    tracing::warn!(node = %message.from, %error, "a peer's question is not understood");
                }
            }
        }
    }

    /// Sends an answer that the other node can do without, if the lane takes it.
    fn reply(&self, to: NodeId, number: u64, bytes: Bytes) {
        let reply = CallMessage { kind: Kind::Answer, number, bytes };
        let _ = self.others.peers().send(to, Lane::Forward, reply.encode());
    }

    fn take_on(self: &Arc<Self>, message: Message, question: Rpc, number: u64, bytes: Bytes) {
        let from = message.from;
        let has_room = self.unsent.load(Ordering::Relaxed) < ANSWER_BYTES;
        let in_hand = Arc::clone(self.others.in_hand());
        let permit = in_hand.try_acquire_owned().ok().filter(|_| has_room);
        let kib = u32::try_from(message.bytes.len().div_ceil(1024)).unwrap_or(u32::MAX);
        let room = Arc::clone(&self.room).try_acquire_many_owned(kib).ok();
        let Some(held) = permit.zip(room) else {
            let _ = self.others.peers().send(from, Lane::Forward, busy(number));
            return;
        };
        // What has waited for its turn, or in the socket, has less time left.
        let (this, came) =
            (Arc::clone(self), executor::earliest_arrival(clock::running(), BACKLOG));
        let answer = async move {
            let answer = this.answer(from, question, bytes, came).await;
            this.send(from, CallMessage { kind: Kind::Answer, number, bytes: answer }).await;
            drop((held, message));
        };
        self.node.executor.spawn(answer).detach();
    }

    async fn send(&self, to: NodeId, answer: CallMessage) {
        let answer = answer.encode();
        let length = answer.len();
        self.unsent.fetch_add(length, Ordering::Relaxed);
        send(&self.others, to, answer).await;
        self.unsent.fetch_sub(length, Ordering::Relaxed);
    }

    async fn answer(
        self: &Arc<Self>,
        from: NodeId,
        question: Rpc,
        bytes: Bytes,
        came: Duration,
    ) -> Bytes {
        if let Rpc::Write | Rpc::Read = question {
            self.node.busy.serves();
        }
        // On the heap: else the task of each read would be as large as that of the largest question.
        match question {
            Rpc::Write if bytes.len() > LARGE => {
                let this = Arc::clone(self);
                Box::pin(self.write_apart(from, async move { this.write(from, bytes, came).await }))
                    .await
                    .encode()
            }
            Rpc::Write => Box::pin(self.write(from, bytes, came)).await.encode(),
            Rpc::Read => self.read(from, bytes).await.encode(),
            Rpc::Control => Box::pin(serve::control(&*self.node, from, bytes)).await.encode(),
            Rpc::Catalog => Box::pin(serve::catalog(&*self.node)).await,
            Rpc::Units => throughput::answer(&*self.node, from, &bytes),
            Rpc::Archive => Box::pin(archive::answer(&*self.node, &bytes)).await,
            Rpc::Transactions => Box::pin(transactions::answer(&*self.node, &bytes)).await,
            Rpc::Regions => Box::pin(regions::answer_node(&*self.node, from, bytes)).await,
            Rpc::Tasks => tasks::answer(&*self.node),
            Rpc::Storage => storage::answer(&*self.node, &bytes),
            Rpc::HotKeys => hot_keys::answer(&*self.node, &bytes),
            Rpc::Scrub => Box::pin(scrub::answer(&*self.node, &bytes)).await,
            Rpc::Triggers => {
                Box::pin(stator_coordinator::triggers::answer(&*self.node, &bytes)).await
            }
            Rpc::Balance => balance::answer(&*self.node, &bytes),
            Rpc::Held => held::answer(&*self.node, &bytes),
            Rpc::Loads => loads::answer(&*self.node, &bytes),
            Rpc::Feed => Box::pin(serve::feed(&*self.node, from, bytes)).await.encode(),
            Rpc::Register => {
                let outcome = Box::pin(self.register(&bytes)).await;
                outcome
                    .and_then(|outcome| ControlMessage::Joined(outcome).encode())
                    .unwrap_or_default()
            }
            Rpc::Operate => Box::pin(admin::serve(&*self.node, from, bytes)).await.encode(),
            // Answered in its order already.
            Rpc::Leave | Rpc::ReadIndexes => Bytes::new(),
        }
    }

    /// Does what takes long for a write.
    async fn write_apart(
        &self,
        from: NodeId,
        work: impl Future<Output = WriteAnswer> + Send + 'static,
    ) -> WriteAnswer {
        let answer = self.apart.work(&format!("node {from}").into(), DEADLINE, work).await;
        // It has not begun.
        answer.unwrap_or(WriteAnswer::NotDone(wire::NotDone::Busy))
    }

    async fn write(self: &Arc<Self>, from: NodeId, bytes: Bytes, came: Duration) -> WriteAnswer {
        let (command, remaining) = match serve::command(&*self.node, from, bytes) {
            Ok(asked) => asked,
            Err(answer) => return *answer,
        };
        let deadline = came + remaining;
        if !command.asks_much() {
            return serve::write(&*self.node, command, deadline).await;
        }
        let node = Arc::clone(&self.node);
        Box::pin(
            self.write_apart(from, async move { serve::write(&*node, command, deadline).await }),
        )
        .await
    }

    async fn read(&self, from: NodeId, bytes: Bytes) -> ReadAnswer {
        let (part, remaining) = match serve::part(&*self.node, from, bytes) {
            Ok(asked) => asked,
            Err(answer) => return answer,
        };
        let deadline = clock::running() + remaining;
        match &part.place {
            Place::Item(_) | Place::Versioned(..) | Place::Shards(_) => {
                self.look_up(part, deadline).await
            }
            Place::Range(_) | Place::Near(..) | Place::Changes(_) => {
                let answer = self.walks.work(&from, remaining, self.look_up(part, deadline));
                Box::pin(answer).await.unwrap_or(ReadAnswer::NotServing(None))
            }
        }
    }

    async fn look_up(&self, part: Part, deadline: Duration) -> ReadAnswer {
        // Many may have waited while few pages were unsent.
        if self.unsent.load(Ordering::Relaxed) >= ANSWER_BYTES {
            return ReadAnswer::NotServing(None);
        }
        serve::read(&*self.node, part, deadline).await
    }

    /// Has the catalog note what a node says of itself, to this one or to another member; `None` if it is not led
    /// here.
    async fn register(&self, bytes: &[u8]) -> Registration {
        let report = match ControlMessage::decode(bytes) {
            Ok(ControlMessage::Join(report)) => report,
            Ok(ControlMessage::Report(_) | ControlMessage::Joined(_)) | Err(_) => return None,
        };
        let (peers, node) = (self.others.peers(), &report.node);
        if report.standing.is_member() && !peers.is_up(node.id) {
            // No node dials one that has no record, and it is to get an answer that says so.
            peers.invite(&node.addresses.peer);
        }
        self.node.register(*report).await
    }
}

/// Sends an answer, again if it is not taken, as long as a request can wait for it.
async fn send(others: &Others, to: NodeId, answer: Bytes) {
    let until = clock::running() + DEADLINE;
    while others.peers().send(to, Lane::Forward, answer.clone()).is_err()
        && clock::running() < until
    {
        tokio::time::sleep(SEND_AGAIN).await;
    }
}

/// Sends every question back unread, until `stop` ends: a node that asks one that does not serve yet can ask
/// another at once. Returns the lane.
pub(super) async fn decline(
    others: Arc<Others>,
    mut lane: mpsc::Receiver<Message>,
    stop: oneshot::Receiver<()>,
) -> mpsc::Receiver<Message> {
    let declining = async {
        while let Some(message) = lane.recv().await {
            let question = CallMessage::decode(message.bytes.clone());
            let Ok(CallMessage { kind: Kind::Question(_), number, .. }) = question else {
                continue;
            };
            let others = Arc::clone(&others);
            // With the message it keeps its room in the lane, which bounds how many there are.
            tokio::spawn(async move {
                send(&others, message.from, busy(number)).await;
                drop(message);
            });
        }
    };
    tokio::select! {
        _ = stop => {}
        () = declining => {}
    }
    lane
}

/// Says that a question was not taken on.
fn busy(number: u64) -> Bytes {
    CallMessage { kind: Kind::Busy, number, bytes: Bytes::new() }.encode()
}

impl Node {
    /// Has the catalog note what a node says of itself, and let it in if it is new; `None` if it is not led here.
    pub(super) async fn register(&self, report: Report) -> Registration {
        let (is_member, node) = (report.standing.is_member(), Box::new(report.node));
        let command =
            if is_member { NodeCommand::Return(node) } else { NodeCommand::Register(node) };
        match propose(self, Command::Node(command)).await.ok()? {
            Ok(Outcome::Node(NodeOutcome::Described(node))) => Some(Ok(node.replica)),
            Ok(_) => None,
            Err(Refusal::Node(refusal)) => Some(Err(refusal)),
            Err(_) => None,
        }
    }
}
