//! What a node does without being asked, wherever it leads.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use stator_coordinator::{
    Environment as _, archive, expiry, indexes, regions, sidecars, splits, transactions, transfer,
    upkeep,
};
use stator_model::{PartitionId, TableId};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::{Node, OwnStore};

/// How often to look for missing tasks if nothing has changed.
const LOOK_EVERY: Duration = Duration::from_secs(1);

impl Node {
    /// Begins all of it, for ever.
    pub(crate) fn work_by_itself(self: &Arc<Self>, store: OwnStore) {
        // It is called once.
        let _ = self.own_store.set(store);
        let node = Arc::clone(self);
        tokio::spawn(async move { expiry::run(&*node).await });
        let node = Arc::clone(self);
        tokio::spawn(async move { splits::watch(&*node).await });
        let node = Arc::clone(self);
        tokio::spawn(async move { sidecars::drop_old_watches(&*node).await });
        tokio::spawn(Arc::clone(self).follow_picture());
        tokio::spawn(Arc::clone(self).finish_transactions());
    }

    /// Finishes the items of each transaction that was answered here.
    async fn finish_transactions(self: Arc<Self>) {
        loop {
            let (finishing, node) = (self.shared().transactions.next().await, Arc::clone(&self));
            tokio::spawn(async move { finishing.run(&*node).await });
        }
    }

    /// Sees to it that each index is fed, each split is carried out, and other regions get what they need.
    async fn follow_picture(self: Arc<Self>) {
        let mut feeds: HashMap<(PartitionId, TableId), JoinHandle<()>> = HashMap::new();
        let mut splits: HashMap<PartitionId, JoinHandle<()>> = HashMap::new();
        let mut global: BTreeMap<regions::Work, JoinHandle<()>> = BTreeMap::new();
        loop {
            feeds.retain(|_, task| !task.is_finished());
            for (handle, index) in self.view(indexes::to_feed) {
                feeds.entry((handle.partition(), index)).or_insert_with(|| {
                    let node = Arc::clone(&self);
                    tokio::spawn(async move { indexes::feed(&*node, handle, index).await })
                });
            }
            splits.retain(|_, task| !task.is_finished());
            for handle in self.view(splits::to_split) {
                splits.entry(handle.partition()).or_insert_with(|| {
                    let node = Arc::clone(&self);
                    tokio::spawn(async move { splits::carry_out(&*node, handle).await })
                });
            }
            global.retain(|_, task| !task.is_finished());
            for work in self.view(regions::to_do) {
                global.entry(work).or_insert_with(|| {
                    let node = Arc::clone(&self);
                    tokio::spawn(async move { regions::run(&*node, work).await })
                });
            }
            self.changed(LOOK_EVERY).await;
        }
    }

    /// Does exports and imports, once the node knows its own store: without it they would fail for their bucket.
    async fn transfer(self: Arc<Self>) {
        while self.own_store.get().is_none() {
            self.changed(LOOK_EVERY).await;
        }
        transfer::run(&*self).await;
    }

    /// Sees to it that all is done for the archive.
    async fn archive(self: Arc<Self>) {
        let mut tasks: BTreeMap<archive::Work, JoinHandle<()>> = BTreeMap::new();
        loop {
            tasks.retain(|_, task| !task.is_finished());
            for work in self.own_store.get().map(|_| self.view(archive::to_do)).unwrap_or_default()
            {
                tasks.entry(work).or_insert_with(|| {
                    let node = Arc::clone(&self);
                    tokio::spawn(async move { archive::run(&*node, work).await })
                });
            }
            self.changed(LOOK_EVERY).await;
        }
    }
}

/// The threads of work that reads much, so that no request waits for it: one keeps the records of partitions in order, one is the
/// archive's, and one does exports and imports.
pub(super) struct Background(Vec<(oneshot::Sender<()>, thread::JoinHandle<()>)>);

impl Background {
    /// Begins.
    ///
    /// # Errors
    /// If the system has no thread to give.
    pub(super) fn start(node: &Arc<Node>) -> io::Result<Self> {
        let kept = Arc::clone(node);
        let upkeep = spawn("upkeep", async move {
            tokio::join!(upkeep::run(&*kept), transactions::upkeep::run(&*kept));
        })?;
        let archive = spawn("archive", Arc::clone(node).archive())?;
        Ok(Self(vec![upkeep, archive, spawn("transfer", Arc::clone(node).transfer())?]))
    }

    /// Ends them, and waits for that.
    pub(super) fn stop(self) {
        let (stops, threads): (Vec<_>, Vec<_>) = self.0.into_iter().unzip();
        drop(stops);
        // One that panicked has ended the process already.
        threads.into_iter().for_each(|thread| drop(thread.join()));
    }
}

/// Runs work on a thread of its own, until what is returned first is dropped.
fn spawn(
    name: &str,
    work: impl Future<Output = ()> + Send + 'static,
) -> io::Result<(oneshot::Sender<()>, thread::JoinHandle<()>)> {
    let runtime = Builder::new_current_thread().enable_all().thread_name(name).build()?;
    let (stop, stopped) = oneshot::channel();
    let run = move || {
        runtime.block_on(async {
            tokio::select! {
                () = work => {}
                _ = stopped => {}
            }
        });
        // A folder or a name server that hangs does not keep the node from ending.
        runtime.shutdown_background();
    };
    Ok((stop, thread::Builder::new().name(name.to_owned()).spawn(run)?))
}
