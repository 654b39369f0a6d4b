//! The stream of a deleted table.

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use aws_sdk_dynamodb::types::{Put, StreamViewType, Tag, TransactWriteItem};
use aws_sdk_dynamodbstreams::types::ShardIteratorType;
use serde_json::json;
use stator_e2e::client::{client, streams_client, until_gone};
use stator_e2e::cluster::Cluster;
use stator_e2e::consumer::Consumer;
use stator_e2e::encryption::{under, until_all_report};
use stator_e2e::run::short_intervals;
use stator_e2e::site::Site;
use stator_e2e::wait::{eventually, until_ok};
use tokio::task::JoinSet;

use super::{make_streamed_table, put, s, short};
use crate::cluster::disks::until_repaired;
use crate::encryption::keys;

const LIMIT: Duration = Duration::from_secs(60);
const TABLE: &str = "orders";
const NOT_FOUND: &str = "ResourceNotFoundException";

async fn create(client: &Client) -> String {
    make_streamed_table(client, TABLE, StreamViewType::NewImage).await
}

async fn delete(client: &Client) {
    client.delete_table().table_name(TABLE).send().await.expect("it can be deleted");
    until_gone(client, TABLE).await;
}

fn endpoints(cluster: &Cluster) -> Vec<String> {
    cluster.addresses().iter().map(|address| format!("http://{address}")).collect()
}

/// The status of a stream, or the code of the error.
async fn status(endpoint: &str, arn: &str) -> String {
    match streams_client(endpoint).describe_stream().stream_arn(arn).send().await {
        Ok(it) => it.stream_description.and_then(|it| it.stream_status).expect("one").to_string(),
        Err(error) => error.code().unwrap_or_default().to_owned(),
    }
}

async fn until_status(cluster: &Cluster, arn: &str, wanted: &str) {
    for endpoint in endpoints(cluster) {
        until_ok(LIMIT, async || {
            let found = status(&endpoint, arn).await;
            (found == wanted).then_some(()).ok_or(found)
        })
        .await;
    }
}

/// All records of a stream, once its shards have ended.
async fn all_records(endpoints: &[String], arn: &str) -> Vec<String> {
    let mut consumer = Consumer::new(endpoints, arn);
    eventually("all shards to end", LIMIT, async || {
        consumer.catch_up().await;
        consumer.has_ended().then_some(())
    })
    .await;
    consumer.records().iter().map(short).collect()
}

/// Writes transactions until the table is gone. Returns the keys of those that were acknowledged.
async fn transact(client: Client, writer: usize) -> Vec<String> {
    let mut written = Vec::new();
    for round in 0_u64.. {
        let keys = ["a", "b"].map(|it| format!("{writer}{it}{round}"));
        let puts = keys.iter().map(|key| {
            let put = Put::builder().table_name(TABLE).item("pk", s(key)).build();
            TransactWriteItem::builder().put(put.expect("complete")).build()
        });
        match client.transact_write_items().set_transact_items(Some(puts.collect())).send().await {
            Ok(_) => written.extend(keys),
            Err(error) if error.code() == Some(NOT_FOUND) => break,
            Err(_) => {}
        }
    }
    written
}

