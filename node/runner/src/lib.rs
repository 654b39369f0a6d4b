//! `stator-node runner`: the parent of unchanged handlers of Lambda, and the `http` target of their triggers (ADR 59).
//!
//! ```text
//! node ──signed POST──► calls ──a free process──► process ──► runtime_api ◄──polls── handler
//! ```
//!
//! Each process has a loopback port of its own, and one call at a time. It is killed at the deadline of its call, and started again.

mod calls;
mod install;
mod metrics;
mod process;
mod runtime_api;

use std::ffi::OsString;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Response, StatusCode};
use stator_model::UnixMillis;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, Semaphore, mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

pub use self::install::install;
use self::metrics::Metrics;

/// The variable with the keys that sign calls. Handlers do not get it.
pub const SECRET_VARIABLE: &str = "WEBHOOK_SECRET";
/// Bytes of an event or a result, at most, as with Lambda.
const PAYLOAD_BYTES: usize = (6 << 20) + 100;
/// After a connection could not be accepted, as for lack of files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// How a runner is set.
pub struct Settings {
    /// The program of the handler.
    pub program: OsString,
    /// Its arguments.
    pub arguments: Vec<OsString>,
    /// How many processes of it run.
    pub processes: u16,
    /// How long a call may take, unless its node waits for less.
    pub timeout: Duration,
    /// What the handler takes for the name of its function.
    pub function_name: String,
    /// A call needs the signature of one of these, unless there is none.
    pub keys: Vec<Vec<u8>>,
    /// The time of day.
    pub wall: fn() -> UnixMillis,
}

/// Why a runner has ended without a signal.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The handler cannot be started.
    #[error("cannot start {0:?}: name the program of the handler after `--`")]
    Start(OsString, #[source] io::Error),
    /// It has no port.
    #[error("cannot open a port on loopback for a handler")]
    Port(#[source] io::Error),
    /// It has no metrics.
    #[error("cannot set up metrics")]
    Metrics(#[from] prometheus::Error),
}

/// What the port of the nodes and the processes share.
struct Runner {
    settings: Settings,
    metrics: Metrics,
    /// Each process that has nothing to do leaves a way to give it a call.
    free: Mutex<mpsc::UnboundedReceiver<oneshot::Sender<Call>>>,
    /// One for each call that is read, waits or runs.
    places: Semaphore,
    is_stopping: watch::Sender<bool>,
}

/// An event for a process.
struct Call {
    event: Bytes,
    deadline: Instant,
    result: oneshot::Sender<Result<Bytes, Failure>>,
}

/// Why a call has no result.
#[derive(Debug)]
enum Failure {
    /// The handler has reported an error of this type.
    Error(String),
    Exited,
    TimedOut,
}

/// Serves until `stop`, and then until the calls that run are answered.
///
/// # Errors
/// If a process cannot be started at all. One that ends is started again.
pub async fn run(
    settings: Settings,
    listener: TcpListener,
    stop: impl Future<Output = ()>,
) -> Result<(), Error> {
    // Else a handler could read the secret in /proc.
    #[cfg(all(target_os = "linux", not(portable)))]
    let _ = rustix::process::set_dumpable_behavior(rustix::process::DumpableBehavior::NotDumpable);
    let (offer, free) = mpsc::unbounded_channel();
    let runner = Arc::new(Runner {
        places: Semaphore::new(2 * usize::from(settings.processes)),
        settings,
        metrics: Metrics::new()?,
        free: Mutex::new(free),
        is_stopping: watch::Sender::new(false),
    });
    let mut processes = JoinSet::new();
    for _ in 0..runner.settings.processes {
        processes.spawn(process::keep_running(Arc::clone(&runner), offer.clone()));
    }
    drop(offer);
    let mut ended = Ok(());
    let until_drained = async {
        tokio::select! {
            () = stop => {}
            Some(Ok(Err(error))) = processes.join_next() => ended = Err(error),
        }
        runner.is_stopping.send_replace(true);
        while processes.join_next().await.is_some() {}
    };
    calls::serve(&runner, listener, until_drained).await;
    ended
}

impl Runner {
    async fn until_stopping(&self) {
        // The sender lives as long as this does.
        let _ = self.is_stopping.subscribe().wait_for(|is_so| *is_so).await;
    }
}

async fn accept(listener: &TcpListener) -> TcpStream {
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                // Without it the calls are only slower.
                let _ = stream.set_nodelay(true);
                return stream;
            }
            Err(error) => {
                tracing::warn!(%error, "a connection cannot be accepted");
                sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

type Reply = Response<Full<Bytes>>;

fn reply(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Reply {
    let mut reply = Response::new(Full::new(body.into()));
    *reply.status_mut() = status;
    set_header(&mut reply, "content-type", content_type);
    reply
}

/// A value that cannot stand in a header is left out.
fn set_header(reply: &mut Reply, name: &'static str, value: &str) {
    if let Ok(value) = value.parse() {
        reply.headers_mut().insert(name, value);
    }
}
