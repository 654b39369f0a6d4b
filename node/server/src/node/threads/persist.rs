//! The thread that makes the store durable.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use stator_replica::{AppliedIndexes, Event};
use stator_store::{Engine, Error, FjallEngine, KeyspaceUsage, Persister};

use super::{Picture, describe, fail_stop};
use crate::clock;
use crate::metrics::StoreMetrics;
use crate::node::mailbox::Sender;
use crate::slow::Steps;

/// How often the store's dirty pages are written out while it is written to.
const WRITE_OUT_EVERY: Duration = Duration::from_millis(50);
/// How often it is synced then, and measured in any case.
const PERSIST_EVERY: Duration = Duration::from_secs(1);

/// Writes the store's dirty pages out often and syncs it once a second, while it is written to, so
/// that the log may let segments go and a restart has little to replay. Syncs it at once when the log
/// is replayed after a start, and when a segment of the log is full.
pub(super) struct PersistLoop {
    pub(super) durability: Durability,
    pub(super) picture: Arc<Picture>,
    /// Says that the store should be synced now. Ends with the threads that could say so.
    pub(super) due: Receiver<()>,
    pub(super) core: Sender<Event>,
    pub(super) metrics: StoreMetrics,
    pub(super) steps: Steps,
}

/// What makes a store durable.
pub(in crate::node) enum Durability {
    /// fjall's own, which spares commits most of a sync.
    Disk {
        /// Does it.
        persister: Persister,
        /// Says what it takes up.
        engine: Arc<FjallEngine>,
    },
    /// The store in memory has nothing to lose.
    Memory(Arc<dyn Engine>),
}

/// What the thread knows from one round to the next.
#[derive(Default)]
struct Progress {
    written_out: AppliedIndexes,
    durable: AppliedIndexes,
    persisted_at: Duration,
    measured_at: Duration,
}

impl PersistLoop {
    pub(super) fn run(mut self) {
        let mut progress = Progress::default();
        loop {
            let received = self.due.recv_timeout(WRITE_OUT_EVERY);
            if let Err(error) = self.round(received, &mut progress) {
                fail_stop("the store could not be synced", &error);
            }
            if received == Err(RecvTimeoutError::Disconnected) {
                return;
            }
        }
    }

    fn round(
        &mut self,
        received: Result<(), RecvTimeoutError>,
        progress: &mut Progress,
    ) -> Result<(), Error> {
        let now = clock::running();
        let is_due = |at: Duration| now >= at + PERSIST_EVERY;
        let due = received != Err(RecvTimeoutError::Timeout) || is_due(progress.persisted_at);
        // Taken before the sync: it covers what was applied then, perhaps more.
        let applied = self.picture.load().applied();
        let syncs = due && applied != progress.durable;
        if syncs {
            self.persist()?;
            progress.persisted_at = now;
            progress.durable.clone_from(&applied);
        }
        // Also if nothing is new: the last sync may have had a split before the core knew of that.
        if syncs || received.is_ok() {
            let _ = self.core.send(Event::Durable(applied));
        } else if applied != progress.written_out {
            self.write_out()?;
            progress.written_out = applied;
        }
        if is_due(progress.measured_at) {
            self.measure();
            progress.measured_at = now;
        }
        Ok(())
    }

    fn persist(&mut self) -> Result<(), Error> {
        let began = clock::running();
        match &mut self.durability {
            Durability::Disk { persister, .. } => persister.persist_step(),
            Durability::Memory(engine) => engine.persist(),
        }?;
        self.steps.ended("sync", began);
        self.metrics.persisted(clock::running().saturating_sub(began));
        Ok(())
    }

    fn write_out(&mut self) -> Result<(), Error> {
        match &mut self.durability {
            Durability::Disk { persister, .. } => self.steps.take("sync", || persister.write_out()),
            Durability::Memory(_) => Ok(()),
        }
    }

    fn measure(&self) {
        let Durability::Disk { engine, .. } = &self.durability else { return };
        match engine.usage() {
            Ok(usage) => {
                let files = engine.keyspace_usage().iter().map(KeyspaceUsage::bytes).sum();
                self.metrics.uses(usage, files);
            }
            Err(error) => tracing::warn!(error = %describe(&error), "the store cannot be measured"),
        }
    }
}

#[cfg(test)]
mod tests {
    use stator_store::MemoryEngine;

    use super::*;
    use crate::metrics::Metrics;
    use crate::node::mailbox::mailbox;

    #[test]
    fn a_sync_that_is_asked_for_is_reported_even_if_nothing_is_new() {
        let metrics = Metrics::new().and_then(|it| it.of_node()).expect("names differ");
        let (core, mut events) = mailbox(metrics.slow.steps("core"));
        let mut thread = PersistLoop {
            durability: Durability::Memory(Arc::new(MemoryEngine::default())),
            picture: Arc::new(Picture::new(false)),
            due: std::sync::mpsc::channel().1,
            core,
            metrics: metrics.store,
            steps: metrics.slow.steps("persist"),
        };
        let mut progress = Progress::default();
        thread.round(Err(RecvTimeoutError::Timeout), &mut progress).expect("in memory");
        assert!(events.next_waiting().is_none());
        thread.round(Ok(()), &mut progress).expect("in memory");
        assert!(matches!(events.next_waiting(), Some(Event::Durable(_))));
    }
}
