//! Two of five nodes are dead: some partitions have lost their majority, and others have not.

use aws_sdk_dynamodb::Client;
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use tokio::task::JoinSet;

use super::NODES_APART;
use super::content::PARTITION_KEY;

/// The table that keeps its majority.
const WHOLE: &str = "whole";
/// More than a node works on at one time.
const SCANS: usize = 64;
const READS: usize = 10;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_of_a_table_without_a_leader_hold_up_no_others() {
    let mut cluster = Cluster::start(NODES_APART).await;
    make_table(&cluster.retrying_client(), WHOLE, PARTITION_KEY, None).await;
    let lost = cluster.lose_a_majority(&[WHOLE]).await;
    let client = cluster.clients_without_retries().swap_remove(lost.survivor);

    let mut waiting = JoinSet::new();
    for _ in 0..SCANS {
        let (client, lost) = (client.clone(), lost.table.clone());
        waiting.spawn(async move { scan(&client, &lost).await });
    }
    let reads = async {
        for _ in 0..READS {
            assert!(scan(&client, WHOLE).await, "the table has a leader");
        }
    };
    tokio::select! {
        () = reads => {}
        _ = waiting.join_next() => panic!("reads of a table wait for those of another"),
    }
    while let Some(found) = waiting.join_next().await {
        assert!(!found.expect("does not panic"), "two of three replicas are gone");
    }
    cluster.assert_sound();
}

/// Whether a consistent Scan is answered.
async fn scan(client: &Client, table: &str) -> bool {
    client.scan().table_name(table).consistent_read(true).send().await.is_ok()
}
