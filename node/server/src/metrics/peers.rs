//! The nodes that this one does not reach, read when Prometheus asks. So an alert needs neither the node that is down, nor an operator.

use std::sync::{Mutex, PoisonError};

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{IntGaugeVec, Opts};

/// See the module. Those that are reached have no series: each node would have one for each other.
pub(crate) struct UnreachedPeers {
    names: Box<dyn Fn() -> Vec<String> + Send + Sync>,
    /// Each scrape sets all series, so only one may run at a time.
    scrape: Mutex<()>,
    gauge: IntGaugeVec,
}

impl UnreachedPeers {
    pub(crate) fn new(
        names: impl Fn() -> Vec<String> + Send + Sync + 'static,
    ) -> prometheus::Result<Self> {
        let help = "1 for each node of the cluster to which this one has no link.";
        let gauge = IntGaugeVec::new(Opts::new("stator_server_peer_unreached", help), &["peer"])?;
        Ok(Self { names: Box::new(names), scrape: Mutex::default(), gauge })
    }
}

impl Collector for UnreachedPeers {
    fn desc(&self) -> Vec<&Desc> {
        self.gauge.desc()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let _scrape = self.scrape.lock().unwrap_or_else(PoisonError::into_inner);
        self.gauge.reset();
        (self.names)().iter().for_each(|name| self.gauge.with_label_values(&[name]).set(1));
        self.gauge.collect()
    }
}
