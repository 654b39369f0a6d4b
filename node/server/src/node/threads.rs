//! The threads under the edge, and the queues between them. `core` and `apply` are tasks of the [executor](crate::executor).
//!
//! ```text
//!  edge ──► core ──► log ──► core          one synced batch of every group's records
//!            │                             (two under way at most: the core withholds a third)
//!            └─────► apply ──► core        committed entries into the store, then answers
//!                      persist ──► core    the store synced once a second, for the log's sake
//!                      sweep               tablets dropped that are not needed any more
//! ```
//!
//! Where there are other nodes, core and log hand messages to the transport, which never waits; what comes from
//! there is an event of the core, and so is the passing of time. Snapshots have threads of their own.
//!
//! Each owns its part and says what it did as an event of the core. Queues are unbounded in
//! type and bounded in fact: the edge admits a bounded number of requests, the core a bounded number
//! of bytes a group, and everything else follows from those. Any failure to write or sync ends the
//! process: what the disk holds is known again only after a start.

mod apply;
mod core;
mod history;
mod log;
mod mail;
mod pace;
mod persist;
mod probe;
mod snapshots;
mod sweep;

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::Duration;

use arc_swap::ArcSwap;
use stator_log::Log;
use stator_model::PartitionId;
use stator_replica::{Applier, Core, Event, Published};
use stator_store::Engine;
use tokio::sync::Notify;

use self::apply::ApplyLoop;
use self::core::{CoreLoop, Queues};
use self::history::History;
use self::log::{LogLoop, prepare_segments};
use self::mail::Complaints;
pub(super) use self::mail::{Held, Incoming, Outgoing};
pub(super) use self::pace::Pace;
pub(super) use self::persist::Durability;
use self::persist::PersistLoop;
use self::probe::Probe;
use self::snapshots::Sending;
pub(super) use self::snapshots::{Storing, carry as carry_pieces};
use self::sweep::SweepLoop;
use super::Space;
use super::encryption::LogCipher;
use super::mailbox::{Sender, mailbox};
use crate::executor::Executor;
use crate::metrics::NodeMetrics;

/// The newest picture of catalog and replicas. Whatever waits is notified of each newer one.
pub(super) struct Picture {
    current: ArcSwap<Published>,
    changed: Notify,
    /// The log keeps more segments than it should: see [`log::LONG_LOG`].
    log_is_long: AtomicBool,
}

impl Picture {
    fn new(log_is_long: bool) -> Self {
        let first = Published::default();
        Self {
            current: ArcSwap::from_pointee(first),
            changed: Notify::new(),
            log_is_long: AtomicBool::new(log_is_long),
        }
    }

    /// Whether clients may be let in.
    pub(super) fn is_ready(&self) -> bool {
        self.load().ready && !self.log_is_long.load(Ordering::Relaxed)
    }

    /// Whether clients have to wait until the log has let go of segments.
    pub(super) fn is_log_long(&self) -> bool {
        self.log_is_long.load(Ordering::Relaxed)
    }

    /// The picture as of now.
    pub(super) fn load(&self) -> arc_swap::Guard<Arc<Published>> {
        self.current.load()
    }

    /// Waits for the next picture after this call, or for `limit`.
    pub(super) async fn changed(&self, limit: Duration) {
        let _ = tokio::time::timeout(limit, self.changed.notified()).await;
    }

    fn log_is_released(&self) {
        self.log_is_long.store(false, Ordering::Relaxed);
        self.changed.notify_waiters();
    }

    fn publish(&self, picture: Published) {
        self.current.store(Arc::new(picture));
        self.changed.notify_waiters();
    }
}

/// The running threads. Dropping the core's queue ends them in order.
pub(super) struct Threads {
    handles: Vec<JoinHandle<()>>,
}

/// What the threads run.
pub(super) struct Parts {
    /// The core, not yet flushed.
    pub(super) core: Core,
    /// The log that it was rebuilt from.
    pub(super) log: Log,
    /// What encrypts its records, if anything does.
    pub(super) cipher: Option<LogCipher>,
    /// The store.
    pub(super) engine: Arc<dyn Engine>,
    /// What makes the store durable.
    pub(super) durability: Durability,
    /// Where messages for other nodes go.
    pub(super) peers: Outgoing,
    /// Room of the messages that the core has not taken in.
    pub(super) held: Held,
    /// How fast others are sent replicas.
    pub(super) pace: Pace,
}

/// Says why, and ends the process: see the module.
pub(super) fn fail_stop(what: &'static str, error: &(dyn Error + 'static)) -> ! {
    let causes = describe(error);
    let advice = super::is_damage(error).then_some(super::DAMAGE_ADVICE);
    tracing::error!(causes, advice, "{what}; the process ends, what was acknowledged is safe");
    std::process::exit(if advice.is_some() { stator_admin::EXIT_DAMAGED.into() } else { 1 })
}

