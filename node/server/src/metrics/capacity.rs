//! The units that tables and indexes consume on this node, read when Prometheus asks.

use std::sync::Arc;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{CounterVec, Opts};
use stator_coordinator::throughput::Accounts;
use stator_model::Access;
use stator_replica::Published;

use super::replica::TABLES;

/// See the module.
pub(crate) struct Capacity {
    look: Box<dyn Fn() -> Arc<Published> + Send + Sync>,
    accounts: Accounts,
    /// Never counted: they describe the families.
    described: [CounterVec; 2],
}

impl Capacity {
    /// Counters for the tables that `look` returns.
    pub(crate) fn new(
        look: impl Fn() -> Arc<Published> + Send + Sync + 'static,
        accounts: Accounts,
    ) -> prometheus::Result<Self> {
        Ok(Self { look: Box::new(look), accounts, described: counters()? })
    }
}

fn counters() -> prometheus::Result<[CounterVec; 2]> {
    let counter = |name, help| CounterVec::new(Opts::new(name, help), &["table", "index", "kind"]);
    Ok([
        counter(
            "stator_capacity_consumed_units_total",
            "Capacity units that this node has served, by kind: read or write. A transaction counts at \
             the node that runs it. Only the first 1,000 tables by name have series.",
        )?,
        counter(
            "stator_capacity_refused_total",
            "Reads and writes that this node has throttled for lack of units; each item of a batch \
             counts. In the mode Ignore: those that it would have throttled.",
        )?,
    ])
}

impl Collector for Capacity {
    fn desc(&self) -> Vec<&Desc> {
        self.described.iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let Ok([consumed, refused]) = counters() else { return Vec::new() };
        for table in (self.look)().catalog.tables().take(TABLES) {
            let indexes = table.secondary_indexes().map(|index| (index.id, &*index.name));
            for (id, index) in indexes.chain([(table.id, "")]) {
                for access in [Access::Read, Access::Write] {
                    let labels = [&*table.name, index, access.name()];
                    let spent = self.accounts.spent(id, access);
                    consumed.with_label_values(&labels).inc_by(spent.halves as f64 / 2.0);
                    refused.with_label_values(&labels).inc_by(spent.refused as f64);
                }
            }
        }
        [consumed.collect(), refused.collect()].concat()
    }
}
