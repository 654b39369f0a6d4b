//! The node behind the edge: opens what is on disk, runs the threads, answers requests.
//!
//! Reads go to the store from the thread that asks; writes and changes of the catalog go through the
//! core. What a node acknowledged is on disk before it says so; what survives a crash is the data
//! directory.
//!
//! A node is a cluster by itself ([`Node::start`]) or one of several ([`member`]). Both answer requests in the
//! same way; one of several asks others for what they lead, and answers them.

mod answer;
mod ask;
mod background;
mod busy;
mod call_message;
mod damage;
pub mod data_dir;
mod disk;
mod encryption;
mod environment;
mod hand_over;
mod health;
mod mailbox;
pub mod member;
pub mod membership;
mod own_store;
mod regions;
mod report;
mod request;
mod space;
mod steady_time;
mod stopped;
mod threads;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use stator_archive::Scratch;
use stator_catalog::balance::Floors;
use stator_catalog::{Catalog, NodeDescription, NodeState};
use stator_coordinator::{
    ArchiveSettings, Environment as _, Intervals, PARTITION_BYTES, RegionSettings, Settings,
    Shared, TransactionSettings, TransferSettings, leader_of,
};
use stator_model::insights::InsightsMode;
use stator_model::lives::LogProgress;
use stator_model::{NodeId, PartitionId, ReplicaId, STREAM_KEPT_MILLIS};
use stator_operation::transfer::SHORTEST_PERIOD;
use stator_operation::{ServiceInfo, TableReference};
use stator_replica::{Event, Forming, STALENESS, SharedClock, StartError};
use stator_store::Engine;

use self::ask::Others;
use self::background::Background;
use self::busy::Busy;
use self::data_dir::DataDir;
use self::disk::{Disk, SEGMENT_BYTES};
use self::mailbox::Sender;
use self::member::Links;
use self::space::{Forecast, Space};
use self::threads::{Incoming, Outgoing, Parts, Picture, Threads};
use crate::cli::Storage;
use crate::executor::Executor;
use crate::lines::Lines;
use crate::manifests::Owners;
use crate::metrics::{
    ArchiveMetrics, Capacity, EncryptionMetrics, Metrics, NodeMetrics, RegionMetrics,
    ReplicaMetrics, Replicas, StatementPlans, TaskMetrics, TriggerMetrics, WorkloadMetrics,
    register_subscribers,
};
use crate::regions::Dialler;
use crate::workload::watch_disk;
use crate::{clock, peer, random};

pub(crate) use self::damage::{DAMAGE_ADVICE, is_damage};
pub(crate) use self::environment::PARTITIONS;
pub(crate) use self::own_store::OwnStore;
pub(crate) use self::stopped::Stopped;

/// How long a node that starts waits for the last changes of the catalog.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);
/// Replicas of a node's first life bear this id.
const REPLICA: ReplicaId = ReplicaId::new(1);

const SETTINGS: Settings = Settings {
    staleness: STALENESS,
    // A single read costs the same messages if it is forwarded, and never needs a second round.
    follower_reads_from: Some(2),
    fed_at_once: 256,
    position_noted_every: Duration::from_secs(1),
    expired_at_once: 256,
    changes_kept: Duration::from_millis(STREAM_KEPT_MILLIS),
    keeps_streams: false,
    looked_at_once: 2_000,
    many_records: 1_000,
    intervals: Intervals::SERVER,
    vector_bytes: crate::config::DEFAULT_VECTOR_BYTES,
    archive: ArchiveSettings::SERVER,
    transactions: TransactionSettings::SERVER,
    regions: RegionSettings::SERVER,
    transfer: TransferSettings::SERVER,
    partition_bytes: PARTITION_BYTES,
    keyspace_bytes: (crate::config::keyspace_mib().get() as u64) << 20,
    balance_floors: Floors::SERVER,
    shortest_export: SHORTEST_PERIOD,
    default_insights: None,
};

/// What a node runs for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// `serve`.
    Production,
    /// `dev`.
    Development,
}

