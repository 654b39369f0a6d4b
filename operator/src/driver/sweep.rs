//! Removes what has lost its object: the object was deleted while no node answered, or a user took its finalizer off.

use std::sync::Arc;

use futures_util::{StreamExt, stream};
use kube::ResourceExt;
use kube::api::ListParams;
use kube::runtime::events::EventType;
use stator_admin_client::{Client, Error as RequestError};

use super::{OUTSIDE_PACE, Object, Scope, every};
use crate::clusters::Cluster;
use crate::error::{Chain, Error};
use crate::kinds::NodePool;

/// Databases that are swept at the same time.
const AT_ONCE: usize = 16;

/// Something on the nodes that belongs to an object.
pub(crate) struct Owned {
    /// What the nodes call it.
    pub(crate) name: String,
    /// Its object, as `namespace/name`.
    pub(crate) object: String,
}

/// A kind whose objects the nodes know as owners.
pub(crate) trait Sweep: Object {
    /// The reason of the Event about an orphan.
    const REASON: &'static str;
    /// What that Event says has become of it.
    const FATE: &'static str;

    /// All that belongs to objects of the kind.
    fn owned(
        cluster: &Cluster,
        namespace: &str,
    ) -> impl Future<Output = Result<Vec<Owned>, RequestError>>;

    /// Has the nodes let go of an orphan.
    fn forget(orphan: &Owned, nodes: &Client) -> impl Future<Output = Result<(), RequestError>>;
}

/// Never ends. It sends no request to the API server unless it finds an orphan.
pub(crate) async fn run<K: Sweep>(scope: &Scope) {
    let sweep_one = async |pool: Arc<NodePool>| {
        if let Err(error) = sweep::<K>(&pool, scope).await {
            let (kind, namespace, error) = (K::kind(&()), pool.home(), Chain(&error));
            tracing::warn!(%kind, namespace, %error, "cannot remove what has lost its object");
        }
    };
    let pools = || stream::iter(scope.store::<NodePool>().state());
    every(OUTSIDE_PACE).for_each(|()| pools().for_each_concurrent(AT_ONCE, &sweep_one)).await;
}

async fn sweep<K: Sweep>(pool: &NodePool, scope: &Scope) -> Result<(), Error> {
    let (namespace, context) = (pool.home(), &scope.context);
    let Some(cluster) = context.clusters.get(&namespace) else { return Ok(()) };
    // The nodes are away, which the pool reports, or of a release without the feature.
    let Ok(mut orphans) = K::owned(&cluster, &namespace).await else { return Ok(()) };
    orphans.retain(|it| {
        let name = it.object.strip_prefix(&namespace).and_then(|it| it.strip_prefix('/'));
        name.is_none_or(|name| scope.get::<K>(&namespace, name).is_none())
    });
    if orphans.is_empty() {
        return Ok(());
    }
    // IMPORTANT: the watch may lag. This list is newer than that of the nodes, and an object is older than what it owns.
    match context.api::<K>(Some(&namespace)).list_metadata(&ListParams::default()).await {
        Ok(objects) => {
            let names: Vec<_> =
                objects.iter().map(|it| format!("{namespace}/{}", it.name_any())).collect();
            orphans.retain(|it| !names.contains(&it.object));
        }
        // The definition is gone, and all objects with it.
        Err(kube::Error::Api(status)) if status.is_not_found() => {}
        Err(error) => return Err(error.into()),
    }
    for orphan in orphans {
        K::forget(&orphan, &cluster.client).await?;
        let note = format!("{} {}: its object {} is gone", orphan.name, K::FATE, orphan.object);
        context.record_event(pool, EventType::Normal, K::REASON, &note).await;
    }
    Ok(())
}
