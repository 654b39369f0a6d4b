//! The triggers of the cluster as far as they work on this node, read when Prometheus asks.

use std::sync::Arc;
use std::time::Duration;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{Gauge, GaugeVec, IntCounterVec, Opts};
use stator_coordinator::{Shared, triggers};
use stator_replica::Published;

use crate::clock;

/// A collector with series for each trigger.
pub(crate) struct TriggerMetrics {
    view: Box<dyn Fn() -> Arc<Published> + Send + Sync>,
    shared: Arc<Shared>,
    /// Never set: they describe the families.
    described: Families,
}

struct Families {
    records: IntCounterVec,
    failed_calls: IntCounterVec,
    lag: GaugeVec,
    failing: GaugeVec,
    held: Gauge,
}

impl Families {
    fn new() -> prometheus::Result<Self> {
        let gauge = |name, help| GaugeVec::new(Opts::new(name, help), &["trigger"]);
        let records = Opts::new(
            "stator_trigger_records_total",
            "Records by what became of them: delivered, filtered, diverted to the destination for failures, discarded for lack of one, \
             or lost from the change log before they were read.",
        );
        let failed_calls = Opts::new(
            "stator_trigger_failed_calls_total",
            "Calls that a target has not taken, wholly or in part.",
        );
        Ok(Self {
            records: IntCounterVec::new(records, &["trigger", "outcome"])?,
            failed_calls: IntCounterVec::new(failed_calls, &["trigger"])?,
            lag: gauge(
                "stator_trigger_lag_seconds",
                "The age of the oldest record that waits in a partition that this node leads.",
            )?,
            failing: gauge(
                "stator_trigger_failing_partitions",
                "Partitions that this node leads, and whose last call has failed or whose stream is switched off.",
            )?,
            held: Gauge::new(
                "stator_trigger_held_bytes",
                "Records that all triggers have read on this node, and not yet delivered.",
            )?,
        })
    }

    fn all(&self) -> [&dyn Collector; 5] {
        [&self.records, &self.failed_calls, &self.lag, &self.failing, &self.held]
    }
}

impl TriggerMetrics {
    pub(crate) fn new(
        view: impl Fn() -> Arc<Published> + Send + Sync + 'static,
        shared: Arc<Shared>,
    ) -> prometheus::Result<Self> {
        Ok(Self { view: Box::new(view), shared, described: Families::new()? })
    }
}

impl Collector for TriggerMetrics {
    fn desc(&self) -> Vec<&Desc> {
        self.described.all().into_iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let Ok(families) = Families::new() else { return Vec::new() };
        let view = (self.view)();
        for (name, shown) in
            triggers::of_node(&self.shared, &view.catalog, clock::steady(&view.clock))
        {
            let name = name.as_str();
            for (outcome, count) in shown.counts.records() {
                families.records.with_label_values(&[name, outcome]).inc_by(count);
            }
            families.failed_calls.with_label_values(&[name]).inc_by(shown.counts.failed_calls);
            families
                .lag
                .with_label_values(&[name])
                .set(Duration::from_millis(shown.lag_millis).as_secs_f64());
            families.failing.with_label_values(&[name]).set(shown.failing as f64);
        }
        families.held.set(triggers::held_bytes(&self.shared) as f64);
        families.all().into_iter().flat_map(Collector::collect).collect()
    }
}
