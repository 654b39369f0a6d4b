//! The replicas of this node: what reaches one of them, and which have something to do.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stator_catalog::Command;
use stator_log::GroupCheckpoint;
use stator_model::{LogIndex, NodeId, PartitionId, ReplicaId, TabletId, planted};
use stator_store::state::PartitionState;

use super::Replica;
use super::to_compare::ToCompare;
use crate::event::{
    AppliedIndexes, CatalogAnswer, CatalogRequest, LogTaskId, NotDone, ProofRequest, Release,
    Upkeep, WriteRequest,
};
use crate::feed::FeedRequest;
use crate::group::{Advance, Fault, Group, Incoming, Members};
use crate::machine::{CatalogMachine, Configuration, Deferred, Machine, TableMachine};
use crate::overlay::Generations;
use crate::proof::{TICK, Waiter};
use crate::split::SplitRequest;

/// See the module.
pub(super) struct LocalReplicas {
    all: BTreeMap<PartitionId, Replica>,
    turns: Turns,
    /// Keyspaces that the applier cannot get into the store fast enough.
    behind: BTreeSet<u8>,
    /// Bytes of entries that are kept for slow followers only.
    kept_bytes: u64,
    /// How many there may be.
    keep: u64,
    generations: Generations,
    /// When the last tick was.
    ticked: Duration,
}

/// Which replicas may have something to propose or to hand out.
#[derive(Default)]
pub(super) struct Turns {
    active: BTreeSet<PartitionId>,
    /// Which of them comes first next time: one that found no room in the last log task.
    first: Option<PartitionId>,
    /// Some of them have commands left that they could evaluate.
    has_more: bool,
}

/// What follows from entries that are applied.
pub(super) struct AppliedEntries {
    /// Answers that are due once the new picture is published.
    pub(super) settled: Vec<Deferred>,
    /// Whether the replica serves from here on, or under another version of its table.
    pub(super) serves_anew: bool,
}

impl Turns {
    /// This one has commands left. `may_go_on` if it waits only for the turns of others or for the next log task, not for commits.
    pub(super) fn again(&mut self, partition: PartitionId, may_go_on: bool) {
        self.active.insert(partition);
        self.has_more |= may_go_on;
    }

    /// This one found no room in the log task: the first that did comes first next time.
    pub(super) fn found_no_room(&mut self, partition: PartitionId) {
        self.first.get_or_insert(partition);
    }
}

impl LocalReplicas {
    /// None yet. Entries that are kept for slow followers may have `keep` bytes, and applied writes in overlays `remember`.
    pub(super) fn new(keep: u64, remember: usize, now: Duration) -> Self {
        Self {
            all: BTreeMap::new(),
            turns: Turns::default(),
            behind: BTreeSet::new(),
            kept_bytes: 0,
            keep,
            generations: Generations::new(remember),
            ticked: now,
        }
    }

    pub(super) fn insert(&mut self, partition: PartitionId, replica: Replica) {
        self.kept_bytes += replica.group.kept_bytes();
        self.all.insert(partition, replica);
        self.turns.active.insert(partition);
    }

    pub(super) fn remove(&mut self, partition: PartitionId) -> Option<Replica> {
        let replica = self.all.remove(&partition)?;
        self.kept_bytes -= replica.group.kept_bytes();
        Some(replica)
    }

    pub(super) fn get(&self, partition: PartitionId) -> Option<&Replica> {
        self.all.get(&partition)
    }

    /// The replica, which takes a turn next.
    pub(super) fn activate(&mut self, partition: PartitionId) -> Option<&mut Replica> {
        let replica = self.all.get_mut(&partition)?;
        self.turns.active.insert(partition);
        Some(replica)
    }

    /// The replica, and the turns that it takes part in.
    pub(super) fn take_turn(
        &mut self,
        partition: PartitionId,
    ) -> Option<(&mut Replica, &mut Turns)> {
        Some((self.all.get_mut(&partition)?, &mut self.turns))
    }

