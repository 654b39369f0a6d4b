//! Measured health: what is wrong with each node, and what follows from it (ADR 52).
//!
//! ```text
//!  disk, links, catalog ──► symptoms ──lasting──► troubles ──► reports in greetings ──► status of all nodes
//!                                                    ├──► unfit: others lead
//!                                                    └──► unable: clients go elsewhere
//! ```
//!
//! IMPORTANT: a node steps back only while another does better. No measure ends a process, or changes a vote or a lease.

mod monitor;
mod peers;
mod recent;
pub mod report;
mod symptoms;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stator_model::{LogIndex, NodeId, UnixMillis};

pub(crate) use self::monitor::{Local, Monitor};

/// What is wrong with a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// Nothing comes from it, neither directly nor by way of another node.
    Silent,
    /// It receives nothing from any node.
    CutOff,
    /// A write or a sync of its disk does not end.
    DiskStalled,
    /// Its syncs take far longer than those of the others.
    SlowDisk,
    /// So do its round trips.
    SlowLinks,
    /// It and this other node run, and one does not receive from the other. It has at least as many such links as the other.
    LinkCut(NodeId),
    /// Its copy of the catalog is old, and that of another node is not.
    StaleCatalog,
    /// Some of its replicas lack entries that were committed over ten seconds ago.
    Lagging,
    /// The log of one of its replicas contradicts that of the leader.
    Diverged,
}

impl Cause {
    /// Its name in the admin API, in metrics and in the log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Silent => "silent",
            Self::CutOff => "cut-off",
            Self::DiskStalled => "disk-stalled",
            Self::SlowDisk => "slow-disk",
            Self::SlowLinks => "slow-links",
            Self::LinkCut(_) => "link-cut",
            Self::StaleCatalog => "stale-catalog",
            Self::Lagging => "lagging",
            Self::Diverged => "diverged",
        }
    }

    /// The other end, if it is about one link.
    pub const fn peer(self) -> Option<NodeId> {
        if let Self::LinkCut(peer) = self { Some(peer) } else { None }
    }

    /// Whether no replica of the node can be counted on.
    const fn stops_replicas(self) -> bool {
        matches!(self, Self::Silent | Self::CutOff | Self::DiskStalled | Self::Diverged)
    }
}

/// A cause that has lasted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trouble {
    /// What it is.
    pub cause: Cause,
    /// When it was first seen.
    pub since: UnixMillis,
}

/// What is known of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeHealth {
    /// Empty if all is well, or if it is of a version without reports.
    pub troubles: Vec<Trouble>,
    /// Why it turns clients away, if it does.
    pub unable: Option<Trouble>,
    /// Up to where it has applied the catalog; `None` without a recent report.
    pub catalog_index: Option<LogIndex>,
    /// Partitions that it leads in which a voter lags whose node seems to work.
    pub lagging_partitions: u64,
    /// Whether a request from here would probably get no answer: a link to it is down, or its disk hangs.
    pub is_out_of_reach: bool,
}

impl NodeHealth {
    /// Whether its replicas count.
    pub fn has_working_replicas(&self) -> bool {
        !self.troubles.iter().any(|trouble| trouble.cause.stops_replicas())
    }
}

/// The health of all nodes as the core saw it last, for threads beside the core.
#[derive(Debug, Default)]
pub struct Health {
    nodes: Mutex<Arc<BTreeMap<NodeId, NodeHealth>>>,
    is_unable: AtomicBool,
    is_any_out_of_reach: AtomicBool,
}

impl Health {
    /// This node and the others. Empty in a cluster of one.
    pub fn nodes(&self) -> Arc<BTreeMap<NodeId, NodeHealth>> {
        Arc::clone(&self.nodes.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Whether this node is [unable](NodeHealth::unable). It takes no lock.
    pub fn is_unable(&self) -> bool {
        self.is_unable.load(Ordering::Relaxed)
    }

    /// See [`NodeHealth::is_out_of_reach`]. It takes no lock while no node is.
    pub fn is_out_of_reach(&self, node: NodeId) -> bool {
        self.is_any_out_of_reach.load(Ordering::Relaxed)
            && self.nodes().get(&node).is_some_and(|health| health.is_out_of_reach)
    }

    fn set(&self, nodes: BTreeMap<NodeId, NodeHealth>, is_unable: bool) {
        let is_any_out_of_reach = nodes.values().any(|health| health.is_out_of_reach);
        self.is_any_out_of_reach.store(is_any_out_of_reach, Ordering::Relaxed);
        *self.nodes.lock().unwrap_or_else(PoisonError::into_inner) = Arc::new(nodes);
        self.is_unable.store(is_unable, Ordering::Relaxed);
    }
}

/// How the disk of this node does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskPace {
    /// For how long the oldest write or sync has lasted that is under way.
    pub waiting: Duration,
    /// How long the latest sync of a probe took.
    pub last_sync: Duration,
}

#[cfg(test)]
mod tests;
