//! The guide from an image of Lambda to a trigger, and how the pods of a Deployment share the calls.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;
use tokio::time::interval;

use crate::namespace::in_namespace;
use crate::plugin::Shell;
use crate::pool;
use crate::step::step;

const GUIDE: &str = include_str!("../../../../../docs/guides/lambda.md");
const TRIGGER: (&str, &str) = ("Trigger", "shipping-changes");
const LOGS: &str =
    "kubectl logs --selector app.kubernetes.io/name=shipping --container handler --tail=-1";

fn block(label: &str) -> &'static str {
    let (_, rest) = GUIDE.split_once(&format!(" {label}\n")).expect("the guide has that block");
    rest.split_once("```").expect("it ends").0
}

/// When each call has ended, in milliseconds and in order, once the pods that run have handled so many records.
async fn until_handled(shell: &Shell, count: usize) -> Vec<u64> {
    let mut looks = interval(Duration::from_secs(5));
    let look = async {
        loop {
            looks.tick().await;
            let log = shell.try_run(LOGS).await.unwrap_or_default();
            let lines =
                log.lines().filter_map(|line| line.strip_prefix("handled ")?.split_once(' '));
            let (mut times, ids): (Vec<u64>, BTreeSet<_>) =
                lines.map(|(time, id)| (time.parse::<u64>().expect("it is a number"), id)).unzip();
            if ids.len() >= count {
                times.sort_unstable();
                return times;
            }
        }
    };
    step(&format!("{count} records are handled"), look).await
}

/// Records a second, with so many pods of so many processes, while so many wait. The first and the last tenth do not count.
async fn rate(shell: &Shell, (pods, processes): (u32, u32), records: usize) -> f64 {
    let enable = |is_on| {
        format!(
            "kubectl patch trigger {} --type merge --patch '{}'",
            TRIGGER.1,
            json!({"spec": {"enabled": is_on}})
        )
    };
    shell
        .run(&format!(
            "{}; kubectl wait --for=jsonpath={{.status.state}}=Disabled trigger/{}",
            enable(false),
            TRIGGER.1
        ))
        .await;
    shell
        .run(&format!(
            "(echo id; seq -f '{pods}-%g' {records}) >rows.csv; kubectl stator load orders rows.csv"
        ))
        .await;
    let changes = json!([
        {"op": "replace", "path": "/spec/replicas", "value": pods},
        {"op": "replace", "path": "/spec/template/spec/containers/0/command/8", "value": processes.to_string()},
    ]);
    shell.run(&format!("kubectl patch deployment shipping --type json --patch '{changes}'; kubectl rollout status deployment/shipping")).await;
    shell.run(&format!("until [[ $(kubectl get pods --selector app.kubernetes.io/name=shipping --output name | wc -l) == {pods} ]]; do sleep 1; done")).await;
    shell.run(&enable(true)).await;
    let times = until_handled(shell, records).await;
    let middle = &times[times.len() / 10..times.len() * 9 / 10];
    1_000.0 * (middle.len() - 1) as f64 / (middle[middle.len() - 1] - middle[0]) as f64
}

#[tokio::test]
async fn an_image_runs_as_the_guide_says_and_four_pods_share_its_calls() {
    in_namespace("e2e-runners", async |namespace| {
        let shell = Shell::new(namespace).await;
        namespace.apply(&pool::with_disks_of("standard")).await.expect("a pool can be applied");
        namespace.until_ready("NodePool", "default").await;
        let node =
            pool::nodes(namespace).await.pop().and_then(|pod| pod.spec?.containers.pop()?.image);
        let template =
            block("template").replace("Factor: 10", "Factor: 10\n            BatchSize: 1");
        shell.run(&format!("cat >template.yaml <<'END'\n{template}END")).await;
        shell
            .run(&format!("STATOR_IMAGE={}\n{}", node.expect("it has an image"), block("steps")))
            .await;
        shell.run("printf 'id\\nfirst\\n' >rows.csv; kubectl stator load orders rows.csv").await;
        until_handled(&shell, 1).await;

        // Ten lanes in each.
        let partitions = json!({"spec": {"partitioning": {"minPartitions": 4}}});
        shell.run(&format!("kubectl patch table orders --type merge --patch '{partitions}'")).await;
        namespace
            .until_status(("Table", "orders"), "it has four partitions", |it| {
                it["partitions"]["count"] == 4
            })
            .await;
        let one = rate(&shell, (1, 1), 200).await;
        let sixteen = rate(&shell, (4, 4), 4_000).await;
        println!("evidence: runners one={one:.1} sixteen={sixteen:.1} ratio={:.1}", sixteen / one);
        let status = namespace.until_ready(TRIGGER.0, TRIGGER.1).await.data["status"].clone();
        assert!(status["discardedRecords"].is_null(), "{status}");
    })
    .await;
}
