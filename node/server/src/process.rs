//! The life of the process: listeners, runtimes, logs, signals, exit codes.
//!
//! ```text
//! manifests ──► listen ──► admin ──► node    ──► tables of ──► serving ──signal──► requests ──► node
//! are read                 port      starts      manifests                         end          stops
//!                          /readyz 503                         /readyz 200         /readyz 503
//! log:                     starting  recovered                 serving    stopping              stopped
//! ```
//!
//! A node of several (`member`) waits for its cluster before it starts, and after the signal first has others
//! lead what it leads. A process can also have all nodes of a cluster (`cluster`).
//!
//! Ports are taken before the data is opened: a second process fails on the port, not half-way into
//! the directory. Whatever goes wrong before serving is one sentence on stderr that says what to do,
//! the last of the log, and an exit code other than 0. A panic anywhere ends the process: what was
//! acknowledged is in the log, and a node that limps on with half its threads is of no use.

mod around;
mod cluster;
mod console;
mod dev_certificate;
mod member;
mod parent;
mod runner;
mod sidecar;
mod signals;

use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use stator_admin::DeclaredTable;
use stator_admin::api::{self, Throughput};
use stator_commands::output::{Chain, println};
use stator_coordinator::admin::{Order, operate};
use stator_operation::ServiceInfo;
use tracing::subscriber::set_global_default;
use tracing_log::LogTracer;
use tracing_subscriber::EnvFilter;

use self::around::{Around, Workers};
use self::dev_certificate::DevCertificate;
use self::signals::first_signal;
use crate::admin;
use crate::at_once::AtOnce;
use crate::audit;
use crate::cli::{Cli, Command, Dev, LogFormat};
use crate::edge::Edge;
use crate::greeting::{greeting, place};
use crate::manifests::{self, Manifests};
use crate::node::{self, Node, data_dir};
use crate::peer::TlsError;
use crate::{admin_command, clock, config, recover};

/// The process could not start.
const EXIT_START: u8 = 1;
/// The command line asks for something that is refused (clap's own errors have this code too).
const EXIT_USAGE: u8 = 2;