impl Purpose {
    const fn applied_to(self, settings: Settings) -> Settings {
        match self {
            Self::Production => settings,
            Self::Development => Settings {
                // No test waits for 15 minutes.
                shortest_export: Duration::from_secs(1),
                default_insights: Some(InsightsMode::AccessedAndThrottled),
                ..settings
            },
        }
    }
}

/// What a node is started with.
#[derive(Clone, Debug)]
pub struct Options {
    /// Where data goes.
    pub storage: Storage,
    /// What ARNs say.
    pub service: ServiceInfo,
    /// Bytes of a segment of the Raft log.
    pub segment_bytes: u64,
    /// What it runs for.
    pub purpose: Purpose,
}

impl Options {
    /// Segments of the length that the log's own options have.
    pub const fn new(storage: Storage, service: ServiceInfo) -> Self {
        Self { storage, service, segment_bytes: SEGMENT_BYTES, purpose: Purpose::Production }
    }
}

/// A running storage node.
pub struct Node {
    id: NodeId,
    log_progress: Arc<LogProgress>,
    executor: Executor,
    events: Sender<Event>,
    picture: Arc<Picture>,
    clock: Arc<SharedClock>,
    engine: Arc<dyn Engine>,
    service: ServiceInfo,
    owners: Owners,
    busy: Arc<Busy>,
    space: Arc<Space>,
    forecast: Mutex<Forecast>,
    metrics: ReplicaMetrics,
    settings: Settings,
    shared: Arc<Shared>,
    /// For the requests that other regions forward.
    audit: Arc<crate::config::Audit>,
    /// Set when it begins to work by itself.
    own_store: OnceLock<OwnStore>,
    scratch: Scratch,
    archive_metrics: ArchiveMetrics,
    region_metrics: RegionMetrics,
    /// Lines about writes that may have been done or not.
    doubts: Arc<Lines>,
    /// Set if it has a port for regions.
    dialler: OnceLock<Dialler>,
    /// `None`: it is a cluster by itself.
    others: Option<Arc<Others>>,
}

/// What keeps a node running; [`Running::stop`] ends it.
pub struct Running {
    events: Sender<Event>,
    threads: Threads,
    background: Background,
    /// To the other nodes, if there are any.
    links: Option<Links>,
    _dir: Option<DataDir>,
}

