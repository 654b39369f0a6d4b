//! What a node keeps for sidecars, read when Prometheus asks.

use std::sync::Arc;

use prometheus::{PullingGauge, Registry};
use stator_coordinator::Shared;
use stator_coordinator::sidecars::Subscribers;

pub(crate) fn register_subscribers(
    registry: &Registry,
    shared: &Arc<Shared>,
) -> prometheus::Result<()> {
    let register = |name, help, count: fn(&Subscribers) -> usize| {
        let shared = Arc::clone(shared);
        let value = Box::new(move || count(shared.state::<Subscribers>()) as f64);
        registry.register(Box::new(PullingGauge::new(name, help, value)?))
    };
    register(
        "stator_server_sidecar_streams",
        "Open streams of invalidations.",
        Subscribers::streams,
    )?;
    let help = "Partition keys that sidecars have cached, once for each sidecar. Beyond 600,000, new answers are cached for a second.";
    register("stator_server_sidecar_watches", help, Subscribers::watches)
}
