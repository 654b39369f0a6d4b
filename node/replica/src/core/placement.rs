//! Where replicas are, and which of them lead. The leader of the catalog decides where; each node hands over by itself what others
//! would better lead. All nodes look at this once a second.

use std::time::Duration;

use stator_catalog::Command;
use stator_model::{NodeId, PartitionId, ReplicaId};

use super::neighbours::Neighbours;
use super::replicas::LocalReplicas;
use crate::event::DiskRoom;
use crate::group::Group;
use crate::health::Monitor;

/// How often a node looks whether replicas and leaders are where they belong.
const PLACE_EVERY: Duration = Duration::from_secs(1);
/// How long a replica leads before it gives way to the one that would best lead: longer than a node takes to hand
/// over what it leads and end, so that it is not given that back meanwhile.
const TENURE: Duration = Duration::from_secs(30);
/// The same for the first leader of a group. That of a child is beside the leader of its parent, which may have been split for its load.
const FIRST_TENURE: Duration = Duration::from_secs(2);
/// How long it leads on a node that is full or unfit before it looks for another. A transfer that came to nothing counts.
const TENURE_IN_TROUBLE: Duration = Duration::from_secs(2);

/// See the module.
pub(super) struct Placement {
    node: NodeId,
    /// When it looked last.
    looked: Duration,
    /// What room there is on the disk here.
    disk_room: DiskRoom,
    /// How long a node may be silent before others take its place; `None`: for ever.
    repair_after: Option<Duration>,
}

impl Placement {
    pub(super) fn new(node: NodeId, repair_after: Option<Duration>, now: Duration) -> Self {
        Self { node, looked: now, disk_room: DiskRoom::default(), repair_after }
    }

    pub(super) fn set_disk_room(&mut self, room: DiskRoom) {
        self.disk_room = room;
    }

    /// Whether there is no room here for new data.
    pub(super) fn is_low(&self) -> bool {
        self.disk_room != DiskRoom::Enough
    }

    /// Whether this node lacks the room for entries of a partition. The others can do without it if all of them are there and have room.
    pub(super) fn refuses_entries(
        &self,
        partition: PartitionId,
        replicas: &LocalReplicas,
        neighbours: &Neighbours,
    ) -> bool {
        match self.disk_room {
            DiskRoom::Enough | DiskRoom::Low => return false,
            DiskRoom::None => return partition != PartitionId::CATALOG,
            DiskRoom::VeryLow => {}
        }
        let record = replicas.catalog().and_then(|it| it.catalog().partition(partition));
        let has_room = |node: NodeId| node == self.node || neighbours.has_room(node);
        record
            .is_some_and(|it| it.replicas.len() > 2 && it.replicas.iter().all(|it| has_room(it.0)))
    }

    /// Whether it is time to look again. Then this is a look.
    pub(super) fn is_due(&mut self, now: Duration) -> bool {
        let is_due = now >= self.looked + PLACE_EVERY;
        if is_due {
            self.looked = now;
        }
        is_due
    }

    /// Which partitions that are led here other nodes are to lead.
    pub(super) fn transfers(
        &self,
        replicas: &LocalReplicas,
        neighbours: &Neighbours,
        health: &Monitor,
        now: Duration,
    ) -> Vec<(PartitionId, NodeId)> {
        if self.is_low() || health.is_unfit() {
            // A slow leader is better than one that takes no new data.
            let is_better =
                |node| neighbours.has_room(node) && (self.is_low() || health.can_lead(node));
            // The snapshot of an unfit node may never arrive, as over a cut link.
            let may_go = |group: &Group| health.is_unfit() || !group.is_sending();
            return to_better_nodes(replicas, may_go, is_better, now);
        }
        let is_well = |node| neighbours.has_room(node) && health.is_proven(node);
        to_best_leader(replicas, is_well, now).into_iter().collect()
    }

    /// What this node asks of the catalog, if it leads it: repair, and the next changes of replicas.
    pub(super) fn commands(
        &self,
        replicas: &mut LocalReplicas,
        neighbours: &mut Neighbours,
        now: Duration,
    ) -> Vec<Command> {
        let Some(machine) = replicas.catalog_mut() else { return Vec::new() };
        let Some(catalog) = machine.deciding() else { return Vec::new() };
        let absence = catalog.absence_due(&neighbours.silence(now), self.repair_after);
        let full = neighbours.full().chain(self.is_low().then_some(self.node));
        absence.into_iter().chain(machine.due(full.collect())).collect()
    }
}

/// Has others lead all that they can, at once.
fn to_better_nodes(
    replicas: &LocalReplicas,
    may_go: impl Fn(&Group) -> bool,
    is_better: impl Fn(NodeId) -> bool,
    now: Duration,
) -> Vec<(PartitionId, NodeId)> {
    let Some(machine) = replicas.catalog() else { return Vec::new() };
    let catalog = machine.catalog();
    let other = |(id, group): (PartitionId, &Group)| {
        let can_take_over = |(node, replica): &&(NodeId, ReplicaId)| {
            is_better(*node) && group.may_give_way(*replica, TENURE_IN_TROUBLE, now)
        };
        let members = match id {
            PartitionId::CATALOG => catalog.voters().collect(),
            _ => catalog.partition(id)?.replicas.clone(),
        };
        Some((id, members.iter().find(can_take_over)?.0))
    };
    replicas.groups().filter(|(_, group)| may_go(group)).filter_map(other).collect()
}

/// Has the replica lead that would best lead, of one group that is led here: one after the other, so that
/// clients hardly notice.
fn to_best_leader(
    replicas: &LocalReplicas,
    is_well: impl Fn(NodeId) -> bool,
    now: Duration,
) -> Option<(PartitionId, NodeId)> {
    let catalog = replicas.catalog()?.catalog();
    let best = |(id, group): (PartitionId, &Group)| {
        let partition = catalog.partition(id).filter(|it| it.change.is_none())?;
        let (node, replica) = *partition.replicas.first()?;
        let is_open = catalog.node(node).is_some_and(|it| it.is_open());
        let is_able = is_open && is_well(node);
        let tenure = if group.is_first_leader() { FIRST_TENURE } else { TENURE };
        // A snapshot that is on its way would be for nothing.
        let gives_way = is_able && !group.is_sending() && group.may_give_way(replica, tenure, now);
        gives_way.then_some((id, node))
    };
    if replicas.groups().any(|(_, group)| group.is_handing_over()) {
        return None;
    }
    replicas.groups().find_map(best)
}
