//! The core: all groups of a node, driven by events.
//!
//! One task owns it. [`Core::step`] takes an event in, [`Core::flush`] hands out all that follows
//! from the events since: one log task with the records of every group, apply tasks, answers, messages to
//! peers. A flush is withheld while two log tasks are under way: what arrives meanwhile becomes one larger
//! batch, so that the disk's pace sets the size of a group commit.
//!
//! The catalog is one of the groups. This node is brought in line with it by comparison (`reconcile`): what a crash interrupted
//! is found again by the next one.
//!
//! Each part of [`Core`] is a module with its own data. Methods of `Core` itself pass on what concerns several parts.

mod clocks;
mod deferral;
mod factory;
mod gathering;
mod health;
mod log;
mod members;
mod neighbours;
mod picture;
mod placement;
mod reconcile;
mod replicas;
mod reports;
mod snapshots;
mod splits;
pub(crate) mod start;
mod steady;
mod tablets;
mod to_compare;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use stator_catalog::{FeatureLevel, NodeState};
use stator_model::{DescriptionVersion, Epoch, NodeId, PartitionId, TabletId, UnixMillis, planted};

use crate::apply::{Applied, ApplyTask};
use crate::clear::Clearing;
use crate::event::{Event, LogTask, LogTaskId, Now, Output, Settled};
use crate::group::{Error, Fault, Group, Incoming, NotProposed, Outbox, Refused};
use crate::health::Monitor;
use crate::machine::{ChangeLimits, Fate, Machine};
use crate::message::{PeerBatches, PeerMessage};

pub use self::clocks::{HeldStep, SharedClock, Steps};
pub(crate) use self::to_compare::ToCompare;
use clocks::Clocks;
use deferral::Deferral;
use factory::ReplicaFactory;
use gathering::Gathering;
use log::LogTasks;
use neighbours::Neighbours;
use picture::Picture;
use placement::Placement;
use replicas::{AppliedEntries, LocalReplicas};
use reports::Report;
use splits::{PendingSplit, Splits};
use tablets::Tablets;

/// Bytes that are proposed for one log task, but for the last entry: what comes next waits until all of them are synced.
const PROPOSED: u64 = crate::entry::FULL_BYTES as u64;

/// A replica and the state machine above it.
struct Replica {
    group: Group,
    machine: Machine,
}

/// A node's groups. See the module.
pub struct Core {
    node: NodeId,
    replicas: LocalReplicas,
    factory: ReplicaFactory,
    log: LogTasks,
    gathering: Gathering,
    deferral: Deferral,
    /// What goes to peers with the next flush that the log has room for.
    to_peers: PeerBatches,
    /// What else goes out with the next flush.
    output: Output,
    picture: Picture,
    to_compare: ToCompare,
    neighbours: Neighbours,
    health: Monitor,
    /// The nodes of a round of greetings, until they have got a report.
    greeted: Option<BTreeSet<NodeId>>,
    placement: Placement,
    clocks: Clocks,
    tablets: Tablets,
    splits: Splits,
}

impl Core {
    /// Takes an event in.
    pub fn step(&mut self, event: Event) {
        match event {
            Event::Write(request) => self.replicas.write(request),
            Event::Catalog(request) => self.replicas.change_catalog(request),
            Event::Feed(request) => self.replicas.feed(request),
            Event::Prove(request) => self.replicas.prove(request),
            Event::Peer { from, at, message } => self.peer(from, at, *message),
            Event::Tick { now } => self.tick(now),
            Event::DiskRoom(room) => self.placement.set_disk_room(room),
            Event::DiskPace(pace) => self.health.set_disk_pace(pace),
            Event::Transfer { partition, to } => self.replicas.transfer(partition, to),
            Event::Upkeep(upkeep) => self.replicas.keep_up(upkeep),
            Event::Split(request) => self.replicas.split(request),
            Event::IndexFilled { partition, index } => {
                self.report(partition, Report::Filled(index));
            }
            Event::RebuildIndex { partition, index } => {
                self.report(partition, Report::Rebuild(index));
            }
            Event::SnapshotSent { partition, to, whole } => {
                self.replicas.snapshot_sent(partition, to, whole);
            }
            Event::Snapshot(received) => self.snapshot_received(*received),
            Event::Unused(tablet) => self.output.drop.push(tablet),
            Event::Logged { task, wants_checkpoint } => {
                if wants_checkpoint {
                    self.log.want_checkpoint(task);
                }
                self.logged(task);
            }
            Event::Applied(applied) => self.applied(applied),
            Event::Durable(durable) => {
                self.splits.durable(&durable);
                self.log.release(self.replicas.durable(durable));
                self.to_compare.add_all();
            }
            Event::LookAtClock | Event::Stop => {}
        }
    }

