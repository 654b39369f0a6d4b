//! How a node becomes a member of its cluster, and helps others to become one.
//!
//! [`Forming`] decides; this carries it out. One task owns the events of the transport and its control lane for the life of the node. It
//! turns them and the passing of time into events, and carries the commands out in their order. What a node must not forget is on disk
//! before any message follows from it; if it cannot be written, the task ends and sends nothing more, and so must the process. Nothing
//! else here survives a crash, nor needs to: reports are sent again and again.
//!
//! ```text
//!   ups, downs ──┐                    ┌──► Host::keep      (blocks)
//! control lane ──┼──► Forming::step ──┼──► control lane
//!         tick ──┘                    └──► progress, and once: begun
//!
//! a node that asks to be let in ──► Host::register ──► its answer
//! ```
//!
//! A member can answer the nodes that its transport dials, and no others. So it dials each node that is to join, at the address in its
//! report.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use stator_admin::api::Id;
use stator_catalog::forming::{Command, Event, Forming, Report, Standing, Status};
use stator_catalog::{Founding, NewNode, NodeRefusal};
use stator_model::{NodeId, ReplicaId};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinError, JoinSet};
use tokio::time::{MissedTickBehavior, interval, timeout};

pub(super) use self::message::ControlMessage;
use super::data_dir;
use crate::peer::{Lane, Message, PeerEvent, Peers};

mod message;

/// How often what may have got lost is sent again.
const TICK: Duration = Duration::from_millis(500);
/// How long the catalog may take to answer for a node that asks to be let in.
const REGISTER_TIME: Duration = Duration::from_secs(5);
/// Nodes that the catalog is asked for at once, at most. The others ask again.
const REGISTRATIONS: usize = 64;
/// Addresses that are not reached, named in a text at most.
const TROUBLES: usize = 8;

/// What a node is when it starts.
#[derive(Clone, Debug)]
pub struct Part {
    /// The cluster that it belongs to, or will.
    pub cluster: [u8; 16],
    /// The names of the nodes that form the cluster.
    pub initial: BTreeSet<String>,
    /// Itself.
    pub me: NewNode,
    /// Where its disk says that it stands.
    pub standing: Standing,
}

/// The answer of the catalog for a node that asks to be let in: the replica of the catalog that is to be its.
/// `None`: it cannot be asked now.
pub type Registration = Option<Result<ReplicaId, NodeRefusal>>;

/// What the task needs of the node around it.
pub trait Host: Send + Sync + 'static {
    /// Writes down where the node stands, and returns once that is on disk.
    ///
    /// Blocks the runtime for that long. Only a node that is no member yet is asked for it: it serves no request.
    ///
    /// # Errors
    /// If it may not be on disk. Nothing is sent any more.
    fn keep(&self, standing: &Standing) -> Result<(), data_dir::Error>;

    /// Has the catalog register another node. Asked of members only, and possibly before they serve.
    fn register(&self, node: Report) -> impl Future<Output = Registration> + Send;

    /// A node is not reached any more: requests that wait for its answers get none.
    fn disconnected(&self, node: NodeId);

    /// A member says that this node was declared lost: it must not go on.
    fn declared_lost(&self);

    /// A member says that this disk lacks what this node has confirmed before.
    fn older_copy(&self);
}

/// How a node came to be a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Begun {
    /// It formed the cluster with others. Its catalog begins with this, unless it has begun already.
    Formed(Founding),
    /// The catalog let it in, and gave it this replica of itself; `None` if that was in an earlier life.
    Joined(Option<ReplicaId>),
}

impl Begun {
    fn of(standing: &Standing) -> Option<Self> {
        match standing {
            Standing::Formed(proposal) => Some(Self::Formed(proposal.founding.clone())),
            Standing::Joined => Some(Self::Joined(None)),
            Standing::Blank | Standing::Proposed(_) | Standing::Promised(_) => None,
        }
    }
}

/// A node never becomes a member in this life of its process.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Where it stands cannot be written down.
    #[error(transparent)]
    Disk(#[from] data_dir::Error),
    /// The task has ended, or has said before how the node began.
    #[error("the task that follows the cluster has ended")]
    Ended,
}

/// How far a node has come, in words for callers that ask whether it is ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// By what the others say.
    pub status: Status,
    /// Addresses that are not reached, and why. Empty for members, which need not wait for others.
    pub troubles: Vec<(String, String)>,
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.status)?;
        for (address, trouble) in self.troubles.iter().take(TROUBLES) {
            write!(f, "; {address}: {trouble}")?;
        }
        let more = self.troubles.len().saturating_sub(TROUBLES);
        if more > 0 { write!(f, "; {more} more are not reached") } else { Ok(()) }
    }
}

