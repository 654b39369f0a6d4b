//! Object stores, backups and restores as operators declare them, by the admin API and the command line. The store is a folder.

#![expect(
    clippy::indexing_slicing,
    reason = "answers are JSON, and a test is to fail if one has another shape"
)]

use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_sdk_dynamodb::types::AttributeValue;
use serde_json::{Value, json};
use stator_e2e::client::{KeyAttribute, create_table};
use stator_e2e::cluster::{CLUSTER, Cluster};
use stator_e2e::wait::eventually;

use super::NODES;
use crate::released::admin::ask;

const LIMIT: Duration = Duration::from_secs(60);
/// The ids under which the archives of lost clusters are kept.
const OTHERS: [&str; 2] = ["0000000000000000000000000000000b", "0000000000000000000000000000000c"];

/// Declares a table whose key is `id`, with more in the declaration and in its spec. Returns the error, or null.
async fn declare(cluster: &Cluster, name: &str, mut declared: Value) -> Value {
    declared["object"] = json!(format!("shop/{name}"));
    let spec = &mut declared["spec"];
    spec["billingMode"] = json!("PAY_PER_REQUEST");
    spec["keySchema"] = json!([{"attributeName": "id", "keyType": "HASH"}]);
    if spec["attributeDefinitions"].is_null() {
        spec["attributeDefinitions"] = json!([{"attributeName": "id", "attributeType": "S"}]);
    }
    request(cluster, &format!("PUT /v1/tables/{name}"), declared).await["error"].take()
}

/// Declares a table until it is so, and returns the number of its items.
async fn items(cluster: &Cluster, name: &str, declared: Value) -> i32 {
    eventually("the table is as declared", LIMIT, async || {
        let error = declare(cluster, name, declared.clone()).await;
        assert!(error.is_null() || error["reason"] == "UnderWay", "{error}");
        let scan = cluster.retrying_client().scan().table_name(name).consistent_read(true);
        Some(scan.send().await.ok().filter(|_| error.is_null())?.count)
    })
    .await
}

async fn request(cluster: &Cluster, request: &str, body: Value) -> Value {
    ask(cluster.addresses().last().expect("it has nodes").ip(), request, &body).await.1
}

fn with_recovery() -> Value {
    json!({"spec": {"continuousBackups": {"pointInTimeRecoveryEnabled": true}}})
}

