//! `ClusterRestore`: it has the plan and the steps of `stator-node admin restore cluster`.
//!
//! The plan is written to the status before any table is created, and never changes after that. So the next operator goes on at the
//! same instant, even if the source is alive and its archive grows. To delete the object deletes no table.

use stator_admin_client::cluster_restore::Driver;
use stator_admin_client::{Client, Error as RequestError};

use crate::clusters::Feature;
use crate::driver::{Kind, Object, Outcome, Scope};
use crate::error::{Error, failed};
use crate::kinds::{ClusterRestore, ClusterRestoreSpec, ClusterRestoreStatus, Reason, Verdict};

mod plan;
mod progress;
#[cfg(test)]
mod tests;

impl Kind for ClusterRestore {
    const AT_ONCE: u16 = 4;
    /// IMPORTANT: a plan must not be fixed for an older `spec`, or replace one that is fixed.
    const GUARDS_STATUS: bool = true;

    async fn advance(
        &self,
        scope: &Scope,
        status: &mut ClusterRestoreStatus,
    ) -> Result<Outcome, Error> {
        let verdict = match scope.cluster(&self.home(), Feature::VERIFIED_BACKUPS).await? {
            Ok(cluster) => advance(&self.spec, &cluster.client, status).await.or_else(failed)?,
            Err(verdict) => verdict,
        };
        Ok(verdict.into())
    }
}

/// Makes the plan, or takes one round of steps.
async fn advance(
    spec: &ClusterRestoreSpec,
    client: &Client,
    status: &mut ClusterRestoreStatus,
) -> Result<Verdict, RequestError> {
    let (own, object_store) = (client.status().await?.cluster, spec.store());
    let (Some(target), Some(cluster)) = (&status.target_cluster, &spec.cluster) else {
        *status = ClusterRestoreStatus::default();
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
