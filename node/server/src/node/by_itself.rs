//! What a node does without being asked, wherever it leads.

mod rests;

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{io, thread};

use stator_coordinator::transactions::{self, Transactions};
use stator_coordinator::{
    Environment as _, archive, expiry, indexes, regions, sidecars, splits, transfer, upkeep,
};
use stator_model::{PartitionId, TableId, pause};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use self::rests::Rests;
use super::busy::Busy;
use super::{Node, OwnStore};
use crate::clock;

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
            let (finishing, node) =
                (self.shared().state::<Transactions>().next().await, Arc::clone(&self));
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
        let upkeep = spawn("upkeep", &node.busy, async move {
            tokio::join!(upkeep::run(&*kept), transactions::upkeep::run(&*kept));
        })?;
        let archive = spawn("archive", &node.busy, Arc::clone(node).archive())?;
        let transfer = spawn("transfer", &node.busy, Arc::clone(node).transfer())?;
        Ok(Self(vec![upkeep, archive, transfer]))
    }

    /// Ends them, and waits for that.
    pub(super) fn stop(self) {
        let (stops, threads): (Vec<_>, Vec<_>) = self.0.into_iter().unzip();
        drop(stops);
        // One that panicked has ended the process already.
        threads.into_iter().for_each(|thread| drop(thread.join()));
    }
}

/// Runs work on a thread of its own, until what is returned first is dropped. It takes [`Rests`] while the node is busy.
fn spawn(
    name: &str,
    busy: &Arc<Busy>,
    work: impl Future<Output = ()> + Send + 'static,
) -> io::Result<(oneshot::Sender<()>, thread::JoinHandle<()>)> {
    let rests = Arc::new(Mutex::new(Rests::default()));
    let note = |what: fn(&mut Rests, Duration)| {
        let rests = Arc::clone(&rests);
        move || what(&mut rests.lock().unwrap_or_else(PoisonError::into_inner), clock::running())
    };
    let mut builder = Builder::new_current_thread();
    builder.on_thread_park(note(Rests::idles)).on_thread_unpark(note(Rests::wakes));
    let runtime = builder.enable_all().thread_name(name).build()?;
    let busy = Arc::clone(busy);
    let rest = move || {
        let mut rests = rests.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(rest) = rests.due(clock::running(), || busy.is_busy()) {
            thread::park_timeout(rest);
        }
    };
    let (stop, stopped) = oneshot::channel();
    let run = move || {
        let until_stopped = async {
            tokio::select! {
                () = work => {}
                _ = stopped => {}
            }
        };
        pause::allow(Rc::new(rest), || runtime.block_on(until_stopped));
        // A folder or a name server that hangs does not keep the node from ending.
        runtime.shutdown_background();
    };
    Ok((stop, thread::Builder::new().name(name.to_owned()).spawn(run)?))
}
