//! What is wrong with this node, and which others it does not reach, read when Prometheus asks.

use std::sync::{Mutex, PoisonError, Weak};

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntGauge, IntGaugeVec, Opts};
use stator_coordinator::Environment as _;

use super::signed;
use crate::node::Node;

/// See the module. What is well has no series: else each node would have one for each other.
pub(crate) struct HealthMetrics {
    node: Weak<Node>,
    /// Each scrape sets all series, so only one may run at a time.
    scrape: Mutex<()>,
    unreached: IntGaugeVec,
    troubles: IntGaugeVec,
    clock_offset: IntGauge,
    clock_step: IntGauge,
}

impl HealthMetrics {
    pub(crate) fn new(node: Weak<Node>) -> prometheus::Result<Self> {
        let unreached = Opts::new(
            "stator_server_peer_unreached",
            "1 for each node of the cluster to which this one has no link.",
        );
        let troubles = Opts::new(
            "stator_server_trouble_timestamp_seconds",
            "When a trouble of this node began.",
        );
        Ok(Self {
            node,
            scrape: Mutex::default(),
            clock_offset: IntGauge::new(
                "stator_server_clock_offset_seconds",
                "By how much the clock of this node is ahead of most others; 0 within 5 seconds.",
            )?,
            clock_step: IntGauge::new(
                "stator_server_clock_step_seconds",
                "By how much the clocks are ahead of steady time, while that step is held.",
            )?,
            unreached: IntGaugeVec::new(unreached, &["peer"])?,
            troubles: IntGaugeVec::new(troubles, &["cause", "peer"])?,
        })
    }
}

impl Collector for HealthMetrics {
    fn desc(&self) -> Vec<&Desc> {
        [
            self.unreached.desc(),
            self.troubles.desc(),
            self.clock_offset.desc(),
            self.clock_step.desc(),
        ]
        .concat()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let _scrape = self.scrape.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(node) = self.node.upgrade() else { return Vec::new() };
        self.unreached.reset();
        node.unreached().iter().for_each(|name| self.unreached.with_label_values(&[name]).set(1));
        self.troubles.reset();
        for trouble in node.troubles() {
            let labels = [trouble.cause, trouble.peer.unwrap_or_default()];
            self.troubles.with_label_values(&labels).set(signed(trouble.since / 1_000));
        }
        let clocks = node.clocks();
        let own = clocks.wrong.iter().find(|clock| clock.node.0 == node.id());
        self.clock_offset.set(own.map_or(0, |clock| clock.ahead_millis / 1_000));
        self.clock_step.set(clocks.step_millis.unwrap_or(0) / 1_000);
        [
            self.unreached.collect(),
            self.troubles.collect(),
            self.clock_offset.collect(),
            self.clock_step.collect(),
        ]
        .concat()
    }
}
