//! What the transport is started with, and why it may not start.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use stator_catalog::FeatureRange;
use stator_model::NodeId;
use stator_model::lives::LogProgress;

use super::lane::{LaneLimits, PerLane};
use super::tls::{TlsError, TlsFiles};

/// Identifies this node.
#[derive(Clone, Debug)]
pub struct Identity {
    /// Its cluster.
    pub cluster: [u8; 16],
    /// Itself.
    pub node: NodeId,
    /// Its name: a DNS name.
    pub name: String,
    /// Its lives, and how far its log is synced.
    pub log: Arc<LogProgress>,
    /// What it can read and write.
    pub features: FeatureRange,
}

/// How streams are protected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Security {
    /// Mutual TLS with these files.
    Tls(TlsFiles),
    /// Not at all, and therefore on loopback only.
    PlaintextOnLoopback,
}

/// A node that is known, and where it says that it is reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KnownNode {
    /// The node.
    pub id: NodeId,
    /// Its name.
    pub name: String,
    /// `host:port` of its peer port.
    pub address: String,
}

/// What the transport is started with.
#[derive(Debug)]
pub struct Options {
    /// Identifies this node.
    pub identity: Identity,
    /// The peer port.
    pub listener: std::net::TcpListener,
    /// How streams are protected.
    pub security: Security,
    /// `host:port` of nodes to begin with. A name that stands for several addresses stands for several nodes.
    pub seeds: Vec<String>,
    /// Its bounds.
    pub limits: Limits,
}

/// The transport does not start.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The listener cannot be used.
    #[error("the peer port cannot be used")]
    Listen(#[source] io::Error),
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The name is not one that nodes have.
    #[error("{0:?} cannot be the name of a node: it must be a DNS name in lower case")]
    Name(String),
    /// Any machine could read and forge everything.
    #[error(
        "the peer port {0} can be reached by other machines and is not protected: give certificates, or listen \
         on loopback"
    )]
    Exposed(SocketAddr),
}

/// The bounds of the transport.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Of each lane.
    pub lanes: PerLane<LaneLimits>,
    /// How long a stream may take until both ends have said hello.
    pub hello_time: Duration,
    /// Streams from others that have not said hello yet, at most.
    pub handshakes: usize,
    /// The pause before a stream is dialled again, at first.
    pub first_pause: Duration,
    /// The pause, at most.
    pub longest_pause: Duration,
    /// How often names of nodes that are not reached are looked up.
    pub lookup_time: Duration,
    /// How often certificates are looked at.
    pub certificate_time: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        const MIB: usize = 1024 * 1024;
        let lane = |message, queue, seconds, inbound| LaneLimits {
            message_bytes: message * MIB,
            queue_bytes: queue * MIB,
            queue_time: Duration::from_secs(seconds),
            inbound_bytes: inbound * MIB,
        };
        Self {
            lanes: PerLane {
                raft: lane(20, 64, 2, 128),
                forward: lane(20, 64, 5, 128),
                snapshot: lane(4, 16, 60, 64),
                control: lane(1, 4, 5, 16),
            },
            hello_time: Duration::from_secs(5),
            handshakes: 128,
            first_pause: Duration::from_millis(50),
            longest_pause: Duration::from_secs(5),
            lookup_time: Duration::from_secs(2),
            certificate_time: Duration::from_secs(10),
        }
    }
}
