//! When a pool is reconciled although neither it nor its StatefulSets have changed.
//!
//! No object of Kubernetes shows that a disk is full, or that a node is cut off whose pod runs. So the operator asks the nodes of each pool
//! from time to time, and reconciles it if they report something else than its conditions. That sends no request to the API server.

use std::fmt::Debug;
use std::sync::Arc;

use futures_util::stream::select;
use futures_util::{Stream, StreamExt, stream};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use kube::core::PartialObjectMeta;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Resource, ResourceExt};

use super::observed::Cluster;
use super::{plan, status};
use crate::annotations::is_paused;
use crate::driver::{OUTSIDE_PACE, Object, Scope, every};
use crate::key_secrets::DISK_KEY;
use crate::kinds::{NodePool, Reason, Table};
use crate::objects;

/// Pools whose nodes report something new.
pub(super) fn from_nodes(scope: Arc<Scope>) -> impl Stream<Item = ObjectRef<NodePool>> {
    let pools = scope.store::<NodePool>();
    every(OUTSIDE_PACE).flat_map(move |()| stream::iter(pools.state())).filter_map(move |pool| {
        let scope = Arc::clone(&scope);
        async move { is_outdated(&pool, &scope).await?.then(|| ObjectRef::from_obj(&*pool)) }
    })
}

/// Pools that may lack something because it was deleted: the claim of a disk, a Secret, or the object of a table.
pub(super) fn from_deletions(
    scope: &Arc<Scope>,
) -> impl Stream<Item = ObjectRef<NodePool>> + use<> {
    let claims = deleted::<PersistentVolumeClaim>(scope, &objects::selector_text());
    let secrets = deleted::<Secret>(scope, "app.kubernetes.io/managed-by=stator-operator");
    let tables = deleted::<Table>(scope, "");
    let keys = deleted::<Secret>(scope, DISK_KEY);
    let scope = Arc::clone(scope);
    select(select(claims, keys), select(secrets, tables))
        .flat_map(move |namespace| stream::iter(scope.all::<NodePool>(&namespace)))
        .map(|pool| ObjectRef::from_obj(&*pool))
}

/// The namespaces in which an object of this kind is deleted.
fn deleted<K>(scope: &Scope, labels: &str) -> impl Stream<Item = String> + use<K>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + Send + 'static,
{
    let api = scope.context.api::<PartialObjectMeta<K>>(scope.namespace());
    let events = watcher(api, watcher::Config::default().labels(labels)).default_backoff();
    events.filter_map(async |event| match event.ok()? {
        Event::Delete(object) => object.namespace(),
        Event::Apply(object) if object.metadata.deletion_timestamp.is_some() => object.namespace(),
        Event::Apply(_) | Event::Init | Event::InitApply(_) | Event::InitDone => None,
    })
}

/// Whether the conditions of a pool at rest differ from what its nodes report. `None` if these do not answer: the pods show that.
async fn is_outdated(pool: &NodePool, scope: &Scope) -> Option<bool> {
    let Some(cluster) = scope.context.clusters.get(&pool.home()) else {
        // Nothing else would look for its nodes again.
        return Some(is_paused(pool));
    };
    let ready = pool.conditions().iter().find(|it| it.type_ == "Ready")?;
    if ![Reason::NodesReady, Reason::DisksFull].iter().any(|it| ready.reason == it.name()) {
        return Some(false);
    }
    if let Some(trouble) = plan::trouble(&Cluster::of(&cluster.client).await.ok()?) {
        return Some(ready.reason != trouble.reason.name());
    }
    let retained = status::retained(&cluster.tables().await.ok()?);
    Some(
        ready.reason != Reason::NodesReady.name()
            || status::retained_in(&ready.message) != retained,
    )
}
