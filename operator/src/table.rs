//! The controller of `Table` objects: declares each table to the cluster of its namespace, and reports how it is.
//!
//! [`decide`] decides from the object and the table that the nodes have. This module does the rest.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt, stream};
use k8s_openapi::jiff::Timestamp;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::{self, Event, finalizer};
use kube::runtime::reflector::{self, ObjectRef, Store};
use kube::runtime::{Controller, Predicate, WatchStreamExt, predicates, watcher};
use kube::{Api, ResourceExt};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Interval, MissedTickBehavior, interval};

use self::decide::{Decision, decide};
use crate::context::{MANAGER, Shared, is_paused, requeue};
use crate::error::Error;
use crate::kinds::{NodePool, Phase, Reason, Table, TableObjectStatus, Verdict};

mod decide;
mod default_pool;
mod deletion;
mod status;
#[cfg(test)]
mod tests;

/// Tables that are reconciled at the same time.
const AT_ONCE: u16 = 32;
/// The object waits until the nodes have released its table.
const FINALIZER: &str = "stator.dev/table";
/// An object with this annotation, if it is "true", takes over a table that clients made.
pub(crate) const ADOPT: &str = "stator.dev/adopt";
/// An object with this annotation is deleted at once, whether or not its table is released.
pub(crate) const ABANDON: &str = "stator.dev/abandon";
/// How often to look for tables whose nodes no longer answer. No request is sent for it.
const SILENCE_CHECK: Duration = Duration::from_secs(3);

/// What the controller works with.
struct Reconciler {
    context: Shared,
    pools: Store<NodePool>,
}

/// Reconciles all tables of a namespace, or of all, until the process stops. Returns the store of these tables, too.
/// The status of each table that is sent to `outdated` is renewed.
pub(crate) fn run<S>(
    context: &Shared,
    namespace: Option<&str>,
    pools: Store<NodePool>,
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
    let reconciler = Arc::new(Reconciler { context: Arc::clone(context), pools });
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

async fn reconcile(table: Arc<Table>, reconciler: Arc<Reconciler>) -> Result<Action, Error> {
    let reconciled = async {
        // Without the list of pools it could seem that there is none.
        let _ = reconciler.pools.wait_until_ready().await;
        let namespace = table.namespace().unwrap_or_default();
        let api: Api<Table> = Api::namespaced(reconciler.context.client.clone(), &namespace);
        let done = finalizer(&api, FINALIZER, Arc::clone(&table), |event| async {
            match event {
                Event::Apply(table) => reconciler.apply(&table, &namespace).await,
                Event::Cleanup(table) => reconciler.release(&table, &namespace).await,
            }
        });
        done.await.map_err(|error| match error {
            finalizer::Error::ApplyFailed(error) | finalizer::Error::CleanupFailed(error) => error,
            finalizer::Error::AddFinalizer(error) | finalizer::Error::RemoveFinalizer(error) => {
                error.into()
            }
            finalizer::Error::UnnamedObject | finalizer::Error::InvalidFinalizer => {
                Error::Unreadable { what: format!("Table {}", table.name_any()) }
            }
        })
    };
    reconciler.context.measure(&*table, reconciled).await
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
                Ok(requeue(verdict.phase))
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
            return self.without_cluster(namespace).await;
        };
        let there = match cluster.table(&name).await {
            Ok(there) => there,
            Err(error) => return decide::failed(error),
        };
        match decide(table, &name, there.as_ref()) {
            Decision::Report(verdict) => Ok(verdict),
            Decision::Describe(there) => {
                status::describe(there, table, status);
                Ok(decide::progress(table, there))
            }
            Decision::Declare(declaration) => {
                if let Err(error) = cluster.client.declare_table(&name, &declaration).await {
                    return decide::failed(error);
                }
                status.accepted_generation = table.metadata.generation;
                let text = "the table is being made or changed";
                Ok(Verdict::reconciling(Reason::TableChanging, text))
            }
        }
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
        status.conditions = verdict.conditions(&status.conditions, generation, Timestamp::now());
        if before != Some(&status) {
            self.context.write_status(table, MANAGER, &status).await?;
            let before = before.map(|it| it.conditions.as_slice()).unwrap_or_default();
            self.context.announce(table, verdict, before).await;
            if table.is_scaled() {
                self.context.scalers.wake(&table.namespace().unwrap_or_default());
            }
        }
        Ok(())
    }

    fn has_pool(&self, namespace: &str) -> bool {
        self.pools.state().iter().any(|pool| {
            pool.namespace().as_deref() == Some(namespace)
                && pool.metadata.deletion_timestamp.is_none()
        })
    }
}

/// What a cluster calls an object that owns a table.
pub(crate) fn owner(object: &Table) -> String {
    format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any())
}
