//! Tables get the units that they were given, and no more.

mod transactions;

use std::collections::HashMap;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::SdkError;
use aws_sdk_dynamodb::operation::create_table::builders::CreateTableFluentBuilder;
use aws_sdk_dynamodb::types::{
    BillingMode, CreateGlobalSecondaryIndexAction, GlobalSecondaryIndex,
    GlobalSecondaryIndexUpdate, KeyType, KeysAndAttributes, OnDemandThroughput, Projection,
    ProjectionType, ProvisionedThroughput, PutRequest, WriteRequest,
};
use serde_json::{Value, json};
use stator_e2e::client::{client, make_table, retrying, set_up_table, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::run::{cases, evidence, short_intervals};
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK, Writers, number, put};
use tokio::time::Instant;

const LIMIT: Duration = Duration::from_secs(180);

fn units(each: i64) -> ProvisionedThroughput {
    let units = ProvisionedThroughput::builder().read_capacity_units(each);
    units.write_capacity_units(each).build().expect("complete")
}

async fn make(
    client: &Client,
    name: &str,
    with: impl FnOnce(CreateTableFluentBuilder) -> CreateTableFluentBuilder,
) {
    let request = client.create_table().table_name(name);
    let request =
        request.attribute_definitions(PK.definition()).attribute_definitions(SK.definition());
    let request =
        request.key_schema(PK.element(KeyType::Hash)).key_schema(SK.element(KeyType::Range));
    set_up_table(client, with(request)).await;
}

/// The body of an error; `None` if the request was carried out.
fn refusal<T, E>(answer: Result<T, SdkError<E>>) -> Option<Value> {
    serde_json::from_slice(answer.err()?.raw_response()?.body().bytes()?).ok()
}

/// Writes to a new table of one unit until it is throttled, which leaves a debt of one unit at most.
async fn spend_burst(client: &Client, table: &str) {
    put(client, table, (0, 0), 295).send().await.expect("it has a burst");
    let write = async || refusal(put(client, table, (0, 1), 1).send().await);
    eventually("the burst to be spent", LIMIT, write).await;
}

/// The units that all nodes have counted.
async fn consumed(cluster: &Cluster, table: &str, kind: &str) -> f64 {
    let name = format!(
        r#"stator_capacity_consumed_units_total{{index="",kind="{kind}",table="{table}"}}"#
    );
    let mut sum = 0.0;
    for at in 0..cluster.size() {
        sum += cluster.metric(at, &name).await;
    }
    sum
}

fn reasons(reason: &str, resource: &str) -> Value {
    let resource = format!("arn:aws:dynamodb:us-east-1:000000000000:table/{resource}");
    json!([{"reason": reason, "resource": resource}])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_table_and_a_new_index_have_a_burst_and_a_restart_brings_no_other() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client_in_turn(LIMIT);
    make(&client, "few", |it| it.provisioned_throughput(units(1))).await;
    let write = |pk| {
        let item = PutRequest::builder().item(PK.name, number(pk)).item(SK.name, number(0));
        WriteRequest::builder().put_request(item.build().unwrap()).build()
    };
    let batch = client.batch_write_item().request_items("few", (0..25).map(write).collect());
    assert_eq!(batch.send().await.unwrap().unprocessed_items, Some(HashMap::new()));

    cluster.kill_all().await;
    cluster.start_all_again().await;
    put(&retrying(&client), "few", (0, 0), 250).send().await.unwrap();
    let error = refusal(put(&retrying(&client), "few", (1, 0), 1).send().await).unwrap();
    assert_eq!(
        error["ThrottlingReasons"],
        reasons("TableWriteProvisionedThroughputExceeded", "few")
    );

    let index = CreateGlobalSecondaryIndexAction::builder()
        .index_name("by-sk")
        .key_schema(SK.element(KeyType::Hash))
        .projection(Projection::builder().projection_type(ProjectionType::KeysOnly).build())
        .provisioned_throughput(units(1));
    let index = GlobalSecondaryIndexUpdate::builder().create(index.build().unwrap()).build();
    let update = retrying(&client).update_table().table_name("few");
    let update = update.attribute_definitions(SK.definition());
    update.global_secondary_index_updates(index).send().await.unwrap();
    let scan = cluster.clients_without_retries()[0].scan().table_name("few").index_name("by-sk");
    eventually("the index to be filled", LIMIT, async || scan.clone().send().await.ok()).await;
    for _ in 0..100 {
        scan.clone().send().await.expect("it has a burst");
    }
    cluster.assert_sound();
}

