//! Auto-scaling: the units of tables, the number of nodes and the size of disks follow the load, and partitions are split ahead of it.
//!
//! ```text
//! nodes, Prometheus ──source──► history ──units, nodes, disks, splits──► commands to the nodes
//!                                                   (pure)               fields of `status`, Events
//! ```
//!
//! Each pool has a task of its own. Only its history is in memory: the next operator finds the units in the catalog and the desired nodes and
//! disks in the status of the pool, and holds them until it has a history of its own.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kube::ResourceExt;
use kube::runtime::reflector::{ObjectRef, Store};
use tokio::sync::Notify;
use tokio::sync::broadcast::Sender;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use self::history::History;
use self::source::{Hold, Reading, Source};
use crate::annotations::is_paused;
use crate::cli::Scaling;
use crate::context::Shared;
use crate::driver::Scope;
use crate::error::Chain;
use crate::kinds::{NodePool, Table};

mod damage;
mod disks;
mod history;
mod nodes;
mod pool;
mod prometheus;
mod sample;
mod scrape;
mod source;
mod splits;
mod status;
mod tables;
mod units;
#[cfg(test)]
mod weeks;

/// How often to look for new pools. No request is sent for it.
const POOL_CHECK: Duration = Duration::from_secs(1);

/// The namespaces that have a task, and how each is woken.
#[derive(Default)]
pub(crate) struct Scalers(Mutex<HashMap<String, Arc<Notify>>>);

impl Scalers {
    /// Has the task of a namespace look at its objects now, because one has changed.
    pub(crate) fn wake(&self, namespace: &str) {
        if let Some(waker) = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(namespace) {
            waker.notify_one();
        }
    }

    /// `None` if the namespace has a task already.
    fn add(&self, namespace: String) -> Option<Arc<Notify>> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        (!all.contains_key(&namespace)).then(|| Arc::clone(all.entry(namespace).or_default()))
    }

    fn remove(&self, namespace: &str) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(namespace);
    }
}

/// Keeps a task for the pool of each cluster. Never ends.
pub(crate) async fn keep(scope: &Scope, settings: &Scaling) {
    scope.until_listed().await;
    let (context, pools) = (&scope.context, scope.store::<NodePool>());
    let (mut schedule, mut tasks) = (interval(POOL_CHECK), JoinSet::new());
    schedule.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        schedule.tick().await;
        while tasks.try_join_next().is_some() {}
        for pool in pools.state() {
            let namespace = pool.namespace().unwrap_or_default();
            // A second pool in a namespace never gets a cluster.
            let has_cluster = pool.status.as_ref().is_some_and(|it| it.cluster.is_some());
            if has_cluster
                && context.clusters.is_known(&namespace)
                && let Some(waker) = context.scalers.add(namespace.clone())
            {
                let scaler = Scaler {
                    context: Arc::clone(context),
                    settings: settings.clone(),
                    objects: scope.store(),
                    renew: scope.outdated_tables.clone(),
                    namespace,
                    source: Source::default(),
                    history: History::default(),
                    hold: Some(Hold::Collecting),
                };
                tasks.spawn(scaler.run(ObjectRef::from_obj(&*pool), pools.clone(), waker));
            }
        }
    }
}

/// The task of one pool and its tables.
struct Scaler {
    context: Shared,
    settings: Scaling,
    objects: Store<Table>,
    /// Has the controller of tables renew a status.
    renew: Sender<ObjectRef<Table>>,
    namespace: String,
    source: Source,
    history: History,
    /// Why the last sample is partial or missing, if it is.
    hold: Option<Hold>,
}

impl Scaler {
    /// Works until the pool is gone.
    async fn run(mut self, pool: ObjectRef<NodePool>, pools: Store<NodePool>, waker: Arc<Notify>) {
        let mut schedule = interval(self.settings.interval);
        schedule.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let is_due = tokio::select! {
                biased;
                _ = schedule.tick() => true,
                () = waker.notified() => false,
            };
            if let Some(pool) = pools.get(&pool).filter(|_| is_due) {
                self.observe(&pool).await;
            }
            // It may have changed meanwhile.
            let Some(pool) = pools.get(&pool) else { break };
            if !is_paused(&*pool) && pool.metadata.deletion_timestamp.is_none() {
                self.decide(&pool, is_due).await;
            }
        }
        self.context.scalers.remove(&self.namespace);
    }

    /// Adds a sample to the history. Without one the history is dropped, so that no window has a gap.
    async fn observe(&mut self, pool: &NodePool) {
        let cluster = self.context.clusters.get(&self.namespace);
        let reading = self.source.read(cluster.as_deref(), &self.namespace, &self.settings).await;
        for report in std::mem::take(&mut self.source.damage) {
            self.context.record_event(pool, report.type_, report.reason, &report.note).await;
        }
        let cpu_limit = nodes::cpu_limit(&pool.spec);
        self.hold = match reading {
            Reading::Complete(sample) => {
                self.history.push(sample.with_totals(cpu_limit), &self.settings);
                None
            }
            Reading::Partial(sample, hold) => {
                self.history.push_partial(sample.with_totals(cpu_limit), &self.settings);
                Some(hold)
            }
            Reading::Nothing(hold) => {
                self.history = History::default();
                Some(hold)
            }
        };
    }

    /// Carries out what follows from the history. Disks and partitions need a sample that nothing was decided from yet.
    async fn decide(&mut self, pool: &NodePool, is_new: bool) {
        let tables = self.scale_tables(pool).await;
        let nodes = self.scale_pool(pool, is_new).await;
        let splits = if is_new { self.split_ahead(pool).await } else { Ok(()) };
        for error in [tables, nodes, splits].into_iter().filter_map(Result::err) {
            tracing::warn!(namespace = self.namespace, error = %Chain(&error), "auto-scaling will try again");
        }
    }
}
