//! `GlobalTable`: has regions join a table and leave it, and reports how each replica is.
//!
//! [`plan`] decides what the nodes are to do, and [`describe`] what the status says.
//!
//! IMPORTANT: an object has no finalizer, and its deletion changes nothing. A replica that has left can only rejoin empty, so a manifest that
//! is pruned by mistake must not make it leave.

use std::sync::Arc;

use kube::ResourceExt;
use kube::runtime::Controller;
use stator_admin::api::{Owner, Reason as Refusal, Replicas};
use stator_admin_client::Error as RequestError;

use crate::clusters::{Cluster, Feature};
use crate::driver::{Kind, Object, Outcome, PACE, Scope};
use crate::error::{Error, failed};
use crate::kinds::{
    GlobalTable, GlobalTableStatus, Reason, RemoteCluster, Table, Verdict, is_ready,
};
use crate::table::mirrors::is_mirror;
use crate::table::owner;

mod describe;
mod plan;
#[cfg(test)]
mod tests;

impl Kind for GlobalTable {
    async fn advance(
        &self,
        scope: &Scope,
        status: &mut GlobalTableStatus,
    ) -> Result<Outcome, Error> {
        let cluster = match scope.cluster(&self.home(), Feature::REGIONS).await? {
            Ok(cluster) => cluster,
            Err(verdict) => return Ok(verdict.into()),
        };
        let verdict = match table_name(self, scope, &cluster).await {
            Ok(Some(name)) => replicate(self, scope, &cluster, &name, status).await,
            Ok(None) => {
                (status.replicas, status.healthy_replicas, status.lag_seconds) =
                    (Vec::new(), None, None);
                let text =
                    format!("waits for the Table {} and its table", self.spec.table_ref.name);
                // The watch of tables may be ahead of their store.
                return Ok(Outcome::after(
                    Verdict::reconciling(Reason::WaitingForTable, text),
                    PACE,
                ));
            }
            Err(error) => Err(error),
        };
        verdict.or_else(failed).map(Outcome::from)
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        // A new table has to wait for its region before applications write to it.
        let controller =
            scope.on_change::<Table, _>(controller, |it, table| it.spec.table_ref.name == table);
        scope.on_change::<RemoteCluster, _>(controller, |_, _| true)
    }
}

/// The name of the table, if its object has it or shows it.
async fn table_name(
    object: &GlobalTable,
    scope: &Scope,
    cluster: &Cluster,
) -> Result<Option<String>, RequestError> {
    let table = scope.get::<Table>(&object.home(), &object.spec.table_ref.name);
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
    object: &GlobalTable,
    scope: &Scope,
    cluster: &Cluster,
    name: &str,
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
                    && let Some(verdict) = lacks_remote(object, scope, &there) =>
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
fn lacks_remote(object: &GlobalTable, scope: &Scope, there: &Replicas) -> Option<Verdict> {
    let works = |region: &str| {
        scope
            .get::<RemoteCluster>(&object.home(), region)
            .is_some_and(|it| is_ready(it.conditions()))
    };
    let region = plan::missing(&object.spec, there).find(|region| !works(region))?;
    let text = format!("waits for a RemoteCluster {region}: apply it, or see its conditions");
    Some(Verdict::reconciling(Reason::WaitingForRemoteCluster, text))
}
