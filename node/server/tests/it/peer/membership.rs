//! Nodes that become one cluster, over real sockets.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use stator_admin::api::{self, Id};
use stator_catalog::forming::{Report, Standing, Status};
use stator_catalog::{Addresses, FeatureRange, Founding, NewNode, NodeRefusal};
use stator_model::{NodeId, ReplicaId, StartNumber};
use stator_server::node::data_dir;
use stator_server::node::membership::{Begun, Host, Membership, Part, Progress, Registration};
use tokio::runtime::Runtime;
use tokio::time::timeout;

use super::rig::{CLUSTER, PATIENCE, Plan};
use crate::support::reserved_address;

/// What a node writes down, and which nodes it was asked to register.
#[derive(Clone, Default)]
struct Memory(Arc<Mutex<Remembered>>);

#[derive(Default)]
struct Remembered {
    standing: Standing,
    registered: BTreeSet<String>,
    /// What the catalog answers to all nodes that register.
    refusal: Option<NodeRefusal>,
}

impl Memory {
    fn look(&self) -> MutexGuard<'_, Remembered> {
        self.0.lock().expect("no thread panicked")
    }
}

impl Host for Memory {
    fn keep(&self, standing: &Standing) -> Result<(), data_dir::Error> {
        self.look().standing = standing.clone();
        Ok(())
    }

    async fn register(&self, report: Report) -> Registration {
        let mut memory = self.look();
        memory.registered.insert(report.node.name);
        Some(memory.refusal.clone().map_or(Ok(ReplicaId::new(4)), Err))
    }

    fn disconnected(&self, _node: NodeId) {}

    fn declared_lost(&self) {}

    fn older_copy(&self) {}
}

/// A node under way. Fields are dropped in this order.
struct Process {
    membership: Membership,
    memory: Memory,
    runtime: Runtime,
}

impl Process {
    fn begun(&mut self) -> Begun {
        let begun = async { timeout(PATIENCE, self.membership.begun()).await };
        self.runtime.block_on(begun).expect("it becomes a member").expect("its disk is good")
    }

    /// Waits until its progress is as wanted, and returns it.
    fn wait_for(&self, wanted: impl FnMut(&Progress) -> bool) -> Progress {
        let mut progress = self.membership.progress();
        self.runtime.block_on(async {
            let found = timeout(PATIENCE, progress.wait_for(wanted)).await;
            found.expect("it comes so far").expect("the task runs").clone()
        })
    }
}

/// Free addresses: those of nodes that know each other before they start.
fn addresses<const N: usize>() -> [SocketAddr; N] {
    [(); N].map(|()| reserved_address())
}

/// Starts node `id`, 1 for the first address, in a cluster that is formed by the first `initial` nodes.
fn start(
    id: u64,
    addresses: &[SocketAddr],
    initial: u64,
    cluster: [u8; 16],
    memory: Memory,
) -> Process {
    let at = usize::try_from(id - 1).expect("it is small");
    let address = *addresses.get(at).expect("each node has an address");
    let seeds = addresses.iter().map(ToString::to_string).collect();
    let plan = Plan { address, seeds, cluster, ..Plan::new(id) };
    let me = NewNode {
        id: NodeId::new(id),
        name: plan.name.clone(),
        zone: format!("zone-{id}"),
        pool: "default".to_owned(),
        addresses: Addresses { client: String::new(), peer: address.to_string() },
        start: StartNumber(1),
        features: FeatureRange::SUPPORTED,
    };
    let (peers, inbound, runtime) = plan.start().into_parts();
    let initial = (1..=initial).map(|id| format!("node-{id}")).collect();
    let standing = memory.look().standing.clone();
    let part = Part { cluster, initial, me, standing };
    let (events, control) = (inbound.events, inbound.lanes.control);
    let host = memory.clone();
    let membership = Membership::start(part, host, peers, events, control, runtime.handle());
    Process { membership, memory, runtime }
}

fn start_new(id: u64, addresses: &[SocketAddr], initial: u64) -> Process {
    start(id, addresses, initial, CLUSTER, Memory::default())
}

fn founding(begun: Begun) -> Founding {
    match begun {
        Begun::Formed(founding) => founding,
        Begun::Joined(_) => panic!("it joined a cluster that was not there"),
    }
}

#[test]
fn three_nodes_form_one_cluster_and_a_fourth_joins_it() {
    let addresses = addresses::<4>();
    let mut nodes = [1, 2, 3].map(|id| start_new(id, &addresses, 3));
    let foundings = nodes.each_mut().map(|node| founding(node.begun()));
    assert!(foundings.iter().all(|founding| *founding == foundings[0]), "{foundings:#?}");
    let ids: BTreeSet<_> = foundings[0].nodes.iter().map(|node| node.id.get()).collect();
    assert_eq!((foundings[0].cluster, ids), (CLUSTER, BTreeSet::from([1, 2, 3])));
    for node in &nodes {
        let progress = node.wait_for(|progress| progress.status == Status::Member);
        assert!(progress.troubles.is_empty(), "{progress}");
        let standing = node.memory.look().standing.clone();
        assert!(matches!(standing, Standing::Formed(_)), "{standing:?}");
    }

    let mut fourth = start_new(4, &addresses, 3);
    assert_eq!(fourth.begun(), Begun::Joined(Some(ReplicaId::new(4))));
    assert_eq!(fourth.memory.look().standing, Standing::Joined);
    let asked = |node: &Process| node.memory.look().registered.contains("node-4");
    assert!(nodes.iter().any(asked), "a member let it in");
}

#[test]
fn a_node_that_the_catalog_refuses_says_why() {
    let addresses = addresses::<2>();
    let member = Memory::default();
    let refusal = NodeRefusal::NameTaken { name: "node-2".to_owned(), node: NodeId::new(9) };
    member.look().refusal = Some(refusal.clone());
    let mut one = start(1, &addresses, 1, CLUSTER, member);
    founding(one.begun());
    let two = start_new(2, &addresses, 1);
    let progress = two.wait_for(|progress| matches!(progress.status, Status::Refused(_)));
    assert_eq!(progress.status, Status::Refused(refusal));
    assert_eq!(api::Membership::from(&progress).namesake, Some(Id(NodeId::new(9))));
    assert_eq!(two.memory.look().standing, Standing::Blank);
}

#[test]
fn a_node_of_another_cluster_is_named_as_such() {
    let addresses = addresses::<2>();
    let one = start_new(1, &addresses, 2);
    let _two = start(2, &addresses, 2, [9; 16], Memory::default());
    let other = "this node of 09090909090909090909090909090909";
    let progress = one.wait_for(|progress| progress.to_string().contains(other)).to_string();
    assert!(progress.contains("node-2 does not answer"), "{progress}");
}

#[test]
fn a_node_that_was_a_member_goes_on_at_once() {
    let addresses = addresses::<3>();
    let memory = Memory::default();
    memory.look().standing = Standing::Joined;
    let mut alone = start(3, &addresses, 2, CLUSTER, memory);
    assert_eq!(alone.begun(), Begun::Joined(None));
    alone.wait_for(|progress| progress.status == Status::Member);
}
