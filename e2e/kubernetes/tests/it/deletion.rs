//! What is deleted, and what is not.

use std::fmt::Debug;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace as Object, Secret};
use kube::api::{DeleteParams, DynamicObject};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::app::App;
use crate::namespace::{in_namespace, readiness, table};
use crate::pool;

/// Whether the API server refuses to delete an object, for the sake of the table `notes`.
pub(crate) async fn is_kept<K>(api: Api<K>, name: &str)
where
    K: Clone + DeserializeOwned + Debug + Resource,
{
    let refused = api.delete(name, &DeleteParams::default()).await.expect_err("it is needed");
    let reason = "table notes is protected from deletion";
    assert!(refused.to_string().contains(reason), "{name}: {refused}");
}

#[tokio::test]
async fn a_protected_table_keeps_all_that_it_lives_on() {
    in_namespace("e2e-protection", async |namespace| {
        let app = App::at_work(namespace).await;
        let mut notes = table("notes");
        notes["spec"]["deletionProtectionEnabled"] = json!(true);
        namespace.apply(&notes).await.expect("a table can be applied");

        is_kept(namespace.ours("Table"), "notes").await;
        is_kept(Api::<Object>::all(namespace.client.clone()), &namespace.name).await;
        is_kept(namespace.ours("NodePool"), "default").await;
        is_kept(namespace.api::<ConfigMap>(), "stator-cluster").await;
        is_kept(namespace.api::<Secret>(), "stator-ca").await;
        let node = pool::nodes(namespace).await[0].name_any();
        let set = node.trim_end_matches("-0");
        is_kept(namespace.api::<StatefulSet>(), set).await;
        app.has_missed_nothing().await;
    })
    .await;
}

#[tokio::test]
async fn applications_go_on_with_an_access_key_whose_secret_is_deleted() {
    in_namespace("e2e-access-key", async |namespace| {
        let app = App::at_work(namespace).await;
        let secrets: Api<Secret> = namespace.api();
        let name = "stator-access-key";
        let old = secrets.get(name).await.expect("there is a key").data;
        secrets.delete(name, &DeleteParams::default()).await.expect("a Secret can be deleted");
        let is_another = move |it: Option<&Secret>| it.is_some_and(|it| it.data != old);
        namespace.until(secrets, "there is another key", name, is_another).await;
        // Nodes know new keys within a second.
        App::start(namespace, "notes", "400").await.succeeds("another application works").await;
        app.has_missed_nothing().await;
    })
    .await;
}

#[tokio::test]
async fn a_pool_stays_while_there_are_tables_and_its_tables_know_when_it_is_gone() {
    in_namespace("e2e-pool", async |namespace| {
        App::at_work(namespace).await.has_missed_nothing().await;
        let pools = namespace.ours("NodePool");
        let refused = pools.delete("default", &DeleteParams::default()).await;
        let refused = refused.expect_err("there is a table").to_string();
        assert!(refused.contains("delete the tables first"), "{refused}");

        // A user insists.
        pool::annotate(namespace, "stator.dev/paused", "true").await;
        pool::annotate(namespace, "stator.dev/abandon", "true").await;
        let old = pools.get("default").await.expect("there is a pool").uid();
        pools.delete("default", &DeleteParams::default()).await.expect("a pool can be deleted");
        let is_unready = |table: Option<&DynamicObject>| {
            readiness(table).is_some_and(|condition| condition["status"] == "False")
        };
        namespace.until(namespace.ours("Table"), "its table says so", "notes", is_unready).await;
        // Another one finds the disks.
        let pool = namespace.until_ready("NodePool", "default").await;
        assert_ne!(pool.uid(), old);
        namespace.until_ready("Table", "notes").await;
        App::start(namespace, "notes", "stop").await.succeeds("an application works").await;
    })
    .await;
}