    /// Hands out all that follows from the events since the last flush. The time must have been read after
    /// the last event was taken in.
    ///
    /// # Errors
    /// If a group cannot go on: the process must end.
    pub fn flush(&mut self, now: Now) -> Result<Output, Error> {
        let (ticked, given) = (self.replicas.ticked(), now);
        let now = if planted!(LeaseByStoppedClock) { Now { running: ticked, ..now } } else { now };
        let steady = self.clocks.steady(now, self.replicas.catalog().map(|it| it.catalog()));
        if self.log.has_room() {
            self.open_children(now.running)?;
            // In the same flush: perhaps no other event comes that would lead to one.
            let mut to_compare = std::mem::take(&mut self.to_compare);
            if let Some(machine) = self.replicas.catalog_mut() {
                to_compare.merge(machine.take_changed());
            }
            if !to_compare.is_empty() {
                self.reconcile(&to_compare, now.running)?;
            }
            self.output.log = self.collect(now, steady)?;
            self.output.send = std::mem::take(&mut self.to_peers).close(now.wall);
        }
        self.deferral.sift(&mut self.output.send, &self.replicas, given);
        if let Some(greeted) = self.greeted.take() {
            self.clocks.find_wrong(given);
            self.report_health(greeted, Now { wall: steady, ..given });
        }
        self.output.publish =
            self.picture.publish(&self.replicas, &self.neighbours, &self.clocks, &self.health);
        Ok(std::mem::take(&mut self.output))
    }

    /// How other threads get the time.
    pub fn clock(&self) -> Arc<SharedClock> {
        self.clocks.shared()
    }

    /// Whether to flush again soon, though no event may come: commands wait that are large or take long to evaluate, and other groups
    /// had to have their turn. Not while the log is busy: its next event leads to a flush anyway.
    pub fn has_more(&self) -> bool {
        self.replicas.has_more() && self.log.has_room()
    }

    /// When to flush if no event comes before.
    pub fn next_flush(&self) -> Option<Duration> {
        self.gathers_until().into_iter().chain(self.defers_until()).min()
    }

    /// Until when writes wait for more.
    pub fn gathers_until(&self) -> Option<Duration> {
        self.gathering.until().filter(|_| self.log.has_room())
    }

    /// Until when appends wait that no commit needs.
    pub fn defers_until(&self) -> Option<Duration> {
        self.deferral.until()
    }

    /// What change logs may come to.
    pub fn change_limits(&self) -> ChangeLimits {
        self.factory.change_limits()
    }

    /// Whether any group here has several members, so that it needs ticks.
    pub fn wants_ticks(&self) -> bool {
        self.replicas.groups().any(|(_, group)| !group.is_alone())
    }

    /// The replica of this partition has come or gone, or serves anew.
    fn changed(&mut self, partition: PartitionId) {
        self.picture.replica_changed(partition);
        self.to_compare.add(partition);
    }

