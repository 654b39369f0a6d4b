//! A run in which an operator declares a trigger for each table, and keeps changing its settings.

use std::sync::Arc;

use serde_json::json;
use stator_coordinator::Environment as _;
use stator_coordinator::admin::{Order, TriggerOrder, operate};
use stator_replica::{feed, trigger};

use super::World;
use crate::flight::{OwnTask, Purpose};
use crate::invariants::triggers::{self, is_paused};
use crate::receiver::{FAILURES, PARTIAL};
use crate::violation::Verdict;

impl World<'_> {
    /// Now and then some node is asked for that.
    pub(super) fn declare_trigger(&mut self) -> Option<()> {
        let plan = self.plan.triggers?;
        let at = self.random.chance(1, plan.every).then(|| self.random.place(self.nodes.len()))?;
        let here = Arc::clone(&self.nodes.get(at)?.process.as_ref()?.around);
        let tables: Vec<String> = self.catalog_at(at)?.tables().map(|it| it.name.clone()).collect();
        let (is_partial, random) = (self.random.chance(1, 2), &mut self.random);
        let place = random.place(tables.len());
        let (table, path) = (tables.get(place)?, if is_partial { PARTIAL } else { "/" });
        let spec = json!({
            "tableName": table,
            "startingPosition": "TRIM_HORIZON",
            "target": {"http": {"url": format!("http://target{path}")}, "timeoutSeconds": 1, "maxConcurrency": plan.max_concurrency},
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
        let order = Order::Triggers(TriggerOrder::Declare(format!("trigger-{place}"), declared));
        let declare = async move {
            // It is refused while the table has no stream, or the catalog no leader.
            let _ = operate(&*here, &order).await;
            false
        };
        self.nodes.get_mut(at)?.own.push(OwnTask::new(Purpose::Declaring, declare));
        Some(())
    }

    /// Whether all triggers that are not paused have delivered all there is, and that is noted.
    pub(super) fn is_all_delivered(&self) -> bool {
        self.sites().iter().all(|(_, picture, engine)| {
            picture.led().all(|(handle, table)| {
                table.triggers.declared.iter().filter(|it| !is_paused(&it.spec)).all(|it| {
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
        let delivered =
            triggers::hold(&self.sites(), &self.tuning.receiver(), process.around.service())?;
        self.summary.delivered = delivered;
        Ok(())
    }
}
