//! A run in which an operator declares a trigger for each table, and keeps changing its settings.

use std::sync::Arc;

use serde_json::json;
use stator_coordinator::Environment as _;
use stator_coordinator::admin::{Order, TriggerOrder, operate};
use stator_model::trigger::Load;
use stator_replica::{feed, trigger};

use super::World;
use crate::flight::{OwnTask, Purpose};
use crate::invariants::triggers::{self, can_work};
use crate::receiver::{FAILURES, PARTIAL};
use crate::violation::Verdict;

impl World<'_> {
    /// Now and then some node is asked for that.
    pub(super) fn declare_trigger(&mut self) -> Option<()> {
        let plan = self.plan.triggers?;
        let at = self.random.chance(1, plan.every).then(|| self.random.place(self.nodes.len()))?;
        let here = Arc::clone(&self.nodes.get(at)?.process.as_ref()?.around);
        let catalog = self.catalog_at(at)?;
        let followed = catalog.tables_with_triggers().map(|table| table.id);
        self.tuning.receiver().followed.extend(followed);
        let tables: Vec<String> =
            catalog.tables().filter(|it| it.is_named()).map(|it| it.name.clone()).collect();
        let random = &mut self.random;
        let (table, kind) = (tables.get(random.place(tables.len()))?, random.below(5));
        let is_partial = kind == 0;
        let mut target = match kind {
            0 => json!({"http": {"url": format!("http://target{PARTIAL}")}}),
            1 => json!({"kafka": {"brokers": ["target:1"], "topic": "t"}}),
            2 => json!({"sqs": {"queueARN": "arn:aws:sqs:here-1:1:q.fifo"}}),
            _ => json!({"http": {"url": "http://target/"}}),
        };
        let limits =
            [("timeoutSeconds", json!(1)), ("maxConcurrency", json!(plan.max_concurrency))];
        target.as_object_mut()?.extend(limits.map(|(name, value)| (name.to_owned(), value)));
        let spec = json!({
            "tableName": table,
            "startingPosition": "TRIM_HORIZON",
            "initialLoad": plan.loads,
            "target": target,
            "enabled": !random.chance(1, 8),
            "batchSize": random.within(1, 5),
            "maximumBatchingWindowInSeconds": u8::from(random.chance(1, 8)),
            "parallelizationFactor": random.within(1, 3),
            "maximumRetryAttempts": if random.chance(1, 2) { -1 } else { 0 },
            "bisectBatchOnFunctionError": random.chance(1, 2),
            "functionResponseTypes": Vec::from_iter(is_partial.then_some("ReportBatchItemFailures")),
            "destinationConfig": {"onFailure": {"target": {"http": {"url": format!("http://{FAILURES}")}}}},
        });
        let declared = serde_json::from_value(json!({"spec": spec})).ok()?;
        let name = table.to_lowercase().replace('_', "-");
        let order = Order::Triggers(TriggerOrder::Declare(name, declared));
        let declare = async move {
            // It is refused while the table is being deleted, or the catalog has no leader.
            let _ = operate(&*here, &order).await;
            false
        };
        self.nodes.get_mut(at)?.own.push(OwnTask::new(Purpose::Declaring, declare));
        Some(())
    }

    /// Whether all triggers that can work have delivered all there is, and that is noted.
    pub(super) fn is_all_delivered(&self) -> bool {
        self.sites().iter().all(|(_, picture, engine)| {
            picture.led().all(|(handle, table)| {
                table.triggers.declared.iter().filter(|it| can_work(table, it)).all(|it| {
                    if table.deleted().is_some() || matches!(it.load, Some(Load::Running(_))) {
                        return false;
                    }
                    let progress =
                        trigger::progress(*engine, handle, it.subscription()).ok().flatten();
                    progress
                        .zip(feed::last_change(*engine, handle).ok())
                        .is_some_and(|(it, last)| it.position >= last)
                })
            })
        })
    }

    pub(super) fn check_triggers(&mut self) -> Verdict {
        let Some(process) = self.nodes.iter().find_map(|node| node.process.as_ref()) else {
            return Ok(());
        };
        let receiver = self.tuning.receiver();
        let delivered = triggers::hold(&self.sites(), &receiver, process.around.service())?;
        let loaded = receiver.taken.values().flatten().filter(|at| at.is_loaded()).count();
        let partial_answers = receiver.partial_answers;
        drop(receiver);
        (self.summary.delivered, self.summary.loaded) = (delivered, loaded as u64);
        self.summary.partial_answers = partial_answers;
        Ok(())
    }
}
