//! Transactions with indexes, streams, expiry, archives, splits and tables that go.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use aws_sdk_dynamodb::types::{
    AttributeValue, StreamSpecification, StreamViewType, TimeToLiveSpecification,
    TransactWriteItem, Update,
};
use stator_e2e::client::{client, make_table, until_active, until_gone};
use stator_e2e::cluster::admin;
use stator_e2e::consumer::Consumer;
use stator_e2e::partitions::of_table;
use stator_e2e::site::Site;
use stator_e2e::stores::next_second;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK, number};
use tokio::task::JoinSet;

use crate::backups::{ROUND, Rounds, enable_recovery, make_indexed, read, restore};

const LIMIT: Duration = Duration::from_secs(120);
const WRITERS: u64 = 8;

/// Updates the item with this key in each of these tables by one transaction, and returns the name of its error.
async fn update(
    client: &Client,
    (tables, key): (&[&str], u64),
    (expression, value): (&str, AttributeValue),
) -> Result<(), String> {
    let action = |table: &&str| {
        let update = Update::builder().table_name(*table).update_expression(expression);
        let update = update.key(PK.name, number(key)).key(SK.name, number(0));
        let update = update.expression_attribute_names("#r", ROUND.name);
        let update = update.expression_attribute_values(":v", value.clone());
        TransactWriteItem::builder().update(update.build().expect("complete")).build()
    };
    let request = client.transact_write_items();
    let request = request.set_transact_items(Some(tables.iter().map(action).collect()));
    request.send().await.map(drop).map_err(|it| it.code().unwrap_or("no answer").to_owned())
}

/// Writers that each count up a key of their own in the tables `left` and `right`, until they are stopped or a table is gone.
struct Counters {
    stops: Arc<AtomicBool>,
    writers: JoinSet<(u64, u64)>,
}

impl Counters {
    fn begin(clients: &[Client]) -> Self {
        let (stops, mut writers) = (Arc::new(AtomicBool::new(false)), JoinSet::new());
        for (key, client) in (0..WRITERS).zip(clients.iter().cycle().cloned()) {
            let stops = Arc::clone(&stops);
            writers.spawn(async move {
                let mut count = 0;
                while !stops.load(Ordering::Relaxed) {
                    match update(&client, (&["left", "right"], key), ("ADD #r :v", number(1))).await
                    {
                        Ok(()) => count += 1,
                        Err(error) if error == "ResourceNotFoundException" => break,
                        // A split may hold it up.
                        Err(error) => assert_eq!(error, "ServiceUnavailable"),
                    }
                }
                (key, count)
            });
        }
        Self { stops, writers }
    }

    /// What each has been answered, once it has ended.
    async fn ended(self) -> Rounds {
        self.writers.join_all().await.into_iter().collect()
    }
}

async fn until_all_count(client: &Client) {
    let has_all = async || (read(client, "left", None).await.len() as u64 == WRITERS).then_some(());
    eventually("all writers to count", LIMIT, has_all).await;
}

