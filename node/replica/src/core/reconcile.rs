//! Brings this node in line with the catalog: creates and destroys replicas.
//!
//! It compares what there is with what there should be, and never follows single changes. So a crash in between, or a catalog that
//! arrives late, leaves nothing undone.

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::{Catalog, Command, PartitionDescription};
use stator_model::{DescriptionVersion, Epoch, PartitionId, ReplicaId, TableDescription, planted};
use stator_store::state::PartitionState;

use super::reports::Report;
use super::to_compare::ToCompare;
use super::{Core, Replica};
use crate::apply::ApplyTask;
use crate::clear::Clearing;
use crate::group::{Error, Group, GroupStart, Members};
use crate::handle::ReplicaHandle;
use crate::machine::{Configuration, Machine};

/// The epoch of a partition whose replicas and range never changed.
pub(super) const FIRST_EPOCH: Epoch = Epoch::new(1);

/// What this node has to do, according to the catalog.
enum Todo {
    Create(Arc<PartitionDescription>, ReplicaId),
    Destroy(PartitionId),
    /// Of the leader of the catalog.
    Command(Command),
    Report(PartitionId, Report),
    /// A partition that is led here runs under an older version.
    Configure(PartitionId, Configuration),
}

impl Core {
    /// Creates and destroys replicas as the catalog has them, and reports what was done. May be called at any time.
    pub(super) fn reconcile(&mut self, to_compare: &ToCompare, now: Duration) -> Result<(), Error> {
        self.learn_members(to_compare);
        self.learn_neighbours();
        self.align_members(to_compare);
        for todo in self.todo(to_compare) {
            match todo {
                Todo::Create(partition, replica) => self.create(&partition, replica, now)?,
                Todo::Destroy(partition) => self.destroy(partition),
                Todo::Command(command) => self.replicas.command(command),
                Todo::Report(partition, report) => _ = self.report(partition, report),
                Todo::Configure(partition, wanted) => self.replicas.configure(partition, wanted),
            }
        }
        Ok(())
    }

    /// Hands groups the nodes of their members.
    fn learn_members(&mut self, to_compare: &ToCompare) {
        let Some(machine) = self.replicas.catalog() else { return };
        let settled = |partition: &Arc<PartitionDescription>| {
            let table = machine.catalog().table(&partition.table);
            partition.ready && table.is_none_or(|table| partition.version >= table.target_version())
        };
        // What is being split off has no record yet, and the members of its parent.
        let known = |id: PartitionId| match machine.catalog().partition(id) {
            Some(partition) => Some((id, Arc::clone(partition), settled(partition))),
            None => Some((id, Arc::clone(machine.catalog().parent_of(id)?), false)),
        };
        let here = self.replicas.among(to_compare).into_iter();
        let here: Vec<_> = here.filter_map(known).collect();
        let catalog = machine.members();
        for (id, partition, is_settled) in here {
            self.replicas.learn_members(id, &partition.members(), !is_settled);
        }
        self.replicas.learn_members(PartitionId::CATALOG, &catalog, false);
    }

    /// Notes which other nodes there are: all have a replica of the catalog. One that is lost is ignored, and its silence
    /// would wake nothing.
    fn learn_neighbours(&mut self) {
        let Some(catalog) = self.replicas.catalog_group() else { return };
        let nodes = catalog.nodes().filter(|node| *node != self.node);
        for gone in self.neighbours.replace(&nodes.collect()) {
            self.replicas.contact_lost(gone);
        }
    }

