//! The nodes of a namespace's database: its `NodePool`, called `default`, and its pods.

use std::time::Duration;

use k8s_openapi::api::core::v1::{ObjectReference, PersistentVolumeClaim, Pod};
use k8s_openapi::api::events::v1::Event;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use tokio::time::interval;

use crate::namespace::Namespace;
use crate::step::step;

/// How often to look at nodes.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// A pool of three nodes, whose disks come from this StorageClass.
pub(crate) fn with_disks_of(class: &str) -> Value {
    json!({
        "apiVersion": "stator.dev/v1alpha1",
        "kind": "NodePool",
        "metadata": {"name": "default"},
        "spec": {
            "replicas": 3,
            "zones": ["zone-a", "zone-b", "zone-c"],
            "storage": {"size": "1Gi", "storageClassName": class},
        },
    })
}

/// The pods that are nodes, by their names.
pub(crate) async fn nodes(namespace: &Namespace) -> Vec<Pod> {
    let selector = "app.kubernetes.io/name=stator,app.kubernetes.io/component=node";
    let pods: Api<Pod> = namespace.api();
    let found = pods.list(&ListParams::default().labels(selector)).await;
    let mut found = found.expect("pods can be listed").items;
    found.sort_by_key(ResourceExt::name_any);
    found
}

/// The host that a node runs on.
pub(crate) fn host(node: &Pod) -> &str {
    node.spec.as_ref().and_then(|spec| spec.node_name.as_deref()).expect("the node runs")
}

/// Another image of nodes: that of a version to come, if the cluster was made with `PROFILE=release`, and else the same under
/// another name.
pub(crate) fn next_image() -> String {
    std::env::var("STATOR_NEXT_IMAGE").unwrap_or_else(|_| "localhost/stator/node:next".to_owned())
}

/// Waits until some node is so.
pub(crate) async fn until_some(namespace: &Namespace, what: &str, is_so: impl Fn(&Pod) -> bool) {
    let mut looks = interval(LOOK_EVERY);
    let look = async {
        while !nodes(namespace).await.iter().any(&is_so) {
            looks.tick().await;
        }
    };
    step(what, look).await;
}

/// Changes fields of the pool, and waits until its nodes are so.
pub(crate) async fn change(namespace: &Namespace, fields: Value) {
    println!("           the pool changes: {fields}");
    edit(namespace, fields).await;
    namespace.until_ready("NodePool", "default").await;
}

/// Changes fields of the pool.
pub(crate) async fn edit(namespace: &Namespace, fields: Value) {
    let change = Patch::Merge(json!({"spec": fields}));
    let pools = namespace.ours("NodePool");
    pools.patch("default", &PatchParams::default(), &change).await.expect("a pool can be changed");
}

/// Annotates the pool as `kubectl annotate --overwrite` does.
pub(crate) async fn annotate(namespace: &Namespace, name: &str, value: &str) {
    println!("           the pool is annotated: {name}={value}");
    let change = Patch::Merge(json!({"metadata": {"annotations": {name: value}}}));
    let pools = namespace.ours("NodePool");
    pools.patch("default", &PatchParams::default(), &change).await.expect("a pool can be changed");
}

/// Has all nodes lose their disks together: their claims go, whatever holds them, and so do their pods.
pub(crate) async fn lose_all_disks(namespace: &Namespace) {
    lose_disks(namespace, &nodes(namespace).await).await;
}

/// The same for some nodes.
pub(crate) async fn lose_disks(namespace: &Namespace, nodes: &[Pod]) {
    let claims: Api<PersistentVolumeClaim> = namespace.api();
    let names: Vec<_> = nodes.iter().map(|node| format!("data-{}", node.name_any())).collect();
    for name in &names {
        claims.delete(name, &DeleteParams::default()).await.expect("a claim can be deleted");
    }
    for node in nodes {
        kill(namespace, node).await;
    }
    let free = Patch::Merge(json!({"metadata": {"finalizers": null}}));
    for name in &names {
        let freed = claims.patch(name, &PatchParams::default(), &free).await;
        freed.expect("a claim can be changed");
    }
}

/// Deletes a pod as `kubectl delete --force` does: it gets no notice before it is killed.
pub(crate) async fn kill(namespace: &Namespace, node: &Pod) {
    let now = DeleteParams::default().grace_period(0);
    let deleted = namespace.api::<Pod>().delete(&node.name_any(), &now).await;
    deleted.expect("a pod can be deleted");
}

/// Waits until another pod serves in the place of this one, and all is well.
pub(crate) async fn until_replaced(namespace: &Namespace, node: &Pod) {
    let (name, uid) = (node.name_any(), node.uid());
    let is_another = |pod: Option<&Pod>| pod.is_some_and(|pod| pod.uid() != uid && serves(pod));
    let what = format!("{name} serves again");
    namespace.until(namespace.api(), &what, &name, is_another).await;
    namespace.until_ready("NodePool", "default").await;
}

/// Waits for the one Event about the pool that says this.
pub(crate) async fn has_one_event(namespace: &Namespace, text: &str) {
    let events = async || {
        let mut events = events_about_pool(namespace).await;
        events.retain(|event| event.note.as_ref().is_some_and(|note| note.contains(text)));
        events
    };
    step("an Event says so", async {
        let mut looks = interval(LOOK_EVERY);
        while events().await.is_empty() {
            looks.tick().await;
        }
    })
    .await;
    let events = events().await;
    assert_eq!(events.len(), 1, "{events:?}");
}

async fn events_about_pool(namespace: &Namespace) -> Vec<Event> {
    let is_pool = |it: &ObjectReference| it.kind.as_deref() == Some("NodePool");
    let events = namespace.api::<Event>().list(&ListParams::default()).await;
    let mut events = events.expect("events can be listed").items;
    events.retain(|event| event.regarding.as_ref().is_some_and(is_pool));
    events
}

/// Whether a node's pod is ready.
pub(crate) fn serves(pod: &Pod) -> bool {
    let conditions = pod.status.as_ref().and_then(|status| status.conditions.as_ref());
    conditions.into_iter().flatten().any(|it| it.type_ == "Ready" && it.status == "True")
}
