//! The initial load.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, PutRequest, WriteRequest};
use axum::Router;
use axum::body::Bytes;
use axum::extract::DefaultBodyLimit;
use axum::http::{Method, StatusCode};
use serde_json::{Value, json};
use stator_e2e::cluster::Cluster;
use stator_e2e::run::{cases, evidence};
use stator_e2e::stores::Database;
use stator_e2e::triggers::{
    Counters, LIMIT, TABLE, Target as _, both_images, count_up, make_table, make_table_named,
    manifests, stored,
};
use stator_e2e::wait::{eventually, until_ok};
use tokio::net::TcpListener;

use super::{Dev, Service};

/// A consumer that keeps a copy of the table, and skips repeats as the guide advises.
#[derive(Default)]
struct Copy {
    /// The last sequence number of each item, and its counter unless it is removed.
    items: Mutex<HashMap<String, (String, Option<u64>)>>,
    loaded: AtomicU64,
    /// It takes no call once it has so many loaded records.
    stops_at: AtomicU64,
}

impl Copy {
    fn take(&self, event: &[u8]) -> StatusCode {
        if self.loaded.load(Ordering::SeqCst) >= self.stops_at.load(Ordering::SeqCst) {
            return StatusCode::SERVICE_UNAVAILABLE;
        }
        let event: Value = serde_json::from_slice(event).expect("it is JSON");
        let mut items = self.items.lock().expect("no call panics");
        for record in event.get("Records").and_then(Value::as_array).expect("it has records") {
            let text = |path| record.pointer(path).and_then(Value::as_str);
            let number = text("/dynamodb/SequenceNumber").expect("it has one").to_owned();
            let value = text("/dynamodb/NewImage/n/N").and_then(|it| it.parse().ok());
            let item = items
                .entry(text("/dynamodb/Keys/pk/S").expect("it has one").to_owned())
                .or_default();
            if number > item.0 {
                self.loaded
                    .fetch_add((text("/statorDelivery") == Some("LOAD")).into(), Ordering::SeqCst);
                *item = (number, value);
            }
        }
        StatusCode::OK
    }

    fn counters(&self) -> Counters {
        let items = self.items.lock().expect("no call panics");
        items.iter().filter_map(|(key, (_, value))| Some((key.clone(), (*value)?))).collect()
    }
}

async fn fill(client: Client, numbers: Vec<u64>) {
    for batch in numbers.chunks(25) {
        let put = |number: &u64| {
            let put = PutRequest::builder().item("pk", AttributeValue::S(number.to_string()));
            let put = put.item("n", AttributeValue::N("1".into())).build().expect("it is complete");
            WriteRequest::builder().put_request(put).build()
        };
        let mut left = Some(HashMap::from([(TABLE.to_owned(), batch.iter().map(put).collect())]));
        while left.as_ref().is_some_and(|left| !left.is_empty()) {
            let written = client.batch_write_item().set_request_items(left).send().await;
            left = written.expect("the table exists").unprocessed_items;
        }
    }
}

