//! The plans of PartiQL statements, read when Prometheus asks.

use std::sync::Arc;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntCounterVec, Opts};
use stator_coordinator::Shared;
use stator_coordinator::items::statements::Plans;
use stator_replica::Published;

use super::replica::TABLES;

/// See the module.
pub(crate) struct StatementPlans {
    look: Box<dyn Fn() -> Arc<Published> + Send + Sync>,
    shared: Arc<Shared>,
    /// Never counted: it describes the family.
    described: IntCounterVec,
}

impl StatementPlans {
    /// Counters for the tables that `look` returns.
    pub(crate) fn new(
        look: impl Fn() -> Arc<Published> + Send + Sync + 'static,
        shared: Arc<Shared>,
    ) -> prometheus::Result<Self> {
        Ok(Self { look: Box::new(look), shared, described: counter()? })
    }
}

fn counter() -> prometheus::Result<IntCounterVec> {
    let help = "PartiQL statements that clients ran on this node, by the operation that each became, such as \
                Query or Scan. Each page counts. Only the first 1,000 tables by name have series.";
    IntCounterVec::new(Opts::new("stator_server_statements_total", help), &["table", "plan"])
}

impl Collector for StatementPlans {
    fn desc(&self) -> Vec<&Desc> {
        self.described.desc()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let Ok(statements) = counter() else { return Vec::new() };
        for table in (self.look)().catalog.tables().take(TABLES) {
            for (plan, count) in self.shared.state::<Plans>().of(table.id) {
                statements.with_label_values(&[&*table.name, plan.name()]).inc_by(count);
            }
        }
        statements.collect()
    }
}
