//! Manifests that ask for what there is not: a condition and an Event say so, whatever works goes on, and a correction mends it.

use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::Api;
use kube::api::{DeleteParams, DynamicObject, ListParams};
use serde_json::json;

use crate::app::App;
use crate::namespace::{Namespace, in_namespace, readiness, table};
use crate::pool;

/// What there is not: a StorageClass, or the tag of an image.
const MISSING: &str = "nowhere-to-be-found";

#[tokio::test]
async fn an_image_that_does_not_start_takes_one_node() {
    in_namespace("e2e-image", async |namespace| {
        let app = App::at_work(namespace).await;
        pool::edit(namespace, json!({"image": format!("localhost/stator/node:{MISSING}")})).await;
        until_it_says_what_is_missing(namespace, "NodePool", "default").await;
        pool::has_one_event(namespace, MISSING).await;

        // Two nodes of three go on, also with what is new.
        namespace.apply(&table("later")).await.expect("a table can be applied");
        namespace.until_ready("Table", "later").await;
        namespace.until_ready("Table", "notes").await;
        pool::change(namespace, json!({"image": null})).await;
        app.has_missed_nothing().await;
    })
    .await;
}

#[tokio::test]
async fn a_storage_class_that_does_not_exist_is_named() {
    in_namespace("e2e-storage-class", async |namespace| {
        let mut pool = pool::with_disks_of(MISSING);
        namespace.apply(&pool).await.expect("a pool can be applied");
        namespace.apply(&table("notes")).await.expect("a table can be applied");
        until_it_says_what_is_missing(namespace, "NodePool", "default").await;
        until_it_says_what_is_missing(namespace, "Table", "notes").await;
        pool::has_one_event(namespace, MISSING).await;

        // Its storage cannot be changed, so it is deleted, with the claims of disks that there are not.
        let pools = namespace.ours("NodePool");
        pools.delete("default", &DeleteParams::foreground()).await.expect("a pool can be deleted");
        // Until they are gone, its StatefulSets would create the claims again.
        let is_gone = |pool: Option<&DynamicObject>| pool.is_none();
        namespace.until(pools, "the pool is gone", "default", is_gone).await;
        let claims: Api<PersistentVolumeClaim> = namespace.api();
        let (how, which) = (DeleteParams::default(), ListParams::default());
        claims.delete_collection(&how, &which).await.expect("claims can be deleted");
        pool["spec"]["storage"] = json!({"size": "1Gi"});
        namespace.apply(&pool).await.expect("a pool can be applied");
        namespace.until_ready("Table", "notes").await;
        App::start(namespace, "notes", "100").await.succeeds("an application works").await;
    })
    .await;
}

async fn until_it_says_what_is_missing(namespace: &Namespace, kind: &str, name: &str) {
    let says = |object: Option<&DynamicObject>| message(object).contains(MISSING);
    let what = format!("{kind} {name} says what is missing");
    let found = namespace.until(namespace.ours(kind), &what, name, says).await;
    println!("           {}", message(found.as_ref()));
}

/// What an object says about whether it is Ready.
fn message(object: Option<&DynamicObject>) -> &str {
    readiness(object).and_then(|it| it["message"].as_str()).unwrap_or_default()
}
