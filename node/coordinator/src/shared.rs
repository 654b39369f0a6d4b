//! What the requests of a node know of each other.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use stator_model::{NodeId, PartitionId};

use crate::archive::Archives;
use crate::regions::Regions;
use crate::sidecars::Subscribers;
use crate::statements::Plans;
use crate::throughput::Accounts;
use crate::transactions::Transactions;
use crate::unfinished::Unfinished;

/// Leaders that are remembered, at most. Without them a request takes a detour.
const LEADERS: usize = 100_000;

/// See the module.
#[derive(Debug, Default)]
pub struct Shared {
    /// The leaders of partitions that have no replica here, as the answers of others showed.
    leaders: Mutex<HashMap<PartitionId, NodeId>>,
    pub(crate) unfinished: Unfinished,
    /// The units of tables and indexes.
    pub accounts: Accounts,
    /// Object stores, and what goes into them.
    pub archives: Archives,
    /// What is left to do of transactions.
    pub transactions: Transactions,
    /// How far other regions are.
    pub regions: Regions,
    /// What PartiQL statements have become.
    pub plans: Plans,
    /// The streams to sidecars.
    pub subscribers: Subscribers,
}

impl Shared {
    /// The leader of a partition that has no replica here, if an answer showed it.
    pub fn leader(&self, partition: PartitionId) -> Option<NodeId> {
        self.leaders().get(&partition).copied()
    }

    /// An answer shows the leader of a partition; `None`: none that is known.
    pub(crate) fn learn(&self, partition: PartitionId, leader: Option<NodeId>) {
        let mut leaders = self.leaders();
        match leader {
            Some(leader) => {
                if leaders.len() >= LEADERS {
                    leaders.clear();
                }
                leaders.insert(partition, leader);
            }
            None => _ = leaders.remove(&partition),
        }
    }

    fn leaders(&self) -> MutexGuard<'_, HashMap<PartitionId, NodeId>> {
        self.leaders.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
