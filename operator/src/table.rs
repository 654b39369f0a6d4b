//! The controller of `Table` objects: declares each table to the cluster of its namespace, and reports how it is.
//!
//! [`decide`] decides from the object and the table that the nodes have. This module does the rest.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use k8s_openapi::jiff::Timestamp;
use kube::runtime::controller::{Action, Config};
use kube::runtime::events::EventType;
use kube::runtime::finalizer::Event;
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::{Controller, Predicate, WatchStreamExt, predicates, watcher};
use kube::{Api, ResourceExt};
use stator_admin::api::{self, DeclareTable};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Interval, MissedTickBehavior, interval};

use self::decide::{Decision, decide};
use crate::cluster_restore::{Handover, handover};
use crate::clusters::{Cluster, Feature};
use crate::context::{MANAGER, Shared, is_paused, requeue, requeue_for};
use crate::error::Error;
use crate::kinds::{ClusterRestore, NodePool, Phase, Reason, Table, TableObjectStatus, Verdict};
use crate::policy_warnings;

mod backup_stores;
mod decide;
mod default_pool;
mod deletion;
mod recovery;
mod restore;
mod source;
mod status;
#[cfg(test)]
mod tests;

pub(crate) use decide::failed;
pub(crate) use deletion::{PATIENCE, waited};

/// Tables that are reconciled at the same time.
const AT_ONCE: u16 = 32;
/// The object waits until the nodes have released its table.
const FINALIZER: &str = "stator.dev/table";
/// An object with this annotation, if it is "true", takes over a table that clients made.
pub const ADOPT: &str = "stator.dev/adopt";
/// An object with this annotation is deleted at once, whether or not its table is released.
pub(crate) const ABANDON: &str = "stator.dev/abandon";
/// How often to look for tables whose nodes no longer answer. No request is sent for it.
const SILENCE_CHECK: Duration = Duration::from_secs(3);
/// How often the nodes are asked about the archives of tables.
const ARCHIVE_CHECK: Duration = Duration::from_secs(10);

/// What the controller works with.
struct Reconciler {
    context: Shared,
    pools: Store<NodePool>,
    restores: Store<ClusterRestore>,
}

/// Reconciles all tables of a namespace, or of all, until the process stops. Returns the store of these tables, too.
/// The status of each table that is sent to `outdated` is renewed.
pub(crate) fn run<S>(
    context: &Shared,
    namespace: Option<&str>,
    (pools, restores): (Store<NodePool>, Store<ClusterRestore>),
    mut outdated: Receiver<ObjectRef<Table>>,
    stop: S,
) -> (Store<Table>, impl Future<Output = ()> + use<S>)
where
    S: Future<Output = ()> + Send + Sync + 'static,
{
    let client = || context.client.clone();
    let (tables, changed_pools): (Api<Table>, Api<NodePool>) = match namespace {
        Some(name) => (Api::namespaced(client(), name), Api::namespaced(client(), name)),
        None => (Api::all(client()), Api::all(client())),
    };
    let (store, writer) = reflector::store();
    // The operator writes into status itself: only other changes matter.
    let relevant =
        predicates::generation.combine(predicates::annotations).combine(predicates::finalizers);
    let stream = reflector::reflector(writer, watcher(tables, watcher::Config::default()))
        .default_backoff()
        .applied_objects()
        .predicate_filter(relevant, Default::default());
    let reconciler = Arc::new(Reconciler { context: Arc::clone(context), pools, restores });
    // Whether tables serve depends on the pool of their namespace.
    let known = store.clone();
    let tables_of = move |pool: NodePool| {
        let tables = known.state().into_iter();
        let tables = tables.filter(move |table| table.namespace() == pool.namespace());
        tables.map(|table| ObjectRef::from_obj(&*table))
    };
    let running = Controller::for_stream(stream, store.clone())
        .watches(changed_pools, watcher::Config::default(), tables_of)
        .reconcile_on(without_nodes(Arc::clone(&reconciler), store.clone()))
        .reconcile_on(with_archive_news(Arc::clone(context), store.clone()))
        .reconcile_on(stream::poll_fn(move |context| outdated.poll_recv(context)))
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(stop)
        .run(
            reconcile,
            |table, error, reconciler| reconciler.context.retry(&*table, error),
            reconciler,
        );
    (store, running.for_each(async |_| {}))
}

