//! What a node knows about leaders, and which node to ask when it was wrong.
//!
//! These are hints: a node that is asked and does not lead answers so, and names the leader. So a
//! wrong hint costs a detour, never a wrong answer. A caller that keeps hints should update them from the
//! answers, because a route forgets what it learned when its request ends.

use stator_catalog::{Catalog, PartitionDescription};
use stator_model::{NodeId, PartitionId};

/// How often in a row a route follows a node's hint before it waits for the nodes to agree: two that
/// take each other for the leader would send it back and forth.
const DETOURS: usize = 3;

/// The leaders, as far as this node knows.
pub trait Leaders {
    /// This node.
    fn here(&self) -> NodeId;

    /// The node that leads a partition; `None` if none is known to.
    fn leader(&self, partition: PartitionId) -> Option<NodeId>;

    /// Whether a replica here may answer reads that need not see every write: it leads, or is known to be
    /// behind by no more than the bound on that.
    fn is_fresh(&self, partition: PartitionId) -> bool;

    /// Whether a node would probably not answer. Then it is asked only as the leader, or for want of another.
    fn is_out_of_reach(&self, _node: NodeId) -> bool {
        false
    }
}

/// A node that is the whole cluster.
#[derive(Clone, Copy, Debug)]
pub struct Alone(NodeId);

impl Alone {
    /// This node.
    pub const fn new(node: NodeId) -> Self {
        Self(node)
    }

    /// The node that formed this cluster.
    pub fn of(catalog: &Catalog) -> Self {
        Self(catalog.meta().map_or_else(NodeId::default, |meta| meta.node))
    }
}

impl Leaders for Alone {
    fn here(&self) -> NodeId {
        self.0
    }

    fn leader(&self, _partition: PartitionId) -> Option<NodeId> {
        Some(self.0)
    }

    fn is_fresh(&self, _partition: PartitionId) -> bool {
        true
    }
}

/// Which of these nodes to guess among: those within reach, or all if none is. A write that gets no answer cannot be sent again.
pub fn worth_asking<N: Iterator<Item = NodeId>>(
    mut nodes: N,
    leaders: &dyn Leaders,
) -> impl Fn(&NodeId) -> bool + use<'_, N> {
    let has_choice = nodes.any(|node| !leaders.is_out_of_reach(node));
    move |node| !has_choice || !leaders.is_out_of_reach(*node)
}

/// Which nodes a route asks about one partition, one after the other.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Search {
    /// The partition that is asked for. What was learned of another is forgotten.
    partition: Option<PartitionId>,
    /// The node to ask next, because a node has named it or will do it later.
    next: Option<NodeId>,
    /// The node that this one took for the leader when it was asked last.
    believed: Option<NodeId>,
    /// The node that was asked last.
    last: Option<NodeId>,
    /// How many were asked since the route waited.
    asked: usize,
    /// How many replicas may be asked for what any of them does.
    replicas: usize,
}

impl Search {
    /// The node to ask for what only the leader does: the one named last, else what this node takes for the
    /// leader, else the replicas in turn.
    pub(crate) fn leader(
        &mut self,
        partition: &PartitionDescription,
        leaders: &dyn Leaders,
    ) -> NodeId {
        self.begin(partition);
        let believed = leaders.leader(partition.id);
        let node = match (self.next.take(), believed) {
            (Some(next), _) => next,
            (None, Some(node)) if believed != self.believed => {
                self.believed = believed;
                node
            }
            (None, _) => self.next_of(partition, leaders),
        };
        self.ask(node)
    }

    /// The node to ask for what any replica does that is fresh enough: this one, else the leader, which is
    /// fresh for sure, else the others in turn. `None` if there is no other.
    pub(crate) fn replica(
        &mut self,
        partition: &PartitionDescription,
        leaders: &dyn Leaders,
    ) -> Option<NodeId> {
        self.begin(partition);
        let here = leaders.here();
        let is_fresh = leaders.is_fresh(partition.id);
        let nodes = partition.replicas.iter().map(|(node, _)| *node);
        let may_answer = |node: &NodeId| *node != here || is_fresh;
        let is_worth_asking = worth_asking(nodes.clone().filter(may_answer), leaders);
        let may_ask = |node: &NodeId| may_answer(node) && is_worth_asking(node);
        self.replicas = nodes.clone().filter(may_ask).count();
        let node = match self.next.take().filter(may_ask) {
            Some(next) => next,
            None if self.asked == 0 && is_fresh => here,
            None if self.asked == 0
                && let Some(leader) = leaders.leader(partition.id).filter(may_ask) =>
            {
                leader
            }
            None => {
                let last = self.last.unwrap_or(here);
                // Those behind the last, then those before it and itself.
                let behind = nodes.clone().skip_while(|node| *node != last).skip(1);
                behind.chain(nodes).find(may_ask)?
            }
        };
        Some(self.ask(node))
    }

    fn begin(&mut self, partition: &PartitionDescription) {
        if self.partition != Some(partition.id) {
            *self = Self { partition: Some(partition.id), ..Self::default() };
        }
    }

    fn ask(&mut self, node: NodeId) -> NodeId {
        self.last = Some(node);
        self.asked += 1;
        node
    }

    /// The node of the replica behind the one that was asked last; at first, and if that has none, the one
    /// here, or else the first of all.
    fn next_of(&self, partition: &PartitionDescription, leaders: &dyn Leaders) -> NodeId {
        let all = partition.replicas.iter().map(|(node, _)| *node);
        let is_worth_asking = worth_asking(all.clone(), leaders);
        let (nodes, first) = (|| all.clone().filter(&is_worth_asking), leaders.here());
        let next = match self.last.and_then(|last| nodes().position(|node| node == last)) {
            Some(at) => nodes().cycle().nth(at + 1),
            None => nodes().find(|node| *node == first).or_else(|| nodes().next()),
        };
        next.unwrap_or(first)
    }

    /// The node that was asked does not lead, and names the leader, if it knows it. Returns whether to wait before the next is
    /// asked.
    pub(crate) fn sent_on(&mut self, leader: Option<NodeId>) -> bool {
        self.next = leader;
        leader.is_none() || leader == self.last || self.asked > DETOURS
    }

    /// The node that was asked will do it later.
    pub(crate) fn put_off(&mut self) {
        self.next = self.last;
    }

    /// Whether every replica was asked since the route waited.
    pub(crate) const fn is_through(&self) -> bool {
        self.asked >= self.replicas
    }

    /// The route waits now.
    pub(crate) fn waited(&mut self) {
        self.asked = 0;
    }
}
