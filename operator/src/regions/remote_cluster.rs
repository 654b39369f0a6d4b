//! The controller of `RemoteCluster` objects: has the nodes trust each cluster, and reports whether they reach it.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::Event;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::{Controller, watcher};
use stator_admin::api::DeclareRemote;

use super::{AT_ONCE, Reconciler};
use crate::context::{MANAGER, is_paused, requeue, requeue_for};
use crate::databases::api;
use crate::error::Error;
use crate::kinds::{
    Contact, NodePool, Phase, Reason, RemoteCluster, RemoteClusterSpec, RemoteClusterStatus,
    Verdict,
};
use crate::table::failed;
use crate::{objects, obstacles};

/// The object waits until the nodes no longer trust the cluster.
const FINALIZER: &str = "stator.dev/remote-cluster";
/// How often a cluster that answers is probed.
const PROBE_EVERY: Duration = Duration::from_secs(30);

pub(super) async fn run(
    reconciler: &Arc<Reconciler>,
    scope: Option<&str>,
    changed: impl Stream<Item = watcher::Result<RemoteCluster>> + Send + 'static,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let known = reconciler.remotes.clone();
    let beside = move |pool: NodePool| {
        let all = known.state().into_iter();
        all.filter(move |it| it.namespace() == pool.namespace()).map(|it| ObjectRef::from_obj(&*it))
    };
    Controller::for_stream(changed, reconciler.remotes.clone())
        .watches(api(&reconciler.context, scope), watcher::Config::default(), beside)
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(stop)
        .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::clone(reconciler))
        .for_each(async |_| {})
        .await;
}

async fn reconcile(
    remote: Arc<RemoteCluster>,
    reconciler: Arc<Reconciler>,
) -> Result<Action, Error> {
    let handle = |event| async {
        match event {
            Event::Apply(remote) => reconciler.apply_remote(&remote).await,
            Event::Cleanup(remote) => reconciler.forget_remote(&remote).await,
        }
    };
    reconciler.context.finalized(remote, FINALIZER, handle).await
}

impl Reconciler {
    async fn apply_remote(&self, remote: &RemoteCluster) -> Result<Action, Error> {
        let namespace = remote.namespace().unwrap_or_default();
        if self.databases.is_early(&namespace) {
            return Ok(requeue(Phase::Reconciling));
        }
        let done = match is_paused(remote) {
            true => Ok(Verdict::paused()),
            false => self.declare_remote(remote, &namespace).await,
        };
        self.report_remote(remote, &done.as_ref().map_or_else(Error::verdict, Verdict::clone))
            .await?;
        let verdict = done?;
        Ok(match verdict.phase {
            Phase::Ready => Action::requeue(PROBE_EVERY),
            Phase::Reconciling | Phase::Stalled => requeue_for(&verdict),
        })
    }

    async fn declare_remote(
        &self,
        remote: &RemoteCluster,
        namespace: &str,
    ) -> Result<Verdict, Error> {
        let cluster = match self.databases.cluster(namespace).await? {
            Ok(cluster) => cluster,
            Err(verdict) => return Ok(verdict),
        };
        let (spec, here) = (&remote.spec, self.contact(namespace));
        let Some(here) = here else { return Ok(no_port()) };
        if spec.region_name == here.region_name {
            return Ok(about_itself(spec, &here));
        }
        obstacles::let_out_by(&objects::remote_egress(remote), namespace, &self.context).await?;
        let declared = DeclareRemote {
            cluster: spec.cluster_id.clone(),
            address: spec.address.clone(),
            ca_certificate: Some(spec.ca_certificate.clone()),
            accept_clients: spec.accept_clients == Some(true),
        };
        let probed = async {
            cluster.client.declare_remote(&spec.region_name, &declared).await?;
            cluster.client.regions().await
        };
        let all = match probed.await {
            Ok(regions) => regions.remote_clusters,
            Err(error) => return failed(error),
        };
        let there = all.into_iter().find(|it| it.region == spec.region_name);
        Ok(match there.map(|it| it.problem) {
            Some(None) => {
                Verdict::ready(Reason::RemoteReached, "it answers, and trusts this cluster")
            }
            Some(Some(problem)) => {
                let text = format!(
                    "{problem}; if that lasts, check the network, and that the RemoteCluster on each side is as status.remoteCluster of \
                     the NodePool on the other"
                );
                Verdict::reconciling(Reason::RemoteUnreachable, text)
            }
            None => Verdict::reconciling(Reason::WaitingForNodes, "not all nodes know it yet"),
        })
    }

    /// What other regions need of the cluster in a namespace, if it has a port for them.
    fn contact(&self, namespace: &str) -> Option<Contact> {
        let pools = self.databases.pools.state().into_iter();
        let mut pools = pools.filter(|pool| pool.namespace().as_deref() == Some(namespace));
        pools.find_map(|pool| pool.status.as_ref()?.remote_cluster.clone())
    }

    async fn forget_remote(&self, remote: &RemoteCluster) -> Result<Action, Error> {
        let region = &remote.spec.region_name;
        let refusal =
            self.databases.let_go(remote, async |it| it.client.delete_remote(region).await);
        let Some(why) = refusal.await? else { return Ok(Action::await_change()) };
        self.report_remote(remote, &Verdict::stalled(Reason::Refused, why)).await?;
        Err(Error::Stays)
    }

    async fn report_remote(&self, remote: &RemoteCluster, verdict: &Verdict) -> Result<(), Error> {
        let generation = remote.metadata.generation;
        let before = remote.status.clone().unwrap_or_default();
        let conditions = verdict.conditions(&before.conditions, generation, Timestamp::now());
        let status = RemoteClusterStatus { observed_generation: generation, conditions };
        if before != status {
            self.context.write_status(remote, MANAGER, &status).await?;
            self.context.announce(remote, verdict, &before.conditions).await;
        }
        Ok(())
    }
}

fn no_port() -> Verdict {
    let text =
        "the nodes here have no port for regions: set region and regionService in the NodePool";
    Verdict::reconciling(Reason::RemoteUnreachable, text)
}

/// The verdict about an object for the own region. With one, all regions can have the same manifests.
fn about_itself(spec: &RemoteClusterSpec, here: &Contact) -> Verdict {
    if spec.cluster_id == here.cluster_id {
        return Verdict::ready(Reason::ThisCluster, "it describes the database of this namespace");
    }
    let Contact { region_name, cluster_id, .. } = here;
    let text = format!(
        "{region_name} is the region of this database, whose id is {cluster_id}: if it was created again, copy status.remoteCluster of \
         its NodePool to all regions; else give each database a region of its own"
    );
    Verdict::stalled(Reason::InvalidSpec, text)
}
