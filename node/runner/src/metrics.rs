//! What a runner shows at /metrics.

use prometheus::{
    Histogram, HistogramOpts, IntCounter, IntCounterVec, IntGauge, Opts, Registry, TextEncoder,
    exponential_buckets,
};
use strum::VariantArray as _;

/// What became of a call.
#[derive(Clone, Copy, strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Outcome {
    Succeeded,
    Failed,
    Exited,
    TimedOut,
    Busy,
    Unready,
    Refused,
}

pub(crate) struct Metrics {
    registry: Registry,
    calls: IntCounterVec,
    pub(crate) seconds: Histogram,
    pub(crate) started: IntGauge,
    pub(crate) busy: IntGauge,
    pub(crate) restarts: IntCounter,
}

impl Metrics {
    pub(crate) fn new() -> prometheus::Result<Self> {
        let calls = Opts::new("stator_runner_calls_total", "Calls, by what became of them.");
        let seconds = HistogramOpts::new("stator_runner_call_seconds", "How long handlers took.");
        let metrics = Self {
            registry: Registry::new(),
            calls: IntCounterVec::new(calls, &["outcome"])?,
            seconds: Histogram::with_opts(seconds.buckets(exponential_buckets(0.004, 4.0, 10)?))?,
            started: IntGauge::new("stator_runner_processes", "Processes that have started.")?,
            busy: IntGauge::new("stator_runner_busy_processes", "Those that have a call.")?,
            restarts: IntCounter::new(
                "stator_runner_restarts_total",
                "Processes that were started again.",
            )?,
        };
        metrics.registry.register(Box::new(metrics.calls.clone()))?;
        metrics.registry.register(Box::new(metrics.seconds.clone()))?;
        metrics.registry.register(Box::new(metrics.started.clone()))?;
        metrics.registry.register(Box::new(metrics.busy.clone()))?;
        metrics.registry.register(Box::new(metrics.restarts.clone()))?;
        for outcome in Outcome::VARIANTS {
            metrics.calls.with_label_values(&[<&str>::from(outcome)]);
        }
        Ok(metrics)
    }

    pub(crate) fn count(&self, outcome: Outcome) {
        self.calls.with_label_values(&[<&str>::from(outcome)]).inc();
    }

    pub(crate) fn text(&self) -> String {
        TextEncoder::new().encode_to_string(&self.registry.gather()).unwrap_or_default()
    }
}
