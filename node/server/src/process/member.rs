//! Nodes of several: one of them (`stator-node serve`), or all in one process (`stator-node dev --nodes`).
//!
//! Nodes of one process live side by side: all wait for their cluster, then all rebuild their replicas, then all
//! serve, until one signal ends all. They share one executor. Ports, metrics, limits, disks and all other threads are each node's own.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use stator_admin::api::{Membership, Throughput};
use stator_operation::ServiceInfo;
use stator_operation::TableKeys;

use super::around::{Around, Open, Workers, listen};
use super::signals::first_signal;
use super::{StartError, println, set_throughput};
use crate::at_once::AtOnce;
use crate::cli::Serve;
use crate::config::{self, Config};
use crate::edge::Edge;
use crate::executor::Executor;
use crate::greeting::{greeting_of_member, place};
use crate::manifests::Manifests;
use crate::node::member::Candidate;
use crate::node::membership::Begun;
use crate::node::{self, Node, OwnStore};
use crate::peer::Tls;
use crate::regions::RegionPort;
use crate::{admin, clock};

/// How long a node waits for partitions without a leader before it serves the others.
const PATIENCE: Duration = Duration::from_secs(30);

/// A node that is to start.
pub(super) struct Site {
    pub(super) config: Config,
    pub(super) around: Around,
    /// The peer port.
    pub(super) peer: TcpListener,
    pub(super) regions: Option<RegionPort>,
    pub(super) clients: Clients,
}

/// The clients that a node answers.
#[derive(Clone, Copy)]
pub(super) enum Clients {
    /// Those with any credentials. Unless it is `eventual`, a change of a table is done once it is answered.
    Any { eventual: bool, throughput: Throughput },
    /// Those that sign with an access key of the cluster.
    Signing,
}

/// A node that waits for its cluster.
struct Member {
    config: Config,
    clients: Clients,
    around: Around,
    candidate: Candidate,
}

pub(super) fn serve(options: &Serve) -> Result<(), StartError> {
    let began = clock::running();
    let config = Config::read(&options.config, &config::environment)?;
    let client = ("listen.client", config.listen.client);
    let admin = ("listen.admin", config.listen.admin);
    let open = |tls: &config::Tls| Tls::open(tls.files(), &config.cluster.id, &config.node.name);
    let tls = config.tls.as_ref().map(open).transpose()?;
    let protect_metrics = config.tls.as_ref().is_some_and(|tls| tls.protect_metrics);
    let guarded = admin::Options { tls, protect_metrics, ..admin::Options::default() };
    let mut around = Around::new(began, client, admin, guarded)?;
    if config.fenced.contains(&config.node.name) {
        return stay_fenced(&around);
    }
    config.client_tls.iter().try_for_each(|tls| around.secure(tls))?;
    let peer = listen(("listen.peer", config.listen.peer))?;
    let regions = config.listen.regions.map(|address| {
        let tls = config.tls.as_ref().map(open).transpose()?.map(Arc::new);
        Ok::<_, StartError>(RegionPort { listener: listen(("listen.regions", address))?, tls })
    });
    let regions = regions.transpose()?;
    let greeted = config.clone();
    let greet = |open: &[Open]| {
        let (config, file) = (&greeted, &options.config);
        let greet = |it: &Open| {
            greeting_of_member((it.client, it.secure), it.admin.address(), config, file)
        };
        open.first().map(greet).unwrap_or_default()
    };
    let no_manifests = Manifests::read(Vec::new(), false)?;
    run(
        vec![Site { config, around, peer, regions, clients: Clients::Signing }],
        (no_manifests, OwnStore::default()),
        greet,
    )
}

/// Answers probes until a signal comes, so that Kubernetes keeps the pod.
fn stay_fenced(around: &Around) -> Result<(), StartError> {
    let mut signal = first_signal(&around.admin).map_err(StartError::Threads)?;
    let waits_for = Some(Membership::FENCED.to_owned());
    around.health.waits_for(Membership { waits_for, namesake: None });
    tracing::warn!("this node is fenced: it starts when `fenced` no longer names it");
    if let Some(runtime) = around.admin.runtime() {
        runtime.block_on(signal.wait());
    }
    Ok(())
}

