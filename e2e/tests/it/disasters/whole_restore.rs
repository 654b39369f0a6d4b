//! The restore of a cluster keeps each part of a table, or names it. It also goes back to a time before a bad deployment.

use std::fs;
use std::path::Path;

use aws_sdk_dynamodb::primitives::DateTimeFormat;
use serde_json::{Value, json};
use stator_e2e::client::{make_table, until_active, until_gone};
use stator_e2e::cluster::Cluster;
use stator_e2e::triggers;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, SK};

use super::{CONFIGURATION, LIMIT, back_up, id, put_store, run, until_uploaded};
use crate::backups::{Rounds, enable_recovery, files, next_second, read, write};
use crate::encryption::keys;
use crate::released::admin::ask;

const PASSWORD: &str = "q7Zk2LwX9vBn4RtY";

/// All that a table on demand can have.
pub(crate) fn everything() -> Value {
    let key = |name, role| json!({"attributeName": name, "keyType": role});
    let number = |name| json!({"attributeName": name, "attributeType": "N"});
    let arn = "arn:aws:dynamodb:us-east-1:000000000000:table/orders";
    let deny =
        json!({"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Query", "Resource": arn});
    json!({
        "tableName": "orders",
        "attributeDefinitions": [number("other"), number(PK.name), number(SK.name)],
        "keySchema": [key(PK.name, "HASH"), key(SK.name, "RANGE")],
        "localSecondaryIndexes": [{
            "indexName": "local", "keySchema": [key(PK.name, "HASH"), key("other", "RANGE")], "projection": {"projectionType": "ALL"},
        }],
        "globalSecondaryIndexes": [{
            "indexName": "global", "keySchema": [key("other", "HASH")], "projection": {"projectionType": "KEYS_ONLY"},
        }],
        "vectorIndexes": [{
            "indexName": "similar", "vectorAttribute": {"attributeName": "embedding"}, "dimensions": 3, "distanceFunction": "COSINE",
            "projection": {"projectionType": "ALL"},
        }],
        "billingMode": "PAY_PER_REQUEST",
        "onDemandThroughput": {"maxReadRequestUnits": 7_000},
        "deletionProtectionEnabled": true,
        "tableClass": "STANDARD_INFREQUENT_ACCESS",
        "tags": [{"key": "team", "value": "shop"}],
        "streamSpecification": {"streamEnabled": true, "streamViewType": "NEW_IMAGE"},
        "timeToLive": {"enabled": true, "attributeName": "expires"},
        "continuousBackups": {"pointInTimeRecoveryEnabled": true, "recoveryPeriodInDays": 7},
        "contributorInsights": "ENABLED",
        "partitioning": {"maxPartitionBytes": "2Gi"},
        "resourcePolicy": json!({"Version": "2012-10-17", "Statement": [deny]}).to_string(),
    })
}

async fn spec(cluster: &Cluster) -> Value {
    until_active(&cluster.retrying_client(), "orders").await;
    ask(cluster.address(0).ip(), "GET /v1/tables/orders", &Value::Null).await.1["spec"].take()
}

