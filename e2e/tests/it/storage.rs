//! Dead bytes as an operator sees and frees them, and a table that outgrows its keyspace.

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use serde_json::Value;
use stator_e2e::client::make_table;
use stator_e2e::cluster::Cluster;
use stator_e2e::partitions::usage;
use stator_e2e::random::Random;
use stator_e2e::run::{cases, evidence};
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, number};

use crate::encryption::keys;

const TABLE: &str = "aging";
const LIMIT: Duration = Duration::from_secs(240);
const MIB: u64 = 1 << 20;
const ITEMS_OF_MIB: u64 = 16;
/// Memtables of 1 MiB. By default the cache of each node would take a quarter of the machine, and compactions fill it.
const SMALL_MEMORY: &str = "memory: {writeBufferMib: 8, cacheMib: 256}\n";

/// It does not compress.
fn text(key: u64) -> AttributeValue {
    let mut random = Random::new(key);
    let words = MIB / ITEMS_OF_MIB / 16;
    AttributeValue::S((0..words).map(|_| format!("{:016x}", random.next())).collect())
}

async fn put(client: &Client, keys: impl Iterator<Item = u64>) {
    for key in keys {
        let put = client.put_item().table_name(TABLE).item("pk", number(key)).item("v", text(key));
        until_ok(LIMIT, async || put.clone().send().await.map_err(|it| format!("{it:?}"))).await;
    }
}

async fn check(client: &Client, keys: impl Iterator<Item = u64>, is_there: impl Fn(u64) -> bool) {
    for key in keys {
        let get = client.get_item().table_name(TABLE).key("pk", number(key)).consistent_read(true);
        let found = get.send().await.expect("it serves").item.and_then(|mut it| it.remove("v"));
        assert!(found == is_there(key).then(|| text(key)), "item {key}");
    }
}

/// The bytes of the table files in each keyspace of a node.
fn keyspace_bytes(cluster: &Cluster, node: usize) -> Vec<u64> {
    let within = |folder| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let bytes = |keyspace: std::fs::DirEntry| {
        within(keyspace.path().join("tables"))
            .filter_map(|it| Some(it.metadata().ok()?.len()))
            .sum()
    };
    within(cluster.data(node).join("store/keyspaces")).map(bytes).collect()
}

