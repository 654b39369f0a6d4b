//! Claims of disks, and the finalizer that holds them: a disk with data stays until the cluster can do without it.
//!
//! While there is a pool, its plan decides which claim is released. Without a pool no disk is needed, unless there are tables: then a user
//! may create another pool. If the whole namespace is deleted, claims are released at once, unless a table there is protected.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::api::{ListParams, Patch, PatchParams};
use kube::runtime::controller::Action;
use kube::runtime::{Controller, watcher};
use kube::{Api, ResourceExt};
use serde_json::json;
use stator_admin::api::NodeState;

use super::observed::{Disk, Observed};
use crate::context::{Context, MANAGER, Shared};
use crate::driver::{Scope, read};
use crate::error::Error;
use crate::identity::Identity;
use crate::kinds::{NodePool, Table};
use crate::objects;

/// The finalizer.
pub(super) const HOLD: &str = "stator.dev/disk";
/// The cluster whose data a disk has, as an annotation of its claim.
const CLUSTER: &str = "stator.dev/cluster";
/// How often to check a claim that is deleted and held.
const INTERVAL: Duration = Duration::from_secs(10);

/// Puts the finalizer on claims whose disks have data of this cluster, or will have once their nodes run, and takes it off all others.
pub(super) async fn hold(
    observed: &Observed,
    identity: &Identity,
    namespace: &str,
    context: &Context,
) -> Result<(), Error> {
    let Some(cluster) = observed.cluster.as_ref().filter(|it| it.status.catalog_leader.is_some())
    else {
        return Ok(());
    };
    let is_needed = |disk: &Disk| {
        observed.pods.iter().any(|pod| pod.name == disk.node)
            || cluster.nodes.iter().any(|it| it.name == disk.node && it.state != NodeState::Lost)
    };
    for disk in
        observed.disks.iter().filter(|disk| !disk.is_deleted && disk.is_held != is_needed(disk))
    {
        change(&disk.node, !disk.is_held, Some(&identity.id), namespace, context).await?;
    }
    Ok(())
}

/// Takes the finalizer off a claim.
pub(super) async fn release(node: &str, namespace: &str, context: &Context) -> Result<(), Error> {
    change(node, false, None, namespace, context).await
}

async fn change(
    node: &str,
    is_held: bool,
    cluster: Option<&str>,
    namespace: &str,
    context: &Context,
) -> Result<(), Error> {
    let api: Api<PersistentVolumeClaim> = Api::namespaced(context.client.clone(), namespace);
    let name = format!("data-{node}");
    let Some(claim) = api.get_opt(&name).await? else { return Ok(()) };
    let mut finalizers = claim.finalizers().to_vec();
    finalizers.retain(|it| it != HOLD);
    if is_held {
        finalizers.push(HOLD.to_owned());
    }
    // With its version it is refused if the claim has changed.
    let mut metadata =
        json!({"resourceVersion": claim.resource_version(), "finalizers": finalizers});
    if let (Some(cluster), Some(fields)) = (cluster, metadata.as_object_mut()) {
        let of = json!({CLUSTER: is_held.then_some(cluster)});
        fields.insert("annotations".to_owned(), of);
    }
    let how = PatchParams { field_manager: Some(MANAGER.to_owned()), ..PatchParams::default() };
    api.patch(&name, &how, &Patch::Merge(json!({"metadata": metadata}))).await?;
    context.metrics.wrote("PersistentVolumeClaim");
    Ok(())
}

/// The cluster whose data is on the disks of a namespace, if they say so.
pub(super) async fn cluster(namespace: &str, context: &Context) -> Result<Option<String>, Error> {
    let api: Api<PersistentVolumeClaim> = Api::namespaced(context.client.clone(), namespace);
    let nodes = ListParams::default().labels(&objects::selector_text());
    let claims = api.list_metadata(&nodes).await?;
    Ok(claims.iter().find_map(|claim| claim.annotations().get(CLUSTER).cloned()))
}

/// Releases deleted claims where there is no pool. Never ends.
pub(super) async fn run(scope: &Scope) {
    let nodes = watcher::Config::default().labels(&objects::selector_text());
    let context = Arc::clone(&scope.context);
    Controller::new(context.api(scope.namespace()), nodes)
        .run(reconcile, |claim, error, context| context.retry(&*claim, error), context)
        .for_each(async |_| {})
        .await;
}

async fn reconcile(claim: Arc<PersistentVolumeClaim>, context: Shared) -> Result<Action, Error> {
    let is_held = claim.finalizers().iter().any(|it| it == HOLD);
    if claim.metadata.deletion_timestamp.is_none() || !is_held {
        return Ok(Action::await_change());
    }
    let namespace = claim.namespace().unwrap_or_default();
    let tables = read::list::<Table>(&context, &namespace, "").await?;
    let is_protected = |it: &Table| it.spec.table.deletion_protection_enabled == Some(true);
    let is_needed = if context.is_namespace_deleted(&namespace).await? {
        tables.iter().any(is_protected)
    } else {
        let pools: Api<NodePool> = Api::namespaced(context.client.clone(), &namespace);
        !tables.is_empty() || !pools.list_metadata(&ListParams::default()).await?.items.is_empty()
    };
    if is_needed {
        return Ok(Action::requeue(INTERVAL));
    }
    if let Some(node) = claim.name_any().strip_prefix("data-") {
        release(node, &namespace, &context).await?;
    }
    Ok(Action::await_change())
}
