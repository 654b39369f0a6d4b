//! Decisions about the replicas of partitions.

use std::sync::Arc;

use stator_model::{NodeId, ReplicaId, planted};

use crate::{
    Catalog, Change, Decision, FeatureLevel, NodeState, Outcome, PartitionDescription, REPLICAS,
    Refusal, ReplicaChange, ReplicaCommand, ReplicaRefusal,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_replicas(&self, command: ReplicaCommand) -> Result<Decision, Refusal> {
        let (id, given) = command.basis();
        let (partition, table) = self.partition_and_table(id)?;
        let current = partition.epoch;
        if given != current && !planted!(StaleEpochAccepted) {
            let stale = ReplicaRefusal::Stale { partition: id, given, current };
            return Err(Refusal::Replicas(stale));
        }
        let decided = match command {
            ReplicaCommand::Change { .. } if !table.is_maintained() => {
                Err(ReplicaRefusal::Deleting { partition: id })
            }
            ReplicaCommand::Change { add, remove, .. } => {
                self.change_replicas(partition, add, remove)
            }
            ReplicaCommand::Changed { .. } => changed(partition),
            ReplicaCommand::Cancel { .. } => self.cancel(partition),
            ReplicaCommand::Prefer { .. } if partition.is_pinned => {
                Ok(PartitionDescription::clone(partition))
            }
            ReplicaCommand::Prefer { node, .. } => prefer(partition, node),
            ReplicaCommand::Pin { node: Some(node), .. } => {
                let is_pinned = self.has_level(FeatureLevel::BALANCE);
                prefer(partition, node).map(|it| PartitionDescription { is_pinned, ..it })
            }
            ReplicaCommand::Pin { node: None, .. } => Ok(PartitionDescription {
                is_pinned: false,
                ..PartitionDescription::clone(partition)
            }),
        };
        let decided = Arc::new(decided.map_err(Refusal::Replicas)?);
        let changes = if decided == *partition {
            Vec::new()
        } else {
            vec![Change::PutPartition(Arc::clone(&decided))]
        };
        Ok(Decision { changes, outcome: Outcome::Replicas(decided) })
    }

    fn change_replicas(
        &self,
        partition: &PartitionDescription,
        add: Option<NodeId>,
        remove: Option<NodeId>,
    ) -> Result<PartitionDescription, ReplicaRefusal> {
        let id = partition.id;
        if !partition.ready {
            return Err(ReplicaRefusal::NotReady { partition: id });
        }
        if add.is_none() && remove.is_none() {
            return Err(ReplicaRefusal::Nothing { partition: id });
        }
        let is_hopeless = |change: ReplicaChange| change.add.is_some_and(|it| self.is_lost(it.0));
        if !partition.change.is_none_or(is_hopeless) || partition.split.is_some() {
            return Err(ReplicaRefusal::UnderWay { partition: id });
        }
        let removed = |node| {
            let mut replicas = partition.replicas.iter().copied();
            let replica = replicas.find(|(on, _)| *on == node);
            replica.ok_or(ReplicaRefusal::NotThere { partition: id, node })
        };
        let remove = remove.map(removed).transpose()?;
        let add = add.map(|node| self.added(partition, node)).transpose()?;
        let changed = PartitionDescription {
            change: Some(ReplicaChange { add, remove }),
            next_replica: add.map_or(partition.next_replica, |(_, id)| id.next()),
            epoch: match partition.change {
                Some(_) => partition.epoch.next(),
                None => partition.epoch,
            },
            ..partition.clone()
        };
        let (left, least) = (changed.target().len(), partition.replicas.len().min(REPLICAS));
        if left < least {
            return Err(ReplicaRefusal::TooFew { partition: id, left, least });
        }
        Ok(changed)
    }

    /// The replica that a node gets.
    fn added(
        &self,
        partition: &PartitionDescription,
        node: NodeId,
    ) -> Result<(NodeId, ReplicaId), ReplicaRefusal> {
        let known = self.node(node).ok_or(ReplicaRefusal::UnknownNode { node })?;
        if partition.members().iter().any(|(on, _)| *on == node) {
            return Err(ReplicaRefusal::AlreadyThere { partition: partition.id, node });
        }
        if known.state != NodeState::Active {
            return Err(ReplicaRefusal::NotActive { node, state: known.state });
        }
        if known.away.is_some() {
            return Err(ReplicaRefusal::Away { node });
        }
        let id = partition.next_replica;
        let spent = ReplicaRefusal::IdsSpent { partition: partition.id };
        id.get().checked_add(1).map(|_| (node, id)).ok_or(spent)
    }

    fn cancel(
        &self,
        partition: &PartitionDescription,
    ) -> Result<PartitionDescription, ReplicaRefusal> {
        let id = partition.id;
        let change = partition.change.ok_or(ReplicaRefusal::NoneUnderWay { partition: id })?;
        if partition.is_going_back() {
            return Ok(partition.clone());
        }
        // What waits for a node that is away may take for ever: the lost one is replaced by another then.
        let waits = change.add.is_some_and(|(node, _)| self.is_away(node));
        let lost = change.remove.filter(|(node, _)| self.is_lost(*node));
        if let Some((node, _)) = lost.filter(|_| !waits) {
            return Err(ReplicaRefusal::ReplacesLost { partition: id, node });
        }
        Ok(PartitionDescription {
            change: Some(ReplicaChange { add: None, remove: change.add }),
            epoch: partition.epoch.next(),
            ..partition.clone()
        })
    }

    /// Whether the data of a node is gone for good.
    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        self.node(node).is_none_or(|node| node.state == NodeState::Lost)
    }

    /// Whether a node is away, and may come back.
    pub(super) fn is_away(&self, node: NodeId) -> bool {
        self.node(node).is_some_and(|node| node.away.is_some())
    }
}

fn prefer(
    partition: &PartitionDescription,
    node: NodeId,
) -> Result<PartitionDescription, ReplicaRefusal> {
    let mut preferred = partition.clone();
    let place = preferred.replicas.iter().position(|(on, _)| *on == node);
    let place = place.ok_or(ReplicaRefusal::NotThere { partition: partition.id, node })?;
    preferred.replicas.swap(0, place);
    Ok(preferred)
}

fn changed(partition: &PartitionDescription) -> Result<PartitionDescription, ReplicaRefusal> {
    if partition.change.is_none() {
        return Err(ReplicaRefusal::NoneUnderWay { partition: partition.id });
    }
    let replicas = partition.target();
    Ok(PartitionDescription {
        is_pinned: partition.is_pinned && replicas.first() == partition.replicas.first(),
        replicas,
        change: None,
        epoch: partition.epoch.next(),
        ..partition.clone()
    })
}
