//! Manifests that ask for what there is not: a condition and an Event say so, whatever works goes on, and a correction mends it.

use k8s_openapi::api::core::v1::Pod;
use kube::api::DynamicObject;
use serde_json::json;

use crate::app::App;
use crate::backups::{object, until_says};
use crate::namespace::{Namespace, in_namespace, readiness, streamed_table, table};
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
        namespace.apply(&streamed_table("notes")).await.expect("a table can be applied");
        until_it_says_what_is_missing(namespace, "NodePool", "default").await;
        until_it_says_what_is_missing(namespace, "Table", "notes").await;
        pool::has_one_event(namespace, MISSING).await;

        pool["spec"]["storage"] = json!({"size": "1Gi"});
        namespace.apply(&pool).await.expect("a pool can be applied");
        namespace.until_ready("Table", "notes").await;
        App::start(namespace, "notes", "100").await.succeeds("an application works").await;

        let storage = json!({"size": "1Gi", "storageClassName": MISSING});
        let spec = json!({
            "tables": ["notes=moved"],
            "storage": storage,
            "nodeSelector": {"topology.kubernetes.io/zone": "zone-b"},
            "tolerations": [{"key": "batch", "operator": "Exists"}],
            "env": [{"name": "NO_PROXY", "value": ".svc"}],
            "podMetadata": {"labels": {"team": "shop"}},
            "resources": {"requests": {"cpu": 0.05}},
        });
        let mut migration = object("Migration", "notes", spec);
        namespace.apply(&migration).await.expect("a migration can be applied");
        until_it_says_what_is_missing(namespace, "Migration", "notes").await;
        migration["spec"]["storage"]["storageClassName"] = json!("standard");
        namespace.apply(&migration).await.expect("it can be corrected");
        namespace.until_ready("Migration", "notes").await;
        let pod = json!(namespace.api::<Pod>().get("migration-notes").await.expect("it runs"));
        for setting in ["zone-b", "batch", "NO_PROXY", "team", "50m"] {
            assert!(pod.to_string().contains(&format!("{setting:?}")), "{setting}: {pod}");
        }
        migration["spec"]["storage"] = storage;
        namespace.apply(&migration).await.expect("it can be changed");
        until_says(
            namespace,
            ("Migration", "notes"),
            "MigrationFailed",
            "set storageClassName back",
        )
        .await;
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
