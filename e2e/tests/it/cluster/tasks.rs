//! Any node lists the background tasks of all, and names those that fail.

use std::fs;
use std::time::Duration;

use aws_sdk_dynamodb::types::PointInTimeRecoverySpecification;
use serde_json::Value;
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, put};

const LIMIT: Duration = Duration::from_secs(60);

/// Waits until a node shows the one upload so. Returns the place of its node.
async fn until_upload(cluster: &Cluster, at: usize, is_so: impl Fn(&Value) -> bool) -> usize {
    until_ok(LIMIT, async || {
        let all = cluster.admin(at, "tasks").await;
        let has_it = |node: &Value| {
            let mut tasks = node.get("tasks").and_then(Value::as_array).into_iter().flatten();
            tasks.any(|it| it["kind"] == "upload" && it["subject"] == "orders" && is_so(it))
        };
        all.get("nodes")
            .and_then(Value::as_array)
            .expect("a list")
            .iter()
            .position(has_it)
            .ok_or(all.to_string())
    })
    .await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_task_that_fails_is_shown_at_every_node_and_logged_once_with_a_count() {
    let (mut cluster, root) = (Cluster::start(3).await, tempfile::tempdir().unwrap());
    let (store, away) = (root.path().join("store"), root.path().join("away"));
    let declare = format!("object-store put default file://{} --upload-every 1s", store.display());
    cluster.admin(0, &declare).await;
    let client = cluster.retrying_client();
    make_table(&client, "orders", PK, None).await;
    let recovery = PointInTimeRecoverySpecification::builder().point_in_time_recovery_enabled(true);
    let request = client.update_continuous_backups().table_name("orders");
    request.point_in_time_recovery_specification(recovery.build().unwrap()).send().await.unwrap();
    until_upload(&cluster, 0, |task| task["failures"] == 0).await;

    // A file is in the place of the folder. A node may make the folder again in between.
    fs::rename(&store, &away).unwrap();
    while fs::write(&store, "").is_err() {
        let _ = fs::remove_dir_all(&store);
    }
    put(&client, "orders", (1, 1), 1).send().await.unwrap();
    let fails = |task: &Value| task["failures"].as_u64() > Some(4) && task["lagMillis"] != 0;
    let leader = until_upload(&cluster, 0, fails).await;
    let other = (leader + 1) % cluster.size();
    let status = cluster.admin_text(other, "status").await;
    assert!(status.contains(&format!("upload orders on node-{leader}: ")), "{status}");
    let failing = r#"stator_server_tasks_failing{kind="upload"}"#;
    assert_eq!(cluster.metric(leader, failing).await, 1.0);

    fs::remove_file(&store).unwrap();
    fs::rename(&away, &store).unwrap();
    until_upload(&cluster, other, |task| task["lastError"].is_null()).await;
    let recovered = r#"a task works again task="upload orders" failures="#;
    until_ok(LIMIT, async || {
        let log = cluster.site(leader).log();
        log.contains(recovered).then_some(()).ok_or(log)
    })
    .await;
    // Packs and bases fail in their own words.
    let logged = cluster.site(leader).log().matches("the archive is behind").count();
    assert!((1..=4).contains(&logged), "{logged}");

    cluster.kill(leader).await;
    let listed = cluster.admin_text(other, "tasks").await;
    assert!(listed.contains(&format!("node-{leader} does not answer")), "{listed}");
}
