//! `RemoteCluster`: has the nodes trust each cluster, and reports whether they reach it. The API server of another region is never asked.

use std::sync::Arc;
use std::time::Duration;

use kube::runtime::Controller;
use stator_admin::api::DeclareRemote;

use crate::clusters::{Cluster, Feature};
use crate::driver::{Kind, Object, Outcome, Scope};
use crate::error::{Error, failed};
use crate::kinds::{
    Contact, NodePool, Phase, Reason, RemoteCluster, RemoteClusterSpec, RemoteClusterStatus,
    Verdict,
};
use crate::{objects, obstacles};

/// How often a cluster that answers is probed.
const PROBE_EVERY: Duration = Duration::from_secs(30);

impl Kind for RemoteCluster {
    const FINALIZER: Option<&'static str> = Some("stator.dev/remote-cluster");

    async fn advance(&self, scope: &Scope, _: &mut RemoteClusterStatus) -> Result<Outcome, Error> {
        let verdict = declare(self, scope).await?;
        Ok(match verdict.phase {
            Phase::Ready => Outcome::after(verdict, PROBE_EVERY),
            Phase::Reconciling | Phase::Stalled => verdict.into(),
        })
    }

    async fn release(
        &self,
        scope: &Scope,
        _: &mut RemoteClusterStatus,
    ) -> Result<Option<Verdict>, Error> {
        let delete = async |it: &Cluster| it.client.delete_remote(&self.spec.region_name).await;
        Ok(scope.let_go(self, Feature::REGIONS, delete).await?.verdict(Reason::Refused))
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        scope.on_change::<NodePool, _>(controller, |_, _| true)
    }
}

async fn declare(remote: &RemoteCluster, scope: &Scope) -> Result<Verdict, Error> {
    let (spec, namespace) = (&remote.spec, &remote.home());
    let cluster = match scope.cluster(namespace, Feature::REGIONS).await? {
        Ok(cluster) => cluster,
        Err(verdict) => return Ok(verdict),
    };
    let pools = scope.all::<NodePool>(namespace);
    let here = pools.iter().find_map(|pool| pool.status.as_ref()?.remote_cluster.as_ref());
    let Some(here) = here else { return Ok(no_port()) };
    if spec.region_name == here.region_name {
        return Ok(about_itself(spec, here));
    }
    obstacles::let_out_by(&objects::remote_egress(remote), namespace, &scope.context).await?;
    let declared = DeclareRemote {
        cluster: spec.cluster_id.clone(),
        address: spec.address.clone(),
        ca_certificate: Some(spec.ca_certificate.clone()),
        accept_clients: spec.accept_clients == Some(true),
    };
    let declare = cluster.client.declare_remote(&spec.region_name, &declared);
    let probe = || async {
        let all = cluster.client.regions().await?.remote_clusters;
        Ok(all.into_iter().find(|it| it.region == spec.region_name))
    };
    let there = match cluster.keep_declared(remote, &declared, declare, probe).await {
        Ok(there) => there,
        Err(error) => return failed(error),
    };
    Ok(match there.map(|it| it.problem) {
        Some(None) => Verdict::ready(Reason::RemoteReached, "it answers, and trusts this cluster"),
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
