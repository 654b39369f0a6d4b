//! A service that verifies signatures and parses events with the libraries of their standards.

use serde_json::json;
use stator_e2e::cluster::free_addresses;
use stator_e2e::triggers::{LIMIT, SECRET, change, count_up};
use stator_e2e::wait::until_ok;

use crate::{SCRIPTS, apply, cluster, installed, program, records_in, until_listening};

const OLD_KEY: &str = "whsec_b2xkIGtleSBvbGQga2V5IG9sZCBrZXkgb2xk";
const NEW_KEY: &str = "whsec_bmV3IGtleSBuZXcga2V5IG5ldyBrZXkgbmV3";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn signatures_and_events_are_those_of_the_standards() {
    let (host, file) = (
        free_addresses(1).pop().expect("one is free"),
        tempfile::NamedTempFile::new().expect("there is room"),
    );
    let mut service = program(installed("bin/python"));
    service.args([&format!("{SCRIPTS}/service.py"), &host.to_string(), NEW_KEY]).arg(file.path());
    let _service = service.spawn().expect("it is installed");
    until_listening(&format!("{host}:8080")).await;
    let mut cluster = cluster().await;
    let settings = |format| json!({"target": {"http": {"url": format!("http://{host}:8080"), "format": format}, "secretName": SECRET}});

    apply(&mut cluster, &settings("Lambda"), &json!({"WEBHOOK_SECRET": OLD_KEY}))
        .await
        .expect("it listens");
    assert!(count_up(&cluster.retrying_client(), "refused").await);
    until_ok(LIMIT, async || {
        let all = cluster.admin(0, "trigger list").await.to_string();
        all.contains("401 Unauthorized").then_some(()).ok_or(all)
    })
    .await;
    let both = json!({"WEBHOOK_SECRET": format!("{OLD_KEY} {NEW_KEY}")});
    for format in ["Lambda", "CloudEvents", "CloudEventsBatch"] {
        until_ok(LIMIT, async || apply(&mut cluster, &settings(format), &both).await).await;
        assert!(count_up(&cluster.retrying_client(), format).await);
        until_ok(LIMIT, async || {
            let all = records_in(file.path());
            let has = |key: &str| all.iter().find(|it| change(it).0 == key);
            has("refused")
                .and(has(format))
                .filter(|it| it["format"] == format)
                .map(drop)
                .ok_or_else(|| format!("{all:?}"))
        })
        .await;
    }
}
