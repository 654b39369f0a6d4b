//! What a process does with its store: applying, snapshots to and from other nodes, syncing, dropping
//! tablets. Each function is what one thread of the server does between two points at which it may be
//! overtaken.

use std::time::Duration;

use bytes::Bytes;
use stator_model::NodeId;
use stator_replica::{Applied, ApplyTask, Event, Gathered, Pace};

use super::{Death, Persist, Process, failed};
use crate::invariants::Watch;
use crate::plan::Moment;
use crate::random::Random;

/// How much a piece of a snapshot weighs here: tablets are small, and most snapshots have several.
const PIECE_BYTES: usize = 4 << 10;

impl Process {
    pub(super) fn run_apply(
        &mut self,
        now: Duration,
        random: &mut Random,
        watch: &mut Watch,
    ) -> Result<(), Death> {
        let taken = (1 + random.place(self.apply_tasks.len())).min(self.apply_tasks.len());
        let mut tasks: Vec<ApplyTask> = self.apply_tasks.drain(..taken).flatten().collect();
        if self.gathers {
            let mut gathered = Gathered::default();
            tasks = gathered.sift(tasks);
            if tasks.is_empty() {
                tasks.extend(gathered.take());
            } else if !gathered.is_empty() {
                self.apply_tasks.push_front(gathered.take().collect());
            }
        }
        for task in &tasks {
            if let ApplyTask::Open { handle, .. } = task {
                self.tablets.insert(handle.partition(), handle.tablet());
            }
        }
        self.applier.push(tasks, now);
        self.reach(Moment::BeforeApply)?;
        let round = self.applier.apply(now, Pace::Considerate);
        let round = round.map_err(|error| failed("apply entries", &error))?;
        self.skipped += round.skipped;
        for applied in &round.applied {
            match applied {
                Applied::UpTo { partition, tablet, index, .. } => {
                    if self.tablets.get(partition) == Some(tablet) {
                        watch.applied(*partition, *index)?;
                    }
                }
                Applied::Split { .. } => {
                    self.splits += 1;
                    self.persist_due = true;
                }
                Applied::Behind { .. } => self.fell_behind += 1,
                Applied::Closed { .. } | Applied::CaughtUp { .. } => {}
            }
        }
        self.reach(Moment::AfterApply)?;
        self.events.extend(round.applied.into_iter().map(Event::Applied));
        Ok(())
    }

    /// Reads a replica for a follower that needs all of it.
    pub(super) fn run_snapshot(&mut self) -> Result<(), Death> {
        let Some(order) = self.orders.pop_front() else { return Ok(()) };
        let mut pieces = Vec::new();
        let put = |piece| {
            pieces.push(piece);
            true
        };
        let sent = order.send(self.engine(), PIECE_BYTES, put);
        let whole = sent.map_err(|error| failed("read a snapshot", &error))?;
        self.streams.push((order.node(), pieces));
        self.events.push_back(order.sent(whole));
        Ok(())
    }

    /// Stores a snapshot that another node sent.
    ///
    /// # Errors
    /// If the store fails.
    pub fn store_snapshot(&mut self, from: NodeId, pieces: &[Bytes]) -> Result<(), Death> {
        for piece in pieces {
            let is_here = |partition| self.picture.replicas.contains_key(&partition);
            let events = self.inbox.take(from, piece, is_here);
            self.events.extend(events.map_err(|error| failed("store a snapshot", &error))?);
        }
        Ok(())
    }

    pub(super) fn run_persist(&mut self, now: Duration, watch: &mut Watch) -> Result<(), Death> {
        match std::mem::replace(&mut self.persist, Persist::Idle) {
            Persist::Idle => {
                self.persist_at = now + self.persist_every;
                self.persist_due = false;
                let applied = self.picture.applied();
                if applied != self.durable {
                    self.persist = Persist::Taken(applied);
                }
            }
            Persist::Taken(applied) => {
                self.reach(Moment::BeforePersist)?;
                self.engine().persist().map_err(|error| failed("sync the store", &error))?;
                self.reach(Moment::AfterPersist)?;
                self.persist = Persist::Synced(applied);
            }
            Persist::Synced(applied) => {
                // The tablet of a snapshot is ahead of the old one, in which the applier may still have work.
                let open = applied
                    .iter()
                    .filter(|(id, (tablet, _))| self.tablets.get(*id) == Some(tablet));
                watch.persisted(open.map(|(id, (_, index))| (*id, *index)));
                self.durable.clone_from(&applied);
                self.events.push_back(Event::Durable(applied));
            }
        }
        Ok(())
    }

    pub(super) fn run_sweep(&mut self) -> Result<(), Death> {
        let Some((tablets, parts)) = self.sweeps.pop_front() else { return Ok(()) };
        self.reach(Moment::BeforeDrop)?;
        for part in parts {
            let left =
                part.step(self.engine()).map_err(|error| failed("clear a tablet", &error))?;
            self.sweeps.extend(left.map(|left| (Vec::new(), vec![left])));
        }
        for (_, parts) in &mut self.sweeps {
            parts.retain(|part| !tablets.contains(&part.tablet()));
        }
        self.engine().drop_tablets(&tablets).map_err(|error| failed("drop tablets", &error))?;
        self.reach(Moment::AfterDrop)
    }
}
