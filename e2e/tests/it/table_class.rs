//! A table of an encrypted cluster changes its class while it serves.

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::TableClass;
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::encryption::readable;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, number};

use crate::backups::files;
use crate::encryption::keys;

const ITEMS: u64 = 400;
const PHRASE: &str = "a phrase that every item has, and so does the dictionary";
const LIMIT: Duration = Duration::from_secs(120);

/// About 100 KB.
fn text(key: u64, round: u64) -> String {
    format!("{key} {PHRASE} {round}").repeat(1700)
}

/// Round 0 writes all items, and a later one every twentieth.
async fn write(client: &Client, round: u64) {
    for key in (0..ITEMS).filter(|key| round == 0 || key % 20 == 0) {
        let value = aws_sdk_dynamodb::types::AttributeValue::S(text(key, round));
        let put = client.put_item().table_name("cold").item("pk", number(key)).item("v", value);
        put.send().await.expect("it serves");
    }
}

async fn check(client: &Client, round: u64) {
    for key in (0..ITEMS).step_by(5) {
        let get = client.get_item().table_name("cold").key("pk", number(key)).consistent_read(true);
        let item = get.send().await.expect("it serves").item.expect("it is there");
        let wanted = text(key, if key % 20 == 0 { round } else { 0 });
        assert!(item.get("v").and_then(|it| it.as_s().ok()) == Some(&wanted), "{key}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_class_switches_both_ways_through_a_kill_and_a_split() {
    let (_keys, encryption) = keys();
    let mut cluster = Cluster::start_configured(3, &encryption).await;
    let client = cluster.retrying_client();
    make_table(&client, "cold", PK, None).await;
    write(&client, 0).await;
    for (round, class, megabytes) in
        [(1, TableClass::StandardInfrequentAccess, 0..5), (2, TableClass::Standard, 15..100)]
    {
        client.update_table().table_name("cold").table_class(class).send().await.unwrap();
        let leader = cluster.a_leader("cold", 0).await;
        cluster.kill(leader).await;
        write(&client, round).await;
        cluster.start_again(leader).await;
        for at in 0..3 {
            until_ok(LIMIT, async || {
                let tables = files(&cluster.data(at).join("store"), "tables");
                let bytes: u64 =
                    tables.iter().filter_map(|it| it.metadata().ok()).map(|it| it.len()).sum();
                (bytes > ITEMS * 50 && megabytes.contains(&(bytes >> 20)))
                    .then_some(())
                    .ok_or(format!("node {at} has {bytes} bytes"))
            })
            .await;
        }
        cluster.begin_split("cold").await;
        check(&client, round).await;
    }
    cluster.assert_sound();
    cluster.kill_all().await;
    assert_eq!(readable(&cluster.data(0).join("store/keyspaces"), &[PHRASE]), [""; 0]);
}