    /// Takes a peer's message in.
    fn peer(&mut self, from: NodeId, at: Duration, mut message: PeerMessage) {
        if self.is_lost(from) {
            return;
        }
        let health = message.health.take().map(|health| *health);
        // It shows that the node runs, but not that its replicas do.
        let is_only_report = health.is_some() && message == PeerMessage::default();
        self.health.receive(from, at, health);
        if is_only_report {
            return;
        }
        let received = self.neighbours.receive(from, message.start, at, message.is_low);
        if received.has_begun_anew {
            self.replicas.contact_lost(from);
        }
        if received.is_back_unaware {
            self.replicas.contact_regained(from);
        }
        if message.start != 0 {
            self.neighbours.reported(from, &message.silent);
        }
        if received.has_other_room {
            self.picture.changed();
        }
        self.clocks.note(from, (message.wall, message.steady), at);
        for heartbeat in message.heartbeats {
            self.incoming(from, at, heartbeat.group, Incoming::Heartbeat(heartbeat));
        }
        for answer in message.heartbeat_answers {
            self.incoming(from, at, answer.group, Incoming::HeartbeatAnswer(answer));
        }
        for message in message.raft {
            self.deferral.received(from, &message, at);
            self.incoming(from, at, message.group, Incoming::Raft(message));
        }
        for partition in message.ready {
            self.peer_reports(from, PartitionId::new(partition), Report::Ready);
        }
        for it in message.configured {
            let report = Report::Configured(DescriptionVersion::new(it.version));
            self.peer_reports(from, PartitionId::new(it.partition), report);
        }
        for (partition, report) in message.filled.iter().filter_map(Report::of_filled) {
            self.peer_reports(from, partition, report);
        }
        for (partition, report) in message.rebuild.iter().filter_map(Report::of_rebuild) {
            self.peer_reports(from, partition, report);
        }
        for it in message.split {
            let report = Report::Split(Epoch::new(it.epoch));
            self.peer_reports(from, PartitionId::new(it.partition), report);
        }
        for it in message.aligned {
            let report = Report::Aligned(Epoch::new(it.epoch));
            self.peer_reports(from, PartitionId::new(it.partition), report);
        }
    }

    /// Whether a node is LOST in the catalog here: its data is gone for good. If it comes back all the same, it is
    /// ignored, because it may still act as the leader of a group that went on without it.
    fn is_lost(&self, node: NodeId) -> bool {
        let known = self.replicas.catalog().and_then(|machine| machine.catalog().node(node));
        known.is_some_and(|node| node.state == NodeState::Lost)
    }

    /// A message for one group.
    fn incoming(&mut self, from: NodeId, at: Duration, group: u64, message: Incoming) {
        let partition = PartitionId::new(group);
        if message.brings_entries()
            && self.placement.refuses_entries(partition, &self.replicas, &self.neighbours)
        {
            return;
        }
        if message.asks_for_vote() && self.is_planned(partition) {
            return self.splits.keep(partition, (from, at, message));
        }
        if let Err(fault) = self.replicas.receive(partition, (from, at), message) {
            if matches!(fault, Fault::Commit { .. } | Fault::Conflict { .. }) {
                self.health.diverged(at);
            }
            self.output.refuse(Refused { from, partition, fault });
        }
    }

    /// Time goes by. A tick that comes less than an interval after the last is none.
    fn tick(&mut self, now: Duration) {
        if !self.replicas.tick_is_due(now) {
            return;
        }
        // The catalog refuses commands while it is handed over. If it stays here after all, they are sent again.
        if self.replicas.catalog_group().is_some_and(Group::is_handing_over) {
            self.to_compare.add_all();
        }
        let catalog = self.replicas.catalog();
        let may_take_turns = catalog.is_some_and(|it| it.catalog().has_level(FeatureLevel::QUIET));
        self.neighbours.follow(self.replicas.catalog_leader(), may_take_turns, now);
        for node in self.neighbours.fall_silent(now) {
            self.replicas.contact_lost(node);
        }
        let greeted = self.neighbours.greet(now, self.placement.is_low(), &mut self.to_peers);
        self.greeted = greeted.or(self.greeted.take());
        self.replicas.tick(|node| self.neighbours.is_silent(node));
        self.repair(now);
        if self.placement.is_due(now) {
            self.place(now);
        }
        // A report to the catalog's leader may be lost; new members catch up without a message.
        let waits = |group: &Group| group.is_unreported() || group.is_unaligned();
        let waiting = self.replicas.groups().filter(|(_, group)| waits(group));
        waiting.for_each(|(id, _)| self.to_compare.add(id));
    }

