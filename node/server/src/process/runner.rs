//! The life of `stator-node runner`: one thread, one port, and the processes of a handler.

use std::env;
use std::time::Duration;

use stator_runner::{SECRET_VARIABLE, Settings};
use stator_trigger::webhook;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Handle};

use super::signals::first_signal_on;
use super::{StartError, println};
use crate::{cli, clock};

pub(super) fn run(options: &cli::Runner) -> Result<(), StartError> {
    if let Some(folder) = &options.install {
        return stator_runner::install(folder)
            .map_err(|error| StartError::Install(folder.clone(), error));
    }
    let keys = match env::var_os(SECRET_VARIABLE) {
        Some(secret) => secret.to_str().and_then(webhook::keys).ok_or(StartError::BadSecret)?,
        None if options.listen.ip().is_loopback() => Vec::new(),
        None => return Err(StartError::Unsigned(options.listen)),
    };
    let mut command = options.command.iter().cloned();
    let settings = Settings {
        program: command.next().unwrap_or_default(),
        arguments: command.collect(),
        processes: options.processes,
        timeout: Duration::from_secs(options.timeout.into()),
        function_name: options.function_name.clone(),
        keys,
        wall: clock::wall,
    };
    let runtime =
        Builder::new_current_thread().enable_all().build().map_err(StartError::Threads)?;
    runtime.block_on(async {
        let mut signal = first_signal_on(&Handle::current()).map_err(StartError::Threads)?;
        let unbound = |source| StartError::bind("--listen", options.listen, source);
        let listener = TcpListener::bind(options.listen).await.map_err(unbound)?;
        let address = listener.local_addr().map_err(unbound)?;
        tracing::info!(version = env!("CARGO_PKG_VERSION"), %address, processes = options.processes, "serving");
        println(&format!("stator-node runner listening on http://{address}"));
        let stop = async {
            let signal = signal.wait().await;
            tracing::info!(signal, "stopping");
        };
        Ok(stator_runner::run(settings, listener, stop).await?)
    })
}
