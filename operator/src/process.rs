//! The life of the process: logs, its port, signals, and the controllers.
//!
//! If something is missing, the process starts anyway and waits: `/readyz` says for what. A panic ends it: an operator that silently ignores
//! some objects would be worse.

use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::Router;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use futures_util::FutureExt;
use futures_util::future::{join_all, select_all};
use k8s_openapi::api::core::v1::ResourceRequirements;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::core::object::HasSpec;
use kube::{Client, Config, CustomResourceExt};
use serde::de::DeserializeOwned;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tracing_subscriber::EnvFilter;

use crate::cli::{Cli, LogFormat};
use crate::context::{Context, Shared};
use crate::driver::{self, Scope};
use crate::error::Chain;
use crate::kinds::{self, NodePool, NodePoolSpec, ObjectStore, Storage, Table};
use crate::lease::Leadership;
use crate::metrics::Metrics;
use crate::scaling;

/// The exit code after a second signal: 128 and SIGINT, as in shells.
const EXIT_IMPATIENT: i32 = 130;

/// Why the process could not start, or go on.
#[derive(Debug, thiserror::Error)]
enum StartError {
    #[error("cannot listen on {address}: choose another address with --listen")]
    Bind { address: SocketAddr, source: io::Error },
    #[error("cannot start threads, or receive signals")]
    System(#[from] io::Error),
    #[error("cannot read {path}, which an option names")]
    Read { path: PathBuf, source: io::Error },
    #[error("{path} is not the spec of {kind}: {why}")]
    Defaults { path: PathBuf, kind: &'static str, why: String },
    #[error("no Kubernetes cluster is found: run inside one, or name a kubeconfig in KUBECONFIG")]
    Kubernetes(#[source] Box<dyn Error + Send + Sync>),
    #[error("another operator may have taken over, or the API server is not reached")]
    Replaced,
    #[error("cannot set up metrics")]
    Metrics(#[from] prometheus::Error),
}

/// Runs the operator until a signal ends it.
pub fn run(cli: &Cli) -> ExitCode {
    write_logs(cli.log_format);
    end_on_panic();
    // Several of our libraries bring a provider; the first one decides.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let result = runtime.map_err(StartError::from).and_then(|runtime| {
        let result = runtime.block_on(serve(cli));
        runtime.shutdown_background();
        result
    });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(StartError::Replaced) => {
            tracing::warn!("{}: starting again", StartError::Replaced);
            let error = start_again();
            tracing::error!(%error, "cannot start again");
            ExitCode::FAILURE
        }
        Err(error) => {
            match cli.log_format {
                LogFormat::Text => {
                    _ = writeln!(io::stderr(), "stator-operator: {}", Chain(&error));
                }
                LogFormat::Json => tracing::error!(error = %Chain(&error), "cannot start"),
            }
            ExitCode::FAILURE
        }
    }
}

/// Replaces this process by a new run of the same program. If the container ended instead, Kubernetes would wait for up to five minutes before
/// it started it again. Returns only if that fails.
fn start_again() -> io::Error {
    match std::env::current_exe() {
        Ok(program) => Command::new(program).args(std::env::args_os().skip(1)).exec(),
        Err(error) => error,
    }
}

async fn serve(cli: &Cli) -> Result<(), StartError> {
    let mut stopped = signals()?;
    let defaults = pool_defaults(cli.nodes.pool_defaults.as_deref())?;
    let store = cli
        .nodes
        .store_defaults
        .as_deref()
        .map(|path| read_spec::<ObjectStore>(path, "an ObjectStore"));
    let defaults = (defaults, store.transpose()?);
    let client = kubernetes().await.map_err(StartError::Kubernetes)?;
    let leadership = cli.pod_name.as_ref().zip(cli.pod_namespace.as_deref());
    let leadership = leadership
        .map(|(name, namespace)| Leadership::new(client.clone(), namespace, name.to_owned()));
    let context = Arc::new(Context::new(client, Metrics::new()?, cli, defaults));

    let is_ready = Arc::new(AtomicBool::new(false));
    let address = cli.address();
    let bound = TcpListener::bind(address).await;
    let listener = bound.map_err(|source| StartError::Bind { address, source })?;
    // For port 0 it is a free one.
    let address = listener.local_addr()?;
    let port = axum::serve(listener, router(Arc::clone(&context), Arc::clone(&is_ready)));
    tokio::spawn(port.into_future());
    let version = env!("CARGO_PKG_VERSION");
    tracing::info!(version, %address, image = cli.nodes.image, "starting");

    let scopes: Vec<Arc<Scope>> = match cli.watch_namespaces.as_slice() {
        [] => vec![Scope::new(&context, None, stopped.clone())],
        names => names.iter().map(|it| Scope::new(&context, Some(it), stopped.clone())).collect(),
    };
    let begin = async {
        // One is enough: a namespace that is deleted takes the operator's rights in it along.
        select_all(scopes.iter().map(|scope| Box::pin(until_served(scope)))).await;
        is_ready.store(true, Ordering::Relaxed);
        if let Some(leadership) = &leadership {
            leadership.win().await;
        }
    };
    tokio::select! {
        () = begin => {}
        _ = stopped.wait_for(|stopped| *stopped) => return Ok(()),
    }
    context.metrics.works();
    tracing::info!(namespaces = ?cli.watch_namespaces, "working");
    let work = join_all(scopes.iter().map(|scope| run_controllers(scope, cli)));
    match &leadership {
        None => _ = work.await,
        Some(leadership) => tokio::select! {
            _ = work => leadership.leave().await,
            () = leadership.hold() => return Err(StartError::Replaced),
        },
    }
    tracing::info!("stopped");
    Ok(())
}

/// The way to the API server.
async fn kubernetes() -> Result<Client, Box<dyn Error + Send + Sync>> {
    let mut config = Config::infer().await?;
    // Otherwise the client would repeat a refused request for hours, such as the eviction of a node while another one is down, and the pool
    // would not be reconciled meanwhile. Without it the controller decides again after a refusal.
    config.default_retry = false;
    Ok(Client::try_from(config)?)
}

/// Becomes true with the first signal. The second ends the process.
fn signals() -> io::Result<watch::Receiver<bool>> {
    let (mut terminate, mut interrupt) =
        (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        let name = tokio::select! {
            _ = terminate.recv() => "SIGTERM",
            _ = interrupt.recv() => "SIGINT",
        };
        tracing::info!(signal = name, "stopping");
        stop.send_replace(true);
        tokio::select! { _ = terminate.recv() => {} _ = interrupt.recv() => {} }
        std::process::exit(EXIT_IMPATIENT);
    });
    Ok(stopped)
}