impl From<&Progress> for stator_admin::api::Membership {
    fn from(progress: &Progress) -> Self {
        let mut membership = Self { waits_for: Some(progress.to_string()), namesake: None };
        if let Status::Refused(NodeRefusal::NameTaken { node, .. }) = progress.status {
            membership.namesake = Some(Id(node));
        }
        membership
    }
}

/// A node's membership. The task ends when this is dropped.
#[derive(Debug)]
pub struct Membership {
    progress: watch::Receiver<Progress>,
    /// `None` once it has answered.
    begun: Option<oneshot::Receiver<Result<Begun, data_dir::Error>>>,
    _task: JoinSet<()>,
}

impl Membership {
    /// Starts the task on a runtime, that of the transport. It takes the transport's events and its control lane.
    pub fn start(
        part: Part,
        host: impl Host,
        peers: Peers,
        events: mpsc::Receiver<PeerEvent>,
        control: mpsc::Receiver<Message>,
        runtime: &Handle,
    ) -> Self {
        let Part { cluster, initial, me, standing } = part;
        let forming = Forming::new(cluster, me.clone(), initial.clone(), standing);
        let first = Progress { status: forming.status(), troubles: Vec::new() };
        let (progress, watched) = watch::channel(first);
        let (starter, begun) = oneshot::channel();
        let driver = Driver {
            cluster,
            initial,
            me,
            forming,
            host: Arc::new(host),
            peers,
            asked: None,
            given: None,
            registrations: JoinSet::new(),
            registering: BTreeSet::new(),
            unreadable: None,
            logged: None,
            progress,
            starter: Some(starter),
        };
        let mut task = JoinSet::new();
        task.spawn_on(driver.run(events, control), runtime);
        Self { progress: watched, begun: Some(begun), _task: task }
    }

    /// How far the node has come, now and from now on.
    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.progress.clone()
    }

    /// Waits until the node is a member, and says how; once. At once if its disk says that it is one.
    ///
    /// # Errors
    /// If it never will be.
    pub async fn begun(&mut self) -> Result<Begun, Error> {
        let begun = self.begun.as_mut().ok_or(Error::Ended)?.await;
        self.begun = None;
        Ok(begun.map_err(|_| Error::Ended)??)
    }
}

/// The task. See the module.
struct Driver<H> {
    cluster: [u8; 16],
    initial: BTreeSet<String>,
    me: NewNode,
    forming: Forming,
    host: Arc<H>,
    peers: Peers,
    /// The member that was last asked to let this node in: no other answer counts.
    asked: Option<NodeId>,
    /// What it was given there.
    given: Option<ReplicaId>,
    /// Questions to the catalog for others.
    registrations: JoinSet<(NodeId, Registration)>,
    /// The nodes that they are for.
    registering: BTreeSet<NodeId>,
    /// The node that last sent what is not understood, and why: logged once.
    unreadable: Option<(NodeId, String)>,
    logged: Option<Status>,
    progress: watch::Sender<Progress>,
    /// `None` once it knows how the node began.
    starter: Option<oneshot::Sender<Result<Begun, data_dir::Error>>>,
}

