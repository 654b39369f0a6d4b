//! The nodes that requests can be sent to, and which of them answer.
//!
//! A request goes only to a node that has answered a probe, so none waits for an address that is out of reach. The endpoint stands in
//! for all others, and they for it.
//!
//! ```text
//! Up ── a request is slow ──► Doubted ── no answer to a probe ──► Down ◄──► Probing
//! ▲                              │                                            │
//! └──────────────────────────────┴───────────── an answer ────────────────────┘
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stator_model::NodeId;
use stator_protocol::sidecar::{Routes, identity};

/// How long a node that failed is left alone, at first. It doubles with each probe that fails.
const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LAST_PAUSE: Duration = Duration::from_secs(30);

/// Where a request is sent.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Destination {
    /// To the address that the sidecar was started with, behind which may be any node.
    Endpoint,
    /// To this node.
    Node(Arc<Node>),
}

/// A node, as the map has it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Node {
    /// Its id.
    pub id: NodeId,
    /// What it calls itself.
    pub identity: String,
    /// `host:port`.
    pub address: String,
    /// Its zone.
    pub zone: String,
}

/// Which node would be best for a request.
#[derive(Clone, Copy)]
pub(crate) enum Preferred<'a> {
    /// The first of these replicas.
    Leader(&'a [u64]),
    /// One of them in this zone.
    Replica(&'a [u64]),
    /// Any node in this zone.
    Any,
}

/// See the module.
pub(crate) struct Nodes {
    all: BTreeMap<u64, (Arc<Node>, Reach)>,
    endpoint: Reach,
    zone: Option<String>,
    /// With which of equally good nodes the next request begins.
    turn: usize,
}

#[derive(Clone, Copy)]
enum Reach {
    Up,
    /// It is being probed, and gets requests meanwhile: a slow request may have many causes.
    Doubted,
    /// It is probed from then on, and left alone for `pause` if that fails.
    Down {
        until: Duration,
        pause: Duration,
    },
    Probing {
        pause: Duration,
    },
}

impl Reach {
    const UNKNOWN: Self = Self::Down { until: Duration::ZERO, pause: FIRST_PAUSE };
}

impl Nodes {
    pub(crate) fn new(zone: Option<String>, random: u128) -> Self {
        let [turn, ..] = random.to_le_bytes();
        Self { all: BTreeMap::new(), endpoint: Reach::Up, zone, turn: turn.into() }
    }

    /// These are all that there are. One with another cluster, address or zone than before is a new one, and is probed first.
    pub(crate) fn set(&mut self, routes: &Routes) {
        let mut before = std::mem::take(&mut self.all);
        for route in &routes.nodes {
            let id = NodeId::new(route.id);
            let (address, zone) = (route.address.clone(), route.zone.clone());
            let node = Node { id, identity: identity(&routes.cluster, id), address, zone };
            let known = before.remove(&route.id).filter(|(known, _)| **known == node);
            self.all.insert(route.id, known.unwrap_or_else(|| (Arc::new(node), Reach::UNKNOWN)));
        }
    }

    /// The best destination that is up and not `excluded`, and the better ones that are to be probed now.
    pub(crate) fn choose(
        &mut self,
        preferred: Preferred<'_>,
        excluded: impl Fn(&Destination) -> bool,
        now: Duration,
    ) -> (Option<Destination>, Vec<Destination>) {
        let mut probes = Vec::new();
        let first = self.order(preferred).into_iter().map(Some);
        let mut others: Vec<_> = self.all.keys().copied().map(Some).collect();
        others.rotate_left(self.turn.checked_rem(self.all.len()).unwrap_or_default());
        for id in first.chain([None]).chain(others) {
            let (to, reach) = match id.map(|id| self.all.get_mut(&id)) {
                None => (Destination::Endpoint, &mut self.endpoint),
                Some(Some((node, reach))) => (Destination::Node(Arc::clone(node)), reach),
                Some(None) => continue,
            };
            match *reach {
                Reach::Up | Reach::Doubted if !excluded(&to) => return (Some(to), probes),
                Reach::Down { until, pause } if now >= until => {
                    *reach = Reach::Probing { pause };
                    probes.push(to);
                }
                Reach::Up | Reach::Doubted | Reach::Down { .. } | Reach::Probing { .. } => {}
            }
        }
        (None, probes)
    }

    /// The nodes that are better than the endpoint, the best first.
    fn order(&mut self, preferred: Preferred<'_>) -> Vec<u64> {
        let is_near = |id: &u64| self.all.get(id).map(|(node, _)| &node.zone) == self.zone.as_ref();
        match preferred {
            Preferred::Leader(replicas) | Preferred::Replica(replicas) => {
                let mut order = replicas.to_vec();
                let fixed = usize::from(matches!(preferred, Preferred::Leader(_)));
                order.get_mut(fixed..).unwrap_or_default().sort_by_key(|id| !is_near(id));
                order
            }
            Preferred::Any => {
                let mut near: Vec<u64> = self.all.keys().copied().filter(is_near).collect();
                self.turn = self.turn.wrapping_add(1);
                let first = self.turn.checked_rem(near.len()).unwrap_or_default();
                near.rotate_left(first);
                near
            }
        }
    }

    /// A request has failed there. That says nothing of the endpoint: behind it may be another node the next time.
    pub(crate) fn failed(&mut self, to: &Destination, now: Duration) {
        if *to != Destination::Endpoint
            && let Some(reach @ (Reach::Up | Reach::Doubted)) = self.reach(to)
        {
            *reach = Reach::Down { until: now + FIRST_PAUSE, pause: FIRST_PAUSE };
        }
    }

    /// A request takes long there. Returns whether it is to be probed now.
    pub(crate) fn doubt(&mut self, to: &Destination) -> bool {
        let Some(reach @ Reach::Up) = self.reach(to) else { return false };
        *reach = Reach::Doubted;
        true
    }

    /// A probe has ended. Returns whether the destination got requests until now, and gets no more.
    pub(crate) fn probed(&mut self, to: &Destination, is_up: bool, now: Duration) -> bool {
        let Some(reach) = self.reach(to) else { return false };
        let (pause, is_left) = match *reach {
            Reach::Doubted => (FIRST_PAUSE, !is_up),
            Reach::Probing { pause } => (pause, false),
            Reach::Up | Reach::Down { .. } => return false,
        };
        // The endpoint may be the only way to the cluster.
        let longest = if *to == Destination::Endpoint { FIRST_PAUSE } else { LAST_PAUSE };
        let down = Reach::Down { until: now + pause, pause: longest.min(2 * pause) };
        *reach = if is_up { Reach::Up } else { down };
        if is_left && *to == Destination::Endpoint {
            // One of them is the node that hangs behind it.
            let up = self.all.values_mut().filter(|(_, reach)| matches!(reach, Reach::Up));
            up.for_each(|(_, reach)| *reach = Reach::UNKNOWN);
        }
        is_left
    }

    fn reach(&mut self, to: &Destination) -> Option<&mut Reach> {
        let Destination::Node(node) = to else { return Some(&mut self.endpoint) };
        self.all.get_mut(&node.id.get()).filter(|(known, _)| known == node).map(|(_, reach)| reach)
    }
}

#[cfg(test)]
mod tests {
    use super::Destination::Endpoint;
    use super::*;
    use crate::map::tests::routes;

    const NOW: Duration = Duration::ZERO;

    #[test]
    fn a_slow_endpoint_stays_and_a_silent_one_is_left_for_nodes_that_answer_until_it_is_back() {
        let mut nodes = Nodes::new(None, 0);
        nodes.set(&routes(""));
        let (_, both) = nodes.choose(Preferred::Leader(&[1, 2]), |_| false, NOW);
        assert!(both.iter().all(|node| !nodes.probed(node, true, NOW)));
        let choose = |nodes: &mut Nodes, now| nodes.choose(Preferred::Any, |_| false, now);
        for is_up in [true, false] {
            assert!(nodes.doubt(&Endpoint));
            assert!(!nodes.doubt(&Endpoint), "one probe is enough");
            assert_eq!(choose(&mut nodes, NOW), (Some(Endpoint), vec![]));
            assert_eq!(nodes.probed(&Endpoint, is_up, NOW), !is_up);
        }
        let (chosen, mut probes) = choose(&mut nodes, NOW);
        assert_eq!((chosen, probes.len()), (None, 2));
        let other = probes.pop().unwrap();
        nodes.probed(&other, true, NOW);
        for (seconds, is_up) in [(1, false), (2, false), (3, true)] {
            let now = Duration::from_secs(seconds);
            assert_eq!(choose(&mut nodes, now), (Some(other.clone()), vec![Endpoint]));
            assert!(!nodes.probed(&Endpoint, is_up, now));
        }
        assert_eq!(choose(&mut nodes, Duration::from_secs(3)).0, Some(Endpoint));
    }

    #[test]
    fn a_node_with_the_same_id_in_another_cluster_is_probed_first() {
        let mut nodes = Nodes::new(None, 0);
        let mut choose = |cluster: &str| {
            nodes.set(&Routes { cluster: cluster.to_owned(), ..routes("") });
            let (chosen, probes) = nodes.choose(Preferred::Leader(&[1]), |_| false, NOW);
            probes.iter().for_each(|node| _ = nodes.probed(node, true, NOW));
            (chosen == Some(Endpoint), probes.len())
        };
        assert_eq!([choose("c"), choose("c"), choose("d")], [(true, 1), (false, 0), (true, 1)]);
    }
}