    /// Has all that are active take a turn now. Returns them, and which comes first.
    pub(super) fn begin_turns(&mut self) -> (BTreeSet<PartitionId>, PartitionId) {
        let Turns { active, first, .. } = std::mem::take(&mut self.turns);
        (active, first.unwrap_or(PartitionId::CATALOG))
    }

    /// Whether some have commands left that they could evaluate at once.
    pub(super) fn has_more(&self) -> bool {
        self.turns.has_more
    }

    pub(super) fn groups(&self) -> impl Iterator<Item = (PartitionId, &Group)> {
        self.all.iter().map(|(id, replica)| (*id, &replica.group))
    }

    /// Those of them that are to be compared.
    pub(super) fn among(&self, to_compare: &ToCompare) -> Vec<PartitionId> {
        to_compare.among(self.all.keys().copied())
    }

    /// Everything the log must know of them.
    pub(super) fn checkpoints(&self) -> Vec<GroupCheckpoint> {
        self.all.values().map(|replica| replica.group.checkpoint()).collect()
    }

    /// The catalog's machine.
    pub(super) fn catalog(&self) -> Option<&CatalogMachine> {
        match &self.all.get(&PartitionId::CATALOG)?.machine {
            Machine::Catalog(machine) => Some(machine),
            Machine::Table(_) => None,
        }
    }

    pub(super) fn catalog_mut(&mut self) -> Option<&mut CatalogMachine> {
        match &mut self.all.get_mut(&PartitionId::CATALOG)?.machine {
            Machine::Catalog(machine) => Some(machine),
            Machine::Table(_) => None,
        }
    }

    pub(super) fn catalog_group(&self) -> Option<&Group> {
        self.all.get(&PartitionId::CATALOG).map(|replica| &replica.group)
    }

    /// The node that leads the catalog, as far as this one knows.
    pub(super) fn catalog_leader(&self) -> Option<NodeId> {
        self.catalog_group()?.leader()
    }

    /// Queues a command on an item.
    pub(super) fn write(&mut self, request: WriteRequest) {
        match self.writing(request.partition) {
            Ok(machine) => machine.push(request),
            Err(reason) => request.refuse(reason),
        }
    }

    /// Queues what an index is fed.
    pub(super) fn feed(&mut self, request: FeedRequest) {
        match self.writing(request.partition) {
            Ok(machine) => machine.push_feed(request),
            Err(reason) => (request.responder)(Err(reason)),
        }
    }

    /// What takes on writes of a partition, if they may be evaluated here.
    fn writing(&mut self, partition: PartitionId) -> Result<&mut TableMachine, NotDone> {
        let behind = &self.behind;
        let is_behind = |group: &Group| behind.contains(&group.tablet().keyspace);
        match self.all.get_mut(&partition) {
            None => Err(NotDone::NotHere),
            Some(Replica { group, .. }) if !group.may_evaluate() => {
                Err(NotDone::NotLeader(group.leader()))
            }
            Some(Replica { group, .. }) if is_behind(group) => Err(NotDone::Throttled),
            Some(Replica { group, .. }) if group.is_full() => Err(NotDone::Busy),
            Some(Replica { machine: Machine::Table(machine), .. }) => {
                self.turns.active.insert(partition);
                Ok(machine)
            }
            Some(Replica { machine: Machine::Catalog(_), .. }) => Err(NotDone::NotHere),
        }
    }

    /// Has a partition's own records be put in order, if this replica leads: any leader finds the same.
    pub(super) fn keep_up(&mut self, upkeep: Upkeep) {
        if let Some(Replica { group, machine: Machine::Table(machine) }) =
            self.all.get_mut(&upkeep.partition)
            && group.may_evaluate()
        {
            self.turns.active.insert(upkeep.partition);
            machine.keep_up(upkeep);
        }
    }

    /// Queues a command on the catalog.
    pub(super) fn change_catalog(&mut self, request: CatalogRequest) {
        let leader = match self.all.get_mut(&PartitionId::CATALOG) {
            Some(Replica { group, machine: Machine::Catalog(machine) }) if group.may_evaluate() => {
                self.turns.active.insert(PartitionId::CATALOG);
                return machine.push(request);
            }
            Some(Replica { group, .. }) => group.leader(),
            None => None,
        };
        (request.responder)(CatalogAnswer::NotDone(NotDone::NotLeader(leader)));
    }

