//! The nodes that requests can be sent to, and which of them answer.
//!
//! A request goes only to a node that has answered a probe, so none waits for an address that is out of reach. The endpoint stands in
//! for all others.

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
    zone: String,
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
    zone: Option<String>,
    /// With which of the nodes of the zone the next request begins.
    turn: usize,
}

#[derive(Clone, Copy)]
enum Reach {
    Up,
    /// It is probed from then on, and left alone for `pause` if that fails.
    Down {
        until: Duration,
        pause: Duration,
    },
    Probing {
        pause: Duration,
    },
}

impl Nodes {
    pub(crate) fn new(zone: Option<String>, random: u128) -> Self {
        let [turn, ..] = random.to_le_bytes();
        Self { all: BTreeMap::new(), zone, turn: turn.into() }
    }

    /// These are all that there are.
    pub(crate) fn set(&mut self, routes: &Routes) {
        let mut before = std::mem::take(&mut self.all);
        for route in &routes.nodes {
            let id = NodeId::new(route.id);
            let (address, zone) = (route.address.clone(), route.zone.clone());
            let node = Node { id, identity: identity(&routes.cluster, id), address, zone };
            let known = before.remove(&route.id).filter(|(known, _)| **known == node);
            let unknown = Reach::Down { until: Duration::ZERO, pause: FIRST_PAUSE };
            self.all.insert(route.id, known.unwrap_or_else(|| (Arc::new(node), unknown)));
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
        let others: Vec<_> = self.all.keys().copied().map(Some).collect();
        for id in first.chain([None]).chain(others) {
            let (to, reach) = match id.map(|id| self.all.get_mut(&id)) {
                None => (Destination::Endpoint, &mut Reach::Up),
                Some(Some((node, reach))) => (Destination::Node(Arc::clone(node)), reach),
                Some(None) => continue,
            };
            match *reach {
                Reach::Up if !excluded(&to) => return (Some(to), probes),
                Reach::Down { until, pause } if now >= until => {
                    *reach = Reach::Probing { pause };
                    probes.push(to);
                }
                Reach::Up | Reach::Down { .. } | Reach::Probing { .. } => {}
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

    /// A request has failed there.
    pub(crate) fn failed(&mut self, to: &Destination, now: Duration) {
        if let Some(reach @ Reach::Up) = self.reach(to) {
            *reach = Reach::Down { until: now + FIRST_PAUSE, pause: FIRST_PAUSE };
        }
    }

    pub(crate) fn probed(&mut self, to: &Destination, is_up: bool, now: Duration) {
        if let Some(reach) = self.reach(to)
            && let Reach::Probing { pause } = *reach
        {
            let down = Reach::Down { until: now + pause, pause: LAST_PAUSE.min(2 * pause) };
            *reach = if is_up { Reach::Up } else { down };
        }
    }

    fn reach(&mut self, to: &Destination) -> Option<&mut Reach> {
        let Destination::Node(node) = to else { return None };
        self.all.get_mut(&node.id.get()).filter(|(known, _)| known == node).map(|(_, reach)| reach)
    }
}
