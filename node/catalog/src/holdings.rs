//! How many replicas each node has. The catalog keeps these counts, so that no command walks through all partitions for them.

use rpds::RedBlackTreeMapSync as SharedMap;
use stator_model::NodeId;

use crate::PartitionDescription;

/// The counts of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holding {
    /// Partitions that name it: it has a replica, is to get one, or is to give one up.
    pub(crate) named: u64,
    /// Those that name it first now.
    pub(crate) preferred: u64,
    /// What it has once all changes are done.
    pub(crate) all: Places,
    /// The same without the partitions that are weighed.
    pub(crate) unweighed: Places,
}

/// Replicas, and the first places among them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Places {
    pub(crate) replicas: u64,
    pub(crate) first: u64,
}

/// Those of all nodes that have any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holdings(SharedMap<NodeId, Holding>);

impl Holdings {
    pub(crate) fn of(&self, node: NodeId) -> Holding {
        self.0.get(&node).copied().unwrap_or_default()
    }

    /// Counts a partition that comes (1) or goes (-1).
    pub(crate) fn count(&mut self, partition: &PartitionDescription, by: i64) {
        let target = partition.target();
        let add =
            |count: &mut u64, is: bool| *count = count.saturating_add_signed(by * i64::from(is));
        for member in partition.members() {
            let (mut holding, place) =
                (self.of(member.0), target.iter().position(|it| *it == member));
            add(&mut holding.named, true);
            add(&mut holding.preferred, partition.replicas.first() == Some(&member));
            for (places, counts) in
                [(&mut holding.all, true), (&mut holding.unweighed, !partition.is_weighed)]
            {
                add(&mut places.replicas, counts && place.is_some());
                add(&mut places.first, counts && place == Some(0));
            }
            match holding.named {
                0 => _ = self.0.remove_mut(&member.0),
                _ => self.0.insert_mut(member.0, holding),
            }
        }
    }
}
