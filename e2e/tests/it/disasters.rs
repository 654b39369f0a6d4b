//! Backups on an operator's bad day. The store is a folder, unless a test says otherwise.

#![expect(
    clippy::indexing_slicing,
    clippy::unwrap_used,
    reason = "answers are JSON, and a test is to fail if one has another shape"
)]

mod clocks;
mod damage;
mod loads;
mod lost_cluster;
mod many_tables;
mod proofs;
mod random_steps;
mod snapshots;
mod typing_errors;
pub(crate) mod whole_restore;

use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::until_ok;

use crate::backups::{Rounds, delete, next_second, write};

/// The key of an item that comes and goes.
const MARKER: u64 = 1_000;
const LIMIT: Duration = Duration::from_secs(60);
const CONFIGURATION: &str = "shutdownDelaySeconds: 0\nintervals: {archive: 1s}\n";

/// What a command has printed as JSON, line by line, and how it ended.
#[derive(Debug)]
struct Said {
    code: Option<i32>,
    lines: Vec<Value>,
    complaints: String,
}

/// The id of a cluster.
fn id(number: u64) -> String {
    format!("c{number:031x}")
}

async fn run(cluster: &Cluster, command: &str) -> Said {
    let output = cluster.admin_cli(0).arg("--json").args(command.split_whitespace()).output().await;
    let output = output.unwrap();
    let lines = serde_json::Deserializer::from_slice(&output.stdout).into_iter();
    let complaints = String::from_utf8_lossy(&output.stderr).into_owned();
    Said { code: output.status.code(), lines: lines.map(Result::unwrap).collect(), complaints }
}

/// The command that declares a folder as a store.
fn put_store(name: &str, folder: &Path) -> String {
    format!("object-store put {name} file://{} --upload-every 1s", folder.display())
}

/// Makes a backup, and returns its id once it is available.
async fn back_up(cluster: &Cluster, table: &str) -> String {
    let begun = cluster.admin(0, &format!("backup create {table} nightly")).await;
    let id = begun["id"].as_str().unwrap();
    until_status(cluster, id, "AVAILABLE").await;
    id.to_owned()
}

/// Waits until the archive has all earlier writes of the tables with recovery. Unlike a backup, that hurries no upload.
async fn until_uploaded(cluster: &Cluster) {
    let (client, second) = (cluster.retrying_client(), next_second().await);
    let end = |table: &Value| table["recovery"]["window"]["to"].as_i64();
    let tables = async || cluster.admin(0, "tables").await["tables"].as_array().unwrap().clone();
    until_ok(LIMIT, async || {
        let mut behind = tables().await;
        behind.retain(|it| it["recovery"].is_object() && end(it) < second.to_millis().ok());
        for name in behind.iter().map(|table| table["name"].as_str().unwrap()) {
            // A window ends with the last write.
            write(&client, name, MARKER..MARKER + 1, 0, &mut Rounds::new()).await;
            delete(&client, name, MARKER..MARKER + 1, &mut Rounds::new()).await;
        }
        behind.first().map_or(Ok(()), |table| Err(table.to_string()))
    })
    .await;
}

async fn until_status(cluster: &Cluster, backup: &str, status: &str) {
    until_ok(LIMIT, async || {
        let all = cluster.admin(0, "backup list").await;
        let mut backups = all["backups"].as_array().unwrap().iter();
        let is_so = backups.any(|it| it["id"] == backup && it["status"] == status);
        is_so.then_some(()).ok_or_else(|| format!("{backup} is not {status}: {all}"))
    })
    .await;
}
