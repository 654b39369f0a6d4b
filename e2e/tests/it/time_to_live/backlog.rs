//! Many items that are due at once, and what an operator sees while they cannot be deleted.

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{
    AttributeValue, GlobalSecondaryIndex, KeyType, OnDemandThroughput, Projection, ProjectionType,
    PutRequest, WriteRequest,
};
use serde_json::Value;
use stator_e2e::client::{KeyAttribute, set_up_table, table_request};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::eventually;

use super::{LIMIT, TABLE, enable, keys, put, seconds_from_now};

/// More than one step of the backfill, and many batches.
const ITEMS: i64 = 3_000;
const DAY_SECONDS: i64 = 86_400;
const SETTINGS: &str = "intervals: {expiry: 1s, upkeep: 1s}\nglobalIndexes: {maxLag: 2s}\n";

/// Its GSI has one write unit.
async fn create_table(client: &Client) {
    let key = KeyAttribute::new("pk", 'S');
    let index = GlobalSecondaryIndex::builder()
        .index_name("copy")
        .key_schema(key.element(KeyType::Hash))
        .projection(Projection::builder().projection_type(ProjectionType::All).build())
        .on_demand_throughput(OnDemandThroughput::builder().max_write_request_units(1).build());
    let request = table_request(client, TABLE, key, None);
    set_up_table(client, request.global_secondary_indexes(index.build().expect("complete"))).await;
}

/// `seconds` says by its number when an item expires, from now.
async fn put_many(client: &Client, seconds: impl Fn(i64) -> i64) {
    let write = |number: i64| {
        let put = PutRequest::builder()
            .item("pk", AttributeValue::S(number.to_string()))
            .item("expires", seconds_from_now(seconds(number)));
        WriteRequest::builder().put_request(put.build().expect("complete")).build()
    };
    for writes in (0..ITEMS).map(write).collect::<Vec<_>>().chunks(25) {
        eventually("a batch to be written", LIMIT, async || {
            let batch = client.batch_write_item().request_items(TABLE, writes.to_vec());
            let left = batch.send().await.ok()?.unprocessed_items;
            left.is_none_or(|left| left.is_empty()).then_some(())
        })
        .await;
    }
}

/// Writes the item `large` until the GSI is minutes behind.
async fn stall_index(cluster: &Cluster) {
    cluster.admin(0, "throughput Enforce").await;
    let client = cluster.clients_without_retries().remove(0);
    let mut written = 0;
    eventually("the GSI to refuse writes", LIMIT, async || {
        let text = AttributeValue::S(format!("{written:010}").repeat(39_000));
        let put = client.put_item().table_name(TABLE).item("pk", AttributeValue::S("large".into()));
        let error = put.item("text", text).send().await.inspect(|_| written += 1).err()?;
        (written > 0 && error.into_service_error().is_throttling_exception()).then_some(())
    })
    .await;
}

/// The status of expiry on a node.
async fn task(cluster: &Cluster, node: usize) -> Option<Value> {
    let answer = cluster.admin(node, "tasks").await;
    let tasks = answer.pointer(&format!("/nodes/{node}/tasks"))?.as_array()?;
    tasks.iter().find(|task| task["kind"] == "expiry").cloned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backlog_shows_its_lag_and_its_cause_and_goes_when_that_is_mended() {
    let mut cluster = Cluster::start_configured(3, SETTINGS).await;
    let client = cluster.retrying_client();
    cluster.admin(0, "throughput Ignore").await;
    create_table(&client).await;
    put(&client, "lasting".to_owned(), seconds_from_now(DAY_SECONDS)).await;
    put_many(&client, |number| -DAY_SECONDS - number % 7).await;
    stall_index(&cluster).await;
    enable(&client).await;

    eventually("the lag and its cause to show", LIMIT, async || {
        let leader = cluster.a_leader(TABLE, 0).await;
        let status = task(&cluster, leader).await?;
        let metric =
            cluster.metric(leader, r#"stator_server_task_lag_seconds{kind="expiry"}"#).await;
        let is_shown = status["lagMillis"].as_i64()? >= DAY_SECONDS * 1000
            && metric >= DAY_SECONDS as f64
            && status["lastError"].as_str()?.starts_with("table Sessions: ThrottlingException");
        is_shown.then_some(())
    })
    .await;

    cluster.admin(0, "throughput Ignore").await;
    eventually("the backlog to go", LIMIT, async || {
        keys(&client).await.iter().eq(["large", "lasting"]).then_some(())
    })
    .await;
    for node in 0..cluster.size() {
        eventually("the lag and the failure to end", LIMIT, async || {
            task(&cluster, node)
                .await
                .filter(|task| task["lagMillis"] == 0 && task["failures"] == 0)
        })
        .await;
    }
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backfill_deletes_what_has_expired_and_misses_nothing_that_expires_later() {
    let mut cluster = Cluster::start_configured(3, "intervals: {expiry: 1s, upkeep: 10m}\n").await;
    let client = cluster.retrying_client();
    cluster.admin(0, "throughput Ignore").await;
    set_up_table(&client, table_request(&client, TABLE, KeyAttribute::new("pk", 'S'), None)).await;
    let seconds = |number| match number % 10 {
        0 => DAY_SECONDS,
        1 | 2 => 10,
        _ => -DAY_SECONDS,
    };
    put_many(&client, seconds).await;
    enable(&client).await;

    let lasting = (0..ITEMS).step_by(10).map(|number| number.to_string()).collect();
    eventually("only the lasting items to be left", LIMIT, async || {
        keys(&client).await.eq(&lasting).then_some(())
    })
    .await;
    cluster.assert_sound();
}