/// Writes an item, and makes a backup that has it. Returns the backup.
async fn write_and_back_up(cluster: &Cluster, item: &str) -> Value {
    let put = cluster.retrying_client().put_item().table_name("orders");
    put.item("id", AttributeValue::S(item.to_owned())).send().await.expect("it can be stored");
    let new = json!({"object": format!("shop/{item}"), "table": "orders", "name": item});
    eventually("the backup is available", LIMIT, async || {
        let backup = request(cluster, "POST /v1/backups", new.clone()).await;
        (backup["status"] == "AVAILABLE").then_some(backup)
    })
    .await
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[tokio::test]
async fn stores_backups_and_restores_are_declared_at_any_node() {
    let mut cluster = Cluster::start(NODES).await;
    let (folder, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    assert_eq!(declare(&cluster, "orders", with_recovery()).await["reason"], "StoreUnavailable");
    let put = format!(
        "object-store put default file://{} --key-ring {}",
        folder.path().display(),
        keys.path().display()
    );
    std::fs::write(keys.path().join("1"), "ab".repeat(32) + "\n").unwrap();
    let store = cluster.admin(0, &put).await;
    assert_eq!((&store["problem"], &store["keys"]), (&Value::Null, &json!([1])), "{store}");
    assert!(!cluster.admin(1, "object-store list").await.to_string().contains("abab"));

    assert_eq!(items(&cluster, "orders", with_recovery()).await, 0);
    let first = write_and_back_up(&cluster, "first").await;
    write_and_back_up(&cluster, "second").await;
    assert_eq!(cluster.admin(0, "backup list").await["backups"].as_array().unwrap().len(), 2);
    let tables = cluster.admin(1, "tables").await;
    assert!(tables["tables"][0]["recovery"]["window"]["to"].is_u64(), "{tables}");

    let from = |state: Value| json!({"restoreFrom": {"table": "orders", "state": state}});
    assert_eq!(items(&cluster, "of-backup", from(json!({"backup": first["id"]}))).await, 1);
    assert_eq!(items(&cluster, "of-latest", from(json!("latest"))).await, 2);
    let mut other_key = from(json!("latest"));
    other_key["spec"]["attributeDefinitions"] =
        json!([{"attributeName": "id", "attributeType": "B"}]);
    for (declared, why) in [
        (other_key, "has the key id (S, HASH)"),
        (from(json!({"at": 0})), "is not between"),
        (json!({"neverEmpty": true}), "has no source"),
    ] {
        let error = declare(&cluster, "refused", declared).await;
        assert!(
            error["reason"] == "Unrestorable" && error["message"].to_string().contains(why),
            "{error}"
        );
    }

    std::fs::write(keys.path().join("1"), "cd".repeat(32)).unwrap();
    for (command, why) in [
        (&*put, "keyRing.1: the archive needs this key"),
        ("object-store delete default", "needs object store"),
        ("restore cancel orders", "is not being restored"),
        ("archive check nothing", "no archive of such a table"),
    ] {
        let refused = cluster.try_admin(0, command).await.expect_err(command);
        assert!(refused.contains(why), "{refused}");
    }
    for _twice in 0..2 {
        cluster.admin(0, &format!("backup delete {}", first["id"].as_str().unwrap())).await;
    }

    let checked = cluster.admin(1, "archive check").await;
    assert!(
        checked["unreadable"] == json!([]) && checked["objects"].as_u64() > Some(2),
        "{checked}"
    );
    let pack = files(folder.path()).into_iter().find(|it| it.extension() == Some("pack".as_ref()));
    let pack = pack.expect("changes were uploaded");
    std::fs::write(&pack, "damaged").unwrap();
    let checked = request(&cluster, "POST /v1/object-stores/default/check", json!({})).await;
    let name = pack.file_name().unwrap().to_str().unwrap();
    assert!(checked["unreadable"].to_string().contains(name), "{checked}");
    assert!(cluster.try_admin(1, "archive check orders").await.is_err());
    cluster.assert_sound();
}

#[tokio::test]
async fn a_rehearsal_does_not_change_what_a_later_recovery_picks() {
    let folder = tempfile::tempdir().unwrap();
    let start = async |id: &str| {
        let cluster = Cluster::start_as(id, 1, "").await;
        let uri = format!("file://{}", folder.path().display());
        cluster
            .admin(0, &format!("object-store put default {uri} --recover-from {}", OTHERS[0]))
            .await;
        cluster
    };
    let original = start(OTHERS[0]).await;
    items(&original, "orders", with_recovery()).await;
    write_and_back_up(&original, "first").await;
    let rehearsal = start(OTHERS[1]).await;
    assert_eq!(items(&rehearsal, "orders", with_recovery()).await, 1);
    write_and_back_up(&rehearsal, "rehearsed").await;
    drop(rehearsal);
    write_and_back_up(&original, "second").await;
    write_and_back_up(&original, "third").await;
    drop(original);
    assert_eq!(items(&start(CLUSTER).await, "orders", with_recovery()).await, 3);
}

#[tokio::test]
async fn a_table_of_a_lost_cluster_comes_back_as_it_was_last_or_not_at_all() {
    let folder = tempfile::tempdir().unwrap();
    let put =
        |more: &str| format!("object-store put default file://{} {more}", folder.path().display());
    // All clusters of tests have one id. Without encryption an archive can be moved to another.
    let lose = async |mut cluster: Cluster, as_id: &str| {
        let status = cluster.admin(0, "status").await;
        cluster.kill_all().await;
        let own = folder.path().join(status["cluster"].as_str().unwrap());
        std::fs::rename(own, folder.path().join(as_id)).unwrap();
        let next = Cluster::start(NODES).await;
        next.admin(0, &put(&format!("--recover-from {}", OTHERS[0]))).await;
        next
    };
    let cluster = Cluster::start(NODES).await;
    cluster.admin(0, &put("")).await;
    items(&cluster, "orders", with_recovery()).await;
    let first = write_and_back_up(&cluster, "first").await;
    write_and_back_up(&cluster, "second").await;

    let cluster = lose(cluster, OTHERS[0]).await;
    let named = request(&cluster, "GET /v1/object-stores/default/backups/first", Value::Null).await;
    assert_eq!(
        (&named["backups"][0]["id"], &named["backups"][0]["cluster"]),
        (&first["id"], &json!(OTHERS[0]))
    );
    // From now on the object names the state with which its table begins.
    let mut declared = with_recovery();
    declared["restoreFrom"] =
        json!({"table": "orders", "cluster": OTHERS[0], "state": {"backup": first["id"]}});
    assert_eq!(items(&cluster, "orders", declared.clone()).await, 1);
    write_and_back_up(&cluster, "third").await;
    write_and_back_up(&cluster, "fourth").await;

    // The manifests still name the first cluster.
    let cluster = lose(cluster, OTHERS[1]).await;
    let error = declare(&cluster, "orders", declared.clone()).await;
    assert!(
        error["reason"] == "ArchiveFound" && error["message"].to_string().contains(OTHERS[1]),
        "{error}"
    );
    cluster.admin(0, &put(&format!("--recover-from {}", OTHERS[1]))).await;
    assert_eq!(items(&cluster, "orders", declared).await, 3);
}

#[tokio::test]
async fn an_object_adopts_no_table_that_clients_made_in_the_place_of_a_lost_one() {
    let folder = tempfile::tempdir().unwrap();
    let put = format!("object-store put default file://{}", folder.path().display());
    let lost = Cluster::start_as(OTHERS[0], 1, "").await;
    lost.admin(0, &put).await;
    items(&lost, "orders", with_recovery()).await;
    write_and_back_up(&lost, "first").await;
    drop(lost);

    let cluster = Cluster::start_as(CLUSTER, 1, "").await;
    cluster.admin(0, &put).await;
    for name in ["orders", "drafts"] {
        create_table(&cluster.retrying_client(), name, KeyAttribute::new("id", 'S'), None)
            .await
            .unwrap();
    }
    let adopting = json!({"adopt": true, "spec": {}});
    assert_eq!(items(&cluster, "drafts", adopting.clone()).await, 0);
    let error = declare(&cluster, "orders", adopting.clone()).await;
    assert!(
        error["reason"] == "ArchiveFound" && error["message"].to_string().contains(OTHERS[0]),
        "{error}"
    );
    cluster.admin(0, &format!("{put} --recover-from None")).await;
    assert_eq!(items(&cluster, "orders", adopting).await, 0);
}
