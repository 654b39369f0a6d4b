//! What a trigger shows of the records that it gives up, and what an operator can do about them.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use aws_sdk_dynamodb::primitives::DateTimeFormat;
use aws_sdk_dynamodb::types::{AttributeValue, StreamSpecification};
use serde_json::{Value, json};
use stator_e2e::client::until_active;
use stator_e2e::cluster::free_addresses;
use stator_e2e::scripted::Scripted;
use stator_e2e::stores::next_second;
use stator_e2e::triggers::{LIMIT, NAME, TABLE, Target as _, both_images, change, make_table};
use stator_e2e::wait::eventually;

use super::{Dev, Service};

async fn now() -> String {
    next_second().await.fmt(DateTimeFormat::DateTime).expect("it is a time")
}

#[tokio::test]
async fn a_discard_fails_a_trigger_until_its_next_delivery_and_the_count_stays() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    let settings = json!({"target": service.target(), "maximumRetryAttempts": 0, "batchSize": 1});
    dev.apply(&settings, &json!({})).await;
    dev.write("a poison poison").await;
    let is_harmed = |it: &Value| it["state"] == "Failing" && it["discardedRecords"] == 2;
    let failure = dev.until_listed(is_harmed).await["lastFailure"].clone();
    let sent = service.server.requests_with(r#""n":{"N":"2"}"#).concat();
    assert!(
        sent.contains(&format!(r#""SequenceNumber":{}"#, failure["sequenceNumber"])),
        "{failure}"
    );
    assert!(failure["message"].to_string().contains("500") && failure["partition"].is_string());

    let dev = dev.restart().await;
    assert_eq!(dev.until_listed(is_harmed).await["lastFailure"], failure);
    assert!(dev.run(&format!("replay {NAME} --from {}", now().await)).await.0);
    dev.write("b").await;
    service.until("a1 b1").await;
    let trigger = dev.until_listed(|it| it["state"] == "Enabled").await;
    assert_eq!((&trigger["discardedRecords"], &trigger["lastFailure"]), (&json!(2), &failure));
    assert!(dev.run("list").await.1.contains("discarded; RetryAttemptsExhausted"));
}

#[tokio::test]
async fn a_replay_skips_what_waits_only_with_consent_and_marks_what_it_repeats() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    let mut settings = json!({"target": service.target(), "enabled": false});
    dev.apply(&settings, &json!({})).await;
    dev.write("waits").await;
    let from = now().await;
    dev.write("later").await;
    let (is_well, printed) = dev.run(&format!("replay {NAME} --from {from}")).await;
    assert!(!is_well && printed.contains("add --skip-waiting"), "{printed}");
    let mut spec = dev.until_listed(|_| true).await["spec"].clone();
    spec["replayFrom"] = json!(from);
    assert!(!dev.send(reqwest::Method::PUT, NAME, &json!({"spec": spec})).await);

    settings = json!({"target": service.target(), "replayFrom": from, "replaySkipsWaiting": true});
    assert!(dev.apply(&settings, &json!({})).await.0);
    dev.write("new").await;
    service.until("later1 new1").await;
    let marks =
        service.server.requests_with("").concat().matches(r#""statorDelivery":"REPLAY""#).count();
    assert_eq!(marks, 1, "only the older one");
}

#[tokio::test]
async fn failed_batches_are_listed_sent_again_and_dropped_one_by_one() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    let settings = json!({
        "target": service.target(),
        "batchSize": 1,
        "maximumRetryAttempts": 0,
        "destinationConfig": {"onFailure": {"objectStore": "default"}},
    });
    dev.write("poison poison poison-b poison-c").await;
    dev.apply(&settings, &json!({})).await;
    dev.until_listed(|it| it["divertedRecords"] == 4 && it["state"] == "Enabled").await;
    let (_, listed) = dev.0.admin(&format!("trigger failed {NAME}")).await;
    let id = |at: usize| listed["batches"][at]["id"].as_str().expect("there are four");
    assert_eq!(listed["batches"][0]["cause"], "RetryAttemptsExhausted");
    assert!(dev.run(&format!("drop {NAME} {}", id(3))).await.0);
    let (is_well, printed) = dev.run(&format!("drop {NAME} {}", id(3))).await;
    assert!(!is_well && printed.contains("there is no batch"), "{printed}");

    // It still fails on the first change of one item.
    let choosy = Scripted::start(|request| {
        let is_first = request.contains(r#""poison"}"#) && !request.contains("OldImage");
        (if is_first { 500 } else { 200 }, String::new())
    })
    .await;
    let mut other = settings.clone();
    other["target"] = json!({"http": {"url": format!("http://{}", choosy.address)}});
    dev.apply(&other, &json!({})).await;
    let (is_well, printed) = dev.run(&format!("resend {NAME}")).await;
    assert!(!is_well && printed.contains("1 of 3") && printed.contains(id(0)), "{printed}");
    assert_eq!(choosy.requests_with("OldImage").len(), 0, "nothing overtakes the first");
    assert_eq!(choosy.requests_with(r#""statorDelivery":"RESEND""#).len(), 2);

    service.state.is_mended.store(true, Ordering::SeqCst);
    dev.apply(&settings, &json!({})).await;
    assert!(dev.run(&format!("resend {NAME} {}", id(0))).await.0);
    service.until("poison1").await;
    dev.delete_table().await;
    make_table(&dev.0.client).await;
    let (is_well, printed) = dev.run(&format!("resend {NAME}")).await;
    assert!(!is_well && printed.contains("of another table"), "{printed}");
}

#[tokio::test]
async fn a_record_that_fails_holds_up_its_lane_alone() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    let others: Vec<_> = (0..100).map(|number| format!("item-{number}")).collect();
    dev.write(&format!("poison {}", others.join(" "))).await;
    let settings = json!({"target": service.target(), "parallelizationFactor": 10, "batchSize": 1});
    dev.apply(&settings, &json!({})).await;
    eventually("most items", LIMIT, async || (service.records().await.len() >= 80).then_some(()))
        .await;
    dev.until_listed(|it| it["state"] == "Failing").await;
    let _dev = dev.restart().await;
    service.state.is_mended.store(true, Ordering::SeqCst);
    eventually("all items", LIMIT, async || {
        let all: BTreeSet<_> = service.records().await.iter().map(change).collect();
        (all.len() == 101).then_some(())
    })
    .await;
}

#[tokio::test]
async fn twenty_triggers_whose_target_is_away_share_the_memory_of_the_node() {
    let (dev, mut service) = (Dev::start().await, Service::start().await);
    for number in 0..100 {
        let put = dev
            .0
            .client
            .put_item()
            .table_name(TABLE)
            .item("pk", AttributeValue::S(number.to_string()));
        let put = put.item("n", AttributeValue::N("1".into()));
        put.item("text", AttributeValue::S("x".repeat(200_000))).send().await.expect("it fits");
    }
    let away = format!("http://{}:8080", free_addresses(1).pop().expect("one is free"));
    let mut spec = json!({"tableName": TABLE, "startingPosition": "TRIM_HORIZON", "parallelizationFactor": 10});
    spec["target"] = json!({"http": {"url": away}});
    for number in 0..19 {
        assert!(
            dev.send(reqwest::Method::PUT, &format!("away-{number}"), &json!({"spec": spec})).await
        );
    }
    dev.apply(&json!({"target": service.target()}), &json!({})).await;
    eventually("all items", LIMIT, async || (service.records().await.len() >= 100).then_some(()))
        .await;
    let client =
        reqwest::Client::builder().no_proxy().tls_certs_only([]).build().expect("it needs nothing");
    let metrics = client.get(format!("http://{}/metrics", dev.0.admin_address())).send().await;
    let metrics = metrics.expect("it answers").text().await.expect("it is text");
    let held = metrics
        .lines()
        .find_map(|line| line.strip_prefix("stator_trigger_held_bytes ")?.parse::<f64>().ok());
    assert!(held.is_some_and(|held| (20e6..135e6).contains(&held)), "{held:?} of 380 MB that wait");
}

#[tokio::test]
async fn a_stream_that_was_switched_off_leaves_a_trace() {
    let (dev, service) = (Dev::start().await, Service::start().await);
    dev.apply(&json!({"target": service.target()}), &json!({})).await;
    let off = StreamSpecification::builder().stream_enabled(false).build().expect("it is complete");
    for (stream, state) in [(off, "Failing"), (both_images(), "Enabled")] {
        let update = dev.0.client.update_table().table_name(TABLE).stream_specification(stream);
        update.send().await.expect("the stream can be switched");
        until_active(&dev.0.client, TABLE).await;
        let has_trace =
            |it: &Value| it["lastFailure"]["message"].to_string().contains("not recorded");
        dev.until_listed(|it| it["state"] == state && has_trace(it)).await;
    }
}