#[tokio::test]
async fn no_instant_has_half_a_transaction_and_indexes_and_streams_have_each_once() {
    let mut site = Site::new();
    ["--nodes", "3"].iter().for_each(|it| site.add_argument(it));
    let mut node = site.start().await;
    let (clients, address) = crate::one_process::clients(&mut node).await;
    let client = &clients[0];
    make_indexed(client, "left").await;
    make_table(client, "right", PK, Some(SK)).await;
    let stream = StreamSpecification::builder().stream_enabled(true);
    let stream = stream.stream_view_type(StreamViewType::NewImage).build().unwrap();
    let updated = client.update_table().table_name("right").stream_specification(stream).send();
    let arn = updated.await.unwrap().table_description.unwrap().latest_stream_arn.unwrap();
    until_active(client, "right").await;

    let counters = Counters::begin(&clients);
    until_all_count(client).await;
    for table in ["left", "right"] {
        enable_recovery(client, table).await;
    }
    next_second().await;
    let mut seconds = vec![next_second().await];
    for table in ["left", "right"] {
        let partitions = async || of_table(&admin(&address.to_string(), "partitions").await, table);
        let split = format!("split {}", partitions().await[0]["id"].as_str().unwrap());
        admin(&address.to_string(), &split).await;
        seconds.push(next_second().await);
        eventually("a split", LIMIT, async || (partitions().await.len() > 1).then_some(())).await;
    }
    counters.stops.store(true, Ordering::Relaxed);
    let counted = counters.ended().await;

    for table in ["left", "right"] {
        assert_eq!(read(client, table, None).await, counted);
    }
    for index in ["local", "global"] {
        let has_all = async || (read(client, "left", Some(index)).await == counted).then_some(());
        eventually("an index", LIMIT, has_all).await;
    }
    let mut consumer = Consumer::new(&[node.endpoint()], &arn);
    consumer.until(counted.values().sum::<u64>().try_into().unwrap()).await;
    let mut streamed = Rounds::new();
    for image in consumer.records().iter().filter_map(|it| it.dynamodb.as_ref()?.new_image()) {
        let whole = |name| image[name].as_n().unwrap().parse::<u64>().unwrap();
        assert_eq!(
            streamed.insert(whole(PK.name), whole(ROUND.name)).unwrap_or(0) + 1,
            whole(ROUND.name)
        );
    }
    assert_eq!(streamed, counted);

    let mut states = BTreeMap::new();
    for (at, second) in seconds.into_iter().enumerate() {
        for table in ["left", "right"] {
            let target = format!("{table}-{at}");
            let begin = async || restore(client, (table, &target), Some(second)).send().await.ok();
            eventually("the instant to be archived", LIMIT, begin).await;
        }
        for table in ["left", "right"] {
            until_active(client, &format!("{table}-{at}")).await;
        }
        let left = read(client, &format!("left-{at}"), None).await;
        assert_eq!(left, read(client, &format!("right-{at}"), None).await, "at {second}");
        states.insert(left, at);
    }
    assert!(states.len() > 1, "the instants lie among the transactions: {states:?}");
    site.assert_no_panic();
}

#[tokio::test]
async fn a_table_that_is_deleted_in_the_middle_leaves_the_other_one_exact_and_free() {
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    for table in ["left", "right"] {
        make_table(&client, table, PK, Some(SK)).await;
    }
    enable_recovery(&client, "right").await;
    let counters = Counters::begin(std::slice::from_ref(&client));
    until_all_count(&client).await;
    client.delete_table().table_name("right").send().await.unwrap();
    let counted = counters.ended().await;
    assert_eq!(read(&client, "left", None).await, counted);
    for key in 0..WRITERS {
        update(&client, (&["left"], key), ("ADD #r :v", number(1))).await.unwrap();
    }
    until_gone(&client, "right").await;
    site.assert_quiet();
}

#[tokio::test]
async fn what_a_transaction_writes_is_read_at_once_and_expires() {
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    make_table(&client, "left", PK, Some(SK)).await;
    let expiry = TimeToLiveSpecification::builder().enabled(true).attribute_name(ROUND.name);
    let enable = client.update_time_to_live().table_name("left");
    enable.time_to_live_specification(expiry.build().unwrap()).send().await.unwrap();
    let now = next_second().await.secs().cast_unsigned();
    let mut later = Rounds::new();
    for key in 0..50 {
        update(&client, (&["left"], key), ("SET #r = :v", number(now - 1))).await.unwrap();
        if key % 2 == 0 {
            update(&client, (&["left"], key), ("SET #r = :v", number(now + 9999))).await.unwrap();
            let get = client.get_item().table_name("left").key(PK.name, number(key));
            let item = get.key(SK.name, number(0)).send().await.unwrap().item.unwrap();
            assert_eq!(item[ROUND.name], number(now + 9999), "an eventual read of one node");
            later.insert(key, now + 9999);
        }
    }
    let has_expired = async || (read(&client, "left", None).await == later).then_some(());
    eventually("the others to expire", LIMIT, has_expired).await;
    site.assert_quiet();
}
