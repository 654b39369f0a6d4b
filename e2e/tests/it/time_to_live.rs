//! Items that expire, as applications see them.

mod backlog;

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, TimeToLiveSpecification, TimeToLiveStatus};
use aws_sdk_dynamodbstreams::types::{OperationType, Record};
use stator_e2e::cluster::Cluster;
use stator_e2e::consumer::Consumer;
use stator_e2e::run::{cases, evidence, short_intervals};
use stator_e2e::wait::eventually;

use crate::streams::make_streamed_table;

const TABLE: &str = "Sessions";
/// How long what has expired may stay, and a little.
const LIMIT: Duration = Duration::from_secs(90);
/// Items of each kind.
const ITEMS: u64 = 40;

/// So many seconds from now, as an item says it.
#[expect(clippy::disallowed_methods, reason = "the server's time is that of the world")]
fn seconds_from_now(seconds: i64) -> AttributeValue {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("it is after 1970");
    AttributeValue::N((now.as_secs().cast_signed() + seconds).to_string())
}

async fn put(client: &Client, key: String, expires: AttributeValue) {
    let put = client.put_item().table_name(TABLE).item("pk", AttributeValue::S(key));
    put.item("expires", expires).send().await.expect("it can be stored");
}

async fn enable(client: &Client) {
    let specification = TimeToLiveSpecification::builder().enabled(true).attribute_name("expires");
    let specification = specification.build().expect("complete");
    let update = client.update_time_to_live().table_name(TABLE);
    update.time_to_live_specification(specification).send().await.expect("they can expire");
}

/// Has an item expire in an hour, if it is still there; returns whether it was.
async fn refresh(client: &Client, key: &str) -> bool {
    let update = client.update_item().table_name(TABLE);
    let update = update
        .key("pk", AttributeValue::S(key.to_owned()))
        .update_expression("SET expires = :later")
        .condition_expression("attribute_exists(pk)")
        .expression_attribute_values(":later", seconds_from_now(3600));
    match update.send().await {
        Ok(_) => true,
        Err(error) => {
            let error = error.into_service_error();
            assert!(error.is_conditional_check_failed_exception(), "{error:?}");
            false
        }
    }
}

async fn keys(client: &Client) -> BTreeSet<String> {
    let page = client.scan().table_name(TABLE).consistent_read(true).send().await;
    let items = page.expect("they can be read").items.unwrap_or_default();
    items.iter().filter_map(|item| item.get("pk")?.as_s().ok().cloned()).collect()
}

/// The keys of items that went, as their stream shows it: by clients or by the service.
fn removed(records: &[Record]) -> (BTreeSet<String>, usize) {
    let gone = |record: &&Record| record.event_name == Some(OperationType::Remove);
    let by_service = |record: &&Record| {
        let identity = record.user_identity.as_ref();
        identity.is_some_and(|it| {
            it.r#type() == Some("Service") && it.principal_id() == Some("dynamodb.amazonaws.com")
        })
    };
    let key = |record: &Record| record.dynamodb()?.keys()?.get("pk")?.as_s().ok().cloned();
    let others = records.iter().filter(gone).filter(|record| !by_service(record)).count();
    (records.iter().filter(gone).filter_map(key).collect(), others)
}

// Rule: table.expiry, table.expiry-moved, table.expiry-told
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_has_expired_goes_and_what_was_refreshed_stays_whatever_dies() {
    let mut cluster =
        Cluster::start_configured(3, &short_intervals("expiry: 1s, upkeep: 1s")).await;
    let client = cluster.retrying_client();
    let view = aws_sdk_dynamodb::types::StreamViewType::KeysOnly;
    let arn = make_streamed_table(&client, TABLE, view).await;
    let mut expired = BTreeSet::new();
    let mut lasting = BTreeSet::new();
    for number in 0..ITEMS {
        // There before items expire.
        put(&client, format!("old-{number}"), seconds_from_now(-60)).await;
        put(&client, format!("lasting-{number}"), seconds_from_now(3600)).await;
        expired.insert(format!("old-{number}"));
        lasting.insert(format!("lasting-{number}"));
    }
    enable(&client).await;
    eventually("time to live to be enabled", LIMIT, async || {
        let described = client.describe_time_to_live().table_name(TABLE).send().await.ok()?;
        let status = described.time_to_live_description?.time_to_live_status;
        (status == Some(TimeToLiveStatus::Enabled)).then_some(())
    })
    .await;

    let mut refreshed = 0;
    let failures = usize::try_from(cases(2)).expect("there are few");
    for (round, at) in (0..cluster.size()).cycle().take(failures).enumerate() {
        for number in 0..ITEMS {
            let key = format!("new-{round}-{number}");
            put(&client, key.clone(), seconds_from_now(1)).await;
            expired.insert(key);
        }
        cluster.kill(at).await;
        // Some are refreshed in time, whichever node leads now.
        for number in (0..ITEMS).step_by(2) {
            let key = format!("new-{round}-{number}");
            if refresh(&client, &key).await {
                expired.remove(&key);
                lasting.insert(key);
                refreshed += 1;
            }
        }
        cluster.start_again(at).await;
    }
    eventually("what has expired to go", LIMIT, async || {
        (keys(&client).await == lasting).then_some(())
    })
    .await;

    let endpoints: Vec<String> =
        cluster.addresses().iter().map(|address| format!("http://{address}")).collect();
    let mut consumer = Consumer::new(&endpoints, &arn);
    let gone = eventually("the stream to show all deletions", LIMIT, async || {
        consumer.catch_up().await;
        let (gone, by_clients) = removed(consumer.records());
        assert_eq!(by_clients, 0, "only expiry deletes");
        (gone.len() == expired.len()).then_some(gone)
    })
    .await;
    assert_eq!(gone, expired);
    let figures: [(&str, &dyn std::fmt::Display); 3] =
        [("failures", &failures), ("expired", &gone.len()), ("refreshed", &refreshed)];
    evidence("time-to-live", &figures);
    cluster.assert_sound();
}
