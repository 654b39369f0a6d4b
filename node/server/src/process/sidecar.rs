//! The life of `stator-node sidecar`: one thread, two ports, no files. It serves at once, whether the cluster answers or not.

use std::sync::Arc;

use stator_sidecar::{Settings, Sidecar};
use tokio::runtime::{Builder, Handle};

use super::signals::first_signal_on;
use super::{StartError, println};
use crate::cli;
use crate::edge::Port;
use crate::metrics::SidecarMetrics;
use crate::sidecar::{Upstream, serve_admin, serve_application};

pub(super) fn run(options: &cli::Sidecar) -> Result<(), StartError> {
    let take = |option, address| {
        Port::take(address).map_err(|source| StartError::bind(option, address, source))
    };
    let mut port = take("--listen", options.listen.address)?;
    if options.listen.is_localhost {
        port.add_localhost();
    }
    let admin = take("--admin-listen", options.admin_listen)?;
    let upstream = Upstream::new(options, SidecarMetrics::new()?)?;
    let settings = Settings {
        cache_bytes: u64::from(options.cache_mib) << 20,
        max_age: options.max_age,
        // A pod without the label has an empty one.
        zone: options.zone.clone().filter(|zone| !zone.is_empty()),
    };
    let runtime =
        Builder::new_current_thread().enable_all().build().map_err(StartError::Threads)?;
    let served = runtime.block_on(async {
        let mut signal = first_signal_on(&Handle::current())?;
        // In this order: once the probe succeeds, the application may start.
        let (port, admin) = (port.listen()?, admin.listen()?);
        let (address, endpoint) = (port.local_addr()?, upstream.endpoint());
        tracing::info!(version = env!("CARGO_PKG_VERSION"), %address, %endpoint, "serving");
        println(&format!(
            "stator-node listening on http://{address}\nadmin http://{}\nsidecar of {endpoint}",
            admin.local_addr()?
        ));
        let sidecar = Sidecar::new(upstream, settings);
        tokio::spawn(serve_admin(admin, Arc::clone(&sidecar)));
        let upkeep = Arc::clone(&sidecar);
        tokio::spawn(async move { upkeep.environment().close_idle_connections().await });
        let stop = async {
            let signal = signal.wait().await;
            tracing::info!(signal, "stopping");
        };
        serve_application(port, sidecar, stop).await;
        Ok(())
    });
    // A name server that hangs does not keep it from ending.
    runtime.shutdown_background();
    served.map_err(StartError::Threads)
}
