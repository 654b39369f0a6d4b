//! Contributor Insights on a cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{
    AttributeValue, BillingMode, ContributorInsightsAction, ContributorInsightsStatus,
    GlobalSecondaryIndex, KeyType, KeysAndAttributes, OnDemandThroughput, Projection,
    ProjectionType, Put, TransactWriteItem,
};
use serde_json::{Value, json};
use stator_e2e::client::{KeyAttribute, set_up_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::wait::{eventually, until_ok};
use stator_e2e::writers::{SK, number};

const PK: KeyAttribute = KeyAttribute::new("pk", 'S');
const LIMIT: Duration = Duration::from_secs(60);

/// With the table `hot`, and its index by the sort key.
async fn start() -> (Cluster, Client) {
    let cluster = Cluster::start(3).await;
    let client = cluster.retrying_client();
    let all = Projection::builder().projection_type(ProjectionType::All).build();
    let index = GlobalSecondaryIndex::builder()
        .index_name("by-sk")
        .key_schema(SK.element(KeyType::Hash))
        .projection(all);
    let request = client
        .create_table()
        .table_name("hot")
        .billing_mode(BillingMode::PayPerRequest)
        .set_attribute_definitions(Some(vec![PK.definition(), SK.definition()]))
        .set_key_schema(Some(vec![PK.element(KeyType::Hash), SK.element(KeyType::Range)]))
        .global_secondary_indexes(index.build().expect("it is complete"));
    set_up_table(&client, request).await;
    assert!(cluster.admin_text(0, "hot-keys").await.starts_with("No keys are counted"));
    for index in [None, Some("by-sk".to_owned())] {
        let request = client.update_contributor_insights().table_name("hot").set_index_name(index);
        request
            .contributor_insights_action(ContributorInsightsAction::Enable)
            .send()
            .await
            .expect("it is active");
    }
    assert_enabled(&cluster).await;
    (cluster, client)
}

async fn assert_enabled(cluster: &Cluster) {
    for client in cluster.clients() {
        until_active(&client, "hot").await;
        let described = client
            .describe_contributor_insights()
            .table_name("hot")
            .send()
            .await
            .expect("it exists");
        assert_eq!(described.contributor_insights_status, Some(ContributorInsightsStatus::Enabled));
    }
}

fn key(rank: u64) -> AttributeValue {
    AttributeValue::S(format!("private-{rank}"))
}

/// One of a million, in proportion to 1/rank.
fn zipf(random: &mut Random) -> u64 {
    loop {
        let least = 1 << random.below(20);
        let rank = least + random.below(least);
        if random.below(rank) < least {
            return rank;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_ten_hottest_keys_of_a_zipf_load_are_found_and_reach_no_log_and_no_metric() {
    let (mut cluster, _) = start().await;
    let (mut random, mut units) = (Random::new(seed()), BTreeMap::<String, f64>::new());
    // Each node serves the eventually consistent reads that it gets.
    for client in cluster.clients().iter().cycle().take(300) {
        let mut keys = KeysAndAttributes::builder();
        for sort in 0..100 {
            let key = key(zipf(&mut random));
            *units.entry(key.as_s().unwrap().clone()).or_default() += 0.5;
            keys = keys.keys([("pk".to_owned(), key), ("sk".to_owned(), number(sort))].into());
        }
        client.batch_get_item().request_items("hot", keys.build().unwrap()).send().await.unwrap();
    }
    let mut most: Vec<_> = units.values().copied().collect();
    most.sort_by(|one, other| other.total_cmp(one));
    let counted = &cluster.admin(1, "hot-keys hot").await[0]["counted"][0];
    for key in &counted["accessedPartitionKeys"].as_array().unwrap()[..10] {
        let (shown, truth) =
            (key["reads"].as_f64().unwrap(), units[key["values"][0].as_str().unwrap()]);
        // A key is undercounted until it has a counter for good.
        assert!(
            truth >= 0.9 * most[9] && (0.9 * truth..=truth).contains(&shown),
            "{key} had {truth}"
        );
    }
    for at in 0..3 {
        assert!(!(cluster.site(at).log() + &cluster.metrics(at).await).contains("private-"));
    }
    cluster.kill(2).await;
    assert_eq!(cluster.admin(0, "hot-keys").await[0]["missingNodes"], json!(["node-2"]));
    cluster.start_again(2).await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    assert_enabled(&cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queries_transactions_indexes_and_throttles_count_for_their_keys() {
    let (cluster, client) = start().await;
    let transaction = |client: &Client, rank, bytes| {
        let put = Put::builder().table_name("hot").item("pk", key(rank)).item("sk", number(7));
        let put = put.item("text", AttributeValue::S("x".repeat(bytes))).build().unwrap();
        client
            .transact_write_items()
            .transact_items(TransactWriteItem::builder().put(put).build())
            .send()
    };
    transaction(&client, 1, 1).await.unwrap();
    let query = client.query().table_name("hot").key_condition_expression("pk = :pk");
    query.expression_attribute_values(":pk", key(1)).send().await.unwrap();
    client.scan().table_name("hot").send().await.unwrap();
    let counted = async || cluster.admin(2, "hot-keys").await[0]["counted"].take();
    let only = |values: Value, reads: f64, writes: f64| json!([{"values": values, "isTruncated": false, "reads": reads, "writes": writes}]);
    assert_eq!(counted().await[0]["accessedPartitionKeys"], only(json!(["private-1"]), 0.5, 2.0));
    assert_eq!(counted().await[0]["accessedKeys"], only(json!(["private-1", "7"]), 0.0, 2.0));
    until_ok(LIMIT, async || {
        let index = counted().await[1]["accessedPartitionKeys"].take();
        (index == only(json!(["7"]), 0.0, 1.0)).then_some(()).ok_or(index.to_string())
    })
    .await;

    let cap = OnDemandThroughput::builder().max_write_request_units(1).build();
    client.update_table().table_name("hot").on_demand_throughput(cap).send().await.unwrap();
    let once = &cluster.clients_without_retries()[0];
    eventually("a throttle", LIMIT, async || transaction(once, 2, 100_000).await.err()).await;
    assert_eq!(counted().await[0]["throttledKeys"], only(json!(["private-2", "7"]), 0.0, 1.0));
    assert!(
        cluster.try_admin(0, "hot-keys hto").await.unwrap_err().contains("there is no table hto")
    );
}
