//! Decisions about the ranges of partitions.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::{Epoch, KeyRange, NodeId, PartitionId, TableDescription, planted};

use super::check_active;
use crate::{
    Catalog, Change, Decision, FeatureLevel, Meta, Outcome, PartitionDescription, PlannedSplit,
    Refusal, SplitCommand, SplitRefusal,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn decide_split(&self, command: &SplitCommand) -> Result<Decision, Refusal> {
        match command {
            SplitCommand::Begin { partition, epoch, border } => {
                self.begin_split(*partition, *epoch, border)
            }
            SplitCommand::Done { partition, epoch } => self.split_done(*partition, *epoch),
            SplitCommand::Release { partition } => {
                let (child, _) = self.partition_and_table(*partition)?;
                let child = PartitionDescription::clone(child);
                Ok(decision(PartitionDescription { waits_for_parent: false, ..child }, []))
            }
        }
    }

    /// Whether a partition of this epoch may be split now, wherever the border is.
    ///
    /// # Errors
    /// What a split would be refused with.
    pub fn check_split(&self, id: PartitionId, epoch: Epoch) -> Result<(), Refusal> {
        let (partition, table) = self.partition_and_table(id)?;
        check_epoch(partition, epoch)?;
        self.check_level(true, FeatureLevel::SPLITS)?;
        check_active(table)?;
        let is_unfinished = partition.waits_for_parent || self.waiting_child(partition).is_some();
        if partition.is_changing() || is_unfinished {
            return Err(Refusal::Split(SplitRefusal::UnderWay { partition: id }));
        }
        Ok(())
    }

    fn begin_split(
        &self,
        id: PartitionId,
        epoch: Epoch,
        border: &Bytes,
    ) -> Result<Decision, Refusal> {
        self.check_split(id, epoch)?;
        let (partition, table) = self.partition_and_table(id)?;
        let keeps_collections =
            table.local_indexes.is_empty() || KeyRange::of_hash(border).start == border;
        if !keeps_collections || partition.range.cut(border).is_none() {
            return Err(Refusal::Split(SplitRefusal::Border { partition: id }));
        }
        let meta = self.meta().ok_or(Refusal::NotFormed)?;
        let child = meta.next_partition;
        let spent = child.get().checked_add(1).ok_or(Refusal::PartitionIdsSpent)?;
        let meta = Meta { next_partition: PartitionId::new(spent), ..Meta::clone(meta) };
        let split = Some(PlannedSplit { border: border.clone(), child });
        let planned = PartitionDescription { split, ..PartitionDescription::clone(partition) };
        let filling = filling_too(table, id, child).map(Arc::new).map(Change::PutTable);
        Ok(decision(planned, filling.into_iter().chain([Change::PutMeta(Arc::new(meta))])))
    }

    /// The partition and its child, each with its part of the range.
    fn split_done(&self, id: PartitionId, epoch: Epoch) -> Result<Decision, Refusal> {
        let (partition, table) = self.partition_and_table(id)?;
        check_epoch(partition, epoch)?;
        let none = Refusal::Split(SplitRefusal::NoneUnderWay { partition: id });
        let mut child = partition.child().ok_or(none)?;
        child.waits_for_parent = !table.global_indexes.is_empty() && !planted!(ChildFeedsTooEarly);
        // Leaders move before data does: the member that leads least, of this table above all, is to lead the child.
        child.replicas.sort_by_cached_key(|(node, _)| {
            let is_closed = self.node(*node).is_none_or(|node| !node.is_open());
            (is_closed, led_by(*node, self.partitions_of(table.id)), self.holding(*node).preferred)
        });
        let range = KeyRange { end: Some(child.range.start.clone()), ..partition.range.clone() };
        let parent = PartitionDescription::clone(partition);
        let parent = PartitionDescription { range, epoch: child.epoch, split: None, ..parent };
        Ok(decision(parent, [Change::PutPartition(Arc::new(child))]))
    }
}

fn check_epoch(partition: &PartitionDescription, given: Epoch) -> Result<(), Refusal> {
    let stale = SplitRefusal::Stale { partition: partition.id, given, current: partition.epoch };
    if given == partition.epoch { Ok(()) } else { Err(Refusal::Split(stale)) }
}

/// A partition is this from now on.
fn decision(partition: PartitionDescription, more: impl IntoIterator<Item = Change>) -> Decision {
    let partition = Arc::new(partition);
    let changes = [Change::PutPartition(Arc::clone(&partition))].into_iter().chain(more).collect();
    Decision { changes, outcome: Outcome::Replicas(partition) }
}

/// How many of these partitions prefer a node as their leader.
fn led_by<'a>(
    node: NodeId,
    partitions: impl IntoIterator<Item = &'a Arc<PartitionDescription>>,
) -> usize {
    let preferred = partitions.into_iter().filter_map(|partition| partition.replicas.first());
    preferred.filter(|(preferred, _)| *preferred == node).count()
}

/// The table, if an index lacks items of the parent: then it may lack some of the child.
fn filling_too(
    table: &TableDescription,
    parent: PartitionId,
    child: PartitionId,
) -> Option<TableDescription> {
    let mut changed = table.clone();
    let fillings = changed.global_indexes.iter_mut().filter_map(|index| index.filling.as_mut());
    fillings.filter(|it| it.left.contains(&parent)).for_each(|it| it.left.push(child));
    (changed != *table && !planted!(ChildNotFilling)).then_some(changed)
}
