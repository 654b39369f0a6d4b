//! How global tables are doing on this node.

use std::sync::Arc;
use std::time::Duration;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, Histogram, HistogramOpts, IntCounter, Opts, Registry};
use stator_coordinator::Shared;
use stator_coordinator::regions::Regions;
use stator_replica::Published;

use super::replica::TABLES;
use crate::clock;

/// Seconds: from a link within a city to one that was cut.
const DELAYS: [f64; 12] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.2, 0.3, 0.5, 1.0, 5.0, 60.0, 3600.0];

/// What is counted when it happens.
pub(crate) struct RegionMetrics {
    writes: IntCounter,
    delay: Histogram,
}

impl RegionMetrics {
    /// Registers all metrics of global tables, for those that `look` returns.
    pub(crate) fn register(
        registry: &Registry,
        look: impl Fn() -> Arc<Published> + Send + Sync + 'static,
        shared: Arc<Shared>,
    ) -> prometheus::Result<Self> {
        let writes = IntCounter::new(
            "stator_region_shipped_writes_total",
            "Writes that other regions have taken from this node, those of copies included. Each region counts.",
        )?;
        let delay = HistogramOpts::new(
            "stator_region_delay_seconds",
            "Time from the oldest write of a batch until another region has answered that it has the batch.",
        );
        let delay = Histogram::with_opts(delay.buckets(DELAYS.into()))?;
        registry.register(Box::new(writes.clone()))?;
        registry.register(Box::new(delay.clone()))?;
        registry.register(Box::new(PerTable {
            look: Box::new(look),
            shared,
            described: gauges()?,
        }))?;
        Ok(Self { writes, delay })
    }

    /// Another region has taken so many writes. `after` is the age of the oldest that is from the log.
    pub(crate) fn shipped(&self, writes: usize, after: Option<Duration>) {
        self.writes.inc_by(writes as u64);
        after.inspect(|after| self.delay.observe(after.as_secs_f64()));
    }
}

/// What is read when Prometheus asks.
struct PerTable {
    look: Box<dyn Fn() -> Arc<Published> + Send + Sync>,
    shared: Arc<Shared>,
    /// Never set: they describe the families.
    described: [GaugeVec; 5],
}

fn gauges() -> prometheus::Result<[GaugeVec; 5]> {
    let gauge = |name, help| GaugeVec::new(Opts::new(name, help), &["table", "region"]);
    let tombstones = Opts::new(
        "stator_region_tombstones",
        "Deletes that are remembered until all regions have them, in the partitions of a table that this node leads. They add up \
         while a region is away.",
    );
    Ok([
        gauge(
            "stator_region_lag_seconds",
            "For how long the oldest write has waited for another region, in the partitions of a table that this node leads; 0 if \
             none waits. Only 1,000 global tables have series.",
        )?,
        gauge(
            "stator_region_pending_bytes",
            "Bytes of the changes that wait for another region, likewise.",
        )?,
        gauge(
            "stator_region_clock_skewed",
            "1 if they wait because the clocks here are ahead of those in that region.",
        )?,
        gauge(
            "stator_region_reached",
            "1 if the replica of a table in another region has answered the last time that it was asked.",
        )?,
        GaugeVec::new(tombstones, &["table"])?,
    ])
}

impl Collector for PerTable {
    fn desc(&self) -> Vec<&Desc> {
        self.described.iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let Ok(all) = gauges() else { return Vec::new() };
        let ([lag, pending, skewed, reached, tombstones], picture) = (&all, (self.look)());
        let (now, regions) = (clock::steady(&picture.clock), &self.shared.state::<Regions>());
        let global = picture.catalog.replicated_tables().filter_map(|it| Some((it, it.global()?)));
        for (table, members) in global.take(TABLES) {
            tombstones.with_label_values(&[&table.name]).set(regions.tombstones(table.id) as f64);
            for (peer, member, link) in members.peers() {
                let (backlog, labels) =
                    (regions.backlog(table.id, peer), [&table.name, &member.region]);
                let millis = now.0.saturating_sub(backlog.since.unwrap_or(now).0);
                lag.with_label_values(&labels).set(millis as f64 / 1000.0);
                pending.with_label_values(&labels).set(backlog.bytes as f64);
                skewed.with_label_values(&labels).set(backlog.is_clock_skewed.into());
                reached.with_label_values(&labels).set(link.problem.is_none().into());
            }
        }
        all.iter().flat_map(Collector::collect).collect()
    }
}