async fn with_store(number: u64, configuration: &str, folder: &Path) -> Cluster {
    let cluster = Cluster::start_as(&id(number), 1, &[CONFIGURATION, configuration].concat()).await;
    cluster.admin(0, &put_store("default", folder)).await;
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_has_everything_is_whole_after_two_losses_and_what_it_loses_is_named() {
    let (folder, (_keys, encrypted)) = (tempfile::tempdir().unwrap(), keys());
    let encrypted = encrypted.replace("shutdownDelaySeconds: 0\n", "");
    let mut first = with_store(1, &encrypted, folder.path()).await;
    let declared = json!({"object": "shop/orders", "spec": everything()});
    let (status, answer) = ask(first.address(0).ip(), "PUT /v1/tables/orders", &declared).await;
    assert_eq!(status, "200", "{answer}");
    let described = spec(&first).await;
    for part in everything().as_object().unwrap().keys() {
        assert!(!described[part].is_null(), "{part} is not in {described}");
    }
    let file = first.site(0).path().join("trigger.yaml");
    let target = json!({"http": {"url": "http://127.0.0.1:9/"}, "secretName": triggers::SECRET});
    let trigger = json!({"tableName": "orders", "enabled": false, "target": target});
    triggers::manifests(&file, &trigger, &json!({"AUTHORIZATION": PASSWORD}));
    run(&first, &format!("trigger apply {}", file.display())).await;
    back_up(&first, "orders").await;
    until_uploaded(&first).await;
    first.kill_all().await;
    for object in files(folder.path(), "") {
        let bytes = fs::read(&object).unwrap();
        assert!(!String::from_utf8_lossy(&bytes).contains(PASSWORD), "{}", object.display());
    }

    let mut second = with_store(2, "region: eu-west-1\n", folder.path()).await;
    let said = second.admin_text(0, &format!("restore cluster {}", id(1))).await;
    for named in ["again: changes (table orders)", "orders: resource policy", "do not encrypt"] {
        assert!(said.contains(named), "{named} is not in {said}");
    }
    assert_eq!(second.admin(0, "status").await["pausedExpiry"], json!(["orders"]));
    assert!(second.admin_text(0, "tables").await.contains("time to live on expires is paused"));
    back_up(&second, "orders").await;
    second.kill_all().await;

    let third = with_store(3, "", folder.path()).await;
    third.admin(0, &format!("restore cluster {}", id(2))).await;
    third.admin(0, &format!("restore release-expiry {}", id(2))).await;
    assert_eq!(spec(&third).await, described);
    assert_eq!(third.admin(0, "status").await["pausedExpiry"], Value::Null);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_second_before_a_bad_deployment_has_the_tables_that_it_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let old = with_store(1, "", folder.path()).await;
    let (client, mut items) = (old.retrying_client(), Rounds::new());
    for table in ["changed", "dropped", "replaced"] {
        make_table(&client, table, PK, Some(SK)).await;
        enable_recovery(&client, table).await;
        write(&client, table, 0..5, 1, &mut items).await;
    }
    let before = next_second().await.fmt(DateTimeFormat::DateTime).unwrap();
    write(&client, "changed", 0..9, 2, &mut Rounds::new()).await;
    for table in ["dropped", "replaced"] {
        client.delete_table().table_name(table).send().await.unwrap();
        until_gone(&client, table).await;
    }
    make_table(&client, "replaced", PK, Some(SK)).await;
    enable_recovery(&client, "replaced").await;
    until_uploaded(&old).await;

    let new = with_store(2, "", folder.path()).await;
    let (client, restore) = (new.retrying_client(), format!("restore cluster {}", id(1)));
    until_ok(LIMIT, async || {
        let dry = run(&new, &format!("{restore} --dry-run")).await;
        let is_current = dry.code == Some(0) && dry.lines[0]["offered"] == json!(["dropped"]);
        is_current.then_some(()).ok_or(format!("{dry:?}"))
    })
    .await;
    make_table(&client, "changed", PK, Some(SK)).await;
    let dry = run(&new, &format!("{restore} --at {before} --dry-run")).await;
    let taken = dry.lines[0]["lost"]["changed"].to_string();
    assert!(dry.code == Some(1) && taken.contains("was not restored from there"), "{dry:?}");
    client.delete_table().table_name("changed").send().await.unwrap();
    until_gone(&client, "changed").await;

    new.admin(0, &format!("{restore} --at {before}")).await;
    for table in ["changed", "dropped", "replaced"] {
        assert_eq!(read(&client, table, None).await, items, "{table}");
    }
    new.admin(0, &format!("restore release-expiry {}", id(1))).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_that_has_archived_nothing_takes_another_key_ring() {
    let (folder, ring) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let cluster = Cluster::start_as(&id(1), 1, CONFIGURATION).await;
    let put =
        format!("{} --key-ring {}", put_store("default", folder.path()), ring.path().display());
    let declare = async |key: &str| {
        fs::write(ring.path().join("1"), key.repeat(32)).unwrap();
        cluster.try_admin(0, &put).await
    };
    declare("a1").await.unwrap();
    declare("b2").await.unwrap();
    make_table(&cluster.retrying_client(), "orders", PK, Some(SK)).await;
    back_up(&cluster, "orders").await;
    let refusal = declare("c3").await.unwrap_err();
    assert!(refusal.contains("the archive needs this key as it was"), "{refusal}");
}
