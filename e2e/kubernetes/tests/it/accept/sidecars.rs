//! The life of a pod with a sidecar.

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use crate::app::App;
use crate::hosts::{at_sidecar, freeze_pod};
use crate::namespace::{Namespace, in_namespace};
use crate::pool::{change, next_image, nodes};
use crate::sidecar::{database, labelled, until_more};

/// The application reads some 50 times a second.
const READS_OF_A_MINUTE: f64 = 3_000.0;

/// Uses up the memory of a container from within its control group, of version 1 or 2. The kernel ends the sidecar first.
const STARVE: &str = r#"echo 1000 > /proc/$process/oom_score_adj
    group=/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/$process/cgroup)
    [ -d $group ] || group=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/$process/cgroup)
    sh -c "echo 0 > $group/cgroup.procs && exec dd if=/dev/zero of=/dev/null bs=200M count=1" || true"#;

fn pool() -> Value {
    json!({"replicas": 3, "storage": {"size": "1Gi"}})
}

async fn start(namespace: &Namespace, task: &str) -> App {
    let app = App::create(namespace, labelled("notes", task)).await;
    app.address().await;
    app
}

#[tokio::test]
async fn no_request_fails_while_nodes_are_upgraded_and_cached_reads_go_on_without_them() {
    in_namespace("e2e-sidecar-upgrade", async |namespace| {
        database(namespace, pool()).await;
        let mut writer = labelled("notes", "until-stopped");
        let env = &mut writer["spec"]["containers"][0]["env"];
        *env = json!([env[0], {"name": "AWS_MAX_ATTEMPTS", "value": "1"}]);
        let (writer, reader) =
            (App::create(namespace, writer).await, start(namespace, "reread").await);
        writer.address().await;
        change(namespace, json!({"image": next_image()})).await;
        writer.has_missed_nothing().await;

        let frozen: Vec<_> = nodes(namespace).await.iter().map(freeze_pod).collect();
        until_more(namespace, &reader, "stale", READS_OF_A_MINUTE).await;
        drop(frozen);
        until_more(namespace, &reader, "hit", 100.0).await;
        let outcome = reader.interrupt().await;
        assert!(outcome.is_good, "{}", outcome.printed);
    })
    .await;
}

#[tokio::test]
async fn a_sidecar_that_is_killed_or_out_of_memory_comes_back_and_nothing_is_lost() {
    in_namespace("e2e-sidecar-killed", async |namespace| {
        database(namespace, pool()).await;
        let app = start(namespace, "until-stopped").await;
        let pod = namespace.api::<Pod>().get(&app.pod).await.expect("it is there");
        for (restarts, (command, reason)) in
            (1..).zip([("kill -KILL $process", "Error"), (STARVE, "OOMKilled")])
        {
            until_more(namespace, &app, "passed", 200.0).await;
            at_sidecar(&pod, command);
            let is_back = |pod: Option<&Pod>| {
                let status = &json!(pod)["status"]["initContainerStatuses"][0];
                status["restartCount"] == restarts
                    && status["started"] == true
                    && status["lastState"]["terminated"]["reason"] == reason
            };
            namespace
                .until(namespace.api(), &format!("it is back after {reason}"), &app.pod, is_back)
                .await;
        }
        until_more(namespace, &app, "passed", 200.0).await;
        let outcome = app.stop().await;
        assert!(outcome.has_lost_nothing(), "{}", outcome.printed);
    })
    .await;
}