    /// Has groups take a step in which a replica is damaged or wants to move. This node rebuilds one replica at a time: each lacks entries until its snapshot is sent.
    fn repair(&mut self, now: Duration) {
        let waiting = self
            .replicas
            .groups()
            .filter(|(_, group)| group.awaits_rebuild() || group.is_rebuilding());
        let (mut due, mut may_begin) = (Vec::new(), true);
        for (partition, group) in waiting {
            due.push(partition);
            may_begin &= !group.is_rebuilding();
        }
        for partition in due {
            let Some(Replica { group, .. }) = self.replicas.activate(partition) else { continue };
            let is_fit = |node| self.neighbours.has_room(node);
            self.output.snapshots.extend(group.repair(may_begin, is_fit, now));
            may_begin &= !group.is_rebuilding();
        }
    }

    /// What a node does by itself about replicas, votes and leaders, once in a while.
    fn place(&mut self, now: Duration) {
        let transfers =
            self.placement.transfers(&self.replicas, &self.neighbours, &self.health, now);
        transfers.into_iter().for_each(|(partition, to)| self.replicas.transfer(partition, to));
        let commands = self.placement.commands(&mut self.replicas, &mut self.neighbours, now);
        commands.into_iter().for_each(|command| self.replicas.command(command));
    }

    /// A log task, and all before it, are synced.
    fn logged(&mut self, task: LogTaskId) {
        while let Some(groups) = self.log.next_synced(task) {
            self.replicas.synced(task, groups);
        }
        for closed in self.log.closed(task) {
            let (partition, tablet) = (closed.partition, closed.tablet);
            self.output.apply.push(ApplyTask::Close { partition, tablet });
            self.picture.replica_changed(partition);
            self.to_compare.add(partition);
        }
    }

    fn applied(&mut self, applied: Applied) {
        match applied {
            Applied::UpTo { partition, tablet, index, state } => {
                let applied = self.replicas.applied((partition, tablet), index, state.as_deref());
                let Some(AppliedEntries { settled, serves_anew }) = applied else { return };
                self.output.settled.extend(settled.into_iter().map(Settled));
                if partition == PartitionId::CATALOG {
                    self.picture.changed();
                }
                if serves_anew {
                    self.changed(partition);
                }
                if state.is_some()
                    && let Some(replica) = self.replicas.get(partition)
                {
                    self.output.clear.extend(Clearing::of_items(replica.group.handle()));
                }
            }
            Applied::Split { parent, tablet, index, child } => {
                self.splits.push(PendingSplit { parent, tablet, index, child: *child });
            }
            Applied::Closed { partition, tablet } => self.closed(partition, tablet),
            Applied::Behind { keyspace } => self.replicas.set_behind(keyspace, true),
            Applied::CaughtUp { keyspace } => self.replicas.set_behind(keyspace, false),
        }
    }

    /// A partition has nothing in this tablet any more that it needs.
    fn closed(&mut self, partition: PartitionId, tablet: TabletId) {
        let never_opened = self.splits.forget(partition, tablet);
        // Another replica of it begins with a snapshot, if this node is to have one.
        never_opened.iter().for_each(|child| self.to_compare.add(*child));
        if self.tablets.left(tablet, partition) {
            self.output.drop.push(tablet);
        } else if !planted!(LeftInSharedTablet) {
            let left = never_opened.into_iter().chain([partition]);
            self.output.clear.extend(left.map(|partition| Clearing::new(tablet, partition)));
        }
    }

