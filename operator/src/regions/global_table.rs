//! The controller of `GlobalTable` objects: has regions join a table and leave it, and reports how each replica is.
//!
//! [`plan`] decides what the nodes are to do, and [`describe`] what the status says.
//!
//! IMPORTANT: an object has no finalizer, and its deletion changes nothing. A replica that has left can only rejoin empty, so a manifest that
//! is pruned by mistake must not make it leave.

use std::sync::Arc;

use futures_util::{Stream, StreamExt};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::controller::{Action, Config};
use kube::runtime::reflector::ObjectRef;
use kube::runtime::{Controller, watcher};
use stator_admin::api::{Owner, Reason as Refusal, Replicas};
use stator_admin_client::Error as RequestError;

use super::{AT_ONCE, Reconciler};
use crate::clusters::Cluster;
use crate::context::{MANAGER, is_paused, requeue, requeue_for};
use crate::databases::api;
use crate::error::Error;
use crate::kinds::{
    GlobalTable, GlobalTableStatus, Phase, Reason, RemoteCluster, Table, Verdict, is_ready,
};
use crate::mirrors::is_mirror;
use crate::table::{failed, owner};

mod describe;
mod plan;
#[cfg(test)]
mod tests;

pub(super) async fn run(
    reconciler: &Arc<Reconciler>,
    scope: Option<&str>,
    changed: impl Stream<Item = watcher::Result<GlobalTable>> + Send + 'static,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let known = reconciler.globals.clone();
    // A new table has to wait for its region before applications write to it.
    let of_table = move |table: Table| {
        let names = move |it: &Arc<GlobalTable>| {
            it.namespace() == table.namespace() && it.spec.table_ref.name == table.name_any()
        };
        known.state().into_iter().filter(names).map(|it| ObjectRef::from_obj(&*it))
    };
    let known = reconciler.globals.clone();
    let beside = move |remote: RemoteCluster| {
        let all = known.state().into_iter();
        all.filter(move |it| it.namespace() == remote.namespace())
            .map(|it| ObjectRef::from_obj(&*it))
    };
    Controller::for_stream(changed, reconciler.globals.clone())
        .watches(api(&reconciler.context, scope), watcher::Config::default(), of_table)
        .watches(api(&reconciler.context, scope), watcher::Config::default(), beside)
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(stop)
        .run(
            async |it, all| all.context.measure(&*it, all.apply_global(&it)).await,
            |it, error, all| all.context.retry(&*it, error),
            Arc::clone(reconciler),
        )
        .for_each(async |_| {})
        .await;
}

impl Reconciler {
    async fn apply_global(&self, object: &GlobalTable) -> Result<Action, Error> {
        let namespace = object.namespace().unwrap_or_default();
        if self.databases.is_early(&namespace) {
            return Ok(requeue(Phase::Reconciling));
        }
        let before = object.status.clone().unwrap_or_default();
        let mut status = before.clone();
        let done = match is_paused(object) {
            true => Ok(Verdict::paused()),
            false => self.declare_global(object, &namespace, &mut status).await,
        };
        let verdict = done.as_ref().map_or_else(Error::verdict, Verdict::clone);
        let generation = object.metadata.generation;
        status.observed_generation = generation;
        status.conditions = verdict.conditions(&before.conditions, generation, Timestamp::now());
        if status != before {
            self.context.write_status(object, MANAGER, &status).await?;
            self.context.announce(object, &verdict, &before.conditions).await;
        }
        // The watch of tables may be ahead of their store.
        Ok(match done?.reason == Reason::WaitingForTable {
            true => requeue(Phase::Reconciling),
            false => requeue_for(&verdict),
        })
    }

    async fn declare_global(
        &self,
        object: &GlobalTable,
        namespace: &str,
        status: &mut GlobalTableStatus,
    ) -> Result<Verdict, Error> {
        let cluster = match self.databases.cluster(namespace).await? {
            Ok(cluster) => cluster,
            Err(verdict) => return Ok(verdict),
        };
        match self.table_name(object, namespace, &cluster).await {
            Ok(Some(name)) => {
                self.replicate(object, (&cluster, &name), status).await.or_else(failed)
            }
            Ok(None) => {
                (status.replicas, status.healthy_replicas, status.lag_seconds) =
                    (Vec::new(), None, None);
                let text =
                    format!("waits for the Table {} and its table", object.spec.table_ref.name);
                Ok(Verdict::reconciling(Reason::WaitingForTable, text))
            }
            Err(error) => failed(error),
        }
    }

    /// The name of the table, if its object has it or shows it.
    async fn table_name(
        &self,
        object: &GlobalTable,
        namespace: &str,
        cluster: &Cluster,
    ) -> Result<Option<String>, RequestError> {
        let table = self.tables.get(&ObjectRef::new(&object.spec.table_ref.name).within(namespace));
        let Some(table) = table else { return Ok(None) };
        let name = table.spec.table.table_name.clone().unwrap_or_else(|| table.name_any());
        let is_its = cluster.table(&name).await?.is_some_and(|there| match there.owner {
            Owner::Object(object) => object == owner(&table),
            Owner::Api => is_mirror(&table),
            // The object takes it over.
            Owner::Retained => true,
        });
        Ok(is_its.then_some(name))
    }

    async fn replicate(
        &self,
        object: &GlobalTable,
        (cluster, name): (&Cluster, &str),
        status: &mut GlobalTableStatus,
    ) -> Result<Verdict, RequestError> {
        let mut there = cluster.client.replicas(name).await?;
        describe::figures(&there, status);
        let plan = plan::next(&object.spec, &status.listed_regions, &there);
        if let Some(declaration) = &plan.declaration {
            // The nodes may carry it out, although no answer comes.
            status.listed_regions.clone_from(&plan.listed_meanwhile);
            match cluster.client.declare_replicas(name, declaration).await {
                Err(RequestError::Refused(it))
                    if it.reason == Refusal::Conflict
                        && let Some(verdict) = self.lacks_remote(object, &there) =>
                {
                    return Ok(verdict);
                }
                declared => declared?,
            }
        }
        status.listed_regions = plan.listed_after;
        if plan.declaration.is_some() {
            there = cluster.client.replicas(name).await?;
            describe::figures(&there, status);
        }
        Ok(describe::verdict(&object.spec, &status.listed_regions, &there))
    }

    /// What an object waits for if a region that it is to add has no RemoteCluster that works.
    fn lacks_remote(&self, object: &GlobalTable, there: &Replicas) -> Option<Verdict> {
        let namespace = object.namespace().unwrap_or_default();
        let works = |region: &str| {
            let remote = self.remotes.get(&ObjectRef::new(region).within(&namespace));
            remote.is_some_and(|it| it.status.as_ref().is_some_and(|it| is_ready(&it.conditions)))
        };
        let region = plan::missing(&object.spec, there).find(|region| !works(region))?;
        let text = format!("waits for a RemoteCluster {region}: apply it, or see its conditions");
        Some(Verdict::reconciling(Reason::WaitingForRemoteCluster, text))
    }
}