/// Tables that nodes have accepted, in namespaces where no node answers any more. If their pool is gone, no event reports that.
fn without_nodes(
    reconciler: Arc<Reconciler>,
    tables: Store<Table>,
) -> impl Stream<Item = ObjectRef<Table>> {
    let mut schedule = interval(SILENCE_CHECK);
    schedule.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let look =
        async |(mut schedule, reconciler, tables): (Interval, Arc<Reconciler>, Store<Table>)| {
            schedule.tick().await;
            let is_silent = |namespace: &str| {
                let clusters = &reconciler.context.clusters;
                !reconciler.has_pool(namespace)
                    || (clusters.is_known(namespace) && clusters.get(namespace).is_none())
            };
            let found = tables.state().into_iter().filter(|table| {
                status::is_accepted(table) && is_silent(&table.namespace().unwrap_or_default())
            });
            let found: Vec<_> = found.map(|table| ObjectRef::from_obj(&*table)).collect();
            Some((stream::iter(found), (schedule, reconciler, tables)))
        };
    stream::unfold((schedule, reconciler, tables), look).flatten()
}

/// Tables whose nodes report something new about their archive. No object of Kubernetes shows that.
fn with_archive_news(
    context: Shared,
    tables: Store<Table>,
) -> impl Stream<Item = ObjectRef<Table>> {
    let mut schedule = interval(ARCHIVE_CHECK);
    schedule.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let look = async |(mut schedule, context, tables): (Interval, Shared, Store<Table>)| {
        schedule.tick().await;
        let mut by_namespace: BTreeMap<String, Vec<Arc<Table>>> = BTreeMap::new();
        for table in tables.state() {
            if table.spec.table.has_recovery() && status::is_accepted(&table) {
                by_namespace.entry(table.namespace().unwrap_or_default()).or_default().push(table);
            }
        }
        let mut found = Vec::new();
        for (namespace, objects) in by_namespace.into_iter().filter(|_| context.has_backup_kinds())
        {
            let Some(cluster) = context.clusters.get(&namespace) else { continue };
            let Ok(there) = cluster.tables().await else { continue };
            let is_outdated = |object: &&Arc<Table>| {
                let name = object.spec.table.table_name.as_ref().or(object.metadata.name.as_ref());
                let there = there.iter().find(|it| Some(&it.name) == name);
                let both = object.status.as_ref().zip(there);
                both.is_some_and(|(status, there)| {
                    recovery::is_outdated(status, there, Timestamp::now())
                        || policy_warnings::is_outdated(&status.conditions, &there.policy_warnings)
                })
            };
            found.extend(objects.iter().filter(is_outdated).map(|it| ObjectRef::from_obj(&**it)));
        }
        Some((stream::iter(found), (schedule, context, tables)))
    };
    stream::unfold((schedule, context, tables), look).flatten()
}

async fn reconcile(table: Arc<Table>, reconciler: Arc<Reconciler>) -> Result<Action, Error> {
    // Without the list of pools it could seem that there is none.
    let _ = reconciler.pools.wait_until_ready().await;
    if reconciler.context.has_restore_kind() {
        let _ = reconciler.restores.wait_until_ready().await;
    }
    let namespace = table.namespace().unwrap_or_default();
    let handle = |event| async {
        match event {
            Event::Apply(table) => reconciler.apply(&table, &namespace).await,
            Event::Cleanup(table) => reconciler.release(&table, &namespace).await,
        }
    };
    reconciler.context.finalized(table, FINALIZER, handle).await
}

impl Reconciler {
    /// Has the table be as the object says.
    async fn apply(&self, table: &Table, namespace: &str) -> Result<Action, Error> {
        let mut status = status::last_known(table);
        if is_paused(table) {
            self.report(table, &Verdict::paused(), status).await?;
            return Ok(Action::await_change());
        }
        // An operator that has just started knows no cluster yet. The nodes may well answer: the status stays until that is known.
        let is_early = !self.context.clusters.is_known(namespace) && self.has_pool(namespace);
        if is_early && status::is_accepted(table) {
            return Ok(requeue(Phase::Reconciling));
        }
        match self.declare(table, namespace, &mut status).await {
            Ok(verdict) => {
                self.report(table, &verdict, status).await?;
                Ok(requeue_for(&verdict))
            }
            Err(error) => {
                self.report(table, &error.verdict(), status).await?;
                Err(error)
            }
        }
    }

