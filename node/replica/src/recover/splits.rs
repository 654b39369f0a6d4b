//! Splits that the catalog of a survivor has and its replica has not, or the other way round. Both have to agree afterwards: otherwise the items
//! of a whole range would belong to no partition.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use stator_catalog::{Change, PartitionDescription, PlannedSplit};
use stator_model::{NodeId, PartitionId, ReplicaId};
use stator_store::state::PartitionState;
use stator_store::{Batch, Engine};

use super::{Error, Fate, Kept, Survivor};
use crate::apply::{Child, split_off};
use crate::clear::partitions_in;
use crate::entry::Split;

/// Notes with each replica its children that never had a replica here.
pub(super) fn find_unopened(
    kept: &mut BTreeMap<PartitionId, Kept>,
    destroyed: &[(PartitionId, ReplicaId)],
    engine: &dyn Engine,
) -> Result<(), Error> {
    let opened: BTreeSet<_> = kept.keys().copied().chain(destroyed.iter().map(|it| it.0)).collect();
    for (parent, kept) in kept.iter_mut().filter(|(_, kept)| kept.state.last_split.is_some()) {
        for (id, state) in partitions_in(engine, kept.tablet)? {
            if state.origin.is_some_and(|it| it.parent == *parent) && !opened.contains(&id) {
                kept.unopened.push(Child { id, state });
            }
        }
    }
    Ok(())
}

impl Survivor {
    /// What becomes of a partition that should have this replica here, and has none. It goes on with its parent, if that has its items.
    pub(super) fn fate_in_parent(
        &self,
        child: &PartitionDescription,
        replica: ReplicaId,
        gone: &BTreeSet<NodeId>,
    ) -> Fate {
        let holds_it = |kept: &Kept| {
            let is_unopened =
                kept.unopened.iter().any(|it| it.id == child.id && it.state.range == child.range);
            kept.replica == replica && (is_unopened || kept.state.range.covers(&child.range))
        };
        let mut older =
            self.catalog.partitions_of(child.table).iter().filter(|it| it.id < child.id);
        let parent = older.find(|it| self.kept.get(&it.id).is_some_and(holds_it));
        let fate = parent.map(|parent| self.fate(parent, gone));
        fate.filter(|fate| matches!(fate, Fate::Here(_))).unwrap_or(Fate::Nothing)
    }

    /// Makes the splits that the catalog has, and that never reached the replica with this state. Their totals stay with it.
    pub(super) fn missed_splits(
        &self,
        parent: PartitionId,
        state: &mut PartitionState,
    ) -> Vec<Child> {
        let Some(table) = state.table else { return Vec::new() };
        let last_first = self.catalog.partitions_of(table).iter().rev();
        let children = last_first.filter_map(|it| {
            let mut child = split_off(parent, state, Split::new(it.range.start.clone(), it.id))?;
            // The partition after it may wait for it.
            child.state.last_split = state.last_split;
            child.state.shard.iter_mut().for_each(|open| open.shard.parent = None);
            Some(child)
        });
        children.collect()
    }

    /// Plans the splits that replicas here have, and that never reached the catalog here.
    pub(super) fn plan_unknown_splits(&mut self) -> Result<(), Error> {
        for (id, kept) in &self.kept {
            let Some(record) = self.catalog.partition(*id).filter(|it| !it.is_changing()) else {
                continue;
            };
            let (state, _) = kept.replay(*id, &mut Batch::new())?;
            let border = state.range.end.filter(|end| record.range.cut(end).is_some());
            if let Some((border, child)) = border.zip(state.next) {
                let split = Some(PlannedSplit { border, child });
                let planned = PartitionDescription { split, ..PartitionDescription::clone(record) };
                self.catalog.apply(&Change::PutPartition(Arc::new(planned)));
            }
        }
        Ok(())
    }
}
