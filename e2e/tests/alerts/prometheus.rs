//! A Prometheus that scrapes a cluster, and has the rules of the chart. Its time runs sixty times as fast: a minute of a rule is a second.

use std::net::{SocketAddr, TcpListener};
use std::process::Stdio;
use std::time::Duration;
use std::{env, fs};

use serde_json::{Value, json};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::until_ok;
use tempfile::TempDir;
use tokio::process::{Child, Command};

pub(crate) const NAMESPACE: &str = "shop";
pub(crate) const LIMIT: Duration = Duration::from_secs(180);
const RULES: &str = include_str!("../../../charts/stator/files/alerts.yaml");
/// The 30 seconds of the Prometheus Operator.
const INTERVAL: &str = "500ms";

pub(crate) struct Prometheus {
    address: SocketAddr,
    client: reqwest::Client,
    _process: Child,
    _folder: TempDir,
}

fn shortened_rules() -> String {
    let ranges = [("m]", "s]"), ("h]", "m]"), ("[1h:", "[1m:"), ("[1d]", "[24m]")];
    let line = |line: &str| match line.trim_start().starts_with("for: ") {
        true => line.replace('m', "s").replace('h', "m"),
        false => {
            ranges.iter().fold(line.to_owned(), |line, (long, short)| line.replace(long, short))
        }
    };
    RULES.lines().map(line).collect::<Vec<_>>().join("\n")
}

impl Prometheus {
    /// Returns once it has scraped all nodes.
    pub(crate) async fn start(cluster: &Cluster, operator: Option<SocketAddr>) -> Self {
        let node = |at| {
            let labels = json!({"namespace": NAMESPACE, "pod": format!("node-{at}")});
            json!({"targets": [cluster.admin_address(at)], "labels": labels})
        };
        let operator =
            operator.map(|at| json!({"targets": [at], "labels": {"namespace": "stator-system"}}));
        let targets: Vec<_> = (0..cluster.size()).map(node).chain(operator).collect();
        let configuration = json!({
            "global": {"scrape_interval": INTERVAL, "evaluation_interval": INTERVAL},
            "rule_files": ["alerts.yaml"],
            "scrape_configs": [{"job_name": "stator", "static_configs": targets}],
        });
        let folder = tempfile::tempdir().expect("there is room");
        for (name, text) in
            [("alerts.yaml", shortened_rules()), ("prometheus.yml", configuration.to_string())]
        {
            fs::write(folder.path().join(name), text).expect("it can be written");
        }
        let address = TcpListener::bind("127.0.0.1:0")
            .and_then(|it| it.local_addr())
            .expect("a port is free");
        let process = Command::new(
            env::var_os("STATOR_PROMETHEUS").expect(".ci/prometheus names the program"),
        )
        .args([&format!("--web.listen-address={address}"), "--log.level=warn"])
        .current_dir(folder.path())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .expect("it can be started");
        let client = reqwest::Client::builder()
            .no_proxy()
            .tls_certs_only([])
            .build()
            .expect("it needs nothing");
        let prometheus = Self { address, client, _process: process, _folder: folder };
        prometheus.until_true(&format!("sum(up) == {}", targets.len())).await;
        prometheus
            .until_true("sum_over_time(sum(stator_replica_partitions_serving)[5s:1s]) > 0")
            .await;
        prometheus
    }

    async fn get(&self, path: &str, query: &str) -> Result<Value, String> {
        let url = format!("http://{}/api/v1/{path}", self.address);
        let url = reqwest::Url::parse_with_params(&url, [("query", query)]).expect("it is a URL");
        let answer = self.client.get(url).send().await.map_err(|error| error.to_string())?;
        let text = answer.text().await.map_err(|error| error.to_string())?;
        serde_json::from_str(&text).map_err(|error| format!("{error}: {text}"))
    }

    /// Waits until a query finds a series.
    pub(crate) async fn until_true(&self, query: &str) {
        until_ok(LIMIT, async || {
            let answer = self.get("query", query).await?;
            answer.pointer("/data/result/0").map(drop).ok_or(format!("{query}: {answer}"))
        })
        .await;
    }

    /// The summaries of the alerts of this name that fire.
    pub(crate) async fn firing(&self, name: &str) -> Vec<String> {
        let answer = until_ok(LIMIT, async || self.get("alerts", "").await).await;
        let alerts = answer.pointer("/data/alerts").and_then(Value::as_array);
        let summary = |alert: &Value| {
            let text = |path| alert.pointer(path).and_then(Value::as_str).expect("an alert has it");
            let fires = text("/state") == "firing" && text("/labels/alertname") == name;
            fires.then(|| text("/annotations/summary").to_owned())
        };
        alerts.expect("it lists alerts").iter().filter_map(summary).collect()
    }

    /// Returns the summaries.
    pub(crate) async fn until_firing(&self, name: &str) -> Vec<String> {
        let fires = async || Some(self.firing(name).await).filter(|it| !it.is_empty());
        until_ok(LIMIT, async || fires().await.ok_or(format!("{name} does not fire"))).await
    }

    /// Waits until no alert of this name is pending or fires.
    pub(crate) async fn until_quiet(&self, name: &str) {
        self.until_true(&format!(r#"absent(ALERTS{{alertname="{name}"}})"#)).await;
    }
}
