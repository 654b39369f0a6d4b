//! A write that may have been done or not.

use std::time::Duration;

use aws_sdk_dynamodb::types::AttributeValue;
use stator_e2e::client::{KeyAttribute, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::eventually;

use super::NODES;

const TABLE: &str = "doubts";
const LIMIT: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_log_says_why_a_write_got_an_internal_server_error() {
    let mut cluster = Cluster::start(NODES).await;
    let (patient, client) =
        (cluster.retrying_client(), cluster.clients_without_retries().swap_remove(0));
    make_table(&patient, TABLE, KeyAttribute::new("id", 'S'), None).await;
    let put = || client.put_item().table_name(TABLE).item("id", AttributeValue::S("1".to_owned()));
    // A node that misses the others before the write comes refuses it, and there is no doubt.
    eventually("a write to be in doubt", LIMIT, async || {
        put().send().await.ok()?;
        cluster.pause(1).await;
        cluster.pause(2).await;
        let error = put().send().await.expect_err("there is no majority");
        cluster.resume(1).await;
        cluster.resume(2).await;
        error.as_service_error()?.is_internal_server_error().then_some(())
    })
    .await;
    eventually("the log to name the cause", LIMIT, async || {
        let log = cluster.site(0).log();
        let line = log.lines().find(|line| line.contains("a write is in doubt"))?;
        assert!(["partition=", "leader=", "why="].iter().all(|it| line.contains(it)), "{line}");
        println!("{line}");
        Some(())
    })
    .await;
    cluster.assert_sound();
}