/// The live and the dead mebibytes of the table on each node.
fn table_mib(storage: &Value) -> Vec<[u64; 2]> {
    let nodes = storage["nodes"].as_array().expect("it has nodes");
    let mib = |node: &Value, name: &str| {
        let bytes = node.pointer(&format!("/store/tables/0/{name}")).and_then(Value::as_u64);
        bytes.unwrap_or(0) / MIB
    };
    nodes.iter().map(|node| [mib(node, "liveBytes"), mib(node, "deadBytes")]).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dead_bytes_are_shown_and_go_on_request() {
    const ITEMS: u64 = 16 * ITEMS_OF_MIB;
    let (_keys, encryption) = keys();
    let mut cluster = Cluster::start_configured(3, &format!("{encryption}{SMALL_MEMORY}")).await;
    let client = cluster.retrying_client();
    make_table(&client, TABLE, PK, None).await;
    put(&client, 0..ITEMS).await;
    cluster.admin(0, &format!("compact {TABLE}")).await;
    for key in (0..ITEMS).filter(|key| key % 2 == 0) {
        client.delete_item().table_name(TABLE).key("pk", number(key)).send().await.unwrap();
    }
    until_ok(LIMIT, async || {
        let found = table_mib(&cluster.admin(1, "storage").await);
        let metric = cluster.metric(2, "stator_store_dead_bytes").await / MIB as f64;
        let is_half = found.iter().flatten().all(|mib| (7..=8).contains(mib)) && metric > 7.0;
        is_half.then_some(()).ok_or(format!("{found:?}, {metric}"))
    })
    .await;

    let found = table_mib(&cluster.admin(2, &format!("compact {TABLE}")).await);
    assert!(found.len() == 3 && found.iter().all(|it| matches!(it, [7..=8, 0])), "{found:?}");
    until_ok(LIMIT, async || {
        let bytes: Vec<u64> = (0..3).map(|at| keyspace_bytes(&cluster, at).iter().sum()).collect();
        bytes.iter().all(|it| *it < 9 * MIB).then_some(()).ok_or(format!("{bytes:?}"))
    })
    .await;
    assert!(cluster.admin_text(0, "storage").await.contains(TABLE));
    let refusal = cluster.try_admin(0, "compact agin").await.unwrap_err();
    assert!(refusal.contains("there is no table agin"), "{refusal}");

    cluster.kill(2).await;
    let complaint = cluster.try_admin(0, &format!("compact {TABLE}")).await.unwrap_err();
    assert!(complaint.contains("does not answer"), "{complaint}");
    cluster.start_again(2).await;
    check(&client, 0..ITEMS, |key| key % 2 == 1).await;
    cluster.assert_sound();
}

/// Splits the partitions of over a mebibyte.
async fn split_large(cluster: &Cluster) {
    for partition in &cluster.partitions(TABLE).await {
        if usage(partition, "bytes") > MIB && partition["split"].is_null() {
            let id = partition["id"].as_str().expect("it has an id");
            // One that is refused is tried again in the next round.
            let _ = cluster.try_admin(0, &format!("split {id}")).await;
        }
    }
}

/// A replica that moves is not compared, so it takes another scrub. Nothing else may be found.
async fn scrub_beside_moves(cluster: &Cluster) {
    until_ok(LIMIT, async || {
        let output = cluster.admin_cli(0).arg("scrub").output().await.expect("it can be started");
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        println!("{text}");
        let mut findings = text.lines().filter(|line| !line.contains("are scrubbed"));
        assert!(findings.all(|line| line.contains("was not compared")));
        output.status.success().then_some(()).ok_or(text)
    })
    .await;
}

/// At the count of CI it grows to 4 times the limit, and at that of acceptance to 40 times.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_outgrows_its_keyspace_is_spread_while_it_is_written() {
    const KEYSPACE_MIB: u64 = 3;
    let settings = format!("keyspaceMib: {KEYSPACE_MIB}\n{SMALL_MEMORY}");
    let mut cluster = Cluster::start_configured(3, &settings).await;
    let client = cluster.retrying_client();
    make_table(&client, TABLE, PK, None).await;
    let table_mib = cases(4).min(40) * KEYSPACE_MIB;
    for mib in 0..table_mib {
        put(&client, mib * ITEMS_OF_MIB..(mib + 1) * ITEMS_OF_MIB).await;
        split_large(&cluster).await;
        if mib == table_mib / 2 {
            cluster.kill(1).await;
            cluster.start_again(1).await;
        }
    }
    let percent_of_mean = until_ok(LIMIT * u32::try_from(cases(1).min(4)).unwrap(), async || {
        split_large(&cluster).await;
        cluster.try_admin(0, &format!("compact {TABLE}")).await?;
        let bytes: Vec<_> = (0..3).map(|node| keyspace_bytes(&cluster, node)).collect();
        let percent = |node: &Vec<u64>| {
            (100 * 16 * node.iter().max().unwrap_or(&0)).div_ceil(node.iter().sum())
        };
        let percent_of_mean = bytes.iter().map(percent).max().unwrap_or(0);
        // Files also have indexes and filters.
        let are_small = bytes.iter().flatten().all(|own| *own <= KEYSPACE_MIB * MIB * 21 / 20);
        (are_small || percent_of_mean <= 200).then_some(percent_of_mean).ok_or(format!("{bytes:?}"))
    })
    .await;
    check(&client, 0..table_mib * ITEMS_OF_MIB, |_| true).await;
    scrub_beside_moves(&cluster).await;
    cluster.assert_sound();
    evidence("spread", &[("mib", &table_mib), ("percent_of_mean", &percent_of_mean)]);
}
