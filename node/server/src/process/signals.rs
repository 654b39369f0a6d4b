//! SIGTERM and SIGINT: the first asks the process to end well, the second ends it.

use std::io;

use tokio::runtime::Handle;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::watch;

use crate::admin::Admin;

/// A second signal came before the first was done with: 128 and SIGINT, as shells have it.
const EXIT_IMPATIENT: i32 = 130;

/// The first signal, for all that wait for it.
#[derive(Clone)]
pub(super) struct FirstSignal(watch::Receiver<Option<&'static str>>);

impl FirstSignal {
    /// Its name, once it has come.
    pub(super) async fn wait(&mut self) -> &'static str {
        let came = self.0.wait_for(Option::is_some).await;
        came.ok().and_then(|name| *name).unwrap_or("none")
    }
}

/// Waits for the first signal; ends the process at the second, whatever it is doing then. On the runtime
/// of the admin port: the clients' has ended while the store is waited for.
pub(super) fn first_signal(admin: &Admin) -> io::Result<FirstSignal> {
    let closed = || io::Error::other("the admin port is closed");
    first_signal_on(admin.runtime().ok_or_else(closed)?)
}

/// The same on this runtime.
pub(super) fn first_signal_on(runtime: &Handle) -> io::Result<FirstSignal> {
    let _inside = runtime.enter();
    let mut signals = Signals::new()?;
    let (first, stop) = watch::channel(None);
    runtime.spawn(async move {
        first.send_replace(Some(signals.next().await));
        let signal = signals.next().await;
        tracing::warn!(signal, "ending at once: a second signal came");
        std::process::exit(EXIT_IMPATIENT);
    });
    Ok(FirstSignal(stop))
}

struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    fn new() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// The name of the next.
    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }
}
