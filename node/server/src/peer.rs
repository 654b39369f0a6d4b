//! The peer transport: messages between the nodes of a cluster.
//!
//! A node that has something to send to another dials it: for every ordered pair of nodes there is one
//! stream for each [`Lane`], so that a snapshot never stands in front of a vote. Streams are dialled again
//! whenever they end, after a pause that grows and is never twice the same. The first thing on a
//! stream is a hello from both ends, which are checked against each other, against what is known of
//! the node, and against its certificate. What a stream carries is framed, numbered and checksummed.
//!
//! Nothing here is reliable, on purpose. [`Peers::send`] never waits: it takes a message or says why not, and
//! a message that was taken may still be lost with its stream. Order holds on one lane, for one life of its
//! stream. Everything is bounded: messages, queues by bytes and by time, what is received and not
//! yet taken, handshakes under way, streams, nodes.
//!
//! Runs in the poller of the [executor](crate::executor), and never touches the store. Nothing survives a
//! crash.
//!
//! To be read in this order: `options`, `lane` and `inbound` (what the rest of the node sees), `targets` (which addresses are dialled), `dial`
//! and `accept` (the two ends of a stream), `beats`, `stream`, `tls`, `hello` and `frame` (what a stream carries), `registry`, `witness`, `queue` and `troubles`
//! (what is kept of other nodes).

mod accept;
mod beats;
mod dial;
mod frame;
mod hello;
mod inbound;
mod lane;
mod options;
mod queue;
mod registry;
mod stream;
mod targets;
pub(crate) mod tls;
mod troubles;
mod witness;

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::NodeId;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};

pub(crate) use self::hello::is_name;
pub use self::inbound::{Inbound, Message, PeerEvent};
pub use self::lane::{Lane, LaneLimits, PerLane};
pub use self::options::{Error, Identity, KnownNode, Limits, Options, Security};
pub use self::tls::{Tls, TlsError, TlsFiles};
pub(crate) use self::tls::{first_uri, names_cluster};

use self::inbound::Intake;
use self::registry::Registry;
use self::troubles::Troubles;
use crate::random;

/// Nodes that are known or sent a hello, at most.
const NODES: usize = 1_024;
/// Events that wait to be taken, at most.
const EVENTS: usize = 1_024;

/// A message was not taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotSent {
    /// There is no stream to this node on this lane.
    #[error("there is no stream to that node")]
    Down,
    /// Too much waits for this node on this lane.
    #[error("too much waits for that node")]
    Full,
    /// No message of the lane is as long.
    #[error("the message is longer than its lane allows")]
    TooLong,
}

/// The transport. See the module. Streams end when the last clone is dropped or [`stop`](Self::stop)ped.
#[derive(Clone, Debug)]
pub struct Peers {
    shared: Arc<Shared>,
    /// Dropped with the last clone: everything ends then.
    stop: Arc<watch::Sender<bool>>,
}

/// What all tasks of the transport share.
#[derive(Debug)]
struct Shared {
    identity: Identity,
    limits: Limits,
    /// `None`: plaintext.
    tls: Option<Arc<Tls>>,
    registry: Registry,
    troubles: Troubles,
    intakes: PerLane<Intake>,
    events: mpsc::Sender<PeerEvent>,
    known: watch::Sender<Vec<KnownNode>>,
    address: SocketAddr,
}

impl Shared {
    /// What this node says first on a stream.
    fn hello(&self, lane: Lane) -> hello::Hello {
        let Identity { cluster, node, name, log, features } = self.identity.clone();
        let (lives, draw) = (log.lives().clone(), random::secret());
        hello::Hello { cluster, node, name, features, lane, lives, takes_marks: true, draw }
    }

    /// The node that is known to be at this address. It may have moved: the list may be older than its last start.
    fn known_at(&self, address: SocketAddr) -> Option<NodeId> {
        let address = address.to_string();
        let known = self.known.borrow();
        known.iter().find(|node| node.address == address).map(|node| node.id)
    }
}

