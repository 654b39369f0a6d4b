//! A handler with Powertools in the Runtime Interface Emulator.

use std::net::Ipv4Addr;
use std::process::Stdio;

use serde_json::{Value, json};
use stator_e2e::cluster::free_addresses;
use stator_e2e::run::{cases, evidence};
use stator_e2e::triggers::{Target, assert_delivered_through_faults};
use tempfile::TempDir;
use tokio::process::Child;

use crate::{apply, cluster, installed, program, records_in, until_listening};

struct Emulator {
    host: Ipv4Addr,
    folder: TempDir,
    process: Option<Child>,
    /// How often it has ended by itself, as it does on two calls at once.
    exits: u64,
}

impl Target for Emulator {
    async fn records(&mut self) -> Vec<Value> {
        if self.process.as_mut().is_some_and(|it| it.try_wait().is_ok_and(|it| it.is_some())) {
            self.exits += 1;
            self.start().await;
        }
        records_in(&self.folder.path().join("records"))
    }

    async fn stop(&mut self) {
        self.process.take().expect("it runs").kill().await.expect("it ends");
    }

    async fn start(&mut self) {
        let (address, mut command) =
            (format!("{}:8080", self.host), program(installed("bin/aws-lambda-rie")));
        command.args([
            "--runtime-interface-emulator-address",
            &address,
            "--runtime-api-address",
            &format!("{}:9001", self.host),
        ]);
        command.arg(installed("bin/python")).args(["-m", "awslambdaric", "handler.handle"]);
        command
            .env("FOLDER", self.folder.path())
            .env("AWS_LAMBDA_FUNCTION_TIMEOUT", "4")
            .stderr(Stdio::null());
        self.process = Some(command.spawn().expect("it is installed"));
        until_listening(&address).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_handler_gets_every_change_in_order_though_it_fails_on_some() {
    let (host, folder) = (
        free_addresses(1).pop().expect("one is free"),
        tempfile::tempdir().expect("there is room"),
    );
    let mut emulator = Emulator { host, folder, process: None, exits: 0 };
    let (mut cluster, ()) = tokio::join!(cluster(), emulator.start());
    let lambda = json!({"functionName": "function", "endpoint": format!("http://{host}:8080")});
    let settings = json!({
        "target": {"lambda": lambda, "maxConcurrency": 1, "timeoutSeconds": 5},
        "functionResponseTypes": ["ReportBatchItemFailures"],
    });
    apply(&mut cluster, &settings, &json!({})).await.expect("it works");
    assert_delivered_through_faults(&mut cluster, &mut emulator, cases(2), "lambda").await;
    let failures = std::fs::read_dir(&emulator.folder).expect("it is there").count() - 1;
    assert!(failures > 0, "the handler has failed on some records");
    assert_eq!(emulator.exits, 0, "it never had two calls at once");
    evidence("emulator", &[("failures", &failures), ("exits", &emulator.exits)]);
}
