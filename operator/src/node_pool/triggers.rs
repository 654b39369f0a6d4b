//! When a pool is reconciled although neither it nor its StatefulSets have changed.
//!
//! No object of Kubernetes shows that a disk is full, or that a node is cut off whose pod runs. So the operator asks the nodes of each pool
//! from time to time, and reconciles it if they report something else than its conditions. That sends no request to the API server.

use std::fmt::Debug;
use std::time::Duration;

use futures_util::stream::select;
use futures_util::{Stream, StreamExt, stream};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use kube::core::PartialObjectMeta;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::observed::Cluster;
use super::plan;
use crate::context::Shared;
use crate::key_secrets::DISK_KEY;
use crate::kinds::{NodePool, Reason, Table};
use crate::objects;

/// How often nodes are asked.
const INTERVAL: Duration = Duration::from_secs(10);

/// Pools whose nodes report something new.
pub(super) fn from_nodes(
    context: Shared,
    pools: Store<NodePool>,
) -> impl Stream<Item = ObjectRef<NodePool>> {
    let mut schedule = interval(INTERVAL);
    schedule.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let look = async |(mut schedule, context, pools): (Interval, Shared, Store<NodePool>)| {
        schedule.tick().await;
        let mut found = Vec::new();
        for pool in pools.state() {
            let cluster = context.clusters.get(&pool.namespace().unwrap_or_default());
            // If no node answers, the pods show it.
            let Some(cluster) = cluster else { continue };
            let Ok(cluster) = Cluster::of(&cluster.client).await else { continue };
            if is_outdated(&pool, &cluster) {
                found.push(ObjectRef::from_obj(&*pool));
            }
        }
        Some((stream::iter(found), (schedule, context, pools)))
    };
    stream::unfold((schedule, context, pools), look).flatten()
}

/// Pools that may lack something because it was deleted: the claim of a disk, a Secret, or the object of a table.
pub(super) fn from_deletions(
    client: &Client,
    namespace: Option<&str>,
    pools: Store<NodePool>,
) -> impl Stream<Item = ObjectRef<NodePool>> + use<> {
    let nodes = objects::selector_text();
    let ours = "app.kubernetes.io/managed-by=stator-operator".to_owned();
    let claims = deleted::<PersistentVolumeClaim>(client, namespace, &nodes);
    let secrets = deleted::<Secret>(client, namespace, &ours);
    let tables = deleted::<Table>(client, namespace, "");
    let keys = deleted::<Secret>(client, namespace, DISK_KEY);
    let found = select(select(claims, keys), select(secrets, tables));
    found.flat_map(move |namespace| {
        let all = pools.state().into_iter();
        let there = all.filter(|pool| pool.namespace() == namespace);
        stream::iter(there.map(|pool| ObjectRef::from_obj(&*pool)).collect::<Vec<_>>())
    })
}

/// The namespaces in which an object of this kind is deleted.
fn deleted<K>(
    client: &Client,
    namespace: Option<&str>,
    labels: &str,
) -> impl Stream<Item = Option<String>> + use<K>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned
        + Send
        + 'static,
{
    let api: Api<PartialObjectMeta<K>> = match namespace {
        Some(name) => Api::namespaced(client.clone(), name),
        None => Api::all(client.clone()),
    };
    let events = watcher(api, watcher::Config::default().labels(labels)).default_backoff();
    events.filter_map(async |event| match event.ok()? {
        Event::Delete(object) => Some(object.namespace()),
        Event::Apply(object) if object.metadata.deletion_timestamp.is_some() => {
            Some(object.namespace())
        }
        Event::Apply(_) | Event::Init | Event::InitApply(_) | Event::InitDone => None,
    })
}

/// Whether the conditions of a pool at rest differ from what its nodes report.
fn is_outdated(pool: &NodePool, cluster: &Cluster) -> bool {
    let conditions = pool.status.iter().flat_map(|status| &status.conditions);
    let reason = conditions.filter(|it| it.type_ == "Ready").map(|it| it.reason.as_str()).next();
    let found = plan::trouble(cluster).map_or(Reason::NodesReady, |verdict| verdict.reason);
    [Reason::NodesReady, Reason::DisksFull].iter().any(|it| reason == Some(it.name()))
        && reason != Some(found.name())
}