/// A node that does not start. Says what is wrong, where, and what to do.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The data directory cannot be served.
    #[error(transparent)]
    Directory(#[from] data_dir::Error),
    /// The Raft log cannot be opened.
    #[error("the Raft log cannot be opened")]
    Log(#[from] stator_log::Error),
    /// The store cannot be opened.
    #[error("the store cannot be opened")]
    Store(#[from] stator_store::Error),
    /// The keys of the data directory cannot be had.
    #[error(transparent)]
    Keys(#[from] stator_keyring::Error),
    /// The log has what no key opens.
    #[error(
        "the Raft log of {partition} cannot be decrypted: a file of the folder keys is missing; restore it from a copy, or replace \
         this node"
    )]
    Undecryptable {
        /// Of which partition.
        partition: PartitionId,
    },
    /// Log and store do not fit each other.
    #[error("the replicas in {} cannot be restarted{}", path.display(), whole_up_to(cut.as_ref()))]
    Replicas {
        /// The data directory.
        path: PathBuf,
        /// A journal of the store that is not whole, and where.
        cut: Option<(PathBuf, u64)>,
        /// Why.
        #[source]
        source: Box<StartError>,
    },
    /// Nor do empty ones, in memory.
    #[error("the replicas in memory cannot be started")]
    Memory(#[source] StartError),
    /// The system has no thread to give.
    #[error("a thread cannot be started")]
    Thread(#[from] std::io::Error),
    /// Other nodes cannot be talked to.
    #[error(transparent)]
    Peers(#[from] peer::Error),
    /// The node does not become a member of its cluster.
    #[error(transparent)]
    Membership(#[from] membership::Error),
    /// Two families of metrics have one name.
    #[error("metrics cannot be set up")]
    Metrics(#[from] prometheus::Error),
    /// What a stopped node has cannot be saved.
    #[error(transparent)]
    Recover(#[from] stator_replica::recover::Error),
}

/// Says where a journal stops making sense: an unsynced end is no damage, but the likeliest place of one.
fn whole_up_to(cut: Option<&(PathBuf, u64)>) -> String {
    cut.map(|(file, offset)| format!("; {} was whole up to byte {offset}", file.display()))
        .unwrap_or_default()
}

impl Node {
    /// Opens the data and starts the threads. The node serves once [`ready`](Self::ready) returns.
    ///
    /// # Errors
    /// If what is on disk cannot be served.
    pub fn start(
        options: Options,
        executor: &Executor,
        metrics: &Metrics,
    ) -> Result<(Arc<Self>, Running), Error> {
        let metrics = metrics.of_node()?;
        // It is a cluster by itself.
        let beginner = (random::secret(), NodeId::new(1), None);
        let (disk, identity, dir) = Disk::of_node(
            &options.storage,
            beginner,
            disk::Options { segment_bytes: options.segment_bytes, ..Default::default() },
            &metrics,
        )?;
        let forming = Forming { cluster: identity.cluster, node: identity.node, replica: REPLICA };
        let (_incoming, held) = Incoming::new();
        let peers = Outgoing::new(None, metrics.replica.clone());
        let id = (identity.node, Arc::clone(&disk.progress));
        let parts = disk.start(
            forming,
            (Vec::new(), None),
            (peers, held),
            Default::default(),
            options.purpose,
        )?;
        let path = dir.as_ref().map(DataDir::path);
        let (node, threads) = Self::run(id, (parts, executor), path, options.service, &metrics)?;
        let settings = options.purpose.applied_to(node.settings);
        let (events, node) = (node.events.clone(), Arc::new(Self { settings, ..node }));
        let background = Background::start(&node, None)?;
        Ok((node, Running { events, threads, background, links: None, _dir: dir }))
    }

    /// Starts the threads. A node of several adds the nodes that it can ask to what this returns.
    fn run(
        (id, log_progress): (NodeId, Arc<LogProgress>),
        (parts, executor): (Parts, &Executor),
        path: Option<PathBuf>,
        service: ServiceInfo,
        metrics: &NodeMetrics,
    ) -> Result<(Self, Threads), Error> {
        let engine = Arc::clone(&parts.engine);
        let clock = parts.core.clock();
        let keeps_streams = parts.core.change_limits().shards.keeps_when_full;
        let encryption = parts.cipher.as_ref().map(|cipher| Arc::clone(&cipher.encryption));
        if let Some(encryption) = &encryption {
            encryption.keep_up(EncryptionMetrics::register(&metrics.registry)?)?;
        }
        let scratch = own_store::scratch(path.clone(), encryption.is_some());
        let space = Arc::new(Space::new(path, Arc::clone(&engine)));
        let forecast = Mutex::new(Forecast::new(Arc::clone(&space), &metrics.registry)?);
        let (events, picture, threads) =
            threads::start(parts, executor, Arc::clone(&space), metrics)?;
        let (seen, shared) = (Arc::clone(&picture), Arc::<Shared>::default());
        let look = move || Arc::clone(&seen.load());
        metrics.registry.register(Box::new(Replicas::new(look.clone())?))?;
        let archive_metrics =
            ArchiveMetrics::register(&metrics.registry, look.clone(), Arc::clone(&shared))?;
        metrics
            .registry
            .register(Box::new(TriggerMetrics::new(look.clone(), Arc::clone(&shared))?))?;
        let region_metrics =
            RegionMetrics::register(&metrics.registry, look.clone(), Arc::clone(&shared))?;
        register_subscribers(&metrics.registry, &shared)?;
        let plans = StatementPlans::new(look.clone(), Arc::clone(&shared))?;
        metrics.registry.register(Box::new(plans))?;
        let tasks = TaskMetrics::new(look.clone(), Arc::clone(&shared))?;
        metrics.registry.register(Box::new(tasks))?;
        metrics.registry.register(Box::new(Capacity::new(look, shared.accounts.clone())?))?;
        let workload = &metrics.workload;
        let work = WorkloadMetrics::new(Arc::clone(workload), executor.clone())?;
        metrics.registry.register(Box::new(work))?;
        executor.poller().spawn(watch_disk(Arc::downgrade(workload)));
        let node = Self {
            id,
            log_progress,
            executor: executor.clone(),
            own_store: OnceLock::new(),
            scratch,
            archive_metrics,
            region_metrics,
            doubts: Arc::default(),
            dialler: OnceLock::new(),
            events,
            picture,
            clock,
            engine,
            service,
            owners: Owners::default(),
            busy: Arc::new(Busy::new(Arc::clone(workload), executor.clone())),
            space,
            forecast,
            metrics: metrics.replica.clone(),
            settings: Settings { keeps_streams, ..SETTINGS },
            shared,
            audit: Arc::default(),
            others: None,
        };
        Ok((node, threads))
    }

    /// Waits until the node serves: the log is replayed, the catalog formed, every partition led.
    pub async fn ready(&self) {
        while !self.picture.is_ready() {
            self.picture.changed(Duration::from_millis(10)).await;
        }
    }

    /// As [`ready`](Self::ready), but partitions without a leader are waited for no longer than this: a node must
    /// not keep the others from its clients because one partition has lost its majority.
    pub async fn ready_within(&self, limit: Duration) {
        let until = clock::running() + limit;
        while !self.picture.is_ready() {
            let is_late = clock::running() >= until && !self.picture.is_log_long();
            if is_late && leader_of(self, PartitionId::CATALOG).is_some() {
                break;
            }
            self.picture.changed(Duration::from_millis(10)).await;
        }
        // A follower knows its leader before it has the last changes. It would refuse a new key, and accept a revoked one.
        stator_coordinator::tables::catch_up(self, clock::running() + CATCH_UP_TIME).await;
    }

    /// What `look` finds in the catalog as it is now.
    pub(crate) fn look<T>(&self, look: impl FnOnce(&Catalog) -> T) -> T {
        look(&self.picture.load().catalog)
    }

    /// Whether it has begun to serve clients.
    fn has_served(&self) -> bool {
        self.own_store.get().is_some()
    }

    fn is_reached(&self, node: NodeId) -> bool {
        node == self.id || self.is_up(node)
    }

    /// The names of the nodes that should run, and to which this one has no link.
    pub(crate) fn unreached(&self) -> Vec<String> {
        let is_unreached = |node: &&Arc<NodeDescription>| {
            node.state != NodeState::Lost && !self.is_reached(node.id)
        };
        self.look(|catalog| {
            catalog.nodes().filter(is_unreached).map(|it| it.name.clone()).collect()
        })
    }

    /// The name of a table of this cluster that a request names.
    pub(crate) fn name_of(&self, table: &TableReference) -> Option<String> {
        table.local_name(&self.service).ok().map(str::to_owned)
    }

    /// Waits until the catalog or a replica here has changed, or for `limit`.
    pub(crate) async fn changed(&self, limit: Duration) {
        self.picture.changed(limit).await;
    }

    /// Whether this node decides what the catalog says, as far as is known here.
    pub(crate) fn leads_catalog(&self) -> bool {
        leader_of(self, PartitionId::CATALOG) == Some(self.id)
    }

    pub(crate) const fn executor(&self) -> &Executor {
        &self.executor
    }

    /// The tables that the API leaves alone.
    pub(crate) const fn owners(&self) -> &Owners {
        &self.owners
    }
}

impl Running {
    /// Its transport, if there are other nodes.
    pub(crate) fn peers(&self) -> Option<&peer::Peers> {
        self.links.as_ref().map(|links| &links.peers)
    }

    /// Ends the links to other nodes, then the threads in order: the log writes what it was handed and says
    /// that it is complete, the store is synced as far as it is applied then. What is missing in it the next
    /// start replays. To be called once the edge has stopped, and while the executor runs.
    pub fn stop(self) {
        drop(self.links);
        self.background.stop();
        let _ = self.events.send(Event::Stop);
        self.threads.join();
    }
}