/// Changes, deletes and adds items all over the table. Returns how many writes were acknowledged.
async fn write(client: Client, items: u64, end: Arc<AtomicBool>) -> u64 {
    let (mut acknowledged, mut pace) = (0, tokio::time::interval(Duration::from_millis(5)));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    for step in (0_u64..).take_while(|_| !end.load(Ordering::Relaxed)) {
        pace.tick().await;
        let key = (step / 2 * 7_919 % (items + items / 10)).to_string();
        let delete =
            client.delete_item().table_name(TABLE).key("pk", AttributeValue::S(key.clone()));
        acknowledged += u64::from(match step % 5 {
            0 => delete.send().await.is_ok(),
            _ => count_up(&client, &key).await,
        });
    }
    acknowledged
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_a_load_under_writes_leaves_a_copy_that_equals_the_table() {
    let (mut cluster, items) = (Cluster::start(3).await, cases(10_000));
    let client = cluster.retrying_client();
    make_table(&client).await;
    let fill = |first| tokio::spawn(fill(client.clone(), (first..items).step_by(8).collect()));
    for filler in Vec::from_iter((0..8).map(fill)) {
        filler.await.expect("it does not panic");
    }
    let (copy, listener) =
        (Arc::<Copy>::default(), TcpListener::bind("127.0.0.1:0").await.expect("a port is free"));
    let (url, shared) =
        (format!("http://{}", listener.local_addr().expect("it has one")), Arc::clone(&copy));
    let service = Router::new().fallback(async move |event: Bytes| shared.take(&event));
    tokio::spawn(axum::serve(listener, service.layer(DefaultBodyLimit::disable())).into_future());
    let end = Arc::new(AtomicBool::new(false));
    let writer = tokio::spawn(write(
        cluster.client_in_turn(Duration::from_secs(5)),
        items,
        Arc::clone(&end),
    ));

    let file = cluster.site(0).path().join("trigger.yaml");
    let target = json!({"http": {"url": url}});
    let settings = json!({"target": target, "startingPosition": "LATEST", "initialLoad": true, "batchSize": 250, "parallelizationFactor": 2});
    manifests(&file, &settings, &json!({}));
    copy.stops_at.store(1, Ordering::SeqCst);
    cluster.try_admin(0, &format!("trigger apply {}", file.display())).await.ok();
    let limit = LIMIT + Duration::from_millis(items / 2);
    for round in 1..=2 {
        let count = items * round / 4;
        copy.stops_at.store(count, Ordering::SeqCst);
        eventually("a part of the load", limit, async || {
            (copy.loaded.load(Ordering::SeqCst) >= count).then_some(())
        })
        .await;
        assert!(
            cluster.admin(0, "trigger list").await["triggers"][0]["load"]["partitionsLeft"]
                .as_u64()
                > Some(0)
        );
        cluster.begin_split(TABLE).await;
        let leader = cluster.a_leader(TABLE, 0).await;
        cluster.kill(leader).await;
        cluster.start_again(leader).await;
    }
    copy.stops_at.store(u64::MAX, Ordering::SeqCst);
    eventually("the end of the load", limit, async || {
        cluster.admin(0, "trigger list").await["triggers"][0]["load"].is_null().then_some(())
    })
    .await;
    end.store(true, Ordering::Relaxed);
    let writes = writer.await.expect("it does not panic");
    until_ok(limit, async || match (stored(&client).await, copy.counters()) {
        (Some(table), copy) if table == copy => Ok(()),
        (table, copy) => Err(format!(
            "the table has {:?} items, the copy {}",
            table.map(|it| it.len()),
            copy.len()
        )),
    })
    .await;
    let partitions = cluster.until_partitions(TABLE, 2).await.len();
    evidence(
        "load",
        &[("items", &items), ("writes", &writes), ("partitions", &partitions), ("differences", &0)],
    );
    cluster.assert_sound();
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn a_load_keeps_its_ids_at_a_retry_and_its_changes_for_more_than_a_day() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    dev.write("poison").await;
    let settings =
        json!({"target": service.target(), "startingPosition": "LATEST", "initialLoad": true});
    dev.apply(&settings, &json!({})).await;
    dev.until_listed(|it| it["state"] == "Failing" && it["load"]["partitionsLeft"] == 1).await;
    dev.write("poison").await;
    // A paused trigger of another table shows when old records are deleted.
    make_table_named(&dev.0.client, "Other", Some(both_images())).await;
    let spec = json!({"tableName": "Other", "startingPosition": "LATEST", "target": service.target(), "enabled": false});
    assert!(dev.send(Method::PUT, "witness", &json!({"spec": spec})).await);
    let put = dev.0.client.put_item().table_name("Other").item("pk", AttributeValue::S("a".into()));
    put.send().await.expect("the table exists");
    let mut site = dev.0.stop().await;
    site.set_clock_ahead(25 * 3_600);
    let dev = Dev(Database::on(site).await);
    eventually("old records to be deleted", LIMIT, async || {
        (dev.0.admin("trigger list").await.1["triggers"][1]["lostRecords"] == 1).then_some(())
    })
    .await;
    service.state.is_mended.store(true, Ordering::SeqCst);
    let records = eventually("both records", LIMIT, async || {
        Some(service.records().await).filter(|it| it.len() == 2)
    })
    .await;
    let seen =
        |path| Vec::from_iter(records.iter().map(|it| it.pointer(path).and_then(Value::as_str)));
    assert_eq!(seen("/eventName"), [Some("INSERT"), Some("MODIFY")]);
    assert!(seen("/dynamodb/SequenceNumber").is_sorted());
    assert!(
        service.server.requests_with("Records")[0]
            .contains(seen("/eventID")[0].expect("it has one"))
    );
    dev.until_listed(|it| {
        it["load"].is_null() && it["lostRecords"] == 0 && it["discardedRecords"] == 0
    })
    .await;
}
