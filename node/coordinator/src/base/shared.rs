//! The state that the requests and the tasks of a node share.

use std::any::Any;
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use stator_model::{NodeId, PartitionId};

use crate::base::follower_reads::Questions;
use crate::base::unfinished::Unfinished;
use crate::throughput::Accounts;

/// Leaders that are remembered, at most. Without them a request takes a detour.
const LEADERS: usize = 100_000;

/// None of it outlives the process.
#[derive(Debug, Default)]
pub struct Shared {
    /// The leaders of partitions that have no replica here, as the answers of others showed. They are hints: a node that does not lead
    /// refuses the request, and its answer replaces the hint.
    leaders: Mutex<HashMap<PartitionId, NodeId>>,
    pub(crate) unfinished: Unfinished,
    pub(crate) read_questions: Questions,
    /// The units of tables and indexes.
    pub accounts: Accounts,
    states: OnceLock<Box<State>>,
}

/// An element of a list that only grows, so that it is read without a lock.
#[derive(Debug)]
struct State {
    value: Box<dyn Any + Send + Sync>,
    next: OnceLock<Box<Self>>,
}

impl Shared {
    /// The state of a feature. There is one of each type, made when it is first asked for.
    pub fn state<T: Any + Default + Send + Sync>(&self) -> &T {
        let new = || Box::new(State { value: Box::<T>::default(), next: OnceLock::new() });
        let mut place = &self.states;
        loop {
            let state = place.get_or_init(new);
            match state.value.downcast_ref() {
                Some(value) => return value,
                None => place = &state.next,
            }
        }
    }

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_is_known_until_an_answer_shows_another_or_none() {
        let (shared, partition) = (Shared::default(), PartitionId::new(7));
        for leader in [Some(NodeId::new(1)), Some(NodeId::new(2)), None] {
            shared.learn(partition, leader);
            assert_eq!(shared.leader(partition), leader);
        }
    }
}