impl<H: Host> Driver<H> {
    async fn run(
        mut self,
        mut events: mpsc::Receiver<PeerEvent>,
        mut control: mpsc::Receiver<Message>,
    ) {
        self.settle();
        let mut tick = interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let event = tokio::select! {
                Some(event) = events.recv() => match event {
                    PeerEvent::Up { node, .. } => Some(Event::Up(node)),
                    PeerEvent::Down { node, .. } => {
                        self.host.disconnected(node);
                        Some(Event::Down(node))
                    }
                    PeerEvent::DeclaredLost => {
                        self.host.declared_lost();
                        None
                    }
                    PeerEvent::OlderCopy => {
                        self.host.older_copy();
                        None
                    }
                },
                Some(message) = control.recv() => self.receive(&message),
                Some(answered) = self.registrations.join_next() => {
                    self.answer(answered);
                    None
                }
                _ = tick.tick() => Some(Event::Tick),
            };
            let Some(event) = event else { continue };
            if let Err(error) = self.step(event) {
                tracing::error!(%error, "this node cannot take part in its cluster");
                if let Some(starter) = self.starter.take() {
                    let _ = starter.send(Err(error));
                }
                return;
            }
        }
    }

    /// Carries out what follows from an event, in order, and nothing after a standing that is not on disk.
    fn step(&mut self, event: Event) -> Result<(), data_dir::Error> {
        for command in self.forming.step(event) {
            match command {
                Command::Persist(standing) => self.host.keep(&standing)?,
                Command::Send { to, report } => self.send(to, &ControlMessage::Report(report)),
                // The starter gets it below, in the same way as after a restart.
                Command::Found(_) => {}
                Command::Join { through } => {
                    self.asked = Some(through);
                    self.send(through, &ControlMessage::Join(Box::new(self.report())));
                }
            }
        }
        self.settle();
        Ok(())
    }

    fn receive(&mut self, message: &Message) -> Option<Event> {
        let from = message.from;
        match ControlMessage::decode(&message.bytes) {
            Ok(ControlMessage::Report(report)) => {
                let is_unknown = report.node.id == from && !self.peers.is_up(from);
                if is_unknown && report.cluster == self.cluster {
                    self.peers.invite(&report.node.addresses.peer);
                }
                return Some(Event::Report { from, report });
            }
            Ok(ControlMessage::Join(report)) => self.admit(from, *report),
            Ok(ControlMessage::Joined(outcome)) => {
                if self.asked != Some(from) {
                    return None;
                }
                let outcome = outcome.map(|replica| self.given = Some(replica));
                return Some(Event::Registered(outcome));
            }
            Err(error) => {
                let unreadable = Some((from, error.to_string()));
                if self.unreadable != unreadable {
                    tracing::warn!(node = %from, %error, "a message of a peer is not understood");
                    self.unreadable = unreadable;
                }
            }
        }
        None
    }

    /// Asks the catalog for a node that wants to be let in. One that gets no answer asks again.
    fn admit(&mut self, from: NodeId, report: Report) {
        let is_sound = report.node.id == from && report.cluster == self.cluster;
        let has_room = self.registrations.len() < REGISTRATIONS;
        if !is_sound || !self.forming.standing().is_member() || !has_room {
            return;
        }
        if self.registering.insert(from) {
            let host = Arc::clone(&self.host);
            self.registrations.spawn(async move {
                let answer = timeout(REGISTER_TIME, host.register(report)).await;
                (from, answer.ok().flatten())
            });
        }
    }

    fn answer(&mut self, answered: Result<(NodeId, Registration), JoinError>) {
        let Ok((node, answer)) = answered else {
            // Which node it was for is not known. To ask twice for a node does no harm.
            self.registering.clear();
            return;
        };
        self.registering.remove(&node);
        if let Some(outcome) = answer {
            self.send(node, &ControlMessage::Joined(outcome));
        }
    }

    /// What is not taken is sent again with a later tick.
    fn send(&self, to: NodeId, message: &ControlMessage) {
        if let Some(bytes) = message.encode() {
            let _ = self.peers.send(to, Lane::Control, bytes);
        }
    }

    fn report(&self) -> Report {
        Report {
            cluster: self.cluster,
            initial: self.initial.clone(),
            node: self.me.clone(),
            standing: self.forming.standing().clone(),
        }
    }

    /// Reports how things stand, to each receiver only if that has changed.
    fn settle(&mut self) {
        let status = self.forming.status();
        if self.logged.as_ref() != Some(&status) {
            tracing::info!(%status, "membership");
            self.logged = Some(status.clone());
        }
        let is_member = self.forming.standing().is_member();
        let troubles = if is_member { Vec::new() } else { self.peers.troubles() };
        let progress = Progress { status, troubles };
        self.progress.send_if_modified(|before| {
            let has_changed = *before != progress;
            *before = progress;
            has_changed
        });
        if let Some(begun) = self.starter.as_ref().and_then(|_| Begun::of(self.forming.standing()))
            && let Some(starter) = self.starter.take()
        {
            let begun = match begun {
                Begun::Joined(_) => Begun::Joined(self.given),
                Begun::Formed(_) => begun,
            };
            let _ = starter.send(Ok(begun));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{NodeId, Progress, Status};

    #[test]
    fn operators_recognise_a_node_that_joins() {
        let status = Status::Joining { through: NodeId::new(1) };
        let membership =
            stator_admin::api::Membership::from(&Progress { status, troubles: Vec::new() });
        let waits_for = membership.waits_for.expect("it is no member yet");
        assert!(waits_for.starts_with(stator_admin::api::Membership::JOINING), "{waits_for}");
    }
}
