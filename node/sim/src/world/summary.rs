//! The figures of a run.

use std::collections::BTreeMap;

use crate::invariants::{archive, transactions};

/// What a run came to.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// Steps of the scheduler.
    pub steps: u64,
    /// Milliseconds that passed in the world.
    pub millis: u64,
    /// Requests that were answered with success.
    pub answered: u64,
    /// Requests that had to be served while a node half worked.
    pub served_beside_faults: u64,
    /// Requests of which it is not known what became.
    pub unknown: u64,
    /// Eventually consistent reads of which a follower answered a part.
    pub followed: u64,
    /// Consistent reads of which one did.
    pub followed_consistently: u64,
    /// Items that were compressed at rest, on all nodes.
    pub compressed: u64,
    /// Items that searches found at rest.
    pub searched: u64,
    /// Updates among those that were answered with success.
    pub updated: u64,
    /// Items of which it could not be decided in time whether an order explains the answers.
    pub undecided: u64,
    /// Writes whose condition did not hold.
    pub refused: u64,
    /// How processes died.
    pub deaths: BTreeMap<String, u64>,
    /// How often a death was where it was aimed.
    pub aimed: u64,
    /// Operations on the log's disk.
    pub disk_operations: u64,
    /// Checks of items and names in the history.
    pub checked: u64,
    /// The most bytes that a log kept when its process died.
    pub longest_log: u64,
    /// How often the applier skipped a keyspace.
    pub skipped: u64,
    /// Snapshots that were sent.
    pub snapshots: u64,
    /// Splits that nodes applied.
    pub splits: u64,
    /// Exports that were compared with the archive.
    pub exports: u64,
    /// Imports that were compared with their files.
    pub imports: u64,
    /// Replicas that were found damaged.
    pub damaged: u64,
    /// Replicas that asked to move to another keyspace.
    pub moved: u64,
    /// Records that the targets of triggers have taken.
    pub delivered: u64,
    /// Those of them that were items of an initial load.
    pub loaded: u64,
    /// Calls of which they have taken a part.
    pub partial_answers: u64,
    /// Partitions that the balancer had weighed in the end.
    pub weighed: u64,
    /// Nodes that joined a cluster.
    pub joined: u64,
    /// How often a node was silent for so long that others were to take its place.
    pub away: u64,
    /// How many terms of groups had a leader.
    pub terms: u64,
    /// How often a keyspace fell behind so far that writes were refused.
    pub fell_behind: u64,
    /// Writes that were refused because an index could not keep up.
    pub held_up: u64,
    /// Items that had expired and were deleted.
    pub expired: u64,
    /// Entries of global indexes that were compared with their items.
    pub entries: u64,
    /// What was checked of the archive.
    pub archive: archive::Figures,
    /// What was checked of transactions.
    pub transactions: transactions::Figures,
}
