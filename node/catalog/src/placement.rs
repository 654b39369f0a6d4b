//! Where replicas go: pure, so that the same nodes give the same answer everywhere.
//!
//! Replicas of a group are on different nodes, in as many zones as there are, and on the nodes that hold the
//! fewest; among equals the lower id wins. A zone or a node that is needed for every group gets one of each,
//! however full it is: spreading a group comes before evenness.

use stator_model::NodeId;

use crate::Catalog;
use crate::holdings::Places;

#[cfg(test)]
mod tests;

/// Replicas of a partition, if there are as many nodes.
pub const REPLICAS: usize = 3;

/// A node that replicas may be placed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Candidate<'a> {
    /// The node.
    pub(crate) node: NodeId,
    /// Its zone.
    pub(crate) zone: &'a str,
    /// How many replicas it holds.
    pub(crate) replicas: u64,
    /// Of how many groups it is named first.
    pub(crate) first: u64,
}

/// With how many voters a catalog of so many nodes begins: 5 from 7 nodes on, so that two can fail at
/// once, and 3 below that.
pub(crate) const fn voters_among(nodes: usize) -> usize {
    match nodes {
        0..3 => nodes,
        3..7 => 3,
        7.. => 5,
    }
}

/// `count` of these nodes, or all of them if they are fewer; the first is the one that is named first least
/// often, so that leaders, too, are spread.
pub(crate) fn spread(candidates: &[Candidate<'_>], count: usize) -> Vec<NodeId> {
    let mut taken: Vec<Candidate<'_>> = Vec::with_capacity(count);
    while taken.len() < count {
        let Some(best) = best(candidates.iter().copied(), &taken) else { break };
        taken.push(best);
    }
    taken.sort_by_key(|candidate| (candidate.first, candidate.replicas, candidate.node));
    taken.iter().map(|candidate| candidate.node).collect()
}

/// The best of these nodes for one more member of a group that has these already.
pub(crate) fn best<'a>(
    candidates: impl Iterator<Item = Candidate<'a>>,
    taken: &[Candidate<'_>],
) -> Option<Candidate<'a>> {
    let free = candidates.filter(|it| taken.iter().all(|other| other.node != it.node));
    free.min_by_key(|it| (crowd(it.zone, taken), it.replicas, it.node))
}

/// How many members of a group are in a zone.
pub(crate) fn crowd(zone: &str, taken: &[Candidate<'_>]) -> usize {
    taken.iter().filter(|other| other.zone == zone).count()
}

/// Places one group after the other on the nodes of a catalog.
pub(crate) struct Placement<'a> {
    candidates: Vec<Candidate<'a>>,
}

impl<'a> Placement<'a> {
    /// The nodes that get new replicas, and what they hold once all changes that are under way are done.
    pub(crate) fn new(catalog: &'a Catalog) -> Self {
        let open = catalog.nodes().filter(|node| node.is_open());
        let candidates = open.map(|node| {
            let Places { replicas, first } = catalog.holding(node.id).all;
            Candidate { node: node.id, zone: &node.zone, replicas, first }
        });
        Self { candidates: candidates.collect() }
    }

    /// The nodes that get new replicas.
    pub(crate) fn candidates(&self) -> &[Candidate<'a>] {
        &self.candidates
    }

    /// One of them.
    pub(crate) fn candidate(&self, node: NodeId) -> Option<Candidate<'a>> {
        let at = self.candidates.binary_search_by_key(&node, |it| it.node).ok()?;
        self.candidates.get(at).copied()
    }

    /// Counts a replica that moves.
    pub(crate) fn moved(&mut self, from: Option<NodeId>, to: Option<NodeId>) {
        for candidate in &mut self.candidates {
            candidate.replicas += u64::from(Some(candidate.node) == to);
            let gone = u64::from(Some(candidate.node) == from);
            candidate.replicas = candidate.replicas.saturating_sub(gone);
        }
    }

    /// The nodes of the next group; none if no node gets new replicas.
    pub(crate) fn place(&mut self) -> Vec<NodeId> {
        let nodes = spread(&self.candidates, REPLICAS);
        for candidate in &mut self.candidates {
            let position = nodes.iter().position(|node| *node == candidate.node);
            candidate.replicas += u64::from(position.is_some());
            candidate.first += u64::from(position == Some(0));
        }
        nodes
    }
}
