//! What happens when all disks of a cluster are gone. Another cluster takes its place only if a user accepts the loss.

use std::fmt::Debug;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Secret};
use kube::api::{DeleteParams, Patch, PatchParams};
use kube::runtime::events::EventType;
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::json;

use super::claims;
use super::observed::Observed;
use crate::annotations::ABANDON;
use crate::context::Context;
use crate::error::Error;
use crate::identity::{self, Identity};
use crate::kinds::{NodePool, Reason, Verdict};
use crate::objects;

/// A pool with this annotation starts again without data if the cluster with this id is lost as a whole. The new cluster has another id, so
/// the annotation holds for one loss. If some disks are left, its value names the nodes that are gone: see [`recovery`](super::recovery).
pub(super) const ACCEPTED: &str = "stator.dev/accept-loss";

/// Whether a user accepts that all data of this cluster is gone.
pub(super) fn is_accepted(pool: &NodePool, cluster: &str) -> bool {
    pool.annotations().get(ACCEPTED).is_some_and(|id| id == cluster)
}

/// Whether no disk has data of the cluster: every node runs, and reports that its disk is empty.
pub(super) fn is_all_lost(identity: &Identity, wanted: usize, observed: &Observed) -> bool {
    // A disk with data whose node does not run now.
    let is_idle = |node: &str| !observed.pods.iter().any(|pod| pod.name == node);
    identity.is_formed
        && observed.cluster.is_none()
        && observed.pods.len() >= wanted.max(1)
        && observed.pods.iter().all(|pod| pod.is_blank)
        && !observed.disks.iter().any(|disk| disk.is_held && is_idle(&disk.node))
}

/// The verdict if no disk has data of the cluster.
pub(super) fn verdict(identity: &Identity, wanted: usize, observed: &Observed) -> Option<Verdict> {
    let text = format!(
        "all disks of this cluster are empty, and no other cluster is formed in its place: bring the disks back, or start again \
         without any data by the annotation {ACCEPTED}={}",
        identity.id
    );
    is_all_lost(identity, wanted, observed).then(|| Verdict::stalled(Reason::DisksLost, text))
}

/// Deletes what belongs to a cluster without data. Nodes on new disks form another one.
///
/// The ConfigMap with the cluster's identity is deleted last: if the operator is stopped before, the next one does all this again.
pub(super) async fn forget(
    pool: &NodePool,
    namespace: &str,
    observed: &Observed,
    context: &Context,
) -> Result<Verdict, Error> {
    let (client, how) = (|| context.client.clone(), DeleteParams::default());
    let disks: Api<PersistentVolumeClaim> = Api::namespaced(client(), namespace);
    // Without a configuration and certificates no pod starts. With the old ones, a new disk would become one of the old cluster.
    for set in &observed.sets {
        abandon::<ConfigMap>(&set.name, namespace, context).await?;
        abandon::<Secret>(&set.name, namespace, context).await?;
    }
    // Even an empty disk has the id of its cluster.
    for pod in &observed.pods {
        claims::release(&pod.name, namespace, context).await?;
        disks.delete_opt(&format!("data-{}", pod.name), &how).await?;
    }
    abandon::<Secret>(objects::AUTHORITY, namespace, context).await?;
    abandon::<ConfigMap>(identity::NAME, namespace, context).await?;
    let pods: Api<Pod> = Api::namespaced(client(), namespace);
    for pod in &observed.pods {
        pods.delete_opt(&pod.name, &how).await?;
    }
    let text = "the loss of all data is accepted: nodes on new disks form another cluster";
    context.record_event(pool, EventType::Warning, "LossAccepted", text).await;
    Ok(Verdict::reconciling(Reason::NodesStarting, text))
}

/// Deletes an object that the API server protects, if it is there.
async fn abandon<K>(name: &str, namespace: &str, context: &Context) -> Result<(), Error>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(context.client.clone(), namespace);
    if api.get_metadata_opt(name).await?.is_some() {
        let patch = Patch::Merge(json!({"metadata": {"annotations": {ABANDON: "true"}}}));
        api.patch_metadata(name, &PatchParams::default(), &patch).await?;
        api.delete_opt(name, &DeleteParams::default()).await?;
    }
    Ok(())
}