// Rule: streams.deleted-table
#[tokio::test]
async fn it_is_read_to_its_end_beside_a_new_table_of_the_same_name() {
    let site = Site::new();
    let node = site.start().await;
    let (client, streams) = (client(&node), streams_client(&node.endpoint()));
    let old = create(&client).await;
    let table = old.split_once("/stream/").unwrap().0;
    let tag = Tag::builder().key("team").value("shop").build().unwrap();
    client.tag_resource().resource_arn(table).tags(tag).send().await.unwrap();
    let described = streams.describe_stream().stream_arn(&old).send().await.unwrap();
    let shard = described.stream_description.unwrap().shards()[0].shard_id.clone();
    let iterator = streams.get_shard_iterator().stream_arn(&old).set_shard_id(shard);
    let iterator = iterator.shard_iterator_type(ShardIteratorType::Latest).send().await.unwrap();
    put(&client, TABLE, "a", 1).await;
    delete(&client).await;
    assert_eq!(status(&node.endpoint(), &old).await, "DISABLED");
    assert_eq!(client.list_tables().send().await.unwrap().table_names(), [""; 0]);

    let new = create(&client).await;
    put(&client, TABLE, "b", 2).await;
    assert_eq!(client.scan().table_name(TABLE).send().await.unwrap().count, 1);
    assert_eq!(client.list_tags_of_resource().resource_arn(table).send().await.unwrap().tags(), []);
    let listed = streams.list_streams().table_name(TABLE).send().await.unwrap();
    let listed: Vec<_> = listed.streams().iter().filter_map(|it| it.stream_arn()).collect();
    assert_eq!(listed, [&new, &old]);
    let page = streams.get_records().set_shard_iterator(iterator.shard_iterator);
    let page = page.send().await.unwrap();
    assert_eq!(page.records().iter().map(short).collect::<Vec<_>>(), ["INSERT a - 1"]);
    assert_eq!(page.next_shard_iterator, None);
    delete(&client).await;
    node.kill().await;

    let node = site.start().await;
    assert_eq!(all_records(&[node.endpoint()], &old).await, ["INSERT a - 1"]);
    assert_eq!(all_records(&[node.endpoint()], &new).await, ["INSERT b - 2"]);
    site.assert_quiet();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_it_has_all_that_was_acknowledged_whatever_is_lost_until_it_is_purged() {
    let (_keys, configuration) = keys();
    let mut cluster = Cluster::start_configured(3, &configuration).await;
    let (client, endpoints) = (cluster.retrying_client(), endpoints(&cluster));
    let arn = create(&client).await;
    let update = client.update_table().table_name(TABLE).sse_specification(under("payments"));
    update.send().await.unwrap();
    let writers: JoinSet<_> = (0..12).map(|writer| transact(client.clone(), writer)).collect();
    eventually("transactions to be under way", LIMIT, async || {
        client.scan().table_name(TABLE).send().await.ok().filter(|page| page.count > 50)
    })
    .await;
    cluster.begin_split(TABLE).await;
    delete(&client).await;
    let written = writers.join_all().await.concat();

    cluster.kill(0).await;
    std::fs::remove_dir_all(cluster.data(0)).unwrap();
    until_ok(LIMIT, async || cluster.try_admin(1, "lost node-0 --yes").await).await;
    cluster.start_again(0).await;
    until_repaired(&cluster, 1, LIMIT).await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    until_status(&cluster, &arn, "DISABLED").await;
    let records = all_records(&endpoints, &arn).await;
    let lost = written.iter().find(|key| !records.contains(&format!("INSERT {key} - key")));
    assert_eq!((lost, records.len() % 2), (None, 0));
    assert_eq!(cluster.admin(0, "tables").await["tables"], json!([]));
    assert_eq!(cluster.partitions("orders (deleted)").await.len(), 2);
    until_all_report(&cluster, r#"stator_encryption_data_keys{key="payments"} 1"#).await;

    let listed = &cluster.admin(2, "deleted-table list").await["tables"][0];
    assert_eq!((&listed["name"], &listed["streams"]), (&json!(TABLE), &json!([arn])));
    let purge = format!("deleted-table purge {}", listed["id"].as_str().unwrap());
    cluster.admin(0, &purge).await;
    until_status(&cluster, &arn, NOT_FOUND).await;
    until_all_report(&cluster, r#"stator_encryption_data_keys{key="payments"} 0"#).await;
    let refusal = cluster.try_admin(1, &purge).await.unwrap_err();
    assert!(refusal.contains("no deleted table has the id"), "{refusal}");
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_it_keeps_its_own_policy_and_goes_after_a_day_with_its_data_key() {
    const DENIED: &str = "AccessDeniedException";
    let (_keys, configuration) = keys();
    let configuration = configuration + &short_intervals("upkeep: 1s");
    let mut cluster = Cluster::start_configured(1, &configuration).await;
    let client = cluster.retrying_client();
    let deny = async |arn: &str| {
        let statement = json!({"Effect": "Deny", "Principal": "*", "Action": "dynamodb:DescribeStream", "Resource": arn});
        let policy = json!({"Version": "2012-10-17", "Statement": statement}).to_string();
        let put = client.put_resource_policy().resource_arn(arn).policy(policy);
        put.send().await.unwrap().revision_id
    };
    let old = create(&client).await;
    let revision = deny(&old).await;
    delete(&client).await;
    until_status(&cluster, &old, DENIED).await;
    let new = create(&client).await;
    until_status(&cluster, &new, "ENABLED").await;
    until_status(&cluster, &old, DENIED).await;
    deny(&new).await;
    let found = client.get_resource_policy().resource_arn(&old).send().await.unwrap();
    let removed = client.delete_resource_policy().resource_arn(&old).send().await.unwrap();
    assert_eq!([&found.revision_id, &removed.revision_id], [&revision; 2]);
    until_status(&cluster, &old, "DISABLED").await;
    until_status(&cluster, &new, DENIED).await;
    deny(&old).await;
    until_status(&cluster, &old, DENIED).await;

    // One is the node's own.
    until_all_report(&cluster, r#"stator_encryption_data_keys{key="cluster"} 3"#).await;
    cluster.kill_all().await;
    let jump = cluster.site(0).let_clock_jump(25 * 60 * 60);
    cluster.start_all_again().await;
    jump.set(true);
    cluster.admin(0, "clock accept").await;
    until_all_report(&cluster, r#"stator_encryption_data_keys{key="cluster"} 2"#).await;
    assert_eq!(cluster.admin(0, "deleted-table list").await["tables"], json!([]));
    cluster.assert_sound();
}
