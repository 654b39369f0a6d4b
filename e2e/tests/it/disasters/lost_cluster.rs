//! All tables of a lost cluster come back by one command.

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{
    StreamSpecification, StreamViewType, Tag, TimeToLiveSpecification, TimeToLiveStatus,
};
use serde_json::json;
use stator_e2e::client::{ACCESS_KEY, make_table, until_active, until_gone};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, SK};

use super::{CONFIGURATION, LIMIT, back_up, id, put_store, run};
use crate::backups::{Rounds, enable_recovery, make_indexed, read, write};
use crate::tour::run_drill_with_own_nodes;

const ORDERS: &str = "arn:aws:dynamodb:us-east-1:000000000000:table/orders";

/// Makes `orders`, with all that a table can have.
async fn make_orders(client: &Client) {
    make_indexed(client, "orders").await;
    let stream = StreamSpecification::builder().stream_enabled(true);
    let stream = stream.stream_view_type(StreamViewType::NewImage).build().unwrap();
    client.update_table().table_name("orders").stream_specification(stream).send().await.unwrap();
    until_active(client, "orders").await;
    let update = client.update_table().table_name("orders");
    update.deletion_protection_enabled(true).send().await.unwrap();
    let tag = Tag::builder().key("team").value("shop").build().unwrap();
    client.tag_resource().resource_arn(ORDERS).tags(tag).send().await.unwrap();
    let statement = json!({"Effect": "Deny", "Principal": "*", "Action": "dynamodb:DeleteItem", "Resource": ORDERS});
    let policy = json!({"Version": "2012-10-17", "Statement": [statement]}).to_string();
    client.put_resource_policy().resource_arn(ORDERS).policy(policy).send().await.unwrap();
    let expiry = TimeToLiveSpecification::builder().enabled(true).attribute_name("expires");
    let update = client.update_time_to_live().table_name("orders");
    update.time_to_live_specification(expiry.build().unwrap()).send().await.unwrap();
    until_active(client, "orders").await;
    enable_recovery(client, "orders").await;
}

async fn expiry(client: &Client) -> Option<TimeToLiveStatus> {
    let described = client.describe_time_to_live().table_name("orders").send().await.unwrap();
    described.time_to_live_description?.time_to_live_status
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_come_back_with_their_settings_and_what_does_not_is_named() {
    let (old, new) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut cluster = Cluster::start_as(&id(1), 1, CONFIGURATION).await;
    cluster.admin(0, &put_store("default", old.path())).await;
    let (client, mut orders, mut nightly) =
        (cluster.retrying_client(), Rounds::new(), Rounds::new());
    make_orders(&client).await;
    for name in ["nightly", "cache", "deleted"] {
        make_table(&client, name, PK, Some(SK)).await;
    }
    enable_recovery(&client, "deleted").await;
    client.delete_table().table_name("deleted").send().await.unwrap();
    until_gone(&client, "deleted").await;
    write(&client, "nightly", 0..5, 1, &mut nightly).await;
    back_up(&cluster, "nightly").await;
    write(&client, "nightly", 3..9, 2, &mut nightly.clone()).await;
    write(&client, "orders", 0..40, 1, &mut orders).await;
    back_up(&cluster, "orders").await;
    until_ok(LIMIT, async || {
        let inventory = cluster.admin(0, "archive list").await["inventory"].take();
        let is_current = inventory["tables"].as_array().is_some_and(|it| it.len() == 3);
        let is_all = is_current && inventory["accessKeys"] == json!([ACCESS_KEY.0]);
        is_all.then_some(()).ok_or_else(|| inventory.to_string())
    })
    .await;
    cluster.kill_all().await;

    // With the same id, as from the same configuration.
    let mut cluster = Cluster::start_as(&id(1), 3, CONFIGURATION).await;
    let client = cluster.retrying_client();
    cluster.admin(0, &put_store("default", new.path())).await;
    let taken = run(&cluster, &put_store("old", old.path())).await;
    assert!(taken.lines[0]["problem"].to_string().contains("ArchiveTaken: another"), "{taken:?}");
    let restore = format!("restore cluster {} --object-store old", id(1));
    let dry = run(&cluster, &format!("{restore} --dry-run")).await;
    let lost: Vec<_> = dry.lines[0]["lost"].as_object().unwrap().keys().collect();
    assert!(dry.code == Some(1) && lost == ["cache"], "{dry:?}");
    assert_eq!(cluster.admin(0, "tables").await["tables"], json!([]));

    make_table(&client, "nightly", PK, Some(SK)).await;
    let chosen = format!("{restore} --table orders --table nightly");
    let refused = run(&cluster, &chosen).await;
    assert!(refused.code == Some(1) && refused.complaints.contains("was not restored from there"));
    client.delete_table().table_name("nightly").send().await.unwrap();
    until_gone(&client, "nightly").await;
    write(&client, "orders", 30..50, 2, &mut orders).await;
    cluster.admin(1, &chosen).await;

    assert_eq!(read(&client, "nightly", None).await, nightly);
    assert_eq!(read(&client, "orders", None).await, orders, "a second run keeps what is written");
    let table = client.describe_table().table_name("orders").send().await.unwrap().table.unwrap();
    assert_eq!(
        (table.local_secondary_indexes().len(), table.global_secondary_indexes().len()),
        (1, 1)
    );
    assert_eq!(table.deletion_protection_enabled, Some(true));
    assert_eq!(
        table.stream_specification.unwrap().stream_view_type,
        Some(StreamViewType::NewImage)
    );
    let tags = client.list_tags_of_resource().resource_arn(ORDERS).send().await.unwrap();
    assert_eq!(tags.tags()[0].value(), "shop");
    let policy = client.get_resource_policy().resource_arn(ORDERS).send().await.unwrap();
    assert!(policy.policy.unwrap().contains("DeleteItem"));
    assert_eq!(cluster.admin(0, "tables").await["tables"][1]["recovery"]["days"], 35);
    assert_eq!(expiry(&client).await, Some(TimeToLiveStatus::Disabled));
    cluster.admin(2, &restore.replace("restore cluster", "restore release-expiry")).await;
    assert_eq!(expiry(&client).await, Some(TimeToLiveStatus::Enabled));
    cluster.assert_sound();
}

#[tokio::test]
async fn the_drill_of_30_tables_works_as_it_stands() {
    run_drill_with_own_nodes("docs/operations/lost-cluster.md", "different counters: 1", 8000)
        .await;
}
