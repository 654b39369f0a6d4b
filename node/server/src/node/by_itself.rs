//! What a node does without being asked, wherever it leads.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use stator_coordinator::{Environment as _, expiry, indexes, splits, upkeep};
use stator_model::{PartitionId, TableId};
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::Node;

/// How often to look for missing tasks if nothing has changed.
const LOOK_EVERY: Duration = Duration::from_secs(1);

impl Node {
    /// Begins all of it, for ever.
    pub(crate) fn work_by_itself(self: &Arc<Self>) {
        let node = Arc::clone(self);
        tokio::spawn(async move { expiry::run(&*node).await });
        let node = Arc::clone(self);
        tokio::spawn(async move { splits::watch(&*node).await });
        tokio::spawn(Arc::clone(self).follow_picture());
    }

    /// Sees to it that each index is fed and each split is carried out.
    async fn follow_picture(self: Arc<Self>) {
        let mut feeds: HashMap<(PartitionId, TableId), JoinHandle<()>> = HashMap::new();
        let mut splits: HashMap<PartitionId, JoinHandle<()>> = HashMap::new();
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
            self.changed(LOOK_EVERY).await;
        }
    }
}

/// The thread that keeps the records of partitions in order. It has one of its own because it reads much: no request waits for it.
pub(super) struct Upkeep {
    /// It ends once this is dropped.
    stop: oneshot::Sender<()>,
    thread: thread::JoinHandle<()>,
}

impl Upkeep {
    /// Begins.
    ///
    /// # Errors
    /// If the system has no thread to give.
    pub(super) fn start(node: Arc<Node>) -> io::Result<Self> {
        let timers = Builder::new_current_thread().enable_time().build()?;
        let (stop, stopped) = oneshot::channel();
        let work = move || {
            timers.block_on(async {
                tokio::select! {
                    () = upkeep::run(&*node) => {}
                    _ = stopped => {}
                }
            });
        };
        let thread = thread::Builder::new().name("upkeep".to_owned()).spawn(work)?;
        Ok(Self { stop, thread })
    }

    /// Ends it, and waits for that.
    pub(super) fn stop(self) {
        drop(self.stop);
        // One that panicked has ended the process already.
        let _ = self.thread.join();
    }
}
