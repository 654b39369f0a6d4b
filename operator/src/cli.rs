//! The command line of `stator-operator`. Every option can also be an environment variable.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use axum::http::Uri;
use clap::{ArgAction, Args, Parser, ValueEnum};

/// The operator of Stator, the DynamoDB-compatible database, on Kubernetes
///
/// Turns Table and NodePool objects into clusters. Runs in its Kubernetes cluster, or anywhere with a kubeconfig from where nodes can be
/// reached.
#[derive(Debug, Parser)]
#[command(name = "stator-operator", version)]
pub struct Cli {
    /// Namespaces to work in, separated by commas [default: all]
    #[arg(
        long,
        env = "STATOR_WATCH_NAMESPACES",
        value_name = "NAME,...",
        value_delimiter = ',',
        value_parser = clap::builder::NonEmptyStringValueParser::new()
    )]
    pub watch_namespaces: Vec<String>,

    /// Settings for all nodes
    #[command(flatten)]
    pub nodes: NodeDefaults,

    /// Settings of auto-scaling
    #[command(flatten)]
    pub scaling: Scaling,

    /// Whether tables that clients create by CreateTable are shown as Table objects, too
    #[arg(long, env = "STATOR_MIRROR_TABLES", value_name = "BOOL", default_value_t = true, action = ArgAction::Set)]
    pub mirror_tables: bool,

    /// Address and port for /healthz, /readyz and /metrics
    #[arg(long, env = "STATOR_LISTEN", value_name = "ADDR", default_value_t = everywhere(8080))]
    pub listen: SocketAddr,

    /// The name of the operator's pod, if it runs in one. Of several pods in a namespace, one works and the others wait
    #[arg(long, env = "POD_NAME", value_name = "NAME", requires = "pod_namespace")]
    pub pod_name: Option<String>,

    /// Its namespace
    #[arg(long, env = "POD_NAMESPACE", value_name = "NAME")]
    pub pod_namespace: Option<String>,

    /// How log lines on stderr look. RUST_LOG chooses which ones there are (default: info)
    #[arg(long, env = "STATOR_LOG_FORMAT", value_enum, default_value_t = LogFormat::Text)]
    pub log_format: LogFormat,
}

/// Settings of the nodes of all pools.
#[derive(Clone, Debug, Args)]
pub struct NodeDefaults {
    /// The image of nodes if their NodePool names none
    #[arg(
        long = "node-image",
        env = "STATOR_NODE_IMAGE",
        value_name = "IMAGE",
        default_value = concat!("localhost/stator/node:", env!("CARGO_PKG_VERSION"))
    )]
    pub image: String,

    /// The AWS region of all clusters
    #[arg(long, env = "STATOR_REGION", default_value = "us-east-1", value_parser = region)]
    pub region: String,

    /// Whether this is OpenShift, which chooses the user of each pod: then pods name none
    #[arg(long, env = "STATOR_OPENSHIFT", value_name = "BOOL", default_value_t = false, action = ArgAction::Set)]
    pub openshift: bool,

    /// Whether a NodePool is created for a Table if its namespace has none
    #[arg(long, env = "STATOR_CREATE_DEFAULT_POOL", value_name = "BOOL", default_value_t = true, action = ArgAction::Set)]
    pub create_default_pool: bool,

    /// A YAML file with the spec of the NodePool that is created for a Table if its namespace has none
    /// [default: three nodes with a disk of 10Gi each]
    #[arg(long, env = "STATOR_POOL_DEFAULTS", value_name = "FILE")]
    pub pool_defaults: Option<PathBuf>,

    /// A YAML file with the spec of the ObjectStore `default` that is created in each namespace with a database that has none. The name of
    /// the namespace is appended to its uri [default: none is created]
    #[arg(long, env = "STATOR_STORE_DEFAULTS", value_name = "FILE")]
    pub store_defaults: Option<PathBuf>,
}

/// Where auto-scaling gets its metrics, and how long it looks back.
#[derive(Clone, Debug, Args)]
pub struct Scaling {
    /// The Prometheus that scrapes the nodes, such as http://prometheus.monitoring:9090 [default: the nodes are scraped directly]
    #[arg(long = "prometheus-url", env = "STATOR_PROMETHEUS_URL", value_name = "URL", value_parser = prometheus)]
    pub prometheus: Option<Prometheus>,

