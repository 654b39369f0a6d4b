//! A trigger comes before its table or stream, outlives the table, and goes on with the next of that name.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, Put, TransactWriteItem};
use serde_json::json;
use stator_e2e::cluster::Cluster;
use stator_e2e::consumer::Consumer;
use stator_e2e::site::Site;
use stator_e2e::stores::Database;
use stator_e2e::triggers::{
    LIMIT, NAME, TABLE, both_images, make_table, make_table_named, manifests,
};
use stator_e2e::wait::eventually;

use super::{Dev, Service};
use crate::released;

#[tokio::test]
async fn it_waits_for_its_table_and_its_stream_and_then_begins_with_the_first_record() {
    let (dev, mut service) = (Dev(Database::on(Site::new()).await), Service::start().await);
    let settings = json!({"target": service.target(), "startingPosition": "LATEST"});
    let (is_well, trigger) = dev.apply(&settings, &json!({})).await;
    assert!(is_well && trigger["waiting"].to_string().contains("to be created"), "{trigger}");
    let dev = dev.restart().await;
    make_table_named(&dev.0.client, TABLE, None).await;
    dev.write("unrecorded").await;
    dev.until_listed(|it| it["waiting"].to_string().contains("to get a stream")).await;
    let enable = dev.0.client.update_table().table_name(TABLE).stream_specification(both_images());
    enable.send().await.expect("it can get a stream");
    dev.write("a").await;
    service.until("a1").await;
    dev.0.site().assert_quiet();
}

#[tokio::test]
async fn the_last_changes_of_a_deleted_table_come_before_those_of_the_next() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    dev.apply(&json!({"target": service.target(), "startingPosition": "LATEST"}), &json!({})).await;
    for keys in ["poison old", "middle"] {
        dev.write(keys).await;
        dev.delete_table().await;
        dev.until_listed(|it| it["state"] == "Failing").await;
        make_table(&dev.0.client).await;
    }
    dev.write("new").await;
    dev.until_listed(|it| it["waiting"].to_string().contains("of a deleted table")).await;
    service.state.is_mended.store(true, Ordering::SeqCst);
    service.until("poison1 old1 middle1 new1").await;
    dev.until_listed(|it| it["state"] == "Enabled" && it["waiting"].is_null()).await;

    dev.delete_table().await;
    assert!(
        dev.run(&format!("pause {NAME}")).await.0 && dev.run(&format!("delete {NAME}")).await.0
    );
    assert_eq!(dev.0.admin("trigger list").await.1, json!({"triggers": []}));
}

#[tokio::test]
async fn dev_forgets_a_trigger_that_was_renamed_and_a_reset_leaves_it_nothing() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    let file = dev.file();
    manifests(&file, &json!({"target": service.target()}), &json!({}));
    let mut site = dev.0.stop().await;
    site.add_argument("--manifests");
    site.add_argument(&file);
    let site = Database::on(site).await.stop().await;
    let renamed = std::fs::read_to_string(&file)
        .expect("it is there")
        .replace(&format!("{NAME:?}"), "\"other\"");
    std::fs::write(&file, renamed).expect("there is room");
    let dev = Dev(Database::on(site).await);
    let (_, all) = dev.0.admin("trigger list").await;
    assert_eq!((&all["triggers"][0]["name"], &all["triggers"][1]), (&json!("other"), &json!(null)));

    dev.write("a").await;
    service.until("a1").await;
    dev.write("poison b").await;
    assert!(dev.0.admin("reset").await.0);
    dev.write("c").await;
    service.until("c1").await;
    assert_eq!(service.server.requests_with("REMOVE").len(), 0);
}

const TWINS: [&str; 2] = ["users", "accounts"];

async fn write_twins(client: &Client, keys: std::ops::Range<usize>) {
    for key in keys {
        let put = |table| {
            let put =
                Put::builder().table_name(table).item("pk", AttributeValue::S(key.to_string()));
            TransactWriteItem::builder().put(put.build().expect("it is complete")).build()
        };
        let write = client.transact_write_items().set_transact_items(Some(TWINS.map(put).into()));
        write.send().await.expect("both tables exist");
    }
}

/// The ids of so many records of each of the two tables, in their order.
async fn ids(cluster: &Cluster, count: usize) -> Vec<Vec<String>> {
    let (endpoint, mut all) = (format!("http://{}", cluster.address(0)), Vec::new());
    for table in TWINS {
        let described = cluster.retrying_client().describe_table().table_name(table).send().await;
        let stream = described.ok().and_then(|it| it.table?.latest_stream_arn).expect("it has one");
        let mut consumer = Consumer::new(&[&endpoint], &stream);
        eventually("all records", LIMIT, async || {
            consumer.catch_up().await;
            (consumer.records().len() == count).then_some(())
        })
        .await;
        all.push(consumer.records().iter().filter_map(|it| it.event_id.clone()).collect());
    }
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ids_differ_between_tables_from_the_new_level_on_and_no_record_changes_its_id() {
    let mut cluster = Cluster::start(1).await;
    released::continue_from(&released::folder().join("9c61f157/features"), &mut cluster).await;
    let client = cluster.retrying_client();
    for table in TWINS {
        make_table_named(&client, table, Some(both_images())).await;
    }
    write_twins(&client, 0..50).await;
    let before = ids(&cluster, 50).await;
    let shared = |ids: &[Vec<String>], from: usize| {
        let first: BTreeSet<_> = ids[0].iter().collect();
        ids[1].iter().skip(from).filter(|id| first.contains(id)).count()
    };
    assert!(shared(&before, 0) > 0, "the older form is in use");

    cluster.admin(0, "raise-level").await;
    // The catalog changes the tables by itself, a little later.
    let mut count = 50;
    let during = eventually("the new form", LIMIT, async || {
        write_twins(&client, count..count + 50).await;
        count += 50;
        Some(ids(&cluster, count).await).filter(|ids| shared(ids, count - 50) == 0)
    })
    .await;
    cluster.kill(0).await;
    cluster.start_again(0).await;
    write_twins(&client, count..count + 50).await;
    let after = ids(&cluster, count + 50).await;
    assert_eq!(shared(&after, count), 0);
    for table in 0..2 {
        assert!(
            during[table].starts_with(&before[table]) && after[table].starts_with(&during[table])
        );
    }
}
