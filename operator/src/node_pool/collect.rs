//! Collects what there is of a cluster: objects from the API server, and what its nodes say.

use futures_util::future::join_all;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::Api;
use kube::api::ListParams;
use stator_admin::api::{Node, NodeState};
use stator_admin_client::Client;

use super::authorities::Authorities;
use super::observed::{self, Asked, Cluster, Disk, Move, Observed};
use super::secrets;
use crate::clusters;
use crate::context::Context;
use crate::error::Error;
use crate::objects;
use crate::quantity::compare;

/// How many nodes are tried for one answer: one that is up is among them, or most are down.
const MOST_TRIED: usize = 5;

/// Returns a client of the nodes, too.
pub(super) async fn collect(
    namespace: &str,
    authorities: &Authorities,
    context: &Context,
) -> Result<(Observed, Client), Error> {
    let kubernetes = || context.client.clone();
    let nodes = ListParams::default().labels(&objects::selector_text());
    let pods: Api<Pod> = Api::namespaced(kubernetes(), namespace);
    let pods = pods.list(&nodes).await?.items;
    let mut pods: Vec<observed::Pod> = pods.into_iter().map(Into::into).collect();
    let ours = ListParams::default().labels("app.kubernetes.io/managed-by=stator-operator");
    let sets: Api<StatefulSet> = Api::namespaced(kubernetes(), namespace);
    let sets = sets.list(&ours).await?.items.into_iter().map(Into::into).collect();
    let disks: Api<PersistentVolumeClaim> = Api::namespaced(kubernetes(), namespace);
    let disks: Vec<Disk> = disks.list(&nodes).await?.items.iter().filter_map(Disk::of).collect();
    let is_any_deleted = disks.iter().any(|disk| disk.is_deleted);
    let namespace_is_deleted = is_any_deleted && context.is_namespace_deleted(namespace).await?;

    // Nodes that serve know most.
    let mut up: Vec<_> = pods.iter().filter(|pod| pod.trouble.is_none()).collect();
    up.sort_by_key(|pod| !pod.is_ready);
    let up = up.into_iter().take(MOST_TRIED);
    let addresses = up.map(|pod| objects::admin_address(&pod.name, namespace)).collect();
    let tls = authorities.current().operator(&authorities.trusted(), secrets::today())?;
    let client = clusters::client(addresses, tls);
    let cluster = Cluster::of(&client).await;
    let cluster = cluster.inspect_err(|error| tracing::debug!(namespace, %error, "no answer")).ok();
    if let Some(cluster) = &cluster {
        // Those that run and are not let in may be fenced, or have another disk than the cluster knows.
        let is_missed = |pod: &&mut observed::Pod| {
            let missed = |it: &&Node| it.name == pod.name && it.state != NodeState::Lost;
            let node = cluster.nodes.iter().find(missed);
            let is_out = node.map_or(pod.is_stuck, |node| !node.reached || node.unable);
            !pod.is_ready && pod.trouble.is_none() && is_out
        };
        let missed = pods.iter_mut().filter(is_missed).take(MOST_TRIED);
        get_memberships(missed, namespace, &client).await;
    } else {
        let runs = |pod: &&mut observed::Pod| pod.trouble.is_none() && !pod.is_deleted;
        get_memberships(pods.iter_mut().filter(runs), namespace, &client).await;
    }
    let asked = Asked::default();
    Ok((Observed { sets, pods, disks, namespace_is_deleted, cluster, asked }, client))
}

/// Asks the nodes how much data they have, if disks may have to shrink to this size.
pub(super) async fn measure_if_needed(observed: &mut Observed, size: &str, client: &Client) {
    let is_larger = |set: &observed::Set| compare(&set.disk, size).is_some_and(|it| it.is_gt());
    let shrinks =
        observed.asked.under_way == Some(Move::Shrink) || observed.sets.iter().any(is_larger);
    if let Some(cluster) = observed.cluster.as_mut().filter(|_| shrinks) {
        cluster.measure(client).await;
    }
}

/// Notes how far these nodes are on their way into the cluster, as far as they answer.
async fn get_memberships(
    pods: impl Iterator<Item = &mut observed::Pod>,
    namespace: &str,
    client: &Client,
) {
    let get = async |pod: &mut observed::Pod| {
        let address = objects::admin_address(&pod.name, namespace);
        if let Ok(membership) = client.at(address).membership().await {
            pod.set_membership(membership);
        }
    };
    join_all(pods.map(get)).await;
}