    /// Evaluates, proposes and collects the Readys of every active group into one log task.
    fn collect(&mut self, now: Now, steady: UnixMillis) -> Result<Option<LogTask>, Error> {
        let (checkpoint, records) = self.log.begin(&self.replicas);
        let mut after_sync = PeerBatches::default();
        let mut outbox = Outbox {
            task: self.log.next(),
            now: now.running,
            records,
            at_once: &mut self.to_peers,
            after_sync: &mut after_sync,
            snapshots: &mut self.output.snapshots,
            leader_changes: &mut self.output.leader_changes,
        };
        let (active, first) = self.replicas.begin_turns();
        self.gathering.decide(&self.replicas, &active, now.running);
        let mut room = PROPOSED;
        let dated = Now { wall: steady, ..now };
        for partition in active.range(first..).chain(active.range(..first)) {
            let Some((replica, turns)) = self.replicas.take_turn(*partition) else { continue };
            let had_room = room > 0;
            replica.machine.begin_turn();
            if self.gathering.admit(*partition, replica, now.running)
                && let Err(fault) = replica.propose(dated, &mut room)
            {
                self.output.refused.push(Refused { from: self.node, partition: *partition, fault });
            }
            let mut progress = replica.group.collect(&mut outbox)?;
            if progress.retired {
                replica.machine.retire(replica.group.leader());
            }
            if progress.changed {
                self.picture.replica_changed(*partition);
            }
            if let Some(restored) = progress.restored.take() {
                self.tablets.used(restored.tablet, *partition);
                let tablet = replica.begin_anew(restored, &mut self.output.apply);
                self.output.clear.extend(Clearing::of_items(replica.group.handle()));
                self.log.close(*partition, tablet);
                self.picture.replica_changed(*partition);
            }
            if replica.machine.has_queued() {
                // The group is full or gathers, and what is left waits for commits; or it has looked at much, or the log task is full.
                turns.again(*partition, replica.machine.has_had_its_turn() || room == 0);
                if !had_room {
                    turns.found_no_room(*partition);
                }
            }
            if !progress.committed.is_empty() {
                replica.machine.committed(&mut progress.committed)?;
                let handle = Arc::clone(replica.group.handle());
                self.splits.committed(&handle, &progress.committed);
                let entries = progress.committed.into();
                self.output.apply.push(ApplyTask::Entries { handle, entries });
            }
        }
        let begun = (checkpoint, outbox.records);
        let task = self.log.finish(begun, after_sync.close(now.wall), active);
        if let Some(task) = task.as_ref().filter(|_| planted!(LoggedTooEarly)) {
            self.logged(task.id);
        }
        Ok(task)
    }
}

impl Replica {
    /// Evaluates what is queued and proposes it, as long as there is room for more bytes.
    ///
    /// # Errors
    /// If something makes an entry that no member would take. It is not done, all else is.
    fn propose(&mut self, now: Now, room: &mut u64) -> Result<(), Fault> {
        let mut fault = Ok(());
        while *room > 0
            && self.group.may_evaluate()
            && !self.group.is_full()
            && !self.machine.has_had_its_turn()
            && let Some(mut draft) = self.machine.draft(now, self.group.handle(), self.group.room())
        {
            if draft.is_void() {
                let settled = match planted!(RefusedBeforeCommit) {
                    true => draft.deferred,
                    false => self.group.attach(draft.deferred, now.running),
                };
                self.machine.settle(settled);
                continue;
            }
            let before = self.group.under_way_bytes();
            match self.group.propose(std::mem::take(&mut draft.writes), now.running) {
                Ok(index) => {
                    *room = room.saturating_sub(self.group.under_way_bytes() - before);
                    let deferred = self.machine.proposed(index, draft);
                    let settled = match planted!(AnsweredBeforeQuorum) {
                        true => deferred,
                        false => self.group.hold(deferred),
                    };
                    self.machine.settle(settled);
                }
                Err(refusal) => {
                    if let NotProposed::TooLong(bytes) = refusal {
                        fault = Err(Fault::TooLong { bytes });
                    }
                    draft.deferred.into_iter().for_each(|answer| answer.settle(Fate::Unknown));
                }
            }
        }
        fault
    }
}
