//! The controller of `ClusterRestore` objects. It has the plan and the driver of `stator-node admin restore cluster`.
//!
//! The plan is written to the status before any table is created, and never changes after that. So the next operator goes on at the
//! same instant, even if the source is alive and its archive grows. To delete the object deletes no table.

use std::sync::Arc;

use futures_util::StreamExt;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{ListParams, PostParams};
use kube::runtime::Controller;
use kube::runtime::controller::{Action, Config};
use kube::runtime::reflector::Store;
use stator_admin_client::cluster_restore::Driver;
use stator_admin_client::{Client, Error as RequestError};
use tokio::sync::watch;

use crate::clusters::Feature;
use crate::context::{Context, MANAGER, Shared, is_paused, requeue, requeue_for};
use crate::databases::{Databases, api, until_known, watched};
use crate::error::Error;
use crate::kinds::{
    ClusterRestore, ClusterRestoreSpec, ClusterRestoreStatus, NodePool, Phase, Reason, Verdict,
};
use crate::process::until;
use crate::table::failed;

mod handover;
mod plan;
mod progress;
#[cfg(test)]
mod tests;

pub(crate) use handover::{Handover, handover};

/// Objects that are reconciled at the same time.
const AT_ONCE: u16 = 4;

/// Reconciles the objects of a namespace, or of all, until the process stops. Returns their store, too.
pub(crate) fn run(
    context: &Shared,
    scope: Option<&str>,
    pools: Store<NodePool>,
    stopped: &watch::Receiver<bool>,
) -> (Store<ClusterRestore>, impl Future<Output = ()>) {
    let (restores, changed) = watched::<ClusterRestore>(context, scope);
    context.metrics.count(restores.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    let controller = Controller::for_stream(changed, restores.clone());
    let databases =
        Databases { context: Arc::clone(context), pools, feature: Feature::VERIFIED_BACKUPS };
    let running = async move {
        tokio::select! {
            () = until_known("ClusterRestore", || look_for_kind(context, scope)) => {}
            () = until(stopped.clone()) => return,
        }
        controller
            .with_config(Config::default().concurrency(AT_ONCE))
            .graceful_shutdown_on(until(stopped.clone()))
            .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::new(databases))
            .for_each(async |_| {})
            .await;
    };
    (restores, running)
}

/// Notes in the context that the API server knows the kind, and the operator may list it, if that is so.
pub(crate) async fn look_for_kind(context: &Context, scope: Option<&str>) -> Result<(), Error> {
    api::<ClusterRestore>(context, scope).list_metadata(&ListParams::default().limit(1)).await?;
    context.note_restore_kind();
    Ok(())
}

async fn reconcile(object: Arc<ClusterRestore>, all: Arc<Databases>) -> Result<Action, Error> {
    // This fails only if a controller ends, and then the process ends, too.
    let _ = all.pools.wait_until_ready().await;
    all.context.measure(&*object, follow(&object, &all)).await
}

async fn follow(object: &ClusterRestore, databases: &Databases) -> Result<Action, Error> {
    let (context, namespace) = (&databases.context, object.namespace().unwrap_or_default());
    if databases.is_early(&namespace) {
        return Ok(requeue(Phase::Reconciling));
    }
    let mut status = object.status.clone().unwrap_or_default();
    let verdict = match databases.cluster(&namespace).await? {
        _ if is_paused(object) => Verdict::paused(),
        Ok(cluster) => advance(&object.spec, &cluster.client, &mut status).await.or_else(failed)?,
        Err(verdict) => verdict,
    };
    let (generation, before) = (object.metadata.generation, status.conditions.clone());
    status.observed_generation = generation;
    status.conditions = verdict.conditions(&before, generation, Timestamp::now());
    if object.status.as_ref() != Some(&status) {
        // IMPORTANT: refused if the object has changed. A plan must not be fixed for an older `spec`, or replace one that is fixed.
        let new = ClusterRestore { status: Some(status), ..object.clone() };
        let how = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        match api::<ClusterRestore>(context, Some(&namespace))
            .replace_status(&new.name_any(), &how, &new)
            .await
        {
            Err(kube::Error::Api(it)) if matches!(it.code, 404 | 409) => {
                return Ok(requeue(Phase::Reconciling));
            }
            written => _ = written?,
        }
        context.metrics.wrote("ClusterRestore");
        context.announce(object, &verdict, &before).await;
    }
    Ok(requeue_for(&verdict))
}

/// Makes the plan, or takes one round of steps.
async fn advance(
    spec: &ClusterRestoreSpec,
    client: &Client,
    status: &mut ClusterRestoreStatus,
) -> Result<Verdict, RequestError> {
    let (own, object_store) = (client.status().await?.cluster, spec.store());
    let (Some(target), Some(cluster)) = (&status.target_cluster, &spec.cluster) else {
        *status =
            ClusterRestoreStatus { conditions: status.conditions.clone(), ..Default::default() };
        let stored = client.archived_clusters(object_store).await?.clusters;
        let cluster = match plan::source(spec, stored, &own) {
            Ok(cluster) => cluster,
            Err(verdict) => return Ok(verdict),
        };
        let contents = client.contents(object_store, cluster, |_| ()).await?;
        let mut plan = match plan::draft(spec, &contents) {
            Ok(plan) => plan,
            Err(verdict) => return Ok(verdict),
        };
        let refused = Driver { client, object_store, cluster }.check(&mut plan).await?;
        // The real run tries them again and again.
        if spec.dry_run == Some(true) {
            plan.give_up(refused);
        }
        return Ok(plan::adopt(spec, &contents, plan, &own, status));
    };
    if *target != own {
        let text = format!(
            "it was for the cluster {target}, which is gone: delete it, and make another ClusterRestore"
        );
        return Ok(Verdict::stalled(Reason::Refused, text));
    }
    let here = client.tables_by_name().await?;
    let mut round = progress::next_round(spec, status, &here);
    Driver { client, object_store, cluster }.advance(&mut round, &here).await?;
    Ok(progress::record(spec, &round, &here, status))
}
