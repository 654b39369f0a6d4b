//! What the controllers of backups, regions and access keys have in common: their objects need the database of their namespace, at a feature level.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use futures_util::Stream;
use k8s_openapi::NamespaceResourceScope;
use kube::api::ListParams;
use kube::runtime::events::EventType;
use kube::runtime::reflector::{self, Store};
use kube::runtime::{Predicate, WatchStreamExt, predicates, watcher};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use stator_admin::api::Reason as Refusal;
use stator_admin_client::Error as RequestError;

use crate::clusters::{Cluster, Feature};
use crate::context::{Context, Shared};
use crate::error::Error;
use crate::kinds::{NodePool, Reason, Verdict};
use crate::node_pool::is_namespace_deleted;
use crate::table::{ABANDON, PATIENCE, failed, has_pool, waited};

/// The databases of all namespaces, for objects that need a feature.
pub(crate) struct Databases {
    pub(crate) context: Shared,
    pub(crate) pools: Store<NodePool>,
    pub(crate) feature: Feature,
}

/// The objects of a kind in a namespace, or in all.
pub(crate) fn api<K>(context: &Context, scope: Option<&str>) -> Api<K>
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
{
    let client = context.client.clone();
    match scope {
        Some(namespace) => Api::namespaced(client, namespace),
        None => Api::all(client),
    }
}

/// The objects of a kind, and those of them that change in anything but their status.
pub(crate) fn watched<K>(
    context: &Context,
    scope: Option<&str>,
) -> (Store<K>, impl Stream<Item = watcher::Result<K>> + Send + use<K>)
where
    K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
        + Clone
        + Debug
        + DeserializeOwned
        + Send
        + Sync
        + 'static,
{
    let (store, writer) = reflector::store();
    let relevant =
        predicates::generation.combine(predicates::annotations).combine(predicates::finalizers);
    let events = watcher(api::<K>(context, scope), watcher::Config::default());
    let objects = reflector::reflector(writer, events).default_backoff().applied_objects();
    (store, objects.predicate_filter(relevant, Default::default()))
}

/// Waits until `look` finds that the API server knows some kinds: the chart may be installed without their definitions.
pub(crate) async fn until_known<F: Future<Output = Result<(), Error>>>(
    kinds: &str,
    look: impl Fn() -> F,
) {
    let mut is_logged = false;
    while let Err(error) = look().await {
        if !std::mem::replace(&mut is_logged, true) {
            tracing::warn!(%error, kinds, "these kinds do nothing: install their definitions");
        }
        tokio::time::sleep(Duration::from_secs(10)).await;
    }
}

/// Waits until the API server serves a kind, and the pools are known.
pub(crate) async fn until_served<K>(context: &Context, scope: Option<&str>, pools: &Store<NodePool>)
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>
        + Clone
        + DeserializeOwned
        + Debug,
{
    let (api, kind, one) = (api::<K>(context, scope), K::kind(&()), ListParams::default().limit(1));
    let look = || async { Ok(api.list_metadata(&one).await.map(drop)?) };
    let _ = tokio::join!(until_known(&kind, look), pools.wait_until_ready());
}

impl Databases {
    /// The cluster of a namespace if it has the feature; else what objects wait for.
    pub(crate) async fn cluster(
        &self,
        namespace: &str,
    ) -> Result<Result<Arc<Cluster>, Verdict>, Error> {
        let waits = |text| Ok(Err(Verdict::reconciling(Reason::WaitingForNodes, text)));
        if !has_pool(&self.pools, namespace) {
            return waits("this namespace has no database yet: apply a Table or a NodePool");
        }
        let Some(cluster) = self.context.clusters.get(namespace) else {
            return waits("no node answers: see the NodePool");
        };
        Ok(match cluster.lacks(self.feature).await {
            Ok(None) => Ok(cluster),
            Ok(Some(verdict)) => Err(verdict),
            Err(error) => Err(failed(error)?),
        })
    }

    /// Whether the operator has just started, and does not know yet whether the nodes of a namespace answer.
    pub(crate) fn is_early(&self, namespace: &str) -> bool {
        !self.context.clusters.is_known(namespace) && has_pool(&self.pools, namespace)
    }

    /// Has the nodes `forget` an object that is deleted. Returns why it stays, if they refuse.
    ///
    /// IMPORTANT: the deletion of a namespace deletes no backup, and waits for nothing. The object store is what outlives it.
    pub(crate) async fn let_go<K: Resource<DynamicType = ()>>(
        &self,
        object: &K,
        forget: impl AsyncFnOnce(&Cluster) -> Result<(), RequestError>,
    ) -> Result<Option<String>, Error> {
        let namespace = object.namespace().unwrap_or_default();
        if object.annotations().contains_key(ABANDON)
            || !has_pool(&self.pools, &namespace)
            || is_namespace_deleted(&namespace, &self.context).await?
        {
            return Ok(None);
        }
        let failure = match self.cluster(&namespace).await? {
            Ok(cluster) => match forget(&cluster).await {
                Ok(()) => return Ok(None),
                Err(RequestError::Refused(it)) if it.reason == Refusal::Conflict => {
                    return Ok(Some(it.message));
                }
                Err(error) => error.to_string(),
            },
            // Such nodes know nothing of the object.
            Err(verdict) if verdict.reason == Reason::WaitingForUpgrade => return Ok(None),
            Err(verdict) => verdict.message,
        };
        if waited(object) < PATIENCE {
            return Err(Error::Stays);
        }
        let note = format!("the object is deleted, but the nodes do not know that: {failure}");
        self.context
            .record_event(object, EventType::Warning, Reason::Abandoned.name(), &note)
            .await;
        Ok(None)
    }
}
