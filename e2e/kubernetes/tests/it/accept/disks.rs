//! Disks become larger while an application works, as far as that can be shown where no disk really grows: this test takes the
//! part of the storage driver, which says how large a disk is. And one disk gets full.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{Node, PersistentVolume, PersistentVolumeClaim};
use k8s_openapi::api::storage::v1::StorageClass;
use kube::api::{DeleteParams, DynamicObject, ListParams, Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};

use crate::app::App;
use crate::hosts::{self, Outage};
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::pool;

/// A class whose disks may grow. That of small clusters says that they may not.
const CLASS: &str = "e2e-growing";

#[tokio::test]
async fn an_application_misses_nothing_while_disks_grow() {
    in_namespace("e2e-disks", async |namespace| {
        namespace.apply(&growing_pool(namespace).await).await.expect("a pool can be applied");
        let app = App::at_work(namespace).await;
        let nodes = uids(namespace).await;

        pool::edit(namespace, json!({"storage": {"size": "2Gi"}})).await;
        let says = |pool: Option<&DynamicObject>| {
            readiness(pool).is_some_and(|it| it["reason"] == "DisksGrowing")
        };
        namespace.until(namespace.ours("NodePool"), "the pool says so", "default", says).await;
        grow_claims(namespace, "2Gi").await;
        let pool = namespace.until_ready("NodePool", "default").await;
        assert_eq!(pool.data["status"]["storageSize"], "2Gi");
        // What makes more nodes makes them with larger disks, and those that run are the same as before.
        for set in namespace
            .api::<StatefulSet>()
            .list(&ListParams::default())
            .await
            .expect("sets can be listed")
        {
            let template = json!(set.spec);
            let size = template.pointer("/volumeClaimTemplates/0/spec/resources/requests/storage");
            assert_eq!(size, Some(&json!("2Gi")));
        }
        assert_eq!(uids(namespace).await, nodes);
        app.has_missed_nothing().await;
    })
    .await;
}

/// Creates a class whose disks may grow, and returns a pool with them.
pub(super) async fn growing_pool(namespace: &Namespace) -> Value {
    let class = json!({
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": CLASS},
        "provisioner": "rancher.io/local-path",
        "volumeBindingMode": "WaitForFirstConsumer",
        "allowVolumeExpansion": true,
    });
    let classes: Api<StorageClass> = Api::all(namespace.client.clone());
    let made = classes.patch(CLASS, &PatchParams::apply("e2e"), &Patch::Apply(class)).await;
    made.expect("a class can be made");
    pool::with_disks_of(CLASS)
}

/// Waits until all claims ask for this size, and reports it in place of the storage driver.
pub(super) async fn grow_claims(namespace: &Namespace, size: &str) {
    let claims = namespace.api::<PersistentVolumeClaim>();
    for claim in claims.list(&ListParams::default()).await.expect("claims can be listed") {
        let name = claim.name_any();
        let asks = |claim: Option<&PersistentVolumeClaim>| {
            claim.is_some_and(|claim| {
                json!(claim.spec).pointer("/resources/requests/storage") == Some(&json!(size))
            })
        };
        namespace.until(claims.clone(), &format!("{name} asks for more"), &name, asks).await;
        let larger = Patch::Merge(json!({"status": {"capacity": {"storage": size}}}));
        let done = claims.patch_status(&name, &PatchParams::default(), &larger).await;
        done.expect("a disk can be said to be larger");
    }
}

async fn uids(namespace: &Namespace) -> BTreeSet<Option<String>> {
    pool::nodes(namespace).await.iter().map(ResourceExt::uid).collect()
}

#[tokio::test]
async fn a_full_disk_is_named_and_an_application_works_on() {
    in_namespace("e2e-full-disk", async |namespace| {
        let volumes = small_disks(namespace).await;
        namespace
            .apply(&pool::with_disks_of(&namespace.name))
            .await
            .expect("a pool can be applied");
        let app = App::at_work(namespace).await;

        let (host, _disk) = volumes.first().expect("there are hosts");
        let node = pool::nodes(namespace).await.into_iter().find(|node| pool::host(node) == host);
        let node = node.expect("each host has a node").name_any();
        let filled = hosts::fill_disk(host);
        let says = |pool: Option<&DynamicObject>| {
            readiness(pool).is_some_and(|it| {
                it["reason"] == "DisksFull" && it["message"].to_string().contains(&node)
            })
        };
        namespace.until(namespace.ours("NodePool"), "the pool says so", "default", says).await;
        pool::has_one_event(namespace, &node).await;
        // What is new finds its place, too.
        namespace.apply(&table("later")).await.expect("a table can be applied");
        namespace.until_ready("Table", "later").await;

        drop(filled);
        namespace.until_ready("NodePool", "default").await;
        app.has_missed_nothing().await;
    })
    .await;
}

/// Makes a disk of a gigabyte on each host, which lives as long as what this returns. Their class is called as the namespace is.
pub(super) async fn small_disks(namespace: &Namespace) -> Vec<(String, Outage)> {
    let class = &namespace.name;
    let object = json!({
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {"name": class},
        "provisioner": "kubernetes.io/no-provisioner",
        "volumeBindingMode": "WaitForFirstConsumer",
    });
    let how = PatchParams::apply("e2e");
    let classes: Api<StorageClass> = Api::all(namespace.client.clone());
    classes.patch(class, &how, &Patch::Apply(object)).await.expect("a class can be made");
    let zones = ListParams::default().labels("topology.kubernetes.io/zone");
    let found = Api::<Node>::all(namespace.client.clone()).list(&zones).await;
    let mut disks = Vec::new();
    for host in found.expect("hosts can be listed") {
        let (host, disks_of_all) = (host.name_any(), Api::all(namespace.client.clone()));
        let (name, (path, disk)) = (format!("{class}-{host}"), hosts::small_disk(&host));
        let volume = json!({
            "apiVersion": "v1",
            "kind": "PersistentVolume",
            "metadata": {"name": name},
            "spec": {
                "storageClassName": class,
                "capacity": {"storage": "1Gi"},
                "accessModes": ["ReadWriteOnce"],
                "persistentVolumeReclaimPolicy": "Delete",
                "local": {"path": path},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
                    {"key": "kubernetes.io/hostname", "operator": "In", "values": [host]},
                ]}]}},
            },
        });
        // One of an earlier run belongs to a claim that is no more.
        let gone = disks_of_all.delete_opt(&name, &DeleteParams::default()).await;
        gone.expect("a volume can be deleted");
        let is_gone = |volume: Option<&PersistentVolume>| volume.is_none();
        namespace.until(disks_of_all.clone(), "no older volume is left", &name, is_gone).await;
        let made: Result<PersistentVolume, _> =
            disks_of_all.patch(&name, &how, &Patch::Apply(volume)).await;
        made.expect("a volume can be made");
        disks.push((host, disk));
    }
    disks
}
