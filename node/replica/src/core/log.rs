//! The way to the Raft log: tasks under way, what goes with the next one, and what has to wait until one is synced.

use std::collections::VecDeque;

use stator_log::{Checkpoint, Record};
use stator_model::{PartitionId, ReplicaId, TabletId};

use super::replicas::LocalReplicas;
use crate::event::{LogTask, LogTaskId, Release};
use crate::message::Envelope;

/// Log tasks under way at most: one on the disk, one that waits for it.
const UNDER_WAY: usize = 2;

/// See the module.
pub(super) struct LogTasks {
    /// The number of the next task.
    next: u64,
    /// Those under way, and the groups that have a Ready in them.
    under_way: VecDeque<(LogTaskId, Vec<PartitionId>)>,
    /// Records that no Ready brought: installs and destructions.
    records: Vec<Record>,
    /// What the store has synced since the last task.
    release: Option<Release>,
    wants_checkpoint: bool,
    /// The newest task that carries a checkpoint.
    last_checkpoint: LogTaskId,
    /// Replicas that were here. None comes back.
    destroyed: Vec<(PartitionId, ReplicaId)>,
    /// Tablets to drop once the log shows that their replicas do not have them any more. After a crash, each replica in the log must
    /// find its tablet.
    closing: Vec<Closing>,
}

/// A tablet that its replica does not have any more.
pub(super) struct Closing {
    /// The task with the record of that.
    task: LogTaskId,
    pub(super) partition: PartitionId,
    pub(super) tablet: TabletId,
}

impl LogTasks {
    /// Of a process that begins. These replicas were here before.
    pub(super) fn new(destroyed: Vec<(PartitionId, ReplicaId)>) -> Self {
        Self {
            next: 0,
            under_way: VecDeque::new(),
            records: Vec::new(),
            release: None,
            wants_checkpoint: false,
            last_checkpoint: LogTaskId::default(),
            destroyed,
            closing: Vec::new(),
        }
    }

    /// Whether there may be another task now.
    pub(super) fn has_room(&self) -> bool {
        self.under_way.len() < UNDER_WAY
    }

    /// The task that everything goes with which is handed out now.
    pub(super) fn next(&self) -> LogTaskId {
        LogTaskId(self.next)
    }

    /// A replica begins, or begins anew.
    pub(super) fn installed(&mut self, record: Record) {
        self.records.push(record);
    }

    /// This replica is no more.
    pub(super) fn destroyed(&mut self, partition: PartitionId, replica: ReplicaId) {
        self.records.push(Record::Destroyed { group: partition, replica });
        self.destroyed.push((partition, replica));
    }

    pub(super) fn is_destroyed(&self, partition: PartitionId, replica: ReplicaId) -> bool {
        self.destroyed.contains(&(partition, replica))
    }

    /// Whether this node had a replica of a partition, and has it no more.
    pub(super) fn had(&self, partition: PartitionId) -> bool {
        self.destroyed.iter().any(|(id, _)| *id == partition)
    }

    /// A record in the next task shows that a replica does not have this tablet any more.
    pub(super) fn close(&mut self, partition: PartitionId, tablet: TabletId) {
        self.closing.push(Closing { task: self.next(), partition, tablet });
    }

    pub(super) fn is_closing(&self, partition: PartitionId) -> bool {
        self.closing.iter().any(|closing| closing.partition == partition)
    }

    /// The store has synced this.
    pub(super) fn release(&mut self, release: Release) {
        self.release = Some(release);
    }

    /// The log wants a checkpoint with the next task. It asked for that when it synced `task`.
    pub(super) fn want_checkpoint(&mut self, task: LogTaskId) {
        // Tasks that were under way when a checkpoint was taken are still about the segment before.
        self.wants_checkpoint |= task >= self.last_checkpoint;
    }

    /// The groups with a Ready in the first task under way, if that is synced now that `task` is.
    pub(super) fn next_synced(&mut self, task: LogTaskId) -> Option<Vec<PartitionId>> {
        self.under_way.pop_front_if(|(id, _)| *id <= task).map(|(_, groups)| groups)
    }

    /// The tablets that go now that `task` is synced.
    pub(super) fn closed(&mut self, task: LogTaskId) -> impl Iterator<Item = Closing> {
        self.closing.extract_if(.., move |closing| closing.task <= task)
    }

    /// What begins the next task: a checkpoint, if the log wants one, and records.
    ///
    /// IMPORTANT: to be taken before anything of that task. A checkpoint stands for all that was handed to the log so far.
    pub(super) fn begin(&mut self, replicas: &LocalReplicas) -> (Option<Checkpoint>, Vec<Record>) {
        let checkpoint = std::mem::take(&mut self.wants_checkpoint).then(|| Checkpoint {
            groups: replicas.checkpoints(),
            destroyed: self.destroyed.clone(),
        });
        (checkpoint, std::mem::take(&mut self.records))
    }

    /// The next task, if there is anything in it. `send` goes to peers once it is synced.
    pub(super) fn finish(
        &mut self,
        (checkpoint, records): (Option<Checkpoint>, Vec<Record>),
        send: Vec<Envelope>,
        groups: impl IntoIterator<Item = PartitionId>,
    ) -> Option<LogTask> {
        let (id, release) = (self.next(), self.release.take());
        if records.is_empty() && checkpoint.is_none() && release.is_none() && send.is_empty() {
            return None;
        }
        if checkpoint.is_some() {
            self.last_checkpoint = id;
        }
        self.next += 1;
        self.under_way.push_back((id, groups.into_iter().collect()));
        Some(LogTask { id, checkpoint, records, release, send })
    }
}
