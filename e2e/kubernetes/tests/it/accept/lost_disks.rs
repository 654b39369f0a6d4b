//! Disks that are lost for good, and annotations of a pool.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod};
use kube::ResourceExt;
use kube::api::DynamicObject;
use kube::runtime::wait::conditions::is_deleted;
use serde_json::json;

use crate::app::App;
use crate::backups::{apply, digest, until_says};
use crate::claims::claims;
use crate::namespace::{Namespace, in_namespace, is_ready, readiness, table};
use crate::{operator, pool};

#[tokio::test]
async fn no_cluster_takes_the_place_of_one_whose_disks_are_gone() {
    in_namespace("e2e-lost", async |namespace| {
        let app = App::at_work(namespace).await;
        app.has_missed_nothing().await;
        let cluster =
            |pool: &DynamicObject| pool.data["status"]["cluster"].as_str().map(str::to_owned);
        let pool = namespace.until_ready("NodePool", "default").await;
        let lost = cluster(&pool).expect("a pool has a cluster");

        // As if the storage had failed, or a user had removed the finalizers.
        pool::lose_all_disks(namespace).await;
        let says = |pool: Option<&DynamicObject>| {
            readiness(pool).is_some_and(|it| {
                it["reason"] == "DisksLost" && it["message"].to_string().contains(&lost)
            })
        };
        namespace.until(namespace.ours("NodePool"), "the pool says so", "default", says).await;
        pool::has_one_event(namespace, "accept-loss").await;
        let table =
            namespace.ours("Table").get("notes").await.expect("the table's object is there");
        assert_eq!(readiness(Some(&table)).expect("it has a condition")["status"], "False");

        pool::annotate(namespace, "stator.dev/accept-loss", &lost).await;
        let is_another = |pool: Option<&DynamicObject>| {
            is_ready(pool) && pool.and_then(cluster).is_some_and(|cluster| cluster != lost)
        };
        let another = "another cluster serves";
        namespace.until(namespace.ours("NodePool"), another, "default", is_another).await;
        namespace.until_ready("Table", "notes").await;
        App::start(namespace, "notes", "100").await.succeeds("an application works").await;
    })
    .await;
}

#[tokio::test]
async fn the_last_of_three_nodes_goes_on_once_the_loss_is_accepted() {
    in_namespace("e2e-majority", async |namespace| goes_on_without_two(namespace, 3).await).await;
}

#[tokio::test]
async fn the_last_two_of_four_nodes_go_on_with_the_partitions_that_each_has() {
    in_namespace("e2e-survivors", async |namespace| goes_on_without_two(namespace, 4).await).await;
}

/// Loses the zones b and c, which have one node each.
async fn goes_on_without_two(namespace: &Namespace, nodes: usize) {
    let (mut pool, mut notes) = (pool::with_disks_of(""), table("notes"));
    pool["spec"]["replicas"] = json!(nodes);
    pool["spec"]["storage"] = json!({"size": "1Gi"});
    notes["spec"]["partitioning"] = json!({"minPartitions": 4});
    apply(namespace, &[pool]).await;
    namespace.until_ready("NodePool", "default").await;
    apply(namespace, &[notes]).await;
    namespace.until_ready("Table", "notes").await;
    App::start(namespace, "notes", "200").await.succeeds("an application works").await;
    let items = digest(namespace, "notes").await;

    pool::annotate(namespace, "stator.dev/accept-loss", "n1,n2").await;
    pool::lose_disks(namespace, &pool::nodes(namespace).await[nodes - 2..]).await;
    let message =
        until_says(namespace, ("NodePool", "default"), "DisksLost", "changing the annotation")
            .await;
    let (_, lost) = message.rsplit_once('=').expect("it names the value");
    pool::annotate(namespace, "stator.dev/accept-loss", lost).await;
    until_says(namespace, ("NodePool", "default"), "Recovering", "all nodes stop").await;
    operator::restart(namespace).await;
    namespace.until_ready("NodePool", "default").await;
    assert_eq!(pool::nodes(namespace).await.len(), nodes);
    assert_eq!(digest(namespace, "notes").await, items);
    App::start(namespace, "notes", "stop").await.succeeds("it takes writes").await;
}

#[tokio::test]
async fn a_node_is_replaced_and_all_are_restarted_by_annotations_of_the_pool() {
    in_namespace("e2e-annotations", async |namespace| {
        let app = App::at_work(namespace).await;
        let uids = async || -> Vec<_> {
            pool::nodes(namespace).await.iter().map(ResourceExt::uid).collect()
        };
        let (disks, pods) = (claims(namespace).await, uids().await);

        let node = pool::nodes(namespace).await[1].name_any();
        pool::annotate(namespace, "stator.dev/replace-node", &node).await;
        let uid = disks[1].uid().expect("an object has a uid");
        let name = disks[1].name_any();
        namespace
            .until(
                namespace.api::<PersistentVolumeClaim>(),
                "its disk is gone",
                &name,
                is_deleted(&uid),
            )
            .await;
        namespace.until_ready("NodePool", "default").await;

        pool::annotate(namespace, "stator.dev/restart", "once").await;
        let first = pool::nodes(namespace).await[0].name_any();
        let is_another =
            |pod: Option<&Pod>| pod.is_some_and(|pod| pod.uid() != pods[0] && pool::serves(pod));
        namespace.until(namespace.api(), "the first node has restarted", &first, is_another).await;
        namespace.until_ready("NodePool", "default").await;
        assert!(uids().await.iter().all(|uid| !pods.contains(uid)));

        let after = claims(namespace).await;
        let same: Vec<bool> =
            disks.iter().zip(&after).map(|(before, after)| before.uid() == after.uid()).collect();
        assert_eq!(same, [true, false, true]);
        app.has_missed_nothing().await;
    })
    .await;
}
