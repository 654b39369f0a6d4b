//! The background tasks of a node, read when Prometheus asks.

use std::sync::Arc;
use std::time::Duration;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, Opts};
use stator_coordinator::{Shared, Task, tasks};
use stator_replica::Published;

use crate::clock;

/// A collector with a series for each kind of task.
pub(crate) struct TaskMetrics {
    view: Box<dyn Fn() -> Arc<Published> + Send + Sync>,
    shared: Arc<Shared>,
    gauges: [GaugeVec; 3],
}

impl TaskMetrics {
    pub(crate) fn new(
        view: impl Fn() -> Arc<Published> + Send + Sync + 'static,
        shared: Arc<Shared>,
    ) -> prometheus::Result<Self> {
        let gauge = |name, help| GaugeVec::new(Opts::new(name, help), &["kind"]);
        let gauges = [
            gauge("stator_server_tasks", "Background tasks that run on this node.")?,
            gauge(
                "stator_server_tasks_failing",
                "Background tasks whose last attempt has failed. `stator-node admin tasks` gives the cause.",
            )?,
            gauge(
                "stator_server_task_lag_seconds",
                "The age of the oldest change that a background task is working on.",
            )?,
        ];
        Ok(Self { view: Box::new(view), shared, gauges })
    }
}

impl Collector for TaskMetrics {
    fn desc(&self) -> Vec<&Desc> {
        self.gauges.iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let view = (self.view)();
        let all = tasks::of_node(&self.shared, &view.catalog, clock::steady(&view.clock));
        for kind in Task::KINDS {
            let tasks = all.iter().filter(|task| task.kind == *kind);
            let lag = tasks.clone().map(|task| task.lag_millis).max().unwrap_or(0);
            let values = [
                tasks.clone().count() as f64,
                tasks.filter(|task| task.failures > 0).count() as f64,
                Duration::from_millis(lag).as_secs_f64(),
            ];
            for (gauge, value) in self.gauges.iter().zip(values) {
                gauge.with_label_values(&[kind]).set(value);
            }
        }
        self.gauges.iter().flat_map(Collector::collect).collect()
    }
}