/// Why the process could not start.
#[derive(Debug, thiserror::Error)]
enum StartError {
    #[error(
        "{option} {address} can be reached by other machines, and anybody there could read and \
         change everything: listen on 127.0.0.1, or add --insecure-listen-anywhere"
    )]
    Exposed { option: &'static str, address: SocketAddr },
    #[error("cannot listen on {address}: {}", bind_hint(source, option))]
    Bind { option: &'static str, address: SocketAddr, source: io::Error },
    #[error(
        "this process may open only {allowed} files, and needs {needed}: raise the limit, as by `ulimit -n 65536`"
    )]
    FewFiles { allowed: u64, needed: u64 },
    #[error("cannot start threads: raise the limit of processes or of memory")]
    Threads(#[source] io::Error),
    #[error(transparent)]
    Config(#[from] config::Error),
    #[error(transparent)]
    Manifests(#[from] manifests::Error),
    #[error("cannot make the certificate of --tls")]
    DevCertificate(#[source] io::Error),
    #[error("cannot set up metrics")]
    Metrics(#[from] prometheus::Error),
    #[error(transparent)]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Node(#[from] node::Error),
    #[error("cannot set --throughput: {0}")]
    Throughput(String),
    #[error(transparent)]
    Sidecar(#[from] crate::sidecar::Error),
    #[error(
        "--listen {0} can be reached by other machines, so calls have to be signed: set WEBHOOK_SECRET \
         here and in the Secret of the trigger. `echo whsec_$(openssl rand -base64 32)` makes one"
    )]
    Unsigned(SocketAddr),
    #[error("{}", stator_trigger::webhook::SECRET_FORM)]
    BadSecret,
    #[error("cannot copy this program into {}", .0.display())]
    Install(PathBuf, #[source] io::Error),
    #[error(transparent)]
    Runner(#[from] stator_runner::Error),
}

/// Has the cluster of `dev` enforce what its option says, whatever the data directory has.
async fn set_throughput(node: &Node, mode: Throughput) -> Result<(), StartError> {
    if node.look(|catalog| catalog.throughput() == mode.into()) {
        return Ok(());
    }
    let set = operate(node, &Order::Command(api::Command::SetThroughput(mode))).await;
    set.map_err(|failure| StartError::Throughput(failure.message))
}

impl StartError {
    const fn bind(option: &'static str, address: SocketAddr, source: io::Error) -> Self {
        Self::Bind { option, address, source }
    }

    fn exit_code(&self) -> u8 {
        match self {
            Self::Node(error) if node::is_damage(error) => stator_admin::EXIT_DAMAGED,
            Self::Exposed { .. } | Self::Unsigned(_) | Self::BadSecret => EXIT_USAGE,
            Self::Bind { .. }
            | Self::FewFiles { .. }
            | Self::Threads(_)
            | Self::Config(_)
            | Self::DevCertificate(_)
            | Self::Manifests(_)
            | Self::Metrics(_)
            | Self::Throughput(_)
            | Self::Sidecar(_)
            | Self::Install(..)
            | Self::Runner(_)
            | Self::Tls(_)
            | Self::Node(_) => EXIT_START,
        }
    }
}

#[expect(clippy::wildcard_enum_match_arm, reason = "io::ErrorKind is not ours and has no end")]
fn bind_hint(error: &io::Error, option: &str) -> String {
    let (is_so, what_to_do) = match error.kind() {
        io::ErrorKind::AddrInUse => ("another process does already", "stop it, or choose another"),
        io::ErrorKind::PermissionDenied => ("it needs privileges", "choose a port above 1023"),
        io::ErrorKind::AddrNotAvailable => ("this machine has no such address", "choose another"),
        _ => ("the system refuses it", "choose another address"),
    };
    format!("{is_so}; {what_to_do} with {option}")
}

/// Runs what the command line asks for, and returns when it is done.
pub fn run(cli: Cli) -> ExitCode {
    // A handler inherits the mask of its runner, which has no data.
    if !matches!(cli.command, Command::Runner(_)) {
        data_dir::make_private();
    }
    match cli.command {
        Command::Version => {
            println(concat!("stator-node ", env!("CARGO_PKG_VERSION")));
            ExitCode::SUCCESS
        }
        Command::Dev(options) => end(options.log_format, false, || dev(&options)),
        Command::Serve(options) => end(options.log_format, true, || member::serve(&options)),
        Command::Sidecar(options) => end(options.log_format, false, || sidecar::run(&options)),
        Command::Runner(options) => end(options.log_format, false, || runner::run(&options)),
        Command::Admin(options) => admin_command::run(&options),
        Command::Recover(options) => recover::run(&options),
    }
}

/// Runs a node; says why if it does not start.
fn end(format: LogFormat, audits: bool, run: impl FnOnce() -> Result<(), StartError>) -> ExitCode {
    write_logs(format, audits);
    end_on_panic();
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            complain(&error, format);
            ExitCode::from(error.exit_code())
        }
    }
}

fn dev(options: &Dev) -> Result<(), StartError> {
    let began = clock::running();
    if let Some((option, address)) = options.exposed() {
        return Err(StartError::Exposed { option, address });
    }
    if options.exit_with_parent {
        parent::exit_with_parent().map_err(StartError::Threads)?;
    }
    let mut manifests = Manifests::read(options.manifests.clone(), options.manifests_seed_only)?;
    let tls = DevCertificate::of(options)?;
    if options.nodes > 1 {
        return cluster::run(options, manifests, tls.as_ref(), began);
    }
    let admin = ("--admin-listen", options.admin_listen);
    let client = ("--listen", options.listen.address);
    let mut around =
        Around::new(began, client, admin, admin::Options { resets: true, ..Default::default() })?;
    if options.listen.is_localhost {
        around.port.add_localhost();
    }
    tls.iter().for_each(|tls| around.port.secure(&tls.certificate));
    let regions = cluster::region_port(options, 0)?;
    let console = console::bind(options)?;
    let workers = Workers::start(1)?;
    let (version, data) = (env!("CARGO_PKG_VERSION"), place(&options.storage()));
    tracing::info!(version, data, admin = %around.admin.address(), "starting");
    let service = ServiceInfo {
        region: options.region.clone(),
        account: options.account.clone(),
        keys: stator_operation::TableKeys::Any,
    };
    cluster::check(&options.storage(), options.nodes)?;
    let start = node::Options {
        purpose: node::Purpose::Development,
        ..node::Options::new(options.storage(), service)
    };
    let (node, running) = Node::start(start, &workers.executor, &around.metrics)?;
    around.admin.introduce(&node);

    let stopped: Result<_, StartError> = workers.executor.block_on(async {
        node.ready().await;
        set_throughput(&node, options.throughput).await?;
        let nodes = [Arc::clone(&node)];
        manifests.apply(&nodes).await;
        let tables: Vec<DeclaredTable> = manifests.tables().cloned().collect();
        let (limits, metrics) = (around.limits.clone(), Arc::clone(&around.metrics));
        let waited = if options.eventual { Vec::new() } else { nodes.to_vec() };
        let service = AtOnce::new(node, waited, true);
        let apart = workers.apart.clone();
        let [node] = &nodes;
        let edge = Edge::new(service, &options.region, limits, metrics, apart)
            .in_account(&options.account);
        let edge = Arc::new(edge.serving_sidecars(Arc::clone(node)));
        regions.map(|port| port.open(node)).transpose().map_err(StartError::Threads)?;
        node.start_tasks(node::OwnStore::of(options));
        workers.executor.spawn_for_ever(async move { manifests.follow(&nodes).await });
        let signal = first_signal(&around.admin).map_err(StartError::Threads)?;
        let open = around.open(Duration::ZERO)?;
        let link = console
            .and_then(|it| console::start(it, std::slice::from_ref(&open), options, tls.as_ref()));
        println(&greeting(
            &[(open.client, open.admin.address())],
            options,
            tls.as_ref().map(|it| &*it.authority),
            &tables,
            link.as_deref(),
        ));
        Ok(open.serve(edge, &workers.executor, signal, async {}).await)
    });
    workers.stop(vec![running]);
    let (stopped, _admin) = stopped?;
    stopped.log();
    Ok(())
}

/// Says why the process does not start: to a person, or as a line like all others to a program.
fn complain(error: &StartError, format: LogFormat) {
    let advice = (error.exit_code() == stator_admin::EXIT_DAMAGED).then_some(node::DAMAGE_ADVICE);
    match format {
        LogFormat::Text => {
            let advice = advice.map(|advice| format!(". {advice}")).unwrap_or_default();
            _ = writeln!(io::stderr(), "stator-node: {}{advice}", Chain(error));
        }
        LogFormat::Json => tracing::error!(error = %Chain(error), advice, "cannot start"),
    }
}

/// If it `audits`, nothing turns the audit log off. Else only `RUST_LOG` turns it on.
fn write_logs(format: LogFormat, audits: bool) {
    // The engine logs every file that it opens at INFO; that is its own developers' concern.
    let chosen =
        std::env::var(EnvFilter::DEFAULT_ENV).ok().filter(|it| EnvFilter::try_new(it).is_ok());
    let chosen = chosen.as_deref().unwrap_or("info,fjall=warn,lsm_tree=warn");
    // Of two directives for one target, the later one counts.
    let filter = EnvFilter::new(match audits {
        true => format!("{chosen},{}=info", audit::TARGET),
        false => format!("{}=off,{chosen}", audit::TARGET),
    });
    let logs = tracing_subscriber::fmt().with_writer(io::stderr).with_env_filter(filter);
    // Else a closed pipe would be reported on that pipe, by a panic.
    let logs = logs.log_internal_errors(false);
    // These fail only if there is a logger or a subscriber already, which then was set on purpose.
    let _ = LogTracer::init();
    let _ = match format {
        LogFormat::Text => set_global_default(logs.with_ansi(false).finish()),
        LogFormat::Json => set_global_default(logs.json().finish()),
    };
}

fn end_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
}
