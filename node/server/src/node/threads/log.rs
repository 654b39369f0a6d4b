//! The threads of the Raft log: one writes batches and syncs them, one makes segments ready.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError, SyncSender};
use std::time::Duration;

use stator_log::{Log, Record, SegmentPreparer};
use stator_replica::{Event, LogTask};

use super::{Outgoing, Picture, describe, fail_stop};
use crate::clock;
use crate::metrics::LogMetrics;
use crate::node::encryption::LogCipher;
use crate::node::mailbox::{Receiver, Sender};
use crate::priority::give_way;
use crate::slow::Steps;
use crate::workload::Workload;

/// After this long without a batch the log says how far it is synced.
const IDLE_MARK: Duration = Duration::from_millis(100);

/// How often the thread reads its CPU time, which takes a system call.
const MEASURE_EVERY: Duration = Duration::from_millis(10);

/// The first syncs after a start should not wait for those of a spare segment.
const FIRST_SPARE_AFTER: Duration = Duration::from_millis(10);

/// Segments that a log keeps in passing: the current one, one that waits to be released, and what a
/// second of writes may fill. A node whose log is longer at the start takes no requests before the
/// store is synced and segments are released: were it killed again and again right after its start,
/// the log would else grow with every life.
const LONG_LOG: usize = 4;

/// Whether the log keeps more segments than it should at a start.
pub(super) fn is_long(log: &Log) -> bool {
    log.kept_segments() > LONG_LOG
}

/// The thread that owns the Raft log.
pub(super) struct LogLoop {
    pub(super) log: Log,
    pub(super) cipher: Option<LogCipher>,
    pub(super) inbox: Receiver<LogTask>,
    pub(super) core: Sender<Event>,
    pub(super) prepare: SyncSender<()>,
    /// Gets a message when a full segment waits for the store to be synced.
    pub(super) persist: mpsc::Sender<()>,
    /// Where promises go that are synced.
    pub(super) peers: Outgoing,
    pub(super) picture: Arc<Picture>,
    pub(super) metrics: Arc<LogMetrics>,
    pub(super) steps: Steps,
    pub(super) workload: Arc<Workload>,
}

impl LogLoop {
    pub(super) fn run(mut self) {
        self.metrics.keeps(&self.log);
        let (workload, mut unmarked, mut measured) =
            (Arc::clone(&self.workload), false, Duration::ZERO);
        loop {
            let first = match self.inbox.recv_timeout(IDLE_MARK) {
                Ok(task) => task,
                Err(RecvTimeoutError::Timeout) => {
                    if std::mem::take(&mut unmarked)
                        && let Err(error) =
                            workload.log.at_disk(clock::running(), || self.log.mark())
                    {
                        fail_stop("the Raft log could not be written", &error);
                    }
                    continue;
                }
                Err(RecvTimeoutError::Disconnected) => break,
            };
            let now = clock::running();
            if let Err(error) = workload.log.at_disk(now, || self.write(first)) {
                fail_stop("the Raft log could not be written", &error);
            }
            unmarked = true;
            if now >= measured + MEASURE_EVERY {
                workload.log.set_work(clock::thread_cpu());
                measured = now;
            }
        }
        if let Err(error) = self.log.mark() {
            fail_stop("the Raft log could not be written", &error);
        }
    }

    /// Writes a task and those that wait behind it as one batch.
    fn write(&mut self, first: LogTask) -> Result<(), stator_log::Error> {
        let mut last = first.id;
        let mut records: Vec<Record> = Vec::new();
        let (mut release, mut send) = (None, Vec::new());
        let mut next = Some(first);
        while let Some(mut task) = next {
            if let Some(Err(error)) = self.cipher.as_mut().map(|cipher| cipher.seal(&mut task)) {
                fail_stop("a key could not be written", &error);
            }
            if let Some(checkpoint) = &task.checkpoint {
                self.append(&mut records)?;
                self.steps.take("rotate", || self.log.rotate(checkpoint))?;
                let _ = self.prepare.try_send(());
                let _ = self.persist.send(());
            }
            records.extend(task.records);
            release = task.release.or(release);
            send.extend(task.send);
            last = task.id;
            next = self.inbox.next_waiting();
        }
        self.append(&mut records)?;
        let wants_checkpoint = self.log.wants_checkpoint();
        let _ = self.core.send(Event::Logged { task: last, wants_checkpoint });
        if !send.is_empty() {
            self.peers.send(send);
        }
        if let Some(durable) = release {
            self.steps.take("release", || self.log.release(&durable))?;
            self.picture.log_is_released();
        }
        self.metrics.keeps(&self.log);
        Ok(())
    }

    fn append(&mut self, records: &mut Vec<Record>) -> Result<(), stator_log::Error> {
        if !records.is_empty() {
            self.steps.take("sync", || self.log.append(records))?;
            self.metrics.wrote(records.len());
            records.clear();
        }
        Ok(())
    }
}

/// Makes the next segment ready whenever it is asked to. Nothing waits for that as a rule.
pub(super) fn prepare_segments(preparer: &SegmentPreparer, inbox: &mpsc::Receiver<()>) {
    give_way();
    let _ = inbox.recv_timeout(FIRST_SPARE_AFTER);
    // Failing here costs time, not data: the log makes its segment itself when it needs one.
    loop {
        if let Err(error) = preparer.prepare() {
            tracing::warn!(error = %describe(&error), "a segment of the Raft log could not be prepared ahead of need");
        }
        if inbox.recv().is_err() {
            return;
        }
    }
}
