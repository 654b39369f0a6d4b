//! `Table`: declares each table to the cluster of its namespace, and reports how it is.
//!
//! [`decide`] decides from the object and the table that the nodes have. This module does the rest.

use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::Controller;
use kube::runtime::events::EventType;
use stator_admin::api::{self, DeclareTable};

use self::decide::{Decision, decide};
use self::handover::{Handover, handover};
use crate::clusters::{Cluster, Feature};
use crate::context::Context;
use crate::driver::{Kind, Object, Outcome, Scope, sweep};
use crate::error::{Error, failed};
use crate::kinds::{ClusterRestore, NodePool, Reason, Table, TableObjectStatus, Verdict};
use crate::policy_warnings;

mod backup_stores;
mod decide;
mod default_pool;
mod deletion;
pub(crate) mod handover;
pub(crate) mod mirrors;
mod outdated;
mod recovery;
mod restore;
mod source;
mod status;
#[cfg(test)]
mod tests;

impl Kind for Table {
    const FINALIZER: Option<&'static str> = Some("stator.dev/table");
    const AT_ONCE: u16 = 32;

    async fn advance(
        &self,
        scope: &Scope,
        status: &mut TableObjectStatus,
    ) -> Result<Outcome, Error> {
        declare(self, scope, status).await.map(Outcome::from)
    }

    async fn release(
        &self,
        scope: &Scope,
        _: &mut TableObjectStatus,
    ) -> Result<Option<Verdict>, Error> {
        deletion::release(self, scope).await
    }

    fn own_status(&self) -> TableObjectStatus {
        self.status.clone().unwrap_or_default().without_scaling()
    }

    fn last_known(&self) -> TableObjectStatus {
        TableObjectStatus { accepted_generation: None, ..self.own_status() }
    }

    async fn announce(
        &self,
        before: &TableObjectStatus,
        now: &TableObjectStatus,
        context: &Context,
    ) {
        for (reason, note) in recovery::warnings(before, now) {
            context.record_event(self, EventType::Warning, reason, &note).await;
        }
        if let Some(note) = restore::completion(before, now) {
            context.record_event(self, EventType::Normal, Reason::Restored.name(), &note).await;
        }
        policy_warnings::announce(context, self, &before.conditions, &now.conditions).await;
        if self.is_scaled() {
            context.scalers.wake(&self.home());
        }
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        scope
            .on_change::<NodePool, _>(controller, |_, _| true)
            .reconcile_on(outdated::tables(scope))
    }

    async fn background(scope: &Arc<Scope>) {
        tokio::join!(sweep::run::<Self>(scope), mirrors::keep(scope));
    }
}

/// Declares the table to the nodes, unless they have accepted the object already. Returns how the table is.
async fn declare(
    table: &Table,
    scope: &Scope,
    status: &mut TableObjectStatus,
) -> Result<Verdict, Error> {
    let namespace = &table.home();
    let name = match table.spec.table.validate(&table.name_any()) {
        Ok(definition) => definition.name,
        Err(violations) => {
            let texts: Vec<String> = violations.iter().map(ToString::to_string).collect();
            return Ok(Verdict::stalled(Reason::InvalidSpec, texts.join("; ")));
        }
    };
    // The nodes of a pool that was deleted may answer a little longer.
    let cluster = scope.context.clusters.get(namespace).filter(|_| scope.has_pool(namespace));
    let Some(cluster) = cluster else {
        return default_pool::without_cluster(table, scope).await;
    };
    let there = match cluster.table(&name).await {
        Ok(there) => there,
        Err(error) => return failed(error),
    };
    let decision = match handover(&scope.all(namespace), table, &name, there.as_ref()) {
        Some(Handover::Wait(verdict)) => Decision::Report(verdict),
        Some(Handover::Adopt) => decide::declare(table, true),
        None => match source::not_restored(table, there.as_ref(), &scope.context).await? {
            Some(verdict) => Decision::Report(verdict),
            None => decide(table, &name, there.as_ref()),
        },
    };
    match decision {
        Decision::Report(verdict) => Ok(verdict),
        Decision::Describe(there) => {
            describe(table, there, scope, status);
            Ok(decide::progress(table, there))
        }
        Decision::Declare(mut declaration) => {
            if there.is_none() && !declaration.spec.has_recovery() {
                declaration.backup_stores = backup_stores::of(table, &cluster, scope).await?;
            }
            if let Some(refusal) =
                send(table, &name, *declaration, &cluster, &scope.context).await?
            {
                return Ok(refusal);
            }
            scope.context.clusters.note_declared(namespace, &name).await;
            status.accepted_generation = table.metadata.generation;
            // It was of a table that is gone.
            status.restore_summary.take_if(|_| there.is_none());
            let text = "the table is being made or changed";
            Ok(Verdict::reconciling(Reason::TableChanging, text))
        }
    }
}

/// Takes over what the nodes say of the table, as far as the API server knows the fields.
fn describe(table: &Table, there: &api::Table, scope: &Scope, status: &mut TableObjectStatus) {
    status::describe(there, table, status);
    policy_warnings::set(&mut status.conditions, &there.policy_warnings, table.metadata.generation);
    let pool = scope.pool(&table.home());
    status.endpoint =
        pool.and_then(|pool| pool.status.as_ref()?.endpoint.clone()).or(status.endpoint.take());
    if scope.has_backup_kinds() {
        recovery::describe(there, status, table.metadata.generation, Timestamp::now());
        status.restore_summary = restore::summary(there, status.restore_summary.take());
    }
    if let Some(summary) = &mut status.restore_summary
        && !scope.has_kind::<ClusterRestore>()
    {
        (summary.source_backup_id, summary.restored_item_count) = (None, None);
    }
}

/// Sends a declaration with the source of its object. Returns why the nodes have not accepted it, if they have not.
async fn send(
    table: &Table,
    name: &str,
    mut declaration: DeclareTable,
    cluster: &Cluster,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    if declaration.spec.has_recovery() || table.spec.restore_from.is_some() {
        match cluster.lacks(Feature::BACKUPS).await {
            Ok(None) => {}
            Ok(waits) => return Ok(waits),
            Err(error) => return failed(error).map(Some),
        }
    }
    // It is declared without its source, too: the table may exist, or be in the archive of a lost cluster.
    let mut no_source = None;
    if let Some(from) = &table.spec.restore_from {
        match source::find(from, &table.home(), context).await? {
            Ok(source) => declaration.restore_from = Some(source),
            Err(verdict) => no_source = Some(verdict),
        }
    }
    let Err(error) = cluster.client.declare_table(name, &declaration).await else {
        return Ok(None);
    };
    let verdict = failed(error)?;
    Ok(no_source.filter(|_| verdict.reason == Reason::Unrestorable).or(Some(verdict)))
}

/// What a cluster calls an object that owns a table.
pub(crate) fn owner(object: &Table) -> String {
    format!("{}/{}", object.home(), object.name_any())
}
