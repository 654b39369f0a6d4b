//! Triggers call Lambda's emulator, AWS's runtime clients in runners, a broker of Kafka, a folder that DuckDB reads, and a service
//! that uses the libraries of Standard Webhooks and CloudEvents.
//! `make check` leaves them out, for all of that has to be installed first: `.ci/accept targets` does that.

mod files;
mod kafka;
mod lambda;
mod runner;
mod webhook;

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::{env, fs};

use serde_json::Value;
use stator_e2e::cluster::Cluster;
use stator_e2e::triggers::{LIMIT, make_table, manifests};
use stator_e2e::wait::eventually;
use tokio::net::TcpStream;
use tokio::process::Command;

const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/clients/targets");

fn installed(name: &str) -> PathBuf {
    PathBuf::from(
        env::var_os("STATOR_TARGETS").expect("STATOR_TARGETS names the folder of the programs"),
    )
    .join(name)
}

/// A program that ends with its test. Its Python finds the scripts.
fn program(path: impl AsRef<Path>) -> Command {
    let mut command = Command::new(path.as_ref());
    command
        .kill_on_drop(true)
        .stdout(Stdio::null())
        .env("PYTHONPATH", SCRIPTS)
        .env("PYTHONDONTWRITEBYTECODE", "1");
    command
}

async fn until_listening(address: &str) {
    eventually(&format!("{address} to listen"), LIMIT, async || {
        TcpStream::connect(address).await.ok()
    })
    .await;
}

/// The records in a file of one on each line. A last line may be incomplete.
fn records_in(file: &Path) -> Vec<Value> {
    let text = fs::read_to_string(file).unwrap_or_default();
    let lines = text.split_inclusive('\n').filter(|it| it.ends_with('\n'));
    lines.map(|line| serde_json::from_str(line).expect("a line is JSON")).collect()
}

/// Three nodes with the table of counters.
async fn cluster() -> Cluster {
    let cluster = Cluster::start(3).await;
    make_table(&cluster.retrying_client()).await;
    cluster
}

/// Declares the trigger. Fails unless it works.
async fn apply(cluster: &mut Cluster, settings: &Value, secret: &Value) -> Result<Value, String> {
    let file = cluster.site(0).path().join("trigger.yaml");
    manifests(&file, settings, secret);
    cluster.try_admin(0, &format!("trigger apply {}", file.display())).await
}
