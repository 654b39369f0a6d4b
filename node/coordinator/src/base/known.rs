//! Which nodes lead, as far as it is known here.

use std::time::Duration;

use stator_model::{NodeId, PartitionId, planted};
use stator_replica::{Published, ReadPoint};
use stator_route::Leaders;

use crate::Environment;

/// What a node knows of leaders.
pub struct Known<'a, E> {
    env: &'a E,
    view: &'a Published,
}

impl<'a, E> Known<'a, E> {
    /// As the view and the answers of others show it.
    pub const fn new(env: &'a E, view: &'a Published) -> Self {
        Self { env, view }
    }
}

impl<E: Environment> Leaders for Known<'_, E> {
    fn here(&self) -> NodeId {
        self.env.id()
    }

    fn leader(&self, partition: PartitionId) -> Option<NodeId> {
        match self.view.replicas.get(&partition) {
            Some(replica) => replica.leader(),
            None => self.env.shared().leader(partition).filter(|node| !self.is_out_of_reach(*node)),
        }
    }

    fn is_fresh(&self, partition: PartitionId) -> bool {
        self.view.replicas.get(&partition).is_some_and(|replica| {
            let point = replica.eventual_read_point(|| self.env.now(), oldest(self.env));
            point != ReadPoint::NotServing
        })
    }

    fn is_out_of_reach(&self, node: NodeId) -> bool {
        node != self.here() && self.view.health.is_out_of_reach(node) && !planted!(AsksOutOfReach)
    }
}

/// How old what an eventually consistent read finds may be.
pub(crate) fn oldest(env: &impl Environment) -> Duration {
    if planted!(AgeIgnored) { Duration::MAX } else { env.settings().staleness }
}
