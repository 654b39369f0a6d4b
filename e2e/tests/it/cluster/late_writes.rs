//! Writes that have waited at a node, and whose clients have given up.

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::timeout::TimeoutConfig;
use aws_sdk_dynamodb::error::SdkError;
use aws_sdk_dynamodb::types::AttributeValue;
use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::{eventually, until_ok};

use super::NODES;

const TABLE: &str = "orders";
const LIMIT: Duration = Duration::from_secs(120);
const PATIENCE: Duration = Duration::from_secs(2);
const REFUSED: &str =
    r#"stator_server_errors_total{code="ServiceUnavailable",operation="PutItem"}"#;

fn text(value: &str) -> AttributeValue {
    AttributeValue::S(value.to_owned())
}

async fn put(client: &Client, state: &str) {
    let put = client.put_item().table_name(TABLE).item("id", text("7")).item("state", text(state));
    until_ok(LIMIT, async || put.clone().send().await.map_err(|it| format!("{it:?}"))).await;
}

/// Sends a write that gets no answer in time, and closes its connection.
async fn give_up(client: &Client, state: &str) {
    let timeouts = TimeoutConfig::builder().operation_timeout(PATIENCE).build();
    let client = Client::from_conf(client.config().to_builder().timeout_config(timeouts).build());
    let put = client.put_item().table_name(TABLE).item("id", text("7")).item("state", text(state));
    let outcome = put.send().await;
    assert!(matches!(outcome, Err(SdkError::TimeoutError(_))), "{outcome:?}");
}

async fn state(client: &Client) -> Option<AttributeValue> {
    let get = client.get_item().table_name(TABLE).key("id", text("7")).consistent_read(true);
    let found = until_ok(LIMIT, async || get.clone().send().await.map_err(|it| format!("{it:?}")));
    found.await.item?.remove("state")
}

async fn until_idle(cluster: &Cluster, at: usize) {
    let is_idle = async || cluster.metric(at, "stator_server_requests_in_flight").await < 0.5;
    eventually("no request to be left", LIMIT, async || is_idle().await.then_some(())).await;
}

async fn start() -> (Cluster, Vec<Client>) {
    let cluster = Cluster::start(NODES).await;
    make_table(&cluster.retrying_client(), TABLE, KeyAttribute::new("id", 'S'), None).await;
    let clients = cluster.clients_without_retries();
    put(clients.first().expect("it has nodes"), "new").await;
    (cluster, clients)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_node_drops_the_write_of_a_client_that_has_left() {
    let (mut cluster, clients) = start().await;
    let failures = async |cluster: &Cluster| {
        let page = cluster.metrics(0).await;
        page.lines().find(|line| line.starts_with(REFUSED)).map(str::to_owned)
    };
    let before = failures(&cluster).await;
    cluster.pause(0).await;
    give_up(&clients[0], "paid").await;
    put(&clients[1], "shipped").await;
    cluster.resume(0).await;
    let is_dropped = async || failures(&cluster).await != before;
    eventually("the write to be dropped", LIMIT, async || is_dropped().await.then_some(())).await;
    assert_eq!(state(&clients[1]).await, Some(text("shipped")));
    put(&clients[0], "delivered").await;
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_that_waits_for_a_leader_is_dropped_when_its_client_leaves() {
    let (mut cluster, clients) = start().await;
    cluster.kill(1).await;
    cluster.kill(2).await;
    let leads = async || cluster.metric(0, "stator_replica_partitions_serving").await > 0.5;
    eventually("the node to step down", LIMIT, async || (!leads().await).then_some(())).await;
    give_up(&clients[0], "paid").await;
    cluster.start_again(1).await;
    until_idle(&cluster, 0).await;
    assert_eq!(state(&clients[0]).await, Some(text("new")));
    cluster.start_again(2).await;
    cluster.assert_sound();
}
