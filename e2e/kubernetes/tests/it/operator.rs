//! The operator itself, which may be stopped at any time.

use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DeleteParams, ListParams};
use kube::runtime::wait::conditions::{is_deleted, is_pod_running};
use kube::{Api, ResourceExt};

use crate::counters::Counters;
use crate::namespace::Namespace;

const LEASE: &str = "stator-operator";

/// Deletes the operator's pods and waits until they are gone; their Deployment creates others. The leader goes last, so that only one
/// operator begins to work.
pub(crate) async fn restart(namespace: &Namespace) {
    let mut all = pods(namespace).await;
    let first = all.first().expect("the chart is installed here");
    let lease = leases(namespace, &home(first)).get_opt(LEASE).await.expect("a Lease can be read");
    all.sort_by_key(|pod| holder(lease.as_ref()) == pod.metadata.name.as_deref());
    for pod in all {
        let pods: Api<Pod> = Api::namespaced(namespace.client.clone(), &home(&pod));
        pods.delete_opt(&pod.name_any(), &DeleteParams::default())
            .await
            .expect("a pod can be deleted");
        let uid = pod.uid().expect("an object has a uid");
        namespace
            .until(pods, "the operator's pod is gone", &pod.name_any(), is_deleted(&uid))
            .await;
    }
}

/// Kills all operators and deletes their Lease, so that the next ones can work at once.
pub(crate) async fn kill(namespace: &Namespace) {
    let now = DeleteParams::default().grace_period(0);
    for pod in pods(namespace).await {
        let home = home(&pod);
        let pods: Api<Pod> = Api::namespaced(namespace.client.clone(), &home);
        pods.delete_opt(&pod.name_any(), &now).await.expect("a pod can be deleted");
        let freed = leases(namespace, &home).delete_opt(LEASE, &DeleteParams::default()).await;
        freed.expect("a Lease can be deleted");
    }
}

/// The pod that works, while the others wait.
pub(crate) async fn leader(namespace: &Namespace) -> Pod {
    let pods = pods(namespace).await;
    let home = pods.first().map(home).expect("the chart is installed here");
    let leads = |lease: Option<&Lease>| holder(lease).is_some();
    let lease = namespace.until(leases(namespace, &home), "an operator works", LEASE, leads).await;
    let name = holder(lease.as_ref()).expect("an operator holds it").to_owned();
    let pods: Api<Pod> = Api::namespaced(namespace.client.clone(), &home);
    // It may work before its host has reported that it runs, and its address.
    let runs = namespace.until(pods, "its pod runs", &name, is_pod_running()).await;
    runs.expect("the Lease names a pod")
}

/// The metrics of an operator since its start.
pub(crate) async fn counters(namespace: &Namespace, pod: &Pod) -> Counters {
    let (home, name) = (home(pod), pod.name_any());
    let path = format!("/api/v1/namespaces/{home}/pods/{name}:8080/proxy/metrics");
    Counters::read(&namespace.client, &path).await
}

async fn pods(namespace: &Namespace) -> Vec<Pod> {
    let all: Api<Pod> = Api::all(namespace.client.clone());
    let selector = ListParams::default()
        .labels("app.kubernetes.io/name=stator,app.kubernetes.io/component=operator");
    let found = all.list(&selector).await.expect("pods can be listed").items;
    assert!(!found.is_empty(), "the chart is not installed here");
    found
}

fn home(pod: &Pod) -> String {
    pod.namespace().expect("a pod has a namespace")
}

fn leases(namespace: &Namespace, home: &str) -> Api<Lease> {
    Api::namespaced(namespace.client.clone(), home)
}

fn holder(lease: Option<&Lease>) -> Option<&str> {
    lease?.spec.as_ref()?.holder_identity.as_deref().filter(|holder| !holder.is_empty())
}
