//! A real Prometheus in the namespace of a test, which scrapes its nodes. `e2e/cluster/prometheus` makes its image.

use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::api::DeleteParams;
use serde_json::{Value, json};
use tokio::time::interval;

use crate::chart::run;
use crate::counters::Counters;
use crate::namespace::Namespace;
use crate::pool;
use crate::step::step;

const NAME: &str = "prometheus";

/// How it behaves.
#[derive(Clone, Copy, Debug)]
pub(super) enum Mode {
    Honest,
    /// It shows refusals as consumed units.
    Lying,
    /// It has its old samples, and scrapes nothing.
    Stale,
}

/// Its URL in the cluster.
pub(super) fn url(namespace: &Namespace) -> String {
    format!("http://{NAME}.{}.svc:9090", namespace.name)
}

/// Starts it, in place of one that runs. Its samples stay.
pub(super) async fn start(namespace: &Namespace, mode: Mode) {
    stop(namespace).await;
    let list = tempfile::NamedTempFile::new().expect("a file can be made");
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": objects(namespace, mode)});
    std::fs::write(&list, objects.to_string()).expect("it can be written");
    let file = format!("--filename={}", list.path().display());
    run("kubectl", &["apply", "--server-side", &format!("--namespace={}", namespace.name), &file]);
    let serves = |pod: Option<&Pod>| pod.is_some_and(pool::serves);
    namespace.until(namespace.api(), &format!("Prometheus is {mode:?}"), NAME, serves).await;
}

pub(super) async fn stop(namespace: &Namespace) {
    let pods = namespace.api::<Pod>();
    pods.delete_opt(NAME, &DeleteParams::default()).await.expect("a pod can be deleted");
    namespace.until(pods, "no Prometheus runs", NAME, |pod: Option<&Pod>| pod.is_none()).await;
}

/// The series that a query finds.
pub(super) fn query(namespace: &Namespace, query: &str) -> Vec<Value> {
    let query: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
    let answer =
        run("kubectl", &["get", "--raw", &path(namespace, &format!("api/v1/query?query={query}"))]);
    let answer: Value = serde_json::from_str(&answer).expect("JSON");
    answer["data"]["result"].as_array().cloned().unwrap_or_default()
}

/// Waits until it has answered so many queries since its start.
pub(super) async fn until_asked(namespace: &Namespace, queries: u32) {
    let (metrics, mut looks) = (path(namespace, "metrics"), interval(Duration::from_secs(1)));
    let asked = async || {
        let counters = Counters::read(&namespace.client, &metrics).await;
        counters.sum("prometheus_http_requests_total", "handler=\"/api/v1/query\"")
    };
    step("the operator has asked it for longer than all windows", async {
        while asked().await < queries.into() {
            looks.tick().await;
        }
    })
    .await;
}

fn path(namespace: &Namespace, path: &str) -> String {
    format!("/api/v1/namespaces/{}/pods/{NAME}:9090/proxy/{path}", namespace.name)
}

fn config(namespace: &Namespace, mode: Mode) -> Value {
    let pods = ["a-0", "b-0", "c-0", "a-1", "b-1", "c-1"].map(|node| {
        let (pod, namespace) = (format!("default-zone-{node}"), &namespace.name);
        json!({"targets": [format!("{pod}.stator-nodes.{namespace}.svc:9000")], "labels": {"pod": pod, "namespace": namespace}})
    });
    let mut job = json!({"job_name": "nodes", "scheme": "https", "tls_config": {"insecure_skip_verify": true}, "static_configs": pods});
    let consumed = "stator_capacity_consumed_units_total";
    match mode {
        Mode::Honest => {}
        Mode::Lying => {
            job["metric_relabel_configs"] = json!([
                {"source_labels": ["__name__"], "regex": consumed, "action": "drop"},
                {"source_labels": ["__name__"], "regex": "stator_capacity_refused_total", "target_label": "__name__", "replacement": consumed},
            ]);
        }
        Mode::Stale => job["static_configs"] = json!([]),
    }
    json!({"global": {"scrape_interval": "2s"}, "scrape_configs": [job]})
}

fn objects(namespace: &Namespace, mode: Mode) -> Vec<Value> {
    // Each mode has its own ConfigMap: hosts keep the content of one for a while.
    let (of_mode, labels) = (format!("{NAME}-{mode:?}").to_lowercase(), json!({"app": NAME}));
    let object = |kind: &str, spec: Value| json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": NAME, "labels": labels}, "spec": spec});
    let container = json!({
        "name": NAME,
        "image": "stator.dev/prometheus:test",
        "args": ["--config.file=/config/prometheus.yml", "--storage.tsdb.path=/data"],
        "readinessProbe": {"httpGet": {"path": "/-/ready", "port": 9090}, "periodSeconds": 1},
        "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
        "volumeMounts": [{"name": "config", "mountPath": "/config"}, {"name": "data", "mountPath": "/data"}],
    });
    let pod = json!({
        "securityContext": {"runAsNonRoot": true, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
        "containers": [container],
        "volumes": [{"name": "config", "configMap": {"name": of_mode}}, {"name": "data", "persistentVolumeClaim": {"claimName": NAME}}],
    });
    let data = json!({"prometheus.yml": config(namespace, mode).to_string()});
    vec![
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": of_mode}, "data": data}),
        object(
            "PersistentVolumeClaim",
            json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}),
        ),
        object("Service", json!({"selector": labels, "ports": [{"port": 9090}]})),
        object("Pod", pod),
    ]
}
