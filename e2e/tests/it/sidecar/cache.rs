//! What is answered from memory, and for how long.

use std::fs;
use std::sync::Arc;

use serde_json::{Value, json};
use stator_e2e::client::{make_table, until_active, until_gone};
use stator_e2e::run::cases;
use stator_e2e::run::short_intervals;
use stator_e2e::wait::eventually;
use stator_e2e::writers::PK;
use tokio::task::JoinSet;

use super::{LIMIT, Sidecar, add, cluster, get, key, lead};
use crate::clients::repository;

fn query(index: Option<&str>, attribute: &str, value: u64) -> (&'static str, Value) {
    let mut request = json!({
        "TableName": "orders",
        "KeyConditionExpression": format!("{attribute} = :it"),
        "ExpressionAttributeValues": {":it": {"N": value.to_string()}},
    });
    if let Some(index) = index {
        request["IndexName"] = index.into();
    }
    ("Query", request)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_change_ends_the_answers_that_it_concerns() {
    let mut cluster = cluster(3, &short_intervals("expiry: 1s, upkeep: 1s")).await;
    let (reader, writer) =
        (Sidecar::start(&cluster, "").await, Sidecar::start(&cluster, "--cache-mib 0").await);
    let index = json!({
        "IndexName": "by-count",
        "KeySchema": [{"AttributeName": "n", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    });
    let with_index = json!({
        "TableName": "orders",
        "AttributeDefinitions": [{"AttributeName": "n", "AttributeType": "N"}],
        "GlobalSecondaryIndexUpdates": [{"Create": index}],
    });
    writer.ok("UpdateTable", &with_index).await;
    until_active(&writer.client(), "orders").await;
    writer.ok("UpdateItem", &add(2)).await;

    let item = |pk: u64, n: &str| json!({"pk": {"N": pk.to_string()}, "n": {"N": n}});
    let changes = [
        (get(1), "PutItem", json!({"TableName": "orders", "Item": item(1, "1")})),
        (get(2), "DeleteItem", get(2).1),
        (
            get(3),
            "TransactWriteItems",
            json!({"TransactItems": [{"Update": add(3)}, {"Update": add(30)}]}),
        ),
        (
            get(4),
            "BatchWriteItem",
            json!({"RequestItems": {"orders": [{"PutRequest": {"Item": item(4, "1")}}]}}),
        ),
        (get(5), "ExecuteStatement", json!({"Statement": "INSERT INTO orders VALUE {'pk': 5}"})),
        (query(None, "pk", 6), "UpdateItem", add(6)),
        (
            query(Some("by-count"), "n", 77),
            "PutItem",
            json!({"TableName": "orders", "Item": item(7, "77")}),
        ),
    ];
    let reads: Vec<_> = changes.iter().map(|it| it.0.clone()).collect();
    reader.until_watched(&reads).await;
    for (read, operation, request) in &changes {
        let before = reader.ok(read.0, &read.1).await.body;
        writer.ok(operation, request).await;
        reader.until(read, |it| it.status == 200 && it.body != before).await;
    }
    // A key may be watched twice: through the endpoint, and at its leader.
    let invalidations = reader.metric("invalidations_total", &[]).await;
    assert!((1..=14).contains(&invalidations), "{invalidations}");

    let watched: Vec<_> = (10..18).map(get).collect();
    for round in 1..=3 {
        reader.until_watched(&watched).await;
        if round < 3 {
            lead(&cluster, round).await;
        } else {
            let before = cluster.partitions("orders").await.len();
            cluster.begin_split("orders").await;
            cluster.until_partitions("orders", before + 1).await;
        }
        for (pk, read) in (10..).zip(&watched) {
            writer.ok("UpdateItem", &add(pk)).await;
            reader.until(read, |it| it.count() == Some(round as u64)).await;
        }
    }

    reader.until_watched(&watched).await;
    writer.ok("DeleteTable", &json!({"TableName": "orders"})).await;
    reader.until(&get(10), |it| it.is_error("ResourceNotFoundException", "")).await;
    until_gone(&writer.client(), "orders").await;
    make_table(&writer.client(), "orders", PK, None).await;
    reader.until(&get(11), |it| it.status == 200 && it.count().is_none()).await;
    reader.site.assert_no_panic();
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn own_writes_are_seen_by_the_next_read_of_any_kind() {
    let cluster = cluster(3, "").await;
    let sidecar = Sidecar::start(&cluster, "").await;
    let reads = [
        (get(1), "/Item"),
        (query(None, "pk", 1), "/Items/0"),
        (("Scan", json!({"TableName": "orders"})), "/Items/0"),
        (
            ("BatchGetItem", json!({"RequestItems": {"orders": {"Keys": [key(1), key(2)]}}})),
            "/Responses/orders/0",
        ),
    ];
    sidecar.until_watched(&[get(1)]).await;
    for count in 1..=cases(30) {
        let statement = format!("UPDATE orders SET n = {count} WHERE pk = 1");
        match count % 3 {
            1 => sidecar.ok("UpdateItem", &add(1)).await,
            2 => {
                sidecar
                    .ok("TransactWriteItems", &json!({"TransactItems": [{"Update": add(1)}]}))
                    .await
            }
            _ => sidecar.ok("ExecuteStatement", &json!({"Statement": statement})).await,
        };
        for ((operation, request), item) in reads.iter().chain(&reads) {
            let reply = sidecar.ok(operation, request).await;
            assert_eq!(
                reply.body.pointer(&format!("{item}/n/N")),
                Some(&json!(count.to_string())),
                "{operation}"
            );
        }
    }
    assert!(sidecar.metric("answers_total", &["\"hit\""]).await > 0);

    let mut consistent = get(1).1;
    consistent["ConsistentRead"] = true.into();
    let transaction = json!({"TransactItems": [{"Get": get(1).1}]});
    for _ in 0..3 {
        assert_eq!(sidecar.ok("GetItem", &consistent).await.age, None);
        assert_eq!(sidecar.ok("TransactGetItems", &transaction).await.age, None);
    }
    let manual = fs::read_to_string(repository().join("docs/guides/sidecar.md")).unwrap();
    for line in sidecar.metrics().await.lines() {
        let name = line.strip_prefix("# TYPE stator_sidecar_").and_then(|it| it.split(' ').next());
        assert!(
            name.is_none_or(|name| manual.contains(&format!("`stator_sidecar_{name}`"))),
            "{line}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn equal_reads_share_a_request_and_the_cache_keeps_its_size() {
    let cluster = cluster(1, "").await;
    let sidecar = Arc::new(Sidecar::start(&cluster, "--cache-mib 2").await);
    let mut reads = JoinSet::new();
    for _ in 0..100 {
        let sidecar = Arc::clone(&sidecar);
        reads.spawn(async move { sidecar.ok("GetItem", &get(0).1).await });
    }
    reads.join_all().await;
    // One for each second that this takes.
    let misses = sidecar.metric("answers_total", &["\"miss\""]).await;
    assert!((1..20).contains(&misses), "{misses}");

    let mut item = key(1);
    item["text"] = json!({"S": "x".repeat(100_000)});
    sidecar.ok("PutItem", &json!({"TableName": "orders", "Item": item})).await;
    #[cfg(target_os = "linux")]
    let effort = stator_e2e::effort::Effort::of(sidecar.node.process());
    for variant in 0..cases(500) {
        let mut request = get(1).1;
        request["AttributesToGet"] = json!(["text", variant.to_string()]);
        sidecar.until(&("GetItem", request), |it| it.status == 200).await;
    }
    let bytes = sidecar.metric("cache_bytes", &[]).await;
    assert!((100_000..=2 << 20).contains(&bytes), "{bytes}");
    #[cfg(target_os = "linux")]
    assert!(effort.memory() < 24 << 10, "it grew by {} KiB", effort.memory());

    sidecar.until_watched(&[get(2)]).await;
    drop(sidecar);
    eventually("the node to forget the sidecar", LIMIT, async || {
        (cluster.metric(0, "stator_server_sidecar_streams").await < 1.0).then_some(())
    })
    .await;
}