    fn todo(&self, to_compare: &ToCompare) -> Vec<Todo> {
        let Some(machine) = self.replicas.catalog() else { return Vec::new() };
        let catalog = machine.catalog();
        // A sole voter knows all there is to know once it has replayed its log, and waits for that.
        let decides_alone = self.replicas.catalog_group().is_some_and(Group::is_sole_voter);
        if decides_alone && machine.deciding().is_none() {
            return Vec::new();
        }
        let mut todo = self.gone(catalog, to_compare);
        todo.extend(self.split_off(machine.deciding().unwrap_or(catalog), to_compare));
        let due = to_compare.among(catalog.partitions().map(|partition| partition.id));
        for partition in due.into_iter().filter_map(|id| catalog.partition(id)) {
            let members = partition.members();
            let here = members.iter().find(|(node, _)| *node == self.node);
            let id = partition.id;
            let doomed = catalog.table(&partition.table).is_none_or(|table| table.is_doomed());
            // What this replica has decided, if it leads the catalog, may be ahead of what is applied.
            let decides = machine.deciding().is_some();
            let decided = machine.deciding().unwrap_or(catalog).partition(id);
            todo.extend(self.missed_child(partition).filter(|_| !doomed));
            match (doomed, here, self.replicas.get(id)) {
                // A catalog that lags behind may name what is destroyed already.
                (false, Some((_, replica)), None)
                    if !self.log.is_destroyed(id, *replica) && !self.is_to_come(partition) =>
                {
                    todo.push(Todo::Create(Arc::clone(partition), *replica));
                }
                // The catalog's record does not have this replica. If the id was given out before that record was written, the
                // replica was removed. Else the catalog here is out of date.
                (false, here, Some(Replica { group, .. }))
                    if here.is_none_or(|(_, replica)| *replica != group.replica())
                        && group.replica() < partition.next_replica
                        && !self.splits.is_of(id) =>
                {
                    todo.push(Todo::Destroy(id));
                }
                (false, _, Some(here)) if here.group.is_leading() => {
                    let table = catalog.table(&partition.table);
                    todo.extend(configuring(here, partition, decided, table));
                    if decided.is_some_and(|partition| !partition.ready) {
                        todo.push(Todo::Report(id, Report::Ready));
                    }
                }
                (false, _, _) => {}
                (true, _, Some(_)) => todo.push(Todo::Destroy(id)),
                // Other nodes destroy theirs when they see it: what the catalog does not name any more
                // goes, whenever that is noticed.
                (true, _, None) if decides && decided.is_some() && !self.log.is_closing(id) => {
                    todo.push(Todo::Command(Command::PartitionDestroyed { partition: id }));
                }
                (true, _, None) => {}
            }
        }
        todo
    }

    /// Replicas here of partitions that the catalog does not have any more. One whose id it has not given out yet is different:
    /// this node's catalog may still be replaying its log.
    fn gone(&self, catalog: &Catalog, to_compare: &ToCompare) -> Vec<Todo> {
        let Some(meta) = catalog.meta() else { return Vec::new() };
        let here = self.replicas.among(to_compare).into_iter();
        let tables =
            here.filter(|id| *id != PartitionId::CATALOG && self.replicas.get(*id).is_some());
        let is_known = |id| catalog.partition(id).is_some() || catalog.parent_of(id).is_some();
        let gone = tables.filter(|id| *id < meta.next_partition && !is_known(*id));
        gone.map(Todo::Destroy).collect()
    }

    /// Reports of partitions that are led here and were split off others.
    fn split_off(&self, catalog: &Catalog, to_compare: &ToCompare) -> Vec<Todo> {
        let here = self.replicas.among(to_compare).into_iter();
        let led = here.filter(|id| self.replicas.get(*id).is_some_and(|it| it.group.is_leading()));
        let report = |parent: &Arc<PartitionDescription>| {
            Todo::Report(parent.id, Report::Split(parent.epoch))
        };
        led.filter_map(|id| catalog.parent_of(id).map(report)).collect()
    }

    /// The planned child of a partition whose replica here got a snapshot from after the split. It needs a snapshot too, and may need this
    /// node's vote.
    fn missed_child(&self, parent: &PartitionDescription) -> Option<Todo> {
        let child = parent.child()?;
        let group = &self.replicas.get(parent.id)?.group;
        let is_missed = child.replicas.contains(&(self.node, group.replica()))
            && group.began_without(&child.range)
            && !self.splits.brings(child.id)
            && self.replicas.get(child.id).is_none()
            && !self.log.had(child.id);
        is_missed.then(|| Todo::Create(Arc::new(child), group.replica()))
    }

    /// Whether this partition is about to be split off another one here: its data is here already.
    fn is_to_come(&self, partition: &PartitionDescription) -> bool {
        let holds_it = |id| {
            let other = self.replicas.get(id).map(|it| it.group.handle());
            // One that waits for its first snapshot holds nothing.
            other.is_some_and(|it| it.applied().get() > 0 && it.range().covers(&partition.range))
        };
        // Most partitions were never split.
        partition.epoch > FIRST_EPOCH
            && (self.splits.brings(partition.id)
                || self.replicas.catalog().is_some_and(|machine| {
                    let siblings = machine.catalog().partitions_of(partition.table).iter();
                    siblings.map(|sibling| sibling.id).any(holds_it)
                }))
    }