// Rule: wire.throttling-reasons
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_in_debt_refuses_with_its_reason_and_batches_return_what_was_refused() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client_in_turn(LIMIT);
    let cap = OnDemandThroughput::builder().max_write_request_units(1).build();
    make(&client, "few", |it| it.provisioned_throughput(units(1))).await;
    make(&client, "capped", |it| {
        it.billing_mode(BillingMode::PayPerRequest).on_demand_throughput(cap)
    })
    .await;
    make_table(&client, "free", PK, Some(SK)).await;
    let key = || HashMap::from([PK, SK].map(|it| (it.name.to_owned(), number(0))));
    let get = async |client: &Client| {
        client.get_item().table_name("few").set_key(Some(key())).consistent_read(true).send().await
    };
    // Each of these takes the burst, and the units of more than a minute.
    for table in ["few", "capped", "free"] {
        put(&client, table, (0, 0), 390).send().await.unwrap();
    }

    let provisioned = |reason| {
        json!({
            "__type": "com.amazonaws.dynamodb.v20120810#ProvisionedThroughputExceededException",
            "message": "The level of configured provisioned throughput for the table was exceeded. \
                        Consider increasing your provisioning level with the UpdateTable API.",
            "ThrottlingReasons": reasons(reason, "few"),
        })
    };
    let (read, write) = (
        provisioned("TableReadProvisionedThroughputExceeded"),
        provisioned("TableWriteProvisionedThroughputExceeded"),
    );
    let capped = json!({
        "__type": "com.amazon.coral.availability#ThrottlingException",
        "message": "Throughput exceeds the maximum OnDemandThroughput configured on table or index",
        "throttlingReasons": reasons("TableWriteMaxOnDemandThroughputExceeded", "capped"),
    });
    for client in cluster.clients_without_retries() {
        assert_eq!(refusal(put(&client, "few", (1, 1), 1).send().await).as_ref(), Some(&write));
        assert_eq!(refusal(put(&client, "capped", (1, 1), 1).send().await).as_ref(), Some(&capped));
    }

    // Any replica may answer a read, and a debt stays at the node that has made it. So a read is
    // repeated until it is refused: if it is served, it puts its node in debt.
    let began = Instant::now();
    for client in cluster.clients_without_retries() {
        let refused = async || refusal(get(&client).await);
        assert_eq!(eventually("a refused GetItem", LIMIT, refused).await, read);
    }
    let keys = KeysAndAttributes::builder().keys(key()).consistent_read(true).build().unwrap();
    let gets = client.batch_get_item().request_items("few", keys.clone());
    let refused = async || refusal(gets.clone().send().await);
    assert_eq!(eventually("a refused batch", LIMIT, refused).await, read);
    // The SDK sends the tables in any order.
    for _ in 0..8 {
        let unprocessed = eventually("a batch that is refused in part", LIMIT, async || {
            let gets = client.batch_get_item().request_items("few", keys.clone());
            let reply = gets.request_items("free", keys.clone()).send().await.unwrap();
            let found = reply.responses.unwrap();
            assert_eq!(found["free"].len(), 1);
            found.get("few").is_none_or(Vec::is_empty).then_some(reply.unprocessed_keys)
        });
        assert_eq!(unprocessed.await, Some([("few".to_owned(), keys.clone())].into()));
    }
    // Each node overdraws the burst by one read. A unit a second comes from the bank, and from each till that misses it.
    let served = consumed(&cluster, "few", "read").await;
    assert!(served <= 300.0 + 3.0 * 98.0 + 4.0 * began.elapsed().as_secs_f64(), "{served} units");

    let item = PutRequest::builder().set_item(Some(key())).build().unwrap();
    let writes = vec![WriteRequest::builder().put_request(item).build()];
    let puts = client.batch_write_item().request_items("few", writes.clone());
    assert_eq!(refusal(puts.clone().send().await), Some(write));
    let reply = puts.request_items("free", writes.clone()).send().await.unwrap();
    assert_eq!(reply.unprocessed_items, Some([("few".to_owned(), writes)].into()));

    retrying(&client)
        .update_table()
        .table_name("few")
        .provisioned_throughput(units(1_000))
        .send()
        .await
        .unwrap();
    let served = async || get(&client).await.ok();
    let found = eventually("the new units", Duration::from_secs(30), served).await;
    assert!(found.item.unwrap().contains_key("text"), "what was refused was not written");
    cluster.assert_sound();
}

