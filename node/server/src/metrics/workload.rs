//! The work of the serial parts of a node and the queue of its executor, read when Prometheus asks.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{CounterVec, GaugeVec, IntGauge, Opts};

use super::signed;
use crate::clock;
use crate::executor::Executor;
use crate::workload::Workload;

/// See the module.
pub(crate) struct WorkloadMetrics {
    workload: Arc<Workload>,
    executor: Executor,
    /// Each scrape sets all series, so only one may run at a time.
    scrape: Mutex<()>,
    busy: CounterVec,
    disk_wait: GaugeVec,
    queued: IntGauge,
    running: IntGauge,
}

impl WorkloadMetrics {
    pub(crate) fn new(workload: Arc<Workload>, executor: Executor) -> prometheus::Result<Self> {
        let busy = Opts::new(
            "stator_server_busy_seconds_total",
            "Time for which a part of the node has worked that can use only one core: poller, core, log or apply. With a \
             rate near 1 the node is saturated.",
        );
        let disk_wait = Opts::new(
            "stator_server_disk_wait_seconds",
            "For how long the write or sync has lasted that is under way, in the part log or apply. 0 if there is none.",
        );
        Ok(Self {
            workload,
            executor,
            scrape: Mutex::default(),
            busy: CounterVec::new(busy, &["part"])?,
            disk_wait: GaugeVec::new(disk_wait, &["part"])?,
            queued: IntGauge::new(
                "stator_server_executor_queued_tasks",
                "Tasks that could run, and wait for a thread. Most are requests.",
            )?,
            running: IntGauge::new(
                "stator_server_executor_running_tasks",
                "Tasks that have a thread. If they are more than the cores, some wait for the disk.",
            )?,
        })
    }

    fn all(&self) -> [&dyn Collector; 4] {
        [&self.busy, &self.disk_wait, &self.queued, &self.running]
    }
}

impl Collector for WorkloadMetrics {
    fn desc(&self) -> Vec<&Desc> {
        self.all().into_iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let _scrape = self.scrape.lock().unwrap_or_else(PoisonError::into_inner);
        self.busy.reset();
        for (part, worked) in self.workload.work_times(&self.executor) {
            self.busy.with_label_values(&[part]).inc_by(worked.as_secs_f64());
        }
        for (part, since) in self.workload.disk_calls() {
            let waited = since.map_or(Duration::ZERO, |it| clock::running().saturating_sub(it));
            self.disk_wait.with_label_values(&[part]).set(waited.as_secs_f64());
        }
        let tasks = self.executor.tasks();
        self.queued.set(signed(tasks.queued as u64));
        self.running.set(tasks.running.into());
        self.all().into_iter().flat_map(Collector::collect).collect()
    }
}
