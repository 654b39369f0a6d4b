//! Admits a transaction as a whole, before any of its work, and pays for it at the tills of the node that runs it.
//!
//! If each action were admitted by itself, those that pass would use up the units that the others lack, try after try.

use std::collections::{BTreeMap, BTreeSet};

use stator_capacity::Touched;
use stator_model::{Access, Exceeded, Location, PartitionId, TableId, ThroughputMode};
use stator_operation::transaction::Admission;
use stator_protocol::ApiError;

use crate::Environment;
use crate::base::attempts::question::is_throttled;
use crate::throughput::{Deposit, count_throttled, throttled};

/// A transaction that may begin.
pub(super) struct Bill {
    pub(super) admission: Admission,
    /// The table of each action.
    tables: Vec<TableId>,
    /// Empty if replicas admit the actions.
    deposits: BTreeMap<TableId, Deposit>,
}

impl Bill {
    /// Admits the actions on these items.
    ///
    /// # Errors
    /// For each action, what throttles it. No units are used then.
    pub(super) async fn open(
        here: &impl Environment,
        items: Vec<(TableId, &Location)>,
        access: Access,
    ) -> Result<Self, Vec<Option<ApiError>>> {
        let (admission, mode) =
            here.view(|it| (Admission::of(&it.catalog), it.catalog.throughput()));
        let tables = items.iter().map(|(table, _)| *table).collect();
        let mut bill = Self { admission, tables, deposits: BTreeMap::new() };
        if admission == Admission::AtReplica {
            return Ok(bill);
        }
        let mut reasons = bill.ask_tills(here, access).await;
        if mode == ThroughputMode::Strict && reasons.iter().all(Option::is_none) {
            reasons = bill.ask_partitions(here, &items, access).await;
        }
        if reasons.iter().all(Option::is_none) {
            return Ok(bill);
        }
        bill.refund();
        for ((table, location), _) in items.iter().zip(&reasons).filter(|it| it.1.is_some()) {
            count_throttled(here, (*table, access), Touched::Item(location.as_bytes()));
        }
        Err(reasons)
    }

    async fn ask_tills(
        &mut self,
        here: &impl Environment,
        access: Access,
    ) -> Vec<Option<ApiError>> {
        let (mut counts, mut refusals) = (BTreeMap::new(), BTreeMap::new());
        self.tables.iter().for_each(|table| *counts.entry(*table).or_default() += 1);
        for (table, actions) in counts {
            match Deposit::for_actions(here, (table, access), actions).await {
                Ok(deposit) => _ = self.deposits.insert(table, deposit),
                Err(error) => _ = refusals.insert(table, error),
            }
        }
        self.tables.iter().map(|table| refusals.get(table).cloned()).collect()
    }

    async fn ask_partitions(
        &self,
        here: &impl Environment,
        items: &[(TableId, &Location)],
        access: Access,
    ) -> Vec<Option<ApiError>> {
        let partitions: Vec<Option<PartitionId>> = here.view(|it| {
            items.iter().map(|(table, at)| Some(it.catalog.locate(*table, at)?.id)).collect()
        });
        let mut questions = Vec::new();
        for id in partitions.iter().flatten().copied().collect::<BTreeSet<_>>() {
            questions.push(async move { is_throttled(here, id, access).await.then_some(id) });
        }
        let spent: BTreeSet<_> = here.all(questions).await.into_iter().flatten().collect();
        let reason = |(table, partition): (&TableId, Option<PartitionId>)| {
            spent.get(&partition?)?;
            self.deposits.get(table)?.count_refusal();
            Some(throttled(here, *table, access, Exceeded::KeyRange))
        };
        self.tables.iter().zip(partitions).map(reason).collect()
    }

    /// Pays for one attempt, whose actions had these results. It is free if a store or an index that is behind has throttled one.
    pub(super) fn pay<T>(&mut self, results: &[Result<T, ApiError>], halves: impl Fn(&T) -> u32) {
        if results.iter().any(|result| result.as_ref().is_err_and(ApiError::is_throttled)) {
            return self.refund();
        }
        for (table, deposit) in &mut self.deposits {
            let own = self.tables.iter().zip(results).filter(|(of, _)| *of == table);
            let costs =
                own.map(|(_, it)| it.as_ref().map_or_else(ApiError::unpaid_halves, &halves));
            deposit.pay(costs.fold(0, u32::saturating_add));
        }
    }

    fn refund(&mut self) {
        self.deposits.values_mut().for_each(|deposit| deposit.pay(0));
    }
}
