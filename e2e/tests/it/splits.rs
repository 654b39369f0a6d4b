//! Partitions that are split while they serve. Streams and indexes are split in their own tests.

use std::collections::BTreeSet;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use serde_json::Value;
use stator_e2e::client::{make_table, retrying};
use stator_e2e::cluster::{Cluster, admin};
use stator_e2e::partitions::{of_table, usage};
use stator_e2e::run::{cases, evidence, short_intervals};
use stator_e2e::site::Site;
use stator_e2e::wait::{eventually, until_ok};
use stator_e2e::writers::{PK, SK, Writers, number, put};
use tokio::time::Instant;

const LIMIT: Duration = Duration::from_secs(120);

pub(crate) fn manifest(name: &str, partitioning: &str) -> String {
    format!(
        "apiVersion: stator.dev/v1alpha1\nkind: Table\nmetadata: {{name: {name}}}\nspec:\n  \
         attributeDefinitions: [{{attributeName: pk, attributeType: \"N\"}}, {{attributeName: sk, attributeType: \"N\"}}]\n  \
         keySchema: [{{attributeName: pk, keyType: HASH}}, {{attributeName: sk, keyType: RANGE}}]\n  \
         billingMode: PAY_PER_REQUEST\n  partitioning: {{{partitioning}}}\n---\n"
    )
}

/// The sort keys of the collection 0, page by page.
async fn sort_keys(client: &Client, table: &str, forward: bool) -> Vec<u64> {
    let query = retrying(client)
        .query()
        .table_name(table)
        .consistent_read(true)
        .scan_index_forward(forward);
    let query =
        query.key_condition_expression("pk = :p").expression_attribute_values(":p", number(0));
    let items = query.limit(7).into_paginator().items().send().try_collect().await;
    let items = items.expect("it can be read");
    items.iter().filter_map(|item| item.get(SK.name)?.as_n().ok()?.parse().ok()).collect()
}

#[tokio::test]
async fn tables_get_as_many_and_as_small_partitions_as_their_manifests_say() {
    let mut site = Site::new();
    let file = site.path().join("tables.yaml");
    let save = |least| {
        let text = manifest("small", "maxPartitionBytes: 1Mi") + &manifest("many", least);
        std::fs::write(file.with_extension("new"), text).unwrap();
        std::fs::rename(file.with_extension("new"), &file).unwrap();
    };
    save("minPartitions: 2");
    ["--nodes", "3", "--manifests", file.to_str().unwrap()]
        .iter()
        .for_each(|it| site.add_argument(it));
    let mut node = site.start().await;
    let (clients, address) = crate::one_process::clients(&mut node).await;
    save("minPartitions: 7");
    let mut written: Vec<u64> = (0..70).collect();
    for sk in &written {
        put(&retrying(&clients[0]), "small", (0, *sk), 50).send().await.unwrap();
    }
    let counts = eventually("the splits", LIMIT, async || {
        let all = admin(&address.to_string(), "partitions").await;
        let (small, many) = (of_table(&all, "small"), of_table(&all, "many"));
        let is_done = small
            .iter()
            .chain(&many)
            .all(|it| usage(it, "bytes") <= 1 << 20 && it["split"].is_null());
        (is_done && small.len() >= 4 && many.len() >= 7).then_some((small.len(), many.len()))
    })
    .await;
    assert!(matches!(counts, (4..=7, 7)), "{counts:?}");

    node.kill().await;
    let mut node = site.start().await;
    let (clients, _) = crate::one_process::clients(&mut node).await;
    assert_eq!(sort_keys(&clients[1], "small", true).await, written);
    written.reverse();
    assert_eq!(sort_keys(&clients[2], "small", false).await, written);
    eventually("the items to be counted", LIMIT, async || {
        let table = clients[0].describe_table().table_name("small").send().await.ok()?.table?;
        (table.item_count == Some(70)).then_some(())
    })
    .await;
    site.assert_no_panic();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hot_range_is_split_a_hot_item_is_isolated_and_an_ascending_key_is_left_alone() {
    let mut cluster = Cluster::start_configured(3, &short_intervals("load: 2s")).await;
    let write = async |table: &'static str, key: fn(u64) -> (u64, u64)| {
        let client = cluster.retrying_client();
        make_table(&client, table, PK, Some(SK)).await;
        Writers::begin(50, move |n| put(&client, table, key(n), 40))
    };
    let began = Instant::now();
    let writers = [
        write("ascending", |n| (0, n)).await,
        write("range", |n| (n % 64, 0)).await,
        write("item", |n| (if n % 5 == 0 { n % 64 } else { 0 }, 0)).await,
    ];
    cluster.until_partitions("range", 2).await;
    let halved = began.elapsed().as_secs_f32();
    let around = cluster.until_partitions("item", 3).await;
    let isolated = began.elapsed().as_secs_f32();
    let is_one_item =
        |it: &Value| it["start"].as_str().is_some_and(|start| it["end"] == format!("{start}00"));
    assert!(around.iter().any(is_one_item), "{around:?}");
    until_ok(LIMIT, async || {
        let all = cluster.partitions("range").await;
        let loaded = all.iter().filter(|it| usage(it, "writeUnits") > 0);
        let leaders: BTreeSet<_> = loaded.filter_map(|it| it["leader"].as_str()).collect();
        (leaders.len() > 1).then_some(()).ok_or(format!("no two nodes lead the load: {all:?}"))
    })
    .await;
    assert_eq!(cluster.partitions("ascending").await.len(), 1);
    for writers in writers {
        assert_eq!(writers.next(1).await.failed, 0);
    }
    evidence(
        "heat",
        &[("hot_range_s", &format!("{halved:.1}")), ("hot_item_s", &format!("{isolated:.1}"))],
    );
    cluster.assert_sound();
}

/// 10 MB for each of `STATOR_CASES`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_partition_is_halved_while_both_halves_are_written() {
    let mut cluster = Cluster::start(3).await;
    let (client, items) = (cluster.retrying_client(), cases(100));
    make_table(&client, "large", PK, Some(SK)).await;
    // An ascending key: nothing is split for its heat.
    for sk in 0..items {
        eventually("a write", LIMIT, async || put(&client, "large", (0, sk), 98).send().await.ok())
            .await;
    }
    let once = cluster.client_in_turn(LIMIT);
    let writers = Writers::begin(400, move |n| put(&once, "large", (0, n % 2 * items), 1));
    // Until the store has merged most of that.
    writers.next(200 + items / 8).await;
    let before = writers.next(400).await;
    cluster.begin_split("large").await;
    let during = writers.next(400).await;
    let halves = cluster.until_partitions("large", 2).await;
    let after = writers.next(100).await;
    assert_eq!((during.failed + after.failed, during.throttled + after.throttled), (0, 0));
    assert_eq!(halves.len(), 2);
    eventually("each half to count its bytes", LIMIT, async || {
        let halves = cluster.partitions("large").await;
        halves
            .iter()
            .all(|it| (40_000..60_000).contains(&(usage(it, "bytes") / items)))
            .then_some(())
    })
    .await;
    let (longest, quiet) =
        (during.longest.max(after.longest).as_millis(), before.longest.as_millis());
    evidence(
        "split",
        &[("mb", &(items / 10)), ("longest_write_ms", &longest), ("before_ms", &quiet)],
    );
    cluster.assert_sound();
}
