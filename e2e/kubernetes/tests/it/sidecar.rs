//! Pods with a sidecar: by the label, and by the block of the manual.

use k8s_openapi::api::core::v1::{Pod, ServiceAccount};
use kube::api::PostParams;
use serde_json::{Value, json};

use crate::app::{App, Outcome, image};
use crate::counters::Counters;
use crate::namespace::{Namespace, in_namespace, table};
use crate::pool::nodes;
use crate::step::step;

const MANUAL: &str = include_str!("../../../../docs/guides/sidecar.md");

/// Makes a database with these fields of its pool, with the table `notes`, and a role for pods that may use it.
pub(crate) async fn database(namespace: &Namespace, pool: Value) {
    let object = |kind, name, spec| json!({"apiVersion": "stator.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec});
    let role = json!({"policy": {"tables": ["notes"], "actions": ["dynamodb:*"]}, "serviceAccounts": [{"name": "web"}]});
    let account: ServiceAccount =
        serde_json::from_value(json!({"metadata": {"name": "web"}})).expect("it is one");
    namespace.api().create(&PostParams::default(), &account).await.expect("it can be made");
    for manifest in
        [object("NodePool", "default", pool), table("notes"), object("AccessKey", "web", role)]
    {
        namespace.apply(&manifest).await.expect("it can be applied");
    }
    for (kind, name) in [("Table", "notes"), ("AccessKey", "web"), ("NodePool", "default")] {
        namespace.until_ready(kind, name).await;
    }
}

/// A pod of the application with the label, and with nothing that leads it to the database.
pub(crate) fn labelled(table: &str, task: &str) -> Value {
    json!({
        "metadata": {
            "generateName": "app-",
            "labels": {"stator.dev/sidecar": "true"},
            "annotations": {"stator.dev/sidecar-dummy-credentials": "true"},
        },
        "spec": {
            "restartPolicy": "Never",
            "serviceAccountName": "web",
            "securityContext": {"runAsNonRoot": true, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
            "containers": [{
                "name": "app",
                "image": image(),
                "args": [table, task],
                "env": [{"name": "AWS_REGION", "value": "us-east-1"}],
                "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
            }],
        },
    })
}

/// Waits until the sidecar of an application that runs has given more answers from this source.
pub(crate) async fn until_more(namespace: &Namespace, app: &App, source: &str, more: f64) {
    let path = format!("/api/v1/namespaces/{}/pods/{}:9180/proxy/metrics", namespace.name, app.pod);
    let label = format!("source=\"{source}\"");
    let count = async || {
        Counters::read(&namespace.client, &path).await.sum("stator_sidecar_answers_total", &label)
    };
    let enough = count().await + more;
    let mut look = tokio::time::interval(std::time::Duration::from_millis(200));
    let counted = async {
        while count().await < enough {
            look.tick().await;
        }
    };
    step(&format!("{more} answers are {source}"), counted).await;
}

#[tokio::test]
async fn a_label_or_the_block_of_the_manual_gives_a_pod_its_sidecar() {
    in_namespace("e2e-sidecar", async |namespace| {
        let tls = json!({"allowPlain": false});
        database(namespace, json!({"replicas": 3, "storage": {"size": "1Gi"}, "clientTls": tls, "defaultAccessKey": false})).await;

        let mut job = labelled("notes", "100");
        job["metadata"]["annotations"]["stator.dev/sidecar-port"] = json!("8100");
        let mut first = job["spec"]["containers"][0].clone();
        (first["name"], first["args"]) = (json!("first"), json!(["notes", "digest"]));
        job["spec"]["initContainers"] = json!([first]);
        let job = App::create(namespace, job).await;
        let stranger = App::create(namespace, labelled("other", "make")).await;
        let by_hand = App::create(namespace, of_the_manual(namespace).await).await;
        let reader = App::create(namespace, labelled("notes", "reread")).await;

        job.succeeds("a pod with an init container works, and ends").await;
        by_hand.succeeds("so does that of the manual").await;
        let Outcome { is_good, printed } = stranger.end("one goes beyond its role").await;
        assert!(!is_good && printed.contains("AccessDeniedException"), "{printed}");
        reader.address().await;
        until_more(namespace, &reader, "hit", 50.0).await;
        assert!(reader.interrupt().await.is_good);
        what_is_added(namespace).await;
        without_a_sidecar(namespace).await;
    })
    .await;
}

/// The pod of the manual, with the application of the tests.
async fn of_the_manual(namespace: &Namespace) -> Value {
    let mut blocks = MANUAL.split("```yaml\n").filter_map(|it| it.split("```").next());
    let block = blocks.find(|it| it.starts_with("initContainers:")).expect("the manual has it");
    let block = block.replace(".shop.", &format!(".{}.", namespace.name));
    let block: Value = serde_saphyr::from_str(&block).expect("it is YAML");
    let mut pod = labelled("notes", "digest");
    pod["metadata"] = json!({"generateName": "app-"});
    let spec = &mut pod["spec"];
    (spec["initContainers"], spec["volumes"]) =
        (block["initContainers"].clone(), block["volumes"].clone());
    spec["initContainers"][0]["image"] =
        json!(nodes(namespace).await[0])["spec"]["containers"][0]["image"].clone();
    spec["containers"][0]["env"] = block["containers"][0]["env"].clone();
    pod
}

async fn what_is_added(namespace: &Namespace) {
    let admitted = async |pod: Value| {
        let (pod, dry): (Pod, _) = (
            serde_json::from_value(pod).expect("a pod"),
            PostParams { dry_run: true, ..PostParams::default() },
        );
        json!(namespace.api().create(&dry, &pod).await.expect("it is admitted"))
    };
    let mut pod = labelled("notes", "stop");
    pod["metadata"]["annotations"] =
        json!({"stator.dev/sidecar-cache-mib": "100", "stator.dev/sidecar-max-age": "1m"});
    pod["spec"]["containers"][0]["env"] = Value::Null;
    let mut once = admitted(pod).await;
    let sidecar = once["spec"]["initContainers"][0].to_string();
    assert!(
        ["--cache-mib=100", "--max-age=1m", "164Mi"].iter().all(|it| sidecar.contains(it)),
        "{sidecar}"
    );
    assert_eq!(once["spec"]["containers"][0]["env"].as_array().map(Vec::len), Some(2), "{once}");

    once["metadata"] = json!({"generateName": "copy-", "labels": once["metadata"]["labels"]});
    assert_eq!(
        admitted(once.clone()).await["spec"],
        once["spec"],
        "a copy of a pod has its sidecar already"
    );
}

/// Its SDK would go to Amazon.
async fn without_a_sidecar(namespace: &Namespace) {
    let mut pod = labelled("notes", "stop");
    (pod["spec"]["hostNetwork"], pod["spec"]["serviceAccountName"]) = (json!(true), Value::Null);
    let pod: Pod = serde_json::from_value(pod).expect("a pod");
    // The namespaces of tests refuse that network by themselves.
    let pods = kube::Api::<Pod>::namespaced(namespace.client.clone(), "default");
    let dry = PostParams { dry_run: true, ..PostParams::default() };
    let refusal = pods.create(&dry, &pod).await.expect_err("it is refused").to_string();
    assert!(refusal.contains("hostNetwork gets no sidecar"), "{refusal}");
}
