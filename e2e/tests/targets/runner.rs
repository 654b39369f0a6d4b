//! Handlers in Python and Go, with AWS's runtime clients, in a runner that is killed.

use std::path::PathBuf;
use std::process::Stdio;

use serde_json::{Value, json};
use stator_e2e::cluster::free_addresses;
use stator_e2e::run::cases;
use stator_e2e::runner::{Runner, WEBHOOK_SECRET};
use stator_e2e::triggers::{SECRET, Target, assert_delivered_through_faults, cluster_with_trigger};
use tempfile::TempDir;

use crate::{SCRIPTS, installed, records_in};

struct Function {
    address: String,
    handler: Vec<PathBuf>,
    folder: TempDir,
    runner: Option<Runner>,
}

impl Target for Function {
    async fn records(&mut self) -> Vec<Value> {
        records_in(&self.folder.path().join("records"))
    }

    async fn stop(&mut self) {
        self.runner.take().expect("it runs").process.kill().await.expect("it ends");
    }

    async fn start(&mut self) {
        let mut command =
            Runner::command(&format!("--processes 3 --listen {}", self.address), &self.handler);
        command.env("FOLDER", self.folder.path()).env("WEBHOOK_SECRET", WEBHOOK_SECRET);
        command
            .env("PYTHONPATH", SCRIPTS)
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .stderr(Stdio::null());
        self.runner = Some(Runner::start(&mut command).await);
    }
}

async fn assert_gets_every_change(name: &str, handler: Vec<PathBuf>) {
    let address = format!("{}:8080", free_addresses(1).pop().expect("one is free"));
    let settings = json!({
        "target": {"http": {"url": format!("http://{address}")}, "secretName": SECRET},
        "parallelizationFactor": 4,
        "functionResponseTypes": ["ReportBatchItemFailures"],
    });
    let mut function = Function {
        address,
        handler,
        folder: tempfile::tempdir().expect("there is room"),
        runner: None,
    };
    function.start().await;
    let mut cluster =
        cluster_with_trigger(&settings, &json!({"WEBHOOK_SECRET": WEBHOOK_SECRET})).await;
    assert_delivered_through_faults(&mut cluster, &mut function, cases(2), name).await;
    let failures = std::fs::read_dir(&function.folder).expect("it is there").count() - 1;
    assert!(failures > 0, "the handler has failed on some records");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_in_python_gets_every_change_in_order() {
    let handler =
        [installed("bin/python"), "-m".into(), "awslambdaric".into(), "handler.handle".into()];
    assert_gets_every_change("python", handler.into()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_in_go_gets_every_change_in_order() {
    assert_gets_every_change("go", vec![installed("bin/handler")]).await;
}