    /// Creates this node's replica of a partition. One of the first begins with the others; one that comes later
    /// has nothing and waits for a snapshot: the voters by then it could only guess.
    fn create(
        &mut self,
        partition: &PartitionDescription,
        replica: ReplicaId,
        now: Duration,
    ) -> Result<(), Error> {
        let founds = partition.epoch == FIRST_EPOCH
            && partition.replicas.iter().any(|(node, id)| (*node, *id) == (self.node, replica));
        let state = if founds {
            // Which of them is to lead may have changed since, and the table's description: all begin with the same bytes.
            let mut voters: Vec<_> = partition.replicas.iter().map(|(_, id)| *id).collect();
            voters.sort_unstable();
            PartitionState {
                epoch: partition.epoch,
                range: partition.range.clone(),
                table: Some(partition.table),
                description_version: DescriptionVersion::FIRST,
                ..PartitionState::founding(voters)
            }
        } else {
            PartitionState::blank()
        };
        let machine = self.factory.table_machine(partition.id);
        self.install((partition.id, replica), (state, &partition.members()), machine, now)
    }

    /// Installs a blank replica under a fresh tablet. The only voter stands for election at once, and so does
    /// one of several, so that a new group does not wait for an election timeout.
    pub(super) fn install(
        &mut self,
        id: (PartitionId, ReplicaId),
        (state, members): (PartitionState, &Members),
        machine: Machine,
        now: Duration,
    ) -> Result<(), Error> {
        let (start, record) = self.factory.install(id, &state, now);
        self.log.installed(record);
        self.open(start, state, members, machine)
    }

    /// Takes a replica in.
    pub(super) fn open(
        &mut self,
        start: GroupStart,
        state: PartitionState,
        members: &Members,
        machine: Machine,
    ) -> Result<(), Error> {
        let partition = start.partition;
        let tablet = start.installed.tablet;
        self.tablets.used(tablet, partition);
        let handle = Arc::new(ReplicaHandle::new(partition, tablet, &state));
        let mut group = Group::new(start, &state.conf_state, Arc::clone(&handle))?;
        group.learn_members(members);
        group.begin()?;
        self.output.clear.extend(Clearing::of_items(&handle));
        self.output.apply.push(ApplyTask::Open { handle, state: Box::new(state) });
        self.replicas.insert(partition, Replica { group, machine });
        self.changed(partition);
        Ok(())
    }

    /// Ends this node's replica of a partition that is no more.
    fn destroy(&mut self, partition: PartitionId) {
        let Some(Replica { group, mut machine }) = self.replicas.remove(partition) else { return };
        let (replica, tablet) = (group.replica(), group.tablet());
        machine.retire(None);
        self.output.drop.extend(group.destroy());
        self.log.destroyed(partition, replica);
        if planted!(TabletDroppedTooEarly) {
            self.output.drop.push(tablet);
        }
        self.log.close(partition, tablet);
        self.changed(partition);
    }
}

/// What is to be done so that a partition which is led here runs under the newest version of its table's description, and
/// the catalog knows. `decided` is the partition's record as it will be, if this replica leads the catalog.
fn configuring(
    here: &Replica,
    partition: &PartitionDescription,
    decided: Option<&Arc<PartitionDescription>>,
    table: Option<&Arc<TableDescription>>,
) -> Option<Todo> {
    let Machine::Table(machine) = &here.machine else { return None };
    let (id, version) = (partition.id, machine.version()?);
    if let Some(table) = table.filter(|table| table.version > version) {
        return Some(Todo::Configure(id, Configuration::of(table)));
    }
    // A split is made under the version of the description.
    if table.is_some_and(|table| table.target_version() > version) && partition.split.is_none() {
        return Some(Todo::Configure(id, Configuration::LAST));
    }
    let is_unknown = decided.is_some_and(|decided| decided.version < version);
    is_unknown.then_some(Todo::Report(id, Report::Configured(version)))
}
