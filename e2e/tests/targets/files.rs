//! An object store as the target. DuckDB reads its files as they are.

use std::fs;
use std::path::PathBuf;
use std::process::Stdio;

use serde_json::{Value, json};
use stator_e2e::run::cases;
use stator_e2e::triggers::{Target, assert_delivered_through_faults};

use crate::{SCRIPTS, apply, cluster, installed, program};

/// The folder `changes` of a store.
struct Folder(PathBuf);

impl Target for Folder {
    async fn records(&mut self) -> Vec<Value> {
        let mut reader = program(installed("bin/python"));
        reader.arg(format!("{SCRIPTS}/analyst.py")).arg(&self.0).stdout(Stdio::piped());
        let output = reader.output().await.expect("it is installed");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).expect("it prints an array")
    }

    async fn stop(&mut self) {
        fs::rename(&self.0, self.0.with_extension("away")).expect("it is there");
        fs::write(&self.0, "no folder").expect("there is room");
    }

    async fn start(&mut self) {
        fs::remove_file(&self.0).expect("it is there");
        fs::rename(self.0.with_extension("away"), &self.0).expect("it is there");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn duckdb_finds_every_change_in_the_files() {
    let (mut cluster, store) = (cluster().await, tempfile::tempdir().expect("there is room"));
    let mut settings =
        json!({"target": {"objectStore": {"name": "lake", "folder": "shop/orders"}}});
    settings["maximumBatchingWindowInSeconds"] = json!(1);
    let refusal =
        apply(&mut cluster, &settings, &json!({})).await.expect_err("there is no such store");
    cluster.admin(0, &format!("object-store put lake file://{}", store.path().display())).await;
    settings["batchBytes"] = json!(10_000);
    apply(&mut cluster, &settings, &json!({}))
        .await
        .unwrap_or_else(|why| panic!("{refusal}, then {why}"));
    let mut folder = Folder(store.path().join("changes"));
    assert_delivered_through_faults(&mut cluster, &mut folder, cases(2), "files").await;
}
