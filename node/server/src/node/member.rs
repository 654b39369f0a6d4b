//! How a node of several starts.
//!
//! ```text
//! disk opened ──► IDENTITY ──► known to others ──► member ──► replicas rebuilt ──► serves
//!   [Candidate::open]                [Candidate::begun]         [Candidate::start]
//! ```
//!
//! What the node says to others rests on its IDENTITY and STANDING, so these are on disk before the peer port
//! opens. Its replicas send nothing before it is a member: what others send of Raft until then waits, is too
//! old when it is read, and is sent again.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock, Weak};
use std::thread;
use std::time::Duration;

use stator_catalog::forming::{FIRST_CATALOG_REPLICA, Report, Standing};
use stator_catalog::{Catalog, FeatureRange, Founding, NewNode, NodeRefusal, NodeState};
use stator_coordinator::{Settings, leader_of};
use stator_model::{NodeId, PartitionId, ReplicaId};
use stator_operation::ServiceInfo;
use stator_replica::{ChangeLimits, Forming};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinHandle, JoinSet};

use super::answer::{Answering, decline};
use super::ask::Others;
use super::background::Background;
use super::data_dir::{self, DataDir, Identity, StandingFile, mint_node};
use super::disk::{self, Disk};
use super::membership::{Begun, Host, Membership, Part, Progress, Registration};
use super::threads::{Incoming, Outgoing, Storing, carry_pieces, fail_stop};
use super::{Error, Node, Running};
use crate::config::{Config, Intervals, Repair};
use crate::executor::Executor;
use crate::metrics::{HealthMetrics, Metrics, NodeMetrics};
use crate::peer::{self, KnownNode, Message, Peers, Security};
use crate::turns::Apart;

/// How often to look at the catalog's list of nodes if nothing has changed.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How long the leader of the catalog may take to note what this node is.
const REGISTER_TIME: Duration = Duration::from_secs(2);

/// Why a node ends that is no member any more.
const NOT_LET_GO_ON: &str = "the cluster does not let this node go on";

/// A node whose disk is open, and that is on its way to be a member.
pub struct Candidate {
    disk: Disk,
    /// `None`: in memory.
    dir: Option<DataDir>,
    identity: Identity,
    report: Report,
    others: Arc<Others>,
    /// Set once it runs: from then on it lets others in.
    node: Arc<OnceLock<Weak<Node>>>,
    raft: mpsc::Receiver<Message>,
    forward: Declined,
    snapshot: mpsc::Receiver<Message>,
    membership: Membership,
    executor: Executor,
    repair: Repair,
    changes: ChangeLimits,
    service: ServiceInfo,
    /// How old what an eventually consistent read finds may be.
    staleness: Duration,
    vector_bytes: u64,
    keyspace_bytes: u64,
    intervals: Intervals,
    pub(crate) purpose: super::Purpose,
    audit: Arc<crate::config::Audit>,
    metrics: NodeMetrics,
}

/// The lane of questions while they are sent back unread.
struct Declined {
    lane: JoinHandle<mpsc::Receiver<Message>>,
    stop: oneshot::Sender<()>,
}

/// What keeps a node in touch with others; everything ends when it is dropped.
pub(super) struct Links {
    pub(super) peers: Peers,
    _membership: Membership,
    tasks: JoinSet<()>,
    /// Stores snapshots; ends with the tasks.
    storing: Option<thread::JoinHandle<()>>,
}

impl Drop for Links {
    fn drop(&mut self) {
        self.peers.stop();
        self.tasks.abort_all();
        // One that panicked has ended the process already.
        self.storing.take().map(thread::JoinHandle::join);
    }
}

