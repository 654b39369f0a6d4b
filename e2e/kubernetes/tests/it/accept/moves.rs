//! Data moves to other disks, a chosen node leaves, and one is fenced, while an application works.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::ListParams;
use serde_json::{Value, json};

use super::disks::growing_pool;
use crate::app::App;
use crate::backups::until_says;
use crate::namespace::{Namespace, in_namespace};
use crate::plugin::Shell;
use crate::{operator, pool};

const POOL: (&str, &str) = ("NodePool", "default");

async fn claims(namespace: &Namespace) -> Vec<PersistentVolumeClaim> {
    let all = namespace.api().list(&ListParams::default()).await;
    all.expect("claims can be listed").items
}

async fn uids(namespace: &Namespace) -> BTreeSet<Option<String>> {
    claims(namespace).await.iter().map(ResourceExt::uid).collect()
}

/// Asserts that there are three claims, and that each has this value in its `spec`.
async fn assert_claims(namespace: &Namespace, field: &str, wanted: &str) {
    let of = |claim: &PersistentVolumeClaim| json!(claim.spec).pointer(field).cloned();
    let found: Vec<_> = claims(namespace).await.iter().map(of).collect();
    assert_eq!(found, vec![Some(json!(wanted)); 3]);
}

/// Never ends. Fails if the cluster gives a node up, or a partition has fewer than three replicas on nodes that run.
async fn watch_replicas(shell: &Shell) {
    loop {
        let both = "sleep 1; kubectl stator admin nodes -o json && kubectl stator admin partitions -o json";
        // The node that is asked may be the one that stops.
        let Some(printed) = shell.try_run(both).await else { continue };
        let read = |line| serde_json::from_str::<Value>(line).expect("it is JSON");
        let [nodes, partitions] = &printed.lines().map(read).collect::<Vec<_>>()[..] else {
            panic!("{printed}")
        };
        assert!(!nodes.to_string().contains("LOST"), "{nodes}");
        let is_away = |id: &&Value| {
            let mut all = nodes["nodes"].as_array().into_iter().flatten();
            all.any(|it| it["id"] == **id && it["reached"] == false && it["state"] == "DRAINING")
        };
        for partition in partitions["partitions"].as_array().expect("it is a list") {
            let replicas = partition["replicas"].as_array().into_iter().flatten();
            assert!(replicas.filter(|it| !is_away(it)).count() >= 3, "{partition} {nodes}");
        }
    }
}

#[tokio::test]
async fn a_pool_moves_to_another_class_while_the_operator_is_killed_twice() {
    in_namespace("e2e-class", async |namespace| {
        let (shell, next) = (Shell::new(namespace).await, growing_pool(namespace).await);
        let class = next["spec"]["storage"]["storageClassName"].as_str().expect("it has one");
        namespace.apply(&pool::with_disks_of("standard")).await.expect("a pool can be applied");
        let app = App::at_work(namespace).await;
        let moved = async {
            pool::edit(namespace, json!({"storage": {"storageClassName": class}})).await;
            for left in ["off: 3; replicas that have to move", "off: 2", "off: 1"] {
                until_says(namespace, POOL, "DisksMoving", left).await;
                if left != "off: 1" {
                    operator::kill(namespace).await;
                }
            }
            namespace.until_ready("NodePool", "default").await;
        };
        tokio::select! {
            () = moved => {}
            () = watch_replicas(&shell) => {}
        }
        assert_claims(namespace, "/storageClassName", class).await;
        app.has_missed_nothing().await;
    })
    .await;
}

#[tokio::test]
async fn disks_shrink_if_the_data_fits_and_mistakes_can_be_taken_back() {
    in_namespace("e2e-shrink", async |namespace| {
        let mut manifest = pool::with_disks_of("standard");
        manifest["spec"]["storage"]["size"] = json!("2Gi");
        manifest["spec"].as_object_mut().expect("it has fields").remove("zones");
        namespace.apply(&manifest).await.expect("a pool can be applied");
        let app = App::at_work(namespace).await;
        let first = uids(namespace).await;

        pool::edit(namespace, json!({"storage": {"size": "512Mi"}})).await;
        until_says(namespace, POOL, "DisksTooSmall", "to 1Gi or more").await;
        pool::edit(namespace, json!({"storage": {"size": "2Gi", "storageClassName": "typo"}}))
            .await;
        until_says(namespace, POOL, "NodeCannotRun", "StorageClass typo").await;
        pool::change(namespace, json!({"storage": {"storageClassName": "standard"}})).await;
        assert_eq!(uids(namespace).await, first);

        pool::edit(namespace, json!({"storage": {"size": "1Gi"}})).await;
        until_says(namespace, POOL, "DisksMoving", "default-0 is drained").await;
        pool::change(namespace, json!({"storage": {"size": "2Gi"}})).await;
        assert_claims(namespace, "/resources/requests/storage", "2Gi").await;

        pool::edit(namespace, json!({"storage": {"size": "1Gi"}})).await;
        until_says(namespace, POOL, "DisksMoving", "off: 1").await;
        namespace.until_ready("NodePool", "default").await;
        assert_claims(namespace, "/resources/requests/storage", "1Gi").await;
        app.has_missed_nothing().await;
    })
    .await;
}

#[tokio::test]
async fn a_node_is_fenced_and_comes_back_and_a_chosen_one_leaves() {
    in_namespace("e2e-fence", async |namespace| {
        let (shell, app) = (Shell::new(namespace).await, App::at_work(namespace).await);
        let pod_uids = async || -> Vec<_> { pool::nodes(namespace).await.iter().map(Pod::uid).collect() };
        let (disks, pods) = (uids(namespace).await, pod_uids().await);
        pool::annotate(namespace, "stator.dev/fence-node", "default-7").await;
        until_says(namespace, POOL, "InvalidSpec", "default-7").await;
        pool::annotate(namespace, "stator.dev/fence-node", "default-zone-b-0").await;
        until_says(namespace, POOL, "NodeFenced", "default-zone-b-0").await;
        shell.prints("kubectl logs default-zone-b-0", "is fenced").await;
        shell.run("kubectl annotate nodepool/default stator.dev/fence-node-").await;
        namespace.until_ready("NodePool", "default").await;
        let now = pod_uids().await;
        assert_eq!((uids(namespace).await, &now[0], &now[2]), (disks, &pods[0], &pods[2]));

        pool::change(namespace, json!({"replicas": 4})).await;
        let chosen = claims(namespace).await[0].uid();
        let patch = json!({"metadata": {"annotations": {"stator.dev/remove-node": "default-zone-a-0"}}, "spec": {"replicas": 3}});
        shell.run(&format!("kubectl patch nodepool/default --type merge --patch '{patch}'")).await;
        namespace.until_ready("NodePool", "default").await;
        let left = uids(namespace).await;
        assert!(left.len() == 3 && !left.contains(&chosen), "{left:?}");

        // The annotation stays, as it does in Git.
        shell.run("kubectl stator restart").await;
        assert_eq!(uids(namespace).await, left);
        assert!(!shell.run("kubectl get events").await.contains("ChangeUndone"));
        app.has_missed_nothing().await;
    })
    .await;
}
