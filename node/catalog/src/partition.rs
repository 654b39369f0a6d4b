//! What the catalog says of a partition, and of itself.

use bytes::Bytes;
use stator_model::clock::ClockStep;
use stator_model::{
    DescriptionVersion, Epoch, KeyRange, NodeId, PartitionId, ReplicaId, TableId, ThroughputMode,
};

use crate::FeatureLevel;
use crate::LaterClaim;

/// A partition as it stands: what requests are routed by. Immutable; a change is a new value.
///
/// ```text
/// CreateTable ──► being made ──PartitionReady──► ready ──PartitionDestroyed──► (none)
///                 ready = false                  ready = true    only when its table is DELETING
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionDescription {
    /// The partition and its Raft group.
    pub id: PartitionId,
    /// The table whose items it holds.
    pub table: TableId,
    /// The part of the table's key space that it holds.
    pub range: KeyRange,
    /// Raised with every change of range or membership: when it is done, given up or taken over by another.
    /// So an epoch has one change at most.
    pub epoch: Epoch,
    /// Where its replicas are, as its group last confirmed; at least one. The first is where its leader
    /// would best be.
    pub replicas: Vec<(NodeId, ReplicaId)>,
    /// Whether it has had a leader, so that it can serve.
    pub ready: bool,
    /// The version of its table's description that it runs under, as its leader last said.
    pub version: DescriptionVersion,
    /// What its group is to change about its members, until it has.
    pub change: Option<ReplicaChange>,
    /// How it is being split, until the new partition serves. Its replicas stay as they are meanwhile.
    pub split: Option<PlannedSplit>,
    /// It was split off the partition before it, and must not feed global indexes until they have all that was written before the split.
    /// Otherwise an old entry could replace a newer one. Neither of the two is split meanwhile.
    pub waits_for_parent: bool,
    /// It has been large or busy, so the [balancer](crate::balance) places it. All others are spread by their number.
    pub is_weighed: bool,
    /// An operator has chosen its first replica. Only a repair moves that.
    pub is_pinned: bool,
    /// The id of the next replica that it gets. All lower ones are spent.
    pub next_replica: ReplicaId,
}

/// A split that is under way. The left half stays the partition, and the rest becomes another one, its child, on the same nodes.
///
/// ```text
///            Begin                             Done
/// one range ───────► the range, and the plan ──────► two partitions
/// ```
///
/// The leader of the partition makes the cut, in its own log. The leader of the child reports with `Done` that there is one: so a child has
/// a record once most of its replicas hold its data. Until then the parent's nodes pass requests on to it. A plan is never given up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedSplit {
    /// The first location of the child.
    pub border: Bytes,
    /// The child.
    pub child: PartitionId,
}

/// A change of a partition's replicas that is under way: at most one comes and one goes.
///
/// ```text
///            Change                     Changed
/// replicas ─────────► replicas, change ─────────► what was the target
///    ▲                       │ Cancel
///    └──────── Changed ── replicas, and a change that removes what was to be added
/// ```
///
/// The leader of the group makes Raft's members the partition's [`target`](PartitionDescription::target),
/// whatever they are now, new ones first, and reports that with `Changed`. Only it knows how far it is.
/// Therefore a change that is cancelled does not just vanish: what was to be added may vote already, and
/// what was to be removed may be out of the group. The former is removed as any other replica is, the latter
/// comes back as what it was, unless it is lost: nodes keep the log and the vote of every
/// [member](PartitionDescription::members).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReplicaChange {
    /// The replica that comes.
    pub add: Option<(NodeId, ReplicaId)>,
    /// The replica that goes. Not one of `replicas` if it was to be added by a change that was cancelled.
    pub remove: Option<(NodeId, ReplicaId)>,
}

impl PartitionDescription {
    /// All replicas that there are or are to be. Their nodes keep them, with their logs and votes; all
    /// other nodes destroy what they have of the partition.
    pub fn members(&self) -> Vec<(NodeId, ReplicaId)> {
        let mut members = self.replicas.clone();
        let ReplicaChange { add, remove } = self.change.unwrap_or_default();
        members.extend(add);
        members.extend(remove.filter(|replica| !self.replicas.contains(replica)));
        members
    }

    /// The voters wanted in the group, and no other members: the replicas as they are once the change is
    /// done. The one that comes has the place of the one that goes.
    pub fn target(&self) -> Vec<(NodeId, ReplicaId)> {
        let mut target = self.replicas.clone();
        let ReplicaChange { add, remove } = self.change.unwrap_or_default();
        let place = target.iter().position(|replica| Some(*replica) == remove);
        match place {
            Some(place) => drop(target.splice(place..=place, add)),
            None => target.extend(add),
        }
        target
    }

    /// Its id, and that of the child that is planned.
    pub fn with_child(&self) -> impl Iterator<Item = PartitionId> + use<> {
        std::iter::once(self.id).chain(self.split.as_ref().map(|split| split.child))
    }

    /// What the planned child will be. Its leader has yet to report under which version it runs.
    pub fn child(&self) -> Option<Self> {
        let PlannedSplit { border, child } = self.split.as_ref()?;
        let (_, range) = self.range.cut(border)?;
        let (epoch, version) = (self.epoch.next(), DescriptionVersion::FIRST);
        Some(Self {
            id: *child,
            range,
            epoch,
            version,
            split: None,
            is_pinned: false,
            ..self.clone()
        })
    }

    /// Whether its replicas are being changed, or its range is.
    pub const fn is_changing(&self) -> bool {
        self.change.is_some() || self.split.is_some()
    }

    /// Whether a change was cancelled, and the group is still on its way back to `replicas`.
    pub fn is_going_back(&self) -> bool {
        self.change.is_some_and(|change| {
            let removes = change.remove.is_some_and(|replica| self.replicas.contains(&replica));
            change.add.is_none() && !removes
        })
    }
}

/// The id that follows those of these replicas: the next one of a partition whose replicas never changed.
pub(crate) fn following(replicas: &[(NodeId, ReplicaId)]) -> ReplicaId {
    let highest = replicas.iter().map(|(_, id)| id.get()).max();
    ReplicaId::new(highest.map_or(0, |id| id.saturating_add(1)))
}

/// What the catalog says of itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Meta {
    /// The cluster, minted once; a node of another cluster is not spoken to.
    pub cluster: [u8; 16],
    /// The node that formed the cluster, with others or alone.
    pub node: NodeId,
    /// The lowest id of the members of new Raft groups.
    pub replica: ReplicaId,
    /// The id of the next partition that is made. All lower ones are spent.
    pub next_partition: PartitionId,
    /// What may be written: nothing newer.
    pub level: FeatureLevel,
    /// Which limits of throughput are enforced.
    pub throughput: ThroughputMode,
    /// Whether replicas and leaders stay where they are, except for repairs.
    pub is_balance_paused: bool,
    /// The id of the next replica of the catalog itself. All lower ones are spent.
    pub next_catalog_replica: ReplicaId,
    /// See [`Catalog::unchecked_tables`](crate::Catalog::unchecked_tables). Some may be deleted since.
    pub unchecked_tables: Vec<TableId>,
    /// See [`Catalog::later_claims`](crate::Catalog::later_claims).
    pub later_claims: Vec<LaterClaim>,
    /// See [`Catalog::differences`](crate::Catalog::differences).
    pub differences: Vec<stator_model::Difference>,
    /// See [`Catalog::clock_steps`](crate::Catalog::clock_steps).
    pub clock_steps: Vec<ClockStep>,
}