impl Candidate {
    /// Opens what the node has and the peer port, and begins to talk to other nodes. `client` is where the
    /// client port will be.
    ///
    /// # Errors
    /// If what is on disk cannot be served, or others cannot be talked to.
    pub fn open(
        config: &Config,
        service: ServiceInfo,
        client: SocketAddr,
        listener: TcpListener,
        executor: &Executor,
        metrics: &Metrics,
    ) -> Result<Self, Error> {
        let metrics = metrics.of_node()?;
        let (cluster, name) = (config.cluster.id, config.node.name.clone());
        let beginner = (cluster, mint_node(), Some(name.clone()));
        let (memory, encryption) = (config.memory.into(), config.encryption.as_ref());
        let options = disk::Options { memory, encryption, ..Default::default() };
        let (disk, identity, dir) = Disk::of_node(&config.data, beginner, options, &metrics)?;
        let standing_file = dir.as_ref().map(DataDir::standing);
        let mut standing =
            standing_file.as_ref().map_or(Ok(Standing::Blank), StandingFile::read)?;
        // One that joined and was killed before its log had a replica has nothing yet: it asks again, and is
        // given the same.
        if standing == Standing::Joined && disk.recovered.groups.is_empty() {
            standing = Standing::Blank;
        }
        let peer = listener.local_addr()?;
        let (start, features) = (disk.recovered.start, FeatureRange::SUPPORTED);
        let me = NewNode {
            id: identity.node,
            name: name.clone(),
            zone: config.node.zone.clone(),
            pool: config.node.pool.clone(),
            addresses: config.addresses(client, peer),
            start,
            features,
        };
        let options = peer::Options {
            identity: peer::Identity {
                cluster,
                node: identity.node,
                name,
                log: Arc::clone(&disk.progress),
                features,
            },
            listener,
            security: security(config),
            seeds: config.seeds.clone(),
            limits: peer::Limits::default(),
        };
        let runtime = executor.poller();
        let (peers, inbound) = Peers::start(options, runtime)?;
        let others = Arc::new(Others::new(peers.clone()));
        let initial = config.cluster.initial_nodes.iter().cloned().collect();
        let report = Report { cluster, initial, node: me, standing };
        let Report { initial, node: me, standing, .. } = report.clone();
        let node = Arc::default();
        let (stop, stopped) = oneshot::channel();
        let declining = decline(Arc::clone(&others), inbound.lanes.forward, stopped);
        let forward = Declined { lane: runtime.spawn(declining), stop };
        let membership = Membership::start(
            Part { cluster, initial, me, standing },
            FormingHost {
                here: identity.node,
                standing: standing_file,
                path: dir.as_ref().map(DataDir::path),
                others: Arc::clone(&others),
                node: Arc::clone(&node),
            },
            peers,
            inbound.events,
            inbound.lanes.control,
            runtime,
        );
        Ok(Self {
            disk,
            dir,
            identity,
            report,
            others,
            node,
            raft: inbound.lanes.raft,
            forward,
            snapshot: inbound.lanes.snapshot,
            membership,
            executor: executor.clone(),
            repair: config.repair,
            audit: Arc::new(config.audit.clone()),
            changes: ChangeLimits {
                shards: config.streams.into(),
                lag: config.global_indexes.into(),
            },
            service,
            staleness: Duration::from_millis(config.max_staleness_millis.into()),
            vector_bytes: config.memory.vector_bytes(),
            keyspace_bytes: u64::from(config.keyspace_mib.get()) << 20,
            intervals: config.intervals,
            purpose: super::Purpose::Production,
            metrics,
        })
    }

    /// Waits until the node is a member of its cluster, and reports how far it has come meanwhile. Returns how
    /// it began.
    ///
    /// # Errors
    /// If it never will be.
    pub async fn begun(&mut self, report: impl Fn(&Progress)) -> Result<Begun, Error> {
        let mut progress = self.membership.progress();
        let mut begun = std::pin::pin!(self.membership.begun());
        loop {
            report(&progress.borrow_and_update());
            tokio::select! {
                begun = &mut begun => return Ok(begun?),
                changed = progress.changed() => if changed.is_err() {
                    // Its task has ended, and has said why.
                    return Ok(begun.await?);
                },
            }
        }
    }

