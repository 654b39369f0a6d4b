//! The task that carries committed entries into the store.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use stator_replica::{Applied, Applier, ApplyTask, Event, Gathered, Pace};

use super::fail_stop;
use crate::metrics::{ReplicaMetrics, StoreMetrics};
use crate::node::mailbox::{Receiver, Sender};
use crate::slow::Steps;
use crate::turns::LARGE;
use crate::workload::Workload;
use crate::{clock, executor};

/// How often a keyspace that was skipped is looked at again: the store has nothing to wait on.
const LOOK_AGAIN: Duration = Duration::from_millis(5);
/// Entries of followers are applied at most this often, unless they have more than so many bytes.
const GATHER_TIME: Duration = Duration::from_millis(20);
const GATHERED_BYTES: u64 = 64 << 10;
/// How long to wait when nothing is left to do: until there is.
const FOR_EVER: Duration = Duration::MAX;

/// The task that applies. Ends once the core has ended and all that it handed out is applied.
pub(super) struct ApplyLoop {
    pub(super) applier: Applier,
    pub(super) inbox: Receiver<Vec<ApplyTask>>,
    pub(super) core: Sender<Event>,
    /// Dropped when the last entry is applied: the store may be synced for the last time.
    pub(super) persist: mpsc::Sender<()>,
    pub(super) store: StoreMetrics,
    pub(super) replica: ReplicaMetrics,
    pub(super) steps: Steps,
    pub(super) workload: Arc<Workload>,
}

impl ApplyLoop {
    pub(super) async fn run(mut self) {
        let (mut wait, mut gathered, mut gathers_until) =
            (FOR_EVER, Gathered::default(), Duration::ZERO);
        while let Some(tasks) = self.receive(wait).await {
            let now = clock::running();
            self.applier.push(gathered.sift(tasks), now);
            if !gathered.is_empty() && (now >= gathers_until || gathered.bytes() > GATHERED_BYTES) {
                self.applier.push(gathered.take(), now);
                gathers_until = now + GATHER_TIME;
            }
            let committed = !self.applier.is_idle() && self.round(Pace::Considerate);
            wait = match (self.applier.is_idle(), committed) {
                (true, _) if gathered.is_empty() => FOR_EVER,
                // Longer than is left: as a rule the next entry ends it, and no thread is woken for a timer.
                (true, _) => GATHER_TIME,
                (false, true) => Duration::ZERO,
                (false, false) => LOOK_AGAIN,
            };
        }
        self.applier.push(gathered.take(), clock::running());
        // Nothing waits for a commit to another keyspace any more.
        while !self.applier.is_idle() {
            self.round(Pace::Regardless);
        }
        drop(self.persist);
    }

    /// The tasks that there are, or that come within this time; `None` once the core has ended.
    async fn receive(&mut self, wait: Duration) -> Option<Vec<ApplyTask>> {
        let began = clock::running();
        let mut tasks = match self.inbox.recv(wait).await {
            Ok(tasks) => tasks,
            Err(RecvTimeoutError::Timeout) => Vec::new(),
            Err(RecvTimeoutError::Disconnected) => return None,
        };
        if wait == LOOK_AGAIN {
            self.steps.ended("backlog", began);
        }
        tasks.extend(std::iter::from_fn(|| self.inbox.next_waiting()).flatten());
        Some(tasks)
    }

    /// Returns whether anything was committed.
    fn round(&mut self, pace: Pace) -> bool {
        if self.applier.waiting_bytes() > LARGE as u64 {
            executor::relieve();
        }
        let began = clock::running();
        match self.workload.apply.at_disk(began, || self.applier.apply(began, pace)) {
            Ok(round) => {
                let took = self.steps.ended("write", began);
                self.workload.apply.add_work(took);
                self.store.applied(round.committed.then_some(took), round.skipped);
                self.replica.waits(self.applier.waiting_bytes());
                for applied in round.applied {
                    self.replica.throttled(match &applied {
                        Applied::Behind { .. } => 1,
                        Applied::CaughtUp { .. } => -1,
                        Applied::UpTo { .. } | Applied::Closed { .. } | Applied::Split { .. } => 0,
                    });
                    let is_split = matches!(applied, Applied::Split { .. });
                    let _ = self.core.send(Event::Applied(applied));
                    if is_split {
                        // Writes wait for that. IMPORTANT: the core must know of the split when it learns of the sync.
                        let _ = self.persist.send(());
                    }
                }
                round.committed
            }
            Err(error) => fail_stop("committed entries could not be applied", &error),
        }
    }
}