/// Logs that a partition could not be read, as `what`. Ends the process where going on would answer from a state that the disk may
/// not have.
pub(super) fn report_unreadable(
    partition: PartitionId,
    what: &'static str,
    error: &stator_store::Error,
) {
    if error.is_fatal() {
        fail_stop(what, error);
    }
    tracing::error!(%partition, error = %describe(error), "{what}");
}

/// An error with its causes, for the log.
pub(super) fn describe(error: &dyn Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| (*cause).source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}

/// Starts the threads; returns the core's queue and the picture that it publishes.
///
/// # Errors
/// If the system has no thread to give.
pub(super) fn start(
    parts: Parts,
    executor: &Executor,
    space: Arc<Space>,
    metrics: &NodeMetrics,
) -> std::io::Result<(Sender<Event>, Arc<Picture>, Threads)> {
    let Parts { core, log, cipher, engine, durability, peers, held, pace } = parts;
    let encryption = cipher.as_ref().map(|cipher| Arc::clone(&cipher.encryption));
    let steps = |thread| metrics.slow.steps(thread);
    let (events, inbox) = mailbox(steps("core"));
    let (log_tasks, log_inbox) = mailbox(steps("log"));
    let (apply_tasks, apply_inbox) = mailbox(steps("apply"));
    let (sweeps, sweep_inbox) = mpsc::channel();
    let picture = Arc::new(Picture::new(log::is_long(&log)));
    // Gets a message when the store should be synced now; ends when no sender is left.
    let (persist, persist_inbox) = mpsc::channel();

    let mut handles = Vec::new();
    let mut spawn = |name: &str, run: Box<dyn FnOnce() + Send>| {
        handles.push(std::thread::Builder::new().name(name.to_owned()).spawn(run)?);
        std::io::Result::Ok(())
    };
    let (prepare, prepare_inbox) = mpsc::sync_channel(1);
    let preparer = log.preparer();
    spawn("log-prepare", Box::new(move || prepare_segments(&preparer, &prepare_inbox)))?;
    let core_events = events.clone();
    let log_loop = LogLoop {
        log,
        cipher,
        inbox: log_inbox,
        core: core_events,
        prepare,
        persist: persist.clone(),
        peers: peers.clone(),
        picture: Arc::clone(&picture),
        metrics: Arc::clone(&metrics.log),
        steps: steps("log"),
        workload: Arc::clone(&metrics.workload),
    };
    spawn("log", Box::new(move || log_loop.run()))?;
    let apply_loop = ApplyLoop {
        applier: Applier::new(Arc::clone(&engine)),
        inbox: apply_inbox,
        core: events.clone(),
        persist: persist.clone(),
        store: metrics.store.clone(),
        replica: metrics.replica.clone(),
        steps: steps("apply"),
        workload: Arc::clone(&metrics.workload),
    };
    executor.spawn_vital(apply_loop.run()).detach();
    let sweep_loop =
        SweepLoop { engine: Arc::clone(&engine), inbox: sweep_inbox, steps: steps("sweep") };
    spawn("sweep", Box::new(move || sweep_loop.run()))?;
    let core_events = events.clone();
    let persist_loop = PersistLoop {
        durability,
        picture: Arc::clone(&picture),
        due: persist_inbox,
        core: core_events,
        metrics: metrics.store.clone(),
        steps: steps("persist"),
    };
    spawn("persist", Box::new(move || persist_loop.run()))?;
    let (snapshots, orders) = mpsc::channel();
    let history =
        || History::new(metrics.replica.clone(), Arc::clone(&picture), executor.poller().clone());
    if let Some(peers) = peers.peers().cloned() {
        let (core, picture, history) = (events.clone(), Arc::clone(&picture), history());
        let sending = Sending { engine, peers, core, pace, picture, history };
        spawn("snapshots-out", Box::new(move || sending.run(&orders)))?;
    }
    let recovered = Some(persist);
    let probe = space.path().filter(|_| peers.peers().is_some()).map(Probe::start).transpose()?;
    let core_loop = CoreLoop {
        core,
        inbox,
        held,
        queues: Queues {
            log: log_tasks,
            apply: apply_tasks,
            sweep: sweeps,
            snapshots,
            peers,
            recovered,
            encryption,
        },
        picture: Arc::clone(&picture),
        space,
        probe,
        complaints: Complaints::default(),
        history: history(),
        metrics: metrics.replica.clone(),
        steps: steps("core"),
        workload: Arc::clone(&metrics.workload),
    };
    executor.spawn_vital(core_loop.run()).detach();
    Ok((events, picture, Threads { handles }))
}

impl Threads {
    /// Waits for all threads; they end after the core and the applier, once the core was sent [`Event::Stop`].
    pub(super) fn join(self) {
        for handle in self.handles {
            // A thread that panicked has ended the process already.
            let _ = handle.join();
        }
    }
}
