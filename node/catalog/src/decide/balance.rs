//! Decisions about what the [balancer](crate::balance) may move.

use std::sync::Arc;

use stator_model::PartitionId;

use crate::{
    Catalog, Change, Decision, FeatureLevel, Meta, Outcome, PartitionDescription, Refusal,
};

#[cfg(test)]
mod tests;

impl Catalog {
    pub(super) fn weigh(&self, partitions: &[PartitionId]) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::BALANCE)?;
        let known = partitions.iter().filter_map(|id| self.partition(*id));
        let changes = known.filter(|it| !it.is_weighed).map(|it| {
            let weighed =
                PartitionDescription { is_weighed: true, ..PartitionDescription::clone(it) };
            Change::PutPartition(Arc::new(weighed))
        });
        Ok(Decision { changes: changes.collect(), outcome: Outcome::Set })
    }

    pub(super) fn pause_balance(&self, is_balance_paused: bool) -> Result<Decision, Refusal> {
        self.check_level(is_balance_paused, FeatureLevel::BALANCE)?;
        let meta =
            Meta { is_balance_paused, ..Meta::clone(self.meta().ok_or(Refusal::NotFormed)?) };
        Ok(Decision { changes: vec![Change::PutMeta(Arc::new(meta))], outcome: Outcome::Set })
    }
}
