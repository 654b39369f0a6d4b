//! The task that owns the core.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use stator_replica::{ApplyTask, Core, Event, LogTask, Now, Output, SnapshotOrder, TICK};

use super::history::History;
use super::mail::{Complaints, Held, Outgoing};
use super::probe::Probe;
use super::sweep::Unused;
use super::{Picture, Space, fail_stop};
use crate::clock;
use crate::metrics::ReplicaMetrics;
use crate::node::encryption::Encryption;
use crate::node::mailbox::{Receiver, Sender};
use crate::slow::Steps;
use crate::workload::Workload;

/// Events that the core takes in before it flushes, at most.
const EVENTS_A_FLUSH: usize = 4096;

/// The task. It ends with [`Event::Stop`].
pub(super) struct CoreLoop {
    pub(super) core: Core,
    pub(super) inbox: Receiver<Event>,
    /// Room of the messages in the inbox.
    pub(super) held: Held,
    pub(super) queues: Queues,
    pub(super) picture: Arc<Picture>,
    pub(super) space: Arc<Space>,
    /// `None` without other nodes, or without a disk.
    pub(super) probe: Option<Probe>,
    pub(super) complaints: Complaints,
    pub(super) history: History,
    pub(super) metrics: ReplicaMetrics,
    pub(super) steps: Steps,
    pub(super) workload: Arc<Workload>,
}

/// Where the core's output goes.
pub(super) struct Queues {
    pub(super) log: Sender<LogTask>,
    pub(super) apply: Sender<Vec<ApplyTask>>,
    pub(super) sweep: mpsc::Sender<Unused>,
    pub(super) snapshots: mpsc::Sender<Vec<SnapshotOrder>>,
    pub(super) peers: Outgoing,
    /// Gets one message when the log is replayed, and is dropped then.
    pub(super) recovered: Option<mpsc::Sender<()>>,
    /// Learns of tables before the log gets their replicas.
    pub(super) encryption: Option<Arc<Encryption>>,
}

impl CoreLoop {
    pub(super) async fn run(mut self) {
        // When the next tick is due; `None` while no group has other members.
        let mut tick: Option<Duration> = None;
        loop {
            let now = Now { wall: clock::wall(), running: clock::running() };
            let output = match self.core.flush(now) {
                Ok(output) => output,
                Err(error) => fail_stop("a partition cannot go on", &error),
            };
            if output.publish.is_some() {
                // Groups come and go with a new picture.
                tick = self.core.wants_ticks().then(|| tick.unwrap_or(now.running));
            }
            self.hand_out(output);
            self.workload.core.add_work(self.steps.ended("work", now.running));
            if !self.take_in(tick).await {
                return;
            }
            if let Some(due) = tick {
                let now = clock::running();
                if now >= due {
                    // After what was waiting: a node that sent something meanwhile is not missed.
                    self.core.step(Event::DiskRoom(self.space.look(now)));
                    if let Some(probe) = &self.probe {
                        self.core.step(Event::DiskPace(probe.pace(&self.workload, now)));
                    }
                    self.core.step(Event::Tick { now });
                    tick = Some(now + TICK);
                }
            }
        }
    }

    /// Waits for events and takes in those that are there; `false` once the node stops.
    async fn take_in(&mut self, tick: Option<Duration>) -> bool {
        let wait = match tick.into_iter().chain(self.core.next_flush()).min() {
            _ if self.core.has_more() => Duration::ZERO,
            Some(due) => due.saturating_sub(clock::running()),
            None => Duration::MAX,
        };
        let mut next = match self.inbox.recv(wait).await {
            Ok(event) => Some(event),
            Err(RecvTimeoutError::Timeout) => return true,
            Err(RecvTimeoutError::Disconnected) => return false,
        };
        let (began, mut room) = (clock::running(), EVENTS_A_FLUSH);
        while let Some(event) = next {
            if matches!(event, Event::Stop) {
                return false;
            }
            self.held.release(&event);
            self.core.step(event);
            room -= 1;
            next = if room > 0 { self.inbox.next_waiting() } else { None };
        }
        self.workload.core.add_work(self.steps.ended("work", began));
        true
    }

    fn hand_out(&mut self, output: Output) {
        if !output.refused.is_empty() {
            self.complaints.report(&output.refused, &self.metrics);
        }
        output.leader_changes.iter().for_each(|change| self.history.leader_changed(*change));
        self.queues.hand_out(output, &self.picture);
    }
}

impl Queues {
    fn hand_out(&mut self, output: Output, picture: &Picture) {
        if let Some((encryption, published)) = self.encryption.as_ref().zip(output.publish.as_ref())
        {
            encryption.follow(&published.catalog);
        }
        // Log before apply: an entry must never be applied that the log does not get. A closed queue
        // means that its thread failed, which has ended the process.
        if let Some(task) = output.log {
            let _ = self.log.send(task);
        }
        if !output.send.is_empty() {
            self.peers.send(output.send);
        }
        if !output.apply.is_empty() {
            let _ = self.apply.send(output.apply);
        }
        if !output.drop.is_empty() || !output.clear.is_empty() {
            let _ = self.sweep.send(Unused { tablets: output.drop, parts: output.clear });
        }
        if !output.snapshots.is_empty() {
            let _ = self.snapshots.send(output.snapshots);
        }
        if let Some(published) = output.publish {
            let recovered = published.ready;
            picture.publish(published);
            // The store holds the whole log for the first time. A node that never lived for a second
            // would else never sync it, and its log would keep every segment.
            if let Some(persist) = self.recovered.take_if(|_| recovered) {
                let _ = persist.send(());
            }
        }
        output.settled.into_iter().for_each(|settled| settled.send());
    }
}