impl Peers {
    /// Opens the peer port and begins to dial.
    ///
    /// # Errors
    /// If port or certificates cannot be used, or plaintext could be read by others.
    pub fn start(options: Options, runtime: &Handle) -> Result<(Self, Inbound), Error> {
        let Options { identity, listener, security, seeds, limits } = options;
        if !is_name(&identity.name) {
            return Err(Error::Name(identity.name));
        }
        let address = listener.local_addr().map_err(Error::Listen)?;
        let tls = match security {
            Security::Tls(files) => {
                Some(Arc::new(Tls::open(files, &identity.cluster, &identity.name)?))
            }
            Security::PlaintextOnLoopback if !address.ip().is_loopback() => {
                return Err(Error::Exposed(address));
            }
            Security::PlaintextOnLoopback => None,
        };
        listener.set_nonblocking(true).map_err(Error::Listen)?;
        let listener = {
            let _inside = runtime.enter();
            TcpListener::from_std(listener).map_err(Error::Listen)?
        };
        let (events, received) = mpsc::channel(EVENTS);
        let (intakes, lanes) = limits.lanes.map(Intake::new).unzip();
        let shared = Arc::new(Shared {
            identity,
            tls,
            registry: Registry::new(limits.lanes.clone()),
            troubles: Troubles::default(),
            intakes,
            events,
            known: watch::channel(Vec::new()).0,
            address,
            limits,
        });
        let (stop, stopped) = watch::channel(false);
        let tasks = run(Arc::clone(&shared), listener, seeds, stopped);
        runtime.spawn(tasks);
        Ok((Self { shared, stop: Arc::new(stop) }, Inbound { lanes, events: received }))
    }

    /// The address of the peer port.
    pub fn address(&self) -> SocketAddr {
        self.shared.address
    }

    /// Queues a message for a node. Never waits.
    ///
    /// # Errors
    /// Why the message was not taken. One that was taken can still be lost.
    pub fn send(&self, node: NodeId, lane: Lane, message: Bytes) -> Result<(), NotSent> {
        self.shared.registry.send(node, lane, message)
    }

    /// From now on these nodes are known: they are dialled, and no other node is taken for one of them.
    pub fn know(&self, nodes: Vec<KnownNode>) {
        self.shared.registry.know(&nodes);
        self.shared.known.send_replace(nodes);
    }

    /// From now on these nodes are refused, and the refusal says why: they were declared lost.
    pub fn refuse(&self, nodes: &[NodeId]) {
        self.shared.registry.refuse(nodes);
    }

    /// Whether a node is reached.
    pub fn is_up(&self, node: NodeId) -> bool {
        self.shared.registry.is_up(node)
    }

    /// Also dials this address from now on: that of a node that is to be known.
    pub fn invite(&self, address: &str) {
        self.shared.registry.invite(address);
    }

    /// Addresses that are not reached, and why, in words.
    pub fn troubles(&self) -> Vec<(String, String)> {
        self.shared.troubles.unreached()
    }

    /// How many messages were dropped because they waited too long, by lane.
    pub fn late(&self) -> PerLane<u64> {
        self.shared.registry.late()
    }

    /// Ends all streams and closes the port.
    pub fn stop(&self) {
        self.stop.send_replace(true);
    }
}

/// Everything that the transport does, until it is stopped.
async fn run(
    shared: Arc<Shared>,
    listener: TcpListener,
    seeds: Vec<String>,
    mut stopped: watch::Receiver<bool>,
) {
    let accepting = accept::accept(Arc::clone(&shared), listener);
    let dialling = targets::follow(Arc::clone(&shared), seeds);
    let refreshing = async {
        match &shared.tls {
            Some(tls) => {
                Arc::clone(tls).follow_files(shared.limits.certificate_time, "peer").await;
            }
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        () = accepting => {}
        () = dialling => {}
        () = refreshing => {}
        // An error says that the last handle was dropped.
        _ = stopped.wait_for(|stopped| *stopped) => {}
    }
}