    /// Declares the table to the nodes, unless they have accepted the object already. Returns how the table is.
    async fn declare(
        &self,
        table: &Table,
        namespace: &str,
        status: &mut TableObjectStatus,
    ) -> Result<Verdict, Error> {
        let name = match table.spec.table.validate(&table.name_any()) {
            Ok(definition) => definition.name,
            Err(violations) => {
                let texts: Vec<String> = violations.iter().map(ToString::to_string).collect();
                return Ok(Verdict::stalled(Reason::InvalidSpec, texts.join("; ")));
            }
        };
        // The nodes of a pool that was deleted may answer a little longer.
        let cluster = self.context.clusters.get(namespace).filter(|_| self.has_pool(namespace));
        let Some(cluster) = cluster else {
            return self.without_cluster(table, namespace).await;
        };
        let there = match cluster.table(&name).await {
            Ok(there) => there,
            Err(error) => return failed(error),
        };
        let decision = match handover(&self.restores.state(), table, &name, there.as_ref()) {
            Some(Handover::Wait(verdict)) => Decision::Report(verdict),
            Some(Handover::Adopt) => decide::declare(table, true),
            None => match self.not_restored(table, there.as_ref()).await? {
                Some(verdict) => Decision::Report(verdict),
                None => decide(table, &name, there.as_ref()),
            },
        };
        match decision {
            Decision::Report(verdict) => Ok(verdict),
            Decision::Describe(there) => {
                self.describe(table, there, status);
                Ok(decide::progress(table, there))
            }
            Decision::Declare(mut declaration) => {
                if there.is_none() && !declaration.spec.has_recovery() {
                    declaration.backup_stores = self.backup_stores(table, &cluster).await?;
                }
                if let Some(refusal) = self.send(table, (&name, *declaration), &cluster).await? {
                    return Ok(refusal);
                }
                self.context.clusters.note_declared(namespace, &name).await;
                status.accepted_generation = table.metadata.generation;
                // It was of a table that is gone.
                status.restore_summary.take_if(|_| there.is_none());
                let text = "the table is being made or changed";
                Ok(Verdict::reconciling(Reason::TableChanging, text))
            }
        }
    }

    /// Takes over what the nodes say of the table, as far as the API server knows the fields.
    fn describe(&self, table: &Table, there: &api::Table, status: &mut TableObjectStatus) {
        status::describe(there, table, status);
        policy_warnings::set(
            &mut status.conditions,
            &there.policy_warnings,
            table.metadata.generation,
        );
        let pool = pool_of(&self.pools, &table.namespace().unwrap_or_default());
        status.endpoint =
            pool.and_then(|pool| pool.status.as_ref()?.endpoint.clone()).or(status.endpoint.take());
        if self.context.has_backup_kinds() {
            recovery::describe(there, status, table.metadata.generation, Timestamp::now());
            status.restore_summary = restore::summary(there, status.restore_summary.take());
        }
        if let Some(summary) = &mut status.restore_summary
            && !self.context.has_restore_kind()
        {
            (summary.source_backup_id, summary.restored_item_count) = (None, None);
        }
    }

    /// Sends a declaration with the source of its object. Returns why the nodes have not accepted it, if they have not.
    async fn send(
        &self,
        table: &Table,
        (name, mut declaration): (&str, DeclareTable),
        cluster: &Cluster,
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
            match self.source(from, &table.namespace().unwrap_or_default()).await? {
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

    /// Writes the status of a table if it has changed.
    async fn report(
        &self,
        table: &Table,
        verdict: &Verdict,
        mut status: TableObjectStatus,
    ) -> Result<(), Error> {
        let before = table.status.clone().map(TableObjectStatus::without_scaling);
        let before = before.as_ref();
        let generation = table.metadata.generation;
        status.observed_generation = generation;
        let others = [recovery::healthy(&status), policy_warnings::find(&status.conditions)];
        let others: Vec<_> = others.into_iter().flatten().cloned().collect();
        status.conditions = verdict.conditions(&status.conditions, generation, Timestamp::now());
        status.conditions.extend(others);
        if before != Some(&status) {
            self.context.write_status(table, MANAGER, &status).await?;
            for (reason, note) in recovery::warnings(&before.cloned().unwrap_or_default(), &status)
            {
                self.context.record_event(table, EventType::Warning, reason, &note).await;
            }
            if let Some(note) = restore::completion(before, &status) {
                self.context
                    .record_event(table, EventType::Normal, Reason::Restored.name(), &note)
                    .await;
            }
            let before = before.map(|it| it.conditions.as_slice()).unwrap_or_default();
            self.context.announce(table, verdict, before).await;
            policy_warnings::announce(&self.context, table, before, &status.conditions).await;
            if table.is_scaled() {
                self.context.scalers.wake(&table.namespace().unwrap_or_default());
            }
        }
        Ok(())
    }

    fn has_pool(&self, namespace: &str) -> bool {
        has_pool(&self.pools, namespace)
    }
}

/// The pool whose nodes serve a namespace.
pub(crate) fn pool_of(pools: &Store<NodePool>, namespace: &str) -> Option<Arc<NodePool>> {
    let serves =
        |pool: &NodePool| pool.status.as_ref().is_some_and(|status| status.endpoint.is_some());
    pools.find(|pool| pool.namespace().as_deref() == Some(namespace) && serves(pool))
}

/// Whether a namespace has a pool that is not being deleted.
pub(crate) fn has_pool(pools: &Store<NodePool>, namespace: &str) -> bool {
    pools.state().iter().any(|pool| {
        pool.namespace().as_deref() == Some(namespace) && pool.metadata.deletion_timestamp.is_none()
    })
}

/// What a cluster calls an object that owns a table.
pub(crate) fn owner(object: &Table) -> String {
    format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any())
}