    /// How often metrics are read
    #[arg(long = "scaling-interval", env = "STATOR_SCALING_INTERVAL", value_name = "TIME", default_value = "1m", value_parser = time)]
    pub interval: Duration,

    /// For how long the load is too high before units or nodes are added
    #[arg(long, env = "STATOR_SCALE_OUT_AFTER", value_name = "TIME", default_value = "2m", value_parser = time)]
    pub scale_out_after: Duration,

    /// For how long it is low before units are taken away
    #[arg(long, env = "STATOR_SCALE_IN_AFTER", value_name = "TIME", default_value = "15m", value_parser = time)]
    pub scale_in_after: Duration,

    /// For how long it is low before nodes are taken away
    #[arg(long, env = "STATOR_NODES_SCALE_IN_AFTER", value_name = "TIME", default_value = "30m", value_parser = time)]
    pub nodes_scale_in_after: Duration,

    /// A partition is split if its trend over this time reaches a limit within the same time
    #[arg(long, env = "STATOR_SPLIT_AHEAD", value_name = "TIME", default_value = "1h", value_parser = time)]
    pub split_ahead: Duration,
}

/// The URL of a Prometheus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prometheus {
    /// `host:port`.
    pub server: String,
    /// The path before `/api`.
    pub prefix: String,
}

impl Scaling {
    /// How many samples a window has.
    pub fn samples(&self, window: Duration) -> usize {
        usize::try_from(window.as_secs().div_ceil(self.interval.as_secs())).unwrap_or(usize::MAX)
    }
}

fn time(text: &str) -> Result<Duration, &'static str> {
    let seconds = stator_admin::seconds(text).filter(|seconds| (1..=86_400).contains(seconds));
    seconds.map(|it| Duration::from_secs(it.into())).ok_or("from 1s to 24h, such as 90s, 15m or 1h")
}

fn prometheus(text: &str) -> Result<Prometheus, &'static str> {
    let is_plain = |url: &Uri| {
        url.scheme_str() == Some("http") && url.query().is_none() && !text.contains('@')
    };
    let url = text.parse::<Uri>().ok().filter(is_plain);
    let url = url.ok_or("http://HOST:PORT with an optional path; for a Prometheus with TLS or a password leave it out, and the nodes are scraped directly")?;
    Ok(Prometheus {
        server: format!("{}:{}", url.host().unwrap_or_default(), url.port_u16().unwrap_or(80)),
        prefix: url.path().trim_end_matches('/').to_owned(),
    })
}

/// How log lines look.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// For people.
    Text,
    /// One JSON object a line.
    Json,
}

const fn everywhere(port: u16) -> SocketAddr {
    SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::UNSPECIFIED), port)
}

/// The configuration of nodes contains the region, and nodes accept no others.
fn region(text: &str) -> Result<String, &'static str> {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if text.is_empty() || text.len() > 32 || !text.bytes().all(allowed) {
        return Err("1 to 32 of a-z, 0-9 and '-', such as us-east-1 or local");
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn definitions_hold_together() {
        Cli::command().debug_assert();
    }

    #[test]
    fn nothing_has_to_be_said() {
        let cli = Cli::try_parse_from(["stator-operator"]).expect("no option is required");
        assert!(cli.watch_namespaces.is_empty());
        assert!(cli.nodes.image.starts_with("localhost/stator/node:"));
    }

    #[test]
    fn prometheus_is_named_by_a_plain_url() {
        let parts = |url| prometheus(url).map(|it| it.server + " " + &it.prefix).ok();
        assert_eq!(parts("http://p.monitoring:9090/").as_deref(), Some("p.monitoring:9090 "));
        assert_eq!(parts("http://mimir/prometheus/").as_deref(), Some("mimir:80 /prometheus"));
        for wrong in ["p:9090", "https://p", "http://user:word@p", "http://p/?a=b", ""] {
            assert_eq!(parts(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn namespaces_are_separated_by_commas() {
        let line = ["stator-operator", "--watch-namespaces", "shop,stock"];
        let cli = Cli::try_parse_from(line).expect("valid");
        assert_eq!(cli.watch_namespaces, ["shop", "stock"]);
    }
}