    /// Queues a command of this node on the catalog. One that fails is found missing by the next comparison.
    pub(super) fn command(&mut self, command: Command) {
        self.change_catalog(CatalogRequest { command, responder: Box::new(|_| ()) });
    }

    /// Notes what the catalog has about a group: on which nodes its members are, and whether a report of its leader is missing.
    pub(super) fn learn_members(
        &mut self,
        partition: PartitionId,
        members: &Members,
        is_unreported: bool,
    ) {
        if let Some(Replica { group, .. }) = self.all.get_mut(&partition) {
            group.learn_members(members);
            group.set_unreported(is_unreported);
        }
    }

    /// Has the partition run under this, if it is led here.
    pub(super) fn configure(&mut self, partition: PartitionId, wanted: Configuration) {
        if let Some(Replica { machine: Machine::Table(machine), .. }) = self.activate(partition) {
            machine.configure(wanted);
        }
    }

    /// Has a partition be split, if it is led here.
    pub(super) fn split(&mut self, request: Box<SplitRequest>) {
        if let Some(Replica { machine: Machine::Table(machine), .. }) =
            self.activate(request.partition)
        {
            machine.split(request);
        }
    }

    pub(super) fn prove(&mut self, request: ProofRequest) {
        match self.activate(request.partition) {
            None => (request.responder)(Err(NotDone::NotHere)),
            Some(Replica { group, .. }) => group.prove(request.responder),
        }
    }

    /// Takes in what a peer sends one group. One that is not here, or not any more, gets it too late or too early: the sender will
    /// send it again.
    ///
    /// # Errors
    /// If no honest peer sends it.
    pub(super) fn receive(
        &mut self,
        partition: PartitionId,
        (from, at): (NodeId, Duration),
        message: Incoming,
    ) -> Result<(), Fault> {
        let Some(Replica { group, machine }) = self.all.get_mut(&partition) else { return Ok(()) };
        let kept = group.kept_bytes();
        let received = group.receive(from, at, message);
        let received =
            received.map(|due| due.into_iter().for_each(|waiter| settle(group, machine, waiter)));
        self.kept_bytes = self.kept_bytes + group.kept_bytes() - kept;
        self.turns.active.insert(partition);
        received
    }

    /// A node is silent or was started again.
    pub(super) fn contact_lost(&mut self, node: NodeId) {
        self.all.values_mut().for_each(|replica| replica.group.contact_lost(node));
    }

    /// A node that was silent is back.
    pub(super) fn contact_regained(&mut self, node: NodeId) {
        self.all.values_mut().for_each(|replica| replica.group.contact_regained(node));
    }

    /// Has another replica lead, if this node's does.
    pub(super) fn transfer(&mut self, partition: PartitionId, to: NodeId) {
        let now = self.ticked;
        if let Some(Replica { group, .. }) = self.activate(partition) {
            group.transfer(to, now);
        }
    }

    pub(super) fn snapshot_sent(&mut self, partition: PartitionId, to: ReplicaId, whole: bool) {
        let now = self.ticked;
        if let Some(Replica { group, .. }) = self.activate(partition) {
            group.snapshot_sent(to, whole, now);
        }
    }

    /// Whether a tick is due: the last was an interval ago. Then this is one.
    pub(super) fn tick_is_due(&mut self, now: Duration) -> bool {
        let is_due = now >= self.ticked + TICK;
        if is_due {
            let stands_still = planted!(LeaseByStoppedClock);
            self.ticked = if stands_still { self.ticked + TICK } else { now };
        }
        is_due
    }

    /// When the last tick was.
    pub(super) fn ticked(&self) -> Duration {
        self.ticked
    }

    /// One tick for every group of several members.
    pub(super) fn tick(&mut self, is_silent: impl Fn(NodeId) -> bool) {
        for (partition, Replica { group, .. }) in &mut self.all {
            if !group.is_alone() && group.tick(self.ticked, &is_silent) {
                self.turns.active.insert(*partition);
            }
        }
    }

