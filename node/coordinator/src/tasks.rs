//! The one list of background tasks, which the server and the simulator both run.
//!
//! What is wanted follows from the catalog and from what this node leads. So a task needs no handover: the next leader starts its own.

pub mod clock;
mod report;
mod unique_ids;

use std::collections::btree_map::Entry;
use std::sync::Arc;

use futures_util::future::join;
use stator_replica::Published;

pub use self::report::{answer, of_cluster, of_node};
use crate::base::status::{Running, Status};
use crate::{
    Environment, Task, Thread, archive, balance, expiry, indexes, regions, repair, scrub, sidecars,
    splits, spread, table_class, transactions, transfer, triggers, upkeep, vectors,
};

/// The tasks that a thread of this node is to run now, in an order that depends on the view alone.
pub fn wanted(view: &Published, thread: Thread) -> Vec<Task> {
    match thread {
        Thread::Requests => {
            let always = vec![Task::WatchSplits, Task::SidecarWatches, Task::Repair, Task::Scrub];
            [
                indexes::tasks(view),
                splits::tasks(view),
                regions::tasks(view),
                always,
                Vec::from_iter(balance::task(view)),
                Vec::from_iter(clock::task(view)),
                Vec::from_iter(unique_ids::task(view)),
                Vec::from_iter(table_class::task(view)),
                Vec::from_iter(vectors::task(view)),
                Vec::from_iter(spread::task(view)),
            ]
            .concat()
        }
        Thread::Upkeep => {
            vec![Task::Expiry, Task::Upkeep, Task::AbandonedTransactions, Task::TransactionRows]
        }
        Thread::Archive => archive::tasks(view),
        Thread::Transfer => transfer::tasks(view),
        Thread::Triggers => triggers::tasks(view),
    }
}

/// Does a task until it is done, or is for another node to do.
async fn run(env: &impl Environment, task: Task) {
    // On the heap, so that each takes only the memory that it needs.
    match task {
        Task::Feed(partition, index) => Box::pin(indexes::feed(env, partition, index)).await,
        Task::Split(partition) => Box::pin(splits::carry_out(env, partition)).await,
        Task::WatchSplits => Box::pin(splits::watch(env)).await,
        Task::Expiry => Box::pin(expiry::run(env)).await,
        Task::Upkeep => Box::pin(upkeep::run(env)).await,
        Task::AbandonedTransactions => Box::pin(transactions::upkeep::watch_intents(env)).await,
        Task::TransactionRows => Box::pin(transactions::upkeep::watch_rows(env)).await,
        Task::SidecarWatches => Box::pin(sidecars::drop_old_watches(env)).await,
        Task::Upload(table) => Box::pin(archive::upload(env, table)).await,
        Task::Restore(partition) => Box::pin(archive::restore::run(env, partition)).await,
        Task::Backup(id) => Box::pin(archive::backups::complete(env, id)).await,
        Task::Housekeeping => Box::pin(archive::housekeeping::run(env)).await,
        Task::Clock => Box::pin(clock::run(env)).await,
        Task::Claims => Box::pin(archive::claims::run(env)).await,
        Task::DataKeys => Box::pin(archive::keep_keys(env)).await,
        Task::Inventory => Box::pin(archive::inventory::run(env)).await,
        Task::MergePacks => Box::pin(archive::sharing::merge(env)).await,
        Task::Job(id) => Box::pin(transfer::run(env, id)).await,
        Task::ExpireJobs => Box::pin(transfer::expire(env)).await,
        Task::Ship(table, partition, peer) => {
            Box::pin(regions::ship::run(env, (table, peer, partition))).await;
        }
        Task::Members(table) => Box::pin(regions::round::run(env, table)).await,
        Task::Trigger(partition, since) => _ = Box::pin(triggers::run(env, partition, since)).await,
        Task::FinishTriggers => Box::pin(triggers::finish::run(env)).await,
        Task::UniqueIds => Box::pin(unique_ids::run(env)).await,
        Task::TableClass => Box::pin(table_class::run(env)).await,
        Task::Vectors => Box::pin(vectors::run(env)).await,
        Task::Spread => Box::pin(spread::run(env)).await,
        Task::Repair => _ = Box::pin(join(repair::run(env), scrub::patches::run(env))).await,
        Task::Scrub => {
            Box::pin(scrub::run(env, |partition| archive::differing_items(env, partition))).await
        }
        Task::Balance => Box::pin(balance::run(env)).await,
        Task::Tombstones => Box::pin(regions::sweep::run(env)).await,
    }
}

/// The work of a task, unless it runs already. It counts as running until the work ends or is dropped.
pub fn start<E: Environment>(
    env: &Arc<E>,
    task: Task,
) -> Option<impl Future<Output = ()> + Send + use<E>> {
    match env.shared().state::<Running>().lock().entry(task) {
        Entry::Occupied(_) => return None,
        Entry::Vacant(place) => place.insert(Status::default()),
    };
    let started = Started { env: Arc::clone(env), task };
    Some(async move {
        let Started { env, task } = &started;
        run(&**env, *task).await;
    })
}

struct Started<E: Environment> {
    env: Arc<E>,
    task: Task,
}

impl<E: Environment> Drop for Started<E> {
    fn drop(&mut self) {
        self.env.shared().state::<Running>().lock().remove(&self.task);
    }
}