    /// Rebuilds the replicas and starts the threads. The node serves once [`Node::ready`] returns. What takes long is done `apart`.
    ///
    /// # Errors
    /// If what is on disk cannot be served.
    pub fn start(self, begun: Begun, apart: &Apart) -> Result<(Arc<Node>, Running), Error> {
        let (nodes, joined) = match begun {
            Begun::Formed(Founding { nodes, .. }) => (nodes, None),
            // Of an earlier life: its log has the replica.
            Begun::Joined(None) => (Vec::new(), Some(ReplicaId::default())),
            Begun::Joined(joined) => (Vec::new(), joined),
        };
        let (cluster, start) = (self.identity.cluster, self.disk.recovered.start);
        let forming = Forming { cluster, node: self.identity.node, replica: FIRST_CATALOG_REPLICA };
        let (incoming, held) = Incoming::new();
        let peers = self.others.peers().clone();
        let outgoing = Outgoing::new(Some(peers.clone()), self.metrics.replica.clone());
        let progress = Arc::clone(&self.disk.progress);
        let parts = self.disk.start(
            forming,
            (nodes, joined),
            (outgoing, held),
            (self.repair, self.changes),
            self.purpose,
        )?;
        let encryption = parts.cipher.as_ref().map(|cipher| Arc::clone(&cipher.encryption));
        let (id, path) = (self.identity.node, self.dir.as_ref().map(DataDir::path));
        let (node, threads) =
            Node::run((id, progress), (parts, &self.executor), path, self.service, &self.metrics)?;
        let settings = Settings {
            staleness: self.staleness,
            vector_bytes: self.vector_bytes,
            keyspace_bytes: self.keyspace_bytes,
            ..self.intervals.applied_to(self.purpose.applied_to(node.settings))
        };
        let node = Arc::new(Node {
            others: Some(Arc::clone(&self.others)),
            audit: self.audit,
            settings,
            ..node
        });

        // Nothing else has set it.
        let _ = self.node.set(Arc::downgrade(&node));
        self.metrics.registry.register(Box::new(HealthMetrics::new(Arc::downgrade(&node))?))?;

        let storing = Storing {
            engine: Arc::clone(&node.engine),
            start,
            picture: Arc::clone(&node.picture),
            space: Arc::clone(&node.space),
            core: node.events.clone(),
            encryption,
        };
        let (pieces, stored) = std::sync::mpsc::channel();
        let thread = thread::Builder::new().name("snapshots-in".to_owned());
        let storing = Some(thread.spawn(move || storing.run(&stored))?);
        let (mut tasks, poller) = (JoinSet::new(), self.executor.poller());
        tasks.spawn_on(carry_pieces(self.snapshot, pieces), poller);
        tasks.spawn_on(super::health::log_changes(Arc::downgrade(&node)), poller);
        let events = node.events.clone();
        tasks.spawn_on(incoming.carry(self.raft, events.clone()), poller);
        let answering = Answering::new(Arc::clone(&node), self.others, apart.clone());
        let Declined { lane, stop } = self.forward;
        // Its task ends with this.
        drop(stop);
        let answer = async move {
            if let Ok(lane) = lane.await {
                answering.run(lane).await;
            }
        };
        tasks.spawn_on(answer, poller);
        tasks.spawn_on(follow_nodes(Arc::clone(&node), peers.clone()), poller);
        tasks.spawn_on(introduce(Arc::clone(&node), self.report), poller);
        let links = Some(Links { peers, _membership: self.membership, tasks, storing });
        let background = Background::start(&node, self.dir.as_ref().map(DataDir::path))?;
        Ok((node, Running { events, threads, background, links, _dir: self.dir }))
    }
}

fn security(config: &Config) -> Security {
    match &config.tls {
        Some(tls) => Security::Tls(tls.files()),
        None => Security::PlaintextOnLoopback,
    }
}

/// What the forming of the cluster needs of this node.
struct FormingHost {
    here: NodeId,
    /// `None`: it is forgotten with everything else.
    standing: Option<StandingFile>,
    /// The data directory, if there is one.
    path: Option<PathBuf>,
    others: Arc<Others>,
    node: Arc<OnceLock<Weak<Node>>>,
}

impl Host for FormingHost {
    fn keep(&self, standing: &Standing) -> Result<(), data_dir::Error> {
        self.standing.as_ref().map_or(Ok(()), |file| file.write(standing))
    }