    /// A log task with something of these groups is synced.
    pub(super) fn synced(&mut self, task: LogTaskId, groups: Vec<PartitionId>) {
        for partition in groups {
            if let Some(replica) = self.all.get_mut(&partition)
                && replica.group.logged(task)
            {
                self.turns.active.insert(partition);
            }
        }
    }

    /// The store holds a partition up to `index`; the `state` is there if it has changed in more than numbers. `None` if this is of
    /// a tablet that the replica does not have any more.
    pub(super) fn applied(
        &mut self,
        (partition, tablet): (PartitionId, TabletId),
        index: LogIndex,
        state: Option<&PartitionState>,
    ) -> Option<AppliedEntries> {
        let replica = self.all.get_mut(&partition).filter(|it| it.group.tablet() == tablet)?;
        let Replica { group, machine } = replica;
        let kept = group.kept_bytes();
        let Advance { leads, settled } = group.applied(index);
        self.kept_bytes = self.kept_bytes + group.kept_bytes() - kept;
        machine.settle(settled);
        let (settled, written) = machine.applied(index);
        let serves_anew = match (state, &mut *machine) {
            (Some(state), machine) if leads => {
                machine.lead(state, group.handle());
                group.serve(state, self.ticked);
                true
            }
            (Some(state), Machine::Table(machine)) => {
                machine.configured(state, group.handle());
                true
            }
            (Some(_) | None, _) => false,
        };
        if serves_anew || group.is_handing_over() {
            self.turns.active.insert(partition);
        }
        self.bound_kept();
        self.bound_overlays(written);
        Some(AppliedEntries { settled, serves_anew })
    }

    /// The applier has fallen behind with a keyspace, or has caught up.
    pub(super) fn set_behind(&mut self, keyspace: u8, is_behind: bool) {
        if is_behind {
            self.behind.insert(keyspace);
        } else {
            self.behind.remove(&keyspace);
        }
    }

    /// The store has synced this. Returns what of it is of replicas that are here.
    pub(super) fn durable(&mut self, durable: AppliedIndexes) -> Release {
        let mut release = Release::new();
        for (partition, (tablet, index)) in durable {
            if let Some(Replica { group, .. }) = self.all.get_mut(&partition)
                && group.tablet() == tablet
            {
                group.durable(index);
                release.insert(partition, index);
            }
        }
        release
    }

    /// Overlays have taken writes of this weight. Lets the oldest go if that ends a generation.
    fn bound_overlays(&mut self, written: usize) {
        if !self.generations.count(written) {
            return;
        }
        for replica in self.all.values_mut() {
            if let Machine::Table(machine) = &mut replica.machine {
                machine.end_generation();
            }
        }
    }

    /// Lets the oldest of the entries go that are kept for slow followers only, if they are too many.
    fn bound_kept(&mut self) {
        if self.kept_bytes <= self.keep {
            return;
        }
        let groups = || self.all.values().map(|replica| &replica.group);
        let holders = groups().filter(|group| group.kept_bytes() > 0).count();
        let sending = groups().filter(|group| group.is_sending()).count();
        // Half of what there may be, so that this is seldom done. Half of it is for those that send a snapshot:
        // what is written meanwhile has to follow it, or it was for nothing.
        let share = |of: usize| self.keep / 4 / u64::try_from(of.max(1)).unwrap_or(u64::MAX);
        let (share, larger) = (share(holders), share(sending));
        for Replica { group, .. } in self.all.values_mut() {
            group.bound_kept(if group.is_sending() { larger } else { share });
        }
        self.kept_bytes = self.all.values().map(|replica| replica.group.kept_bytes()).sum();
    }
}

/// Leadership was proven for `waiter`.
fn settle(group: &mut Group, machine: &mut Machine, waiter: Waiter) {
    match waiter {
        Waiter::Read(responder) => responder(Ok(group.committed())),
        Waiter::Answers(answers) => {
            let settled = group.hold(answers);
            machine.settle(settled);
        }
    }
}