#[tokio::test]
async fn dev_throttles_only_if_it_is_asked_to() {
    let mut site = Site::new();
    let node = site.start().await;
    make(&client(&node), "few", |it| it.provisioned_throughput(units(1))).await;
    for _ in 0..3 {
        put(&client(&node), "few", (0, 0), 390).send().await.unwrap();
    }
    node.kill().await;
    site.add_argument("--throughput=Enforce");
    let node = site.start().await;
    make(&client(&node), "empty", |it| it.provisioned_throughput(units(1))).await;
    for _ in 0..20 {
        client(&node).scan().table_name("empty").send().await.expect("an empty partition is free");
    }
    // A condition that fails pays for the item.
    let write =
        put(&client(&node), "few", (0, 0), 1).condition_expression("attribute_not_exists(pk)");
    let error = async || write.clone().send().await.unwrap_err().into_service_error();
    assert!(error().await.is_conditional_check_failed_exception());
    assert!(error().await.is_provisioned_throughput_exceeded_exception());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_index_without_units_holds_up_its_table_until_it_gets_more() {
    let mut cluster = Cluster::start_configured(3, "globalIndexes: {maxLag: 1s}\n").await;
    let client = cluster.client_in_turn(LIMIT);
    let index =
        GlobalSecondaryIndex::builder().index_name("by-sk").key_schema(SK.element(KeyType::Hash));
    let index =
        index.projection(Projection::builder().projection_type(ProjectionType::All).build());
    let index = index.provisioned_throughput(units(1)).build().unwrap();
    make(&client, "orders", |it| {
        it.provisioned_throughput(units(10_000)).global_secondary_indexes(index)
    })
    .await;
    let mut written = 0;
    let error = eventually("a write to be held up", LIMIT, async || {
        let units = if written == 0 { 390 } else { 1 };
        let error = refusal(put(&client, "orders", (written, 0), units).send().await);
        written += u64::from(error.is_none());
        error
    })
    .await;
    assert_eq!(
        error["ThrottlingReasons"],
        reasons("IndexWriteProvisionedThroughputExceeded", "orders/index/by-sk")
    );
    let scan = client.scan().table_name("orders").index_name("by-sk");
    let error =
        eventually("a read to be refused", LIMIT, async || refusal(scan.clone().send().await))
            .await;
    assert_eq!(
        error["ThrottlingReasons"],
        reasons("IndexReadProvisionedThroughputExceeded", "orders/index/by-sk")
    );

    retrying(&client)
        .update_table()
        .table_name("orders")
        .billing_mode(BillingMode::PayPerRequest)
        .send()
        .await
        .unwrap();
    eventually("the index to have all items", LIMIT, async || {
        let items = scan.clone().into_paginator().items().send().try_collect().await.ok()?;
        (items.len() as u64 == written).then_some(())
    })
    .await;
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_four_partitions_gets_all_units_of_its_table_and_no_more_whichever_node_dies() {
    /// Writes a second that the table has units for, and the units of one.
    const WRITES: u32 = 20;
    const COST: u32 = 10;
    let mut cluster = Cluster::start(3).await;
    let (client, created) = (cluster.client_in_turn(LIMIT), Instant::now());
    // Its burst is spent while that is small.
    make(&client, "orders", |it| it.provisioned_throughput(units(1))).await;
    spend_burst(&client, "orders").await;
    let update = retrying(&client).update_table().table_name("orders");
    update.provisioned_throughput(units((WRITES * COST).into())).send().await.unwrap();
    until_active(&client, "orders").await;
    for count in 2..=4 {
        cluster.begin_split("orders").await;
        cluster.until_partitions("orders", count).await;
    }
    let write = |rate| {
        let client = client.clone();
        Writers::begin(rate, move |n| put(&client, "orders", (1, n % 50), COST as usize))
    };
    let (mut sum, mut served) = (0, Vec::new());
    for rate in [10 * WRITES, 3 * WRITES] {
        let writers = write(rate);
        sum += writers.next((3 * rate).into()).await.written;
        let (began, tally) =
            (Instant::now(), writers.next(cases(2).min(10) * u64::from(rate)).await);
        sum += tally.written;
        let part = tally.written as f64 / began.elapsed().as_secs_f64() / f64::from(WRITES);
        served.push(format!("{part:.2}"));
    }
    // Beyond what has flowed in: the first second of a bank, debts, and what is served while a bank is slow.
    let most = (created.elapsed().as_secs() + 5) * u64::from(WRITES);
    assert!(sum <= most, "{sum} writes, of {most}");
    let (writers, fallen) = (write(WRITES / 2), Instant::now());
    let normal = eventually("half of the units to be served whole", LIMIT, async || {
        let after = fallen.elapsed();
        (writers.next(WRITES.into()).await.throttled == 0).then_some(after.as_millis())
    })
    .await;
    evidence(
        "units",
        &[("served_at_10x", &served[0]), ("at_3x", &served[1]), ("normal_after_ms", &normal)],
    );

    let writers = write(10 * WRITES);
    for at in 0..cluster.size() {
        cluster.kill(at).await;
        writers.next(1).await;
        eventually("some to be served and more to be throttled", LIMIT, async || {
            let tally = writers.next(100).await;
            (0 < tally.written && tally.written < tally.throttled).then_some(())
        })
        .await;
        cluster.start_again(at).await;
    }
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_the_strict_mode_a_partition_serves_a_thousand_write_units_until_it_is_split() {
    const COST: u32 = 20;
    let mut cluster = Cluster::start_configured(3, &short_intervals("load: 2s")).await;
    cluster.admin(0, "throughput strict").await;
    let client = cluster.client_in_turn(LIMIT);
    make(&client, "provisioned", |it| it.provisioned_throughput(units(2_500))).await;
    make_table(&client, "zipf", PK, Some(SK)).await;
    let writing = client.clone();
    // Each power of two is as likely as any other: the frequency of a key falls with its rank.
    let zipf = |n: u64| (1 << (n % 13)) + n.wrapping_mul(0x9e37_79b9) / 7 % (1 << (n % 13));
    let writers = Writers::begin(175, move |n| put(&writing, "zipf", (zipf(n), 0), COST as usize));
    let write = put(&client, "zipf", (1, 0), 1);
    let error = eventually("a refusal", LIMIT, async || refusal(write.clone().send().await)).await;
    assert_eq!(error["throttlingReasons"], reasons("TableWriteKeyRangeThroughputExceeded", "zipf"));
    let served = async || {
        writers.next(175).await;
        let (began, tally) = (Instant::now(), writers.next(500).await);
        format!("{:.0}", tally.written as f64 * f64::from(COST) / began.elapsed().as_secs_f64())
    };
    let before = served().await;
    let partitions = cluster.until_partitions("zipf", if cases(1) > 1 { 4 } else { 2 }).await.len();
    let after = served().await;
    assert_eq!(cluster.until_partitions("provisioned", 3).await.len(), 3);
    evidence(
        "zipf",
        &[("strict_units", &before), ("after_splits", &after), ("partitions", &partitions)],
    );
    cluster.assert_sound();
}
