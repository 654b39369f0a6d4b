//! Runs the [background tasks](stator_coordinator::tasks) of a node, each on its thread.

mod rests;

use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{io, thread};

use stator_coordinator::transactions::Transactions;
use stator_coordinator::{Environment as _, Thread, tasks};
use stator_model::pause;
use tokio::runtime::Builder;
use tokio::sync::oneshot;

use self::rests::Rests;
use super::busy::Busy;
use super::{Node, OwnStore, steady_time};
use crate::clock;

/// How often to look for missing tasks if nothing has changed.
const LOOK_EVERY: Duration = Duration::from_secs(1);

impl Node {
    /// Begins all of it, for ever.
    pub(crate) fn start_tasks(self: &Arc<Self>, store: OwnStore) {
        // It is called once.
        let _ = self.own_store.set(store);
        self.executor.spawn_for_ever(Arc::clone(self).run_tasks(Thread::Requests));
        self.executor.spawn_for_ever(Arc::clone(self).finish_transactions());
    }

    /// Finishes the items of each transaction that was answered here.
    async fn finish_transactions(self: Arc<Self>) {
        loop {
            let (finishing, node) =
                (self.shared().state::<Transactions>().next().await, Arc::clone(&self));
            self.executor.spawn(async move { finishing.run(&*node).await }).detach();
        }
    }

    /// Starts the tasks of a thread that are wanted and do not run, for ever.
    async fn run_tasks(self: Arc<Self>, thread: Thread) {
        loop {
            // Until the node knows its own object store, tasks would fail for it.
            if self.own_store.get().is_some() || thread == Thread::Upkeep {
                let wanted = self.view(|view| tasks::wanted(view, thread));
                for work in wanted.into_iter().filter_map(|task| tasks::start(&self, task)) {
                    if thread == Thread::Requests {
                        self.executor.spawn_for_ever(work);
                    } else {
                        tokio::spawn(work);
                    }
                }
            }
            self.changed(LOOK_EVERY).await;
        }
    }
}

/// The threads of work that reads much, so that no request waits for it: one keeps the records of partitions in order, one is the
/// archive's, one does exports and imports, one delivers for triggers, and one notes the time.
pub(super) struct Background(Vec<(oneshot::Sender<()>, thread::JoinHandle<()>)>);

impl Background {
    /// Begins. The steady time is noted in `directory`.
    ///
    /// # Errors
    /// If the system has no thread to give.
    pub(super) fn start(node: &Arc<Node>, directory: Option<PathBuf>) -> io::Result<Self> {
        let threads = [
            ("upkeep", Thread::Upkeep),
            ("archive", Thread::Archive),
            ("transfer", Thread::Transfer),
            ("triggers", Thread::Triggers),
        ];
        let start = |(name, thread)| spawn(name, &node.busy, Arc::clone(node).run_tasks(thread));
        let clock = spawn("clock", &node.busy, steady_time::keep(Arc::clone(node), directory));
        threads.into_iter().map(start).chain([clock]).collect::<io::Result<_>>().map(Self)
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