/// Runs these nodes until a signal ends them. `greet` makes what a person sees once all serve.
pub(super) fn run(
    mut sites: Vec<Site>,
    (mut manifests, store): (Manifests, OwnStore),
    greet: impl FnOnce(&[Open]) -> String,
) -> Result<(), StartError> {
    let region_ports: Vec<_> = sites.iter_mut().map(|site| site.regions.take()).collect();
    let Some(first) = sites.first() else { return Ok(()) };
    // Others may be waited for without end, and a signal must end this process well meanwhile.
    let signal = first_signal(&first.around.admin).map_err(StartError::Threads)?;
    let workers = Workers::start(sites.len())?;
    let members: Result<Vec<_>, _> =
        sites.into_iter().map(|site| Member::open(site, &workers.executor)).collect();
    let mut members = members?;

    let mut stopped = signal.clone();
    let begun = workers.executor.block_on(async {
        tokio::select! {
            begun = try_join_all(members.iter_mut().map(Member::begun)) => begun.map(Some),
            signal = stopped.wait() => {
                tracing::info!(signal, "stopped before it was a member");
                Ok(None)
            }
        }
    })?;
    let Some(begun) = begun else {
        return Ok(());
    };
    let (mut nodes, mut running, mut arounds) = (Vec::new(), Vec::new(), Vec::new());
    for (Member { config, clients, around, candidate }, begun) in members.into_iter().zip(begun) {
        let waits = Some("its replicas wait for their leaders".to_owned());
        around.health.waits_for(Membership { waits_for: waits, namesake: None });
        let (node, threads) = candidate.start(begun, &workers.apart)?;
        around.admin.introduce(&node);
        nodes.push(node);
        running.push(threads);
        arounds.push((config, clients, around));
    }

    let served: Result<_, StartError> = workers.executor.block_on(async {
        let ready = async {
            join_all(nodes.iter().map(|node| node.ready_within(PATIENCE))).await;
            manifests.apply(&nodes).await;
        };
        tokio::select! {
            () = ready => {}
            signal = stopped.wait() => {
                tracing::info!(signal, "stopped before it served");
                return Ok(Vec::new());
            }
        }
        for (port, node) in region_ports.into_iter().zip(&nodes) {
            port.map(|port| port.open(node)).transpose().map_err(StartError::Threads)?;
        }
        let (mut open, mut edges) = (Vec::new(), Vec::new());
        for ((config, clients, around), node) in arounds.into_iter().zip(&nodes) {
            if let Clients::Any { throughput, .. } = clients {
                set_throughput(node, throughput).await?;
            }
            around.health.waits_for(Membership::default());
            let (limits, metrics) = (around.limits.clone(), Arc::clone(&around.metrics));
            let delay = Duration::from_secs(config.shutdown_delay_seconds.into());
            let (waited, resets) = match clients {
                Clients::Any { eventual: false, .. } => (nodes.clone(), true),
                Clients::Any { eventual: true, .. } => (Vec::new(), true),
                Clients::Signing => (Vec::new(), false),
            };
            let service = AtOnce::new(Arc::clone(node), waited, resets);
            let apart = workers.apart.clone();
            let edge = Edge::new(service, &config.region, limits, metrics, apart);
            let edge = edge.in_account(&config.account).serving_sidecars(Arc::clone(node));
            edges.push(Arc::new(match clients {
                Clients::Any { .. } => edge,
                Clients::Signing => {
                    edge.checking_signatures(config.accepted_regions).auditing(config.audit)
                }
            }));
            open.push(around.open(delay)?);
        }
        println(&greet(&open));
        let all = nodes.clone();
        nodes.iter().for_each(|node| node.start_tasks(store.clone()));
        workers.executor.spawn_for_ever(async move { manifests.follow(&all).await });
        let serving = open.into_iter().zip(edges).map(|(open, edge)| {
            let node = Arc::clone(edge.service().node());
            open.serve(edge, &workers.executor, signal.clone(), leave(node, nodes.len()))
        });
        let stopped = join_all(serving).await;
        if let [node] = nodes.as_slice() {
            node.take_leave().await;
        }
        Ok(stopped)
    });
    drop(nodes);
    workers.stop(running);
    for (stopped, _admin) in served? {
        stopped.log();
    }
    Ok(())
}

/// Lets a node go well. If all nodes of the process end, there is no node to lead instead of them.
async fn leave(node: Arc<Node>, ending: usize) {
    if ending == 1 {
        node.hand_over().await;
    }
}

impl Member {
    /// Opens what the node has, and starts its peer transport.
    fn open(site: Site, executor: &Executor) -> Result<Self, StartError> {
        let Site { config, around, peer, clients, .. } = site;
        let (version, node) = (env!("CARGO_PKG_VERSION"), &config.node.name);
        let data = place(&config.data);
        tracing::info!(version, node, data, admin = %around.admin.address(), "starting");
        let service = ServiceInfo {
            region: config.region.clone(),
            account: config.account.clone(),
            keys: match clients {
                Clients::Any { .. } => TableKeys::Any,
                Clients::Signing => config
                    .encryption
                    .as_ref()
                    .map(config::Encryption::table_keys)
                    .unwrap_or_default(),
            },
        };
        let client = around.port.address().map_err(StartError::Threads)?;
        let mut candidate =
            Candidate::open(&config, service, client, peer, executor, &around.metrics)?;
        if let Clients::Any { .. } = clients {
            candidate.purpose = node::Purpose::Development;
        }
        Ok(Self { config, clients, around, candidate })
    }

    /// Waits until it is a member of its cluster.
    async fn begun(&mut self) -> Result<Begun, node::Error> {
        let health = &self.around.health;
        self.candidate.begun(|progress| health.waits_for(progress.into())).await
    }
}