    async fn register(&self, new: Report) -> Registration {
        let node = self.node.get()?.upgrade()?;
        let (id, name) = (new.node.id, new.node.name.clone());
        let leader = leader_of(&*node, PartitionId::CATALOG)?;
        let outcome = register_at(&node, leader, new).await;
        match &outcome {
            Some(Ok(_)) => tracing::info!(node = %id, name, "a node joins the cluster"),
            Some(Err(refusal)) => {
                tracing::warn!(node = %id, name, %refusal, "a node is not let in")
            }
            None => {}
        }
        outcome
    }

    fn disconnected(&self, node: NodeId) {
        self.others.disconnected(node);
    }

    fn declared_lost(&self) {
        // IMPORTANT: at once. With others of its kind it could lead groups that went on without them.
        fail_stop(NOT_LET_GO_ON, &NodeRefusal::Lost { node: self.here });
    }

    fn older_copy(&self) {
        // What is in doubt then is the copy that took its place for a while. The status shows the link as cut.
        let has_served = self.node.get().and_then(Weak::upgrade).is_some_and(|it| it.has_served());
        if let Some(path) = self.path.as_ref().filter(|_| !has_served) {
            fail_stop(NOT_LET_GO_ON, &Error::from(data_dir::note_older_copy(path)));
        }
    }
}

/// Keeps the transport's list of nodes as the catalog has it.
async fn follow_nodes(node: Arc<Node>, peers: Peers) {
    let (mut known, mut refused) = (Vec::new(), Vec::new());
    loop {
        let (nodes, lost) = node.look(|catalog| (others_of(catalog, node.id), lost(catalog)));
        if nodes != known {
            peers.know(nodes.clone());
            known = nodes;
        }
        if lost != refused {
            peers.refuse(&lost);
            refused = lost;
        }
        node.changed(LOOK_EVERY).await;
    }
}

fn others_of(catalog: &Catalog, here: NodeId) -> Vec<KnownNode> {
    let others = catalog.nodes().filter(|node| node.id != here && node.state != NodeState::Lost);
    let known = others.map(|node| KnownNode {
        id: node.id,
        name: node.name.clone(),
        address: node.addresses.peer.clone(),
    });
    known.collect()
}

fn lost(catalog: &Catalog) -> Vec<NodeId> {
    let lost = catalog.nodes().filter(|node| node.state == NodeState::Lost);
    lost.map(|node| node.id).collect()
}

/// Has the catalog know what this node is since its last start: where it is reached above all.
///
/// Not by `ask_leader` of the coordinator, which waits until a leader is known here. A node that has moved may never know one, because no
/// node can reach it before the catalog has its new address. So it asks the voters of the catalog in turn. Requests of clients must not do
/// that: a voter that hangs would keep them waiting.
async fn introduce(node: Arc<Node>, report: Report) {
    let is_known = |catalog: &Catalog| {
        catalog.node(node.id).is_some_and(|known| {
            let NewNode { id: _, name, zone, pool, addresses, start, features } = &report.node;
            known.start == *start
                && known.features == *features
                && known.addresses == *addresses
                && (&known.name, &known.zone, &known.pool) == (name, zone, pool)
        })
    };
    for turn in 0.. {
        if node.look(is_known) {
            return;
        }
        let leader = leader_of(&*node, PartitionId::CATALOG);
        if let Some(to) = leader.or_else(|| node.look(|it| voter(it, node.id, turn)))
            && let Some(Err(refusal)) = register_at(&node, to, report.clone()).await
        {
            fail_stop(NOT_LET_GO_ON, &refusal);
        }
        node.changed(LOOK_EVERY).await;
    }
}

/// Has the catalog note what a node reports of itself, if it is led by the node `to`.
async fn register_at(node: &Node, to: NodeId, report: Report) -> Registration {
    match &node.others {
        _ if to == node.id => node.register(report).await,
        Some(others) => others.register(to, report, REGISTER_TIME).await,
        None => None,
    }
}

/// Another voter of the catalog: the next one in each turn.
fn voter(catalog: &Catalog, here: NodeId, turn: usize) -> Option<NodeId> {
    let others: Vec<_> = catalog.voters().map(|(node, _)| node).filter(|it| *it != here).collect();
    others.get(turn.checked_rem(others.len())?).copied()
}