/// Runs all controllers for a namespace, or for all.
async fn run_controllers(scope: &Arc<Scope>, cli: &Cli) {
    macro_rules! all {
        ($($kind:ident in $module:ident),*) => {
            join_all([$(driver::run::<kinds::$kind>(scope).boxed_local()),*])
        };
    }
    let controllers = kinds::with_all!(all);
    tokio::join!(controllers, scope.unless_stopped(scaling::keep(scope, &cli.scaling)));
}

/// Waits for the kinds without which the operator can do nothing.
async fn until_served(scope: &Scope) {
    scope.until_served::<Table>().await;
    scope.until_served::<NodePool>().await;
}

fn router(context: Shared, is_ready: Arc<AtomicBool>) -> Router {
    let ready = async move || match is_ready.load(Ordering::Relaxed) {
        true => (StatusCode::OK, "ready\n"),
        false => (StatusCode::SERVICE_UNAVAILABLE, "waiting for the kinds Table and NodePool\n"),
    };
    let metrics = async move || scraped(context.metrics.text());
    Router::new()
        .route("/healthz", get(async || "ok\n"))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics))
}

/// The answer to Prometheus, which ignores metrics without its content type.
fn scraped(text: prometheus::Result<Vec<u8>>) -> Response {
    match text {
        Ok(text) => ([(CONTENT_TYPE, prometheus::TEXT_FORMAT)], text).into_response(),
        Err(error) => {
            tracing::error!(%error, "metrics cannot be written");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}

/// The `spec` of pools that the operator creates for tables.
fn pool_defaults(path: Option<&Path>) -> Result<NodePoolSpec, StartError> {
    let Some(path) = path else {
        return Ok(NodePoolSpec {
            replicas: 3,
            zones: None,
            storage: Storage {
                size: Quantity("10Gi".to_owned()),
                storage_class_name: None,
                when_scaled: None,
                auto_grow: None,
            },
            auto_scaling: None,
            suspend: None,
            hold_feature_level: None,
            upgrade_window: None,
            throughput: None,
            region: None,
            account: None,
            region_service: None,
            client_tls: None,
            client_service: None,
            network_policy: None,
            encryption: None,
            audit: None,
            default_access_key: None,
            image: None,
            resources: Some(ResourceRequirements {
                requests: Some(BTreeMap::from([
                    ("cpu".to_owned(), Quantity("100m".to_owned())),
                    ("memory".to_owned(), Quantity("512Mi".to_owned())),
                ])),
                ..ResourceRequirements::default()
            }),
            node_selector: None,
            tolerations: None,
            priority_class_name: None,
            template: None,
        });
    };
    read_spec::<NodePool>(path, "a NodePool")
}

fn read_spec<K>(path: &Path, kind: &'static str) -> Result<K::Spec, StartError>
where
    K: CustomResourceExt + HasSpec<Spec: DeserializeOwned>,
{
    let read = std::fs::read_to_string(path);
    let text = read.map_err(|source| StartError::Read { path: path.to_owned(), source })?;
    let wrong = |why| StartError::Defaults { path: path.to_owned(), kind, why };
    let fields = serde_saphyr::from_str(&text).map_err(|error| wrong(error.to_string()))?;
    if let Some(field) = kinds::unknown_field::<K>(&fields) {
        return Err(wrong(format!("it has no field {field}")));
    }
    serde_saphyr::from_str(&text).map_err(|error| wrong(error.to_string()))
}

fn write_logs(format: LogFormat) {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_unset| EnvFilter::new("info"));
    let logs = tracing_subscriber::fmt().with_writer(io::stderr).with_env_filter(filter);
    // Fails only if the caller has installed a subscriber already.
    let _ = match format {
        LogFormat::Text => logs.with_ansi(false).try_init(),
        LogFormat::Json => logs.json().try_init(),
    };
}

fn end_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistyped_field_of_the_default_pool_is_refused() {
        let read = |more: &str| {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, format!("{{replicas: 3, storage: {{size: 1Gi}}, {more}}}"))
                .unwrap();
            pool_defaults(Some(file.path())).map_err(|error| error.to_string())
        };
        read("nodeSelector: {any: label}, tolerations: [{key: a}]").unwrap();
        for (more, field) in [
            ("encrytion: {}", "spec.encrytion"),
            ("tolerations: [{key: a}, {kye: b}]", "spec.tolerations.kye"),
        ] {
            assert!(read(more).unwrap_err().ends_with(&format!("it has no field {field}")));
        }
    }

    #[test]
    fn metrics_say_that_they_are_of_the_format_of_prometheus() {
        let response = scraped(Ok(Vec::new()));
        let format = response.headers().get(CONTENT_TYPE).expect("a type");
        assert_eq!(format, "text/plain; version=0.0.4");
    }
}
