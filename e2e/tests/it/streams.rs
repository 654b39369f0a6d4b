//! What the streams of tables show, read as applications read them, through the AWS SDK.

mod deleted;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, KeyType, StreamSpecification, StreamViewType};
use aws_sdk_dynamodbstreams::types::{
    AttributeValue as Streamed, OperationType, Record, ShardIteratorType,
};
use stator_e2e::client::{KeyAttribute, client, set_up_table, streams_client, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::consumer::Consumer;
use stator_e2e::run::{cases, evidence};
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;

const PK: KeyAttribute = KeyAttribute::new("pk", 'S');

fn enabled(view: StreamViewType) -> StreamSpecification {
    let specification = StreamSpecification::builder().stream_enabled(true).stream_view_type(view);
    specification.build().expect("complete")
}

/// Creates a table with a stream, waits until it is ACTIVE, and returns the ARN of the stream.
pub(crate) async fn make_streamed_table(
    client: &Client,
    name: &str,
    view: StreamViewType,
) -> String {
    let request = client
        .create_table()
        .table_name(name)
        .billing_mode(aws_sdk_dynamodb::types::BillingMode::PayPerRequest)
        .attribute_definitions(PK.definition())
        .key_schema(PK.element(KeyType::Hash))
        .stream_specification(enabled(view));
    set_up_table(client, request).await;
    latest_stream(client, name).await
}

async fn latest_stream(client: &Client, name: &str) -> String {
    let table = client.describe_table().table_name(name).send().await.expect("it exists").table;
    table.and_then(|table| table.latest_stream_arn).expect("it has, or had, a stream")
}

fn n(number: u64) -> AttributeValue {
    AttributeValue::N(number.to_string())
}

fn s(text: &str) -> AttributeValue {
    AttributeValue::S(text.to_owned())
}

async fn put(client: &Client, table: &str, key: &str, number: u64) {
    let put = client.put_item().table_name(table).item("pk", s(key)).item("n", n(number));
    put.send().await.expect("it can be stored");
}

/// An image in short: the numbers in it, or `key` if there is nothing but the key.
fn image(image: Option<&HashMap<String, Streamed>>) -> String {
    let Some(image) = image else { return "-".to_owned() };
    match image.get("n") {
        Some(Streamed::N(number)) => number.clone(),
        _ => "key".to_owned(),
    }
}

/// A record in short: what happened, to which key, and the images.
fn short(record: &Record) -> String {
    let change = record.dynamodb.as_ref().expect("a change");
    let keys = change.keys.as_ref().expect("a record always has the keys");
    assert_eq!(keys.len(), 1, "and nothing else among them");
    let key = keys.get("pk").and_then(|key| key.as_s().ok()).expect("a text");
    let name = record.event_name.as_ref().expect("a name").as_str();
    let [old, new] = [&change.old_image, &change.new_image].map(|it| image(it.as_ref()));
    format!("{name} {key} {old} {new}")
}

// Rule: streams.views, streams.no-change
#[tokio::test]
async fn each_write_is_recorded_in_the_view_that_was_chosen_and_still_is_after_a_kill() {
    let site = Site::new();
    let node = site.start().await;
    let views = [
        (StreamViewType::KeysOnly, ["- -"; 5]),
        (StreamViewType::NewImage, ["- 1", "- 2", "- 5", "- -", "- key"]),
        (StreamViewType::OldImage, ["- -", "1 -", "2 -", "5 -", "- -"]),
        (StreamViewType::NewAndOldImages, ["- 1", "1 2", "2 5", "5 -", "- key"]),
    ];
    let mut streams = Vec::new();
    let client = client(&node);
    for (view, images) in views {
        let name = view.as_str().to_owned();
        let arn = make_streamed_table(&client, &name, view).await;
        for number in [1, 1, 2] {
            put(&client, &name, "a", number).await;
        }
        let update = client.update_item().table_name(&name).key("pk", s("a"));
        let update = update.update_expression("SET n = n + :by");
        update.expression_attribute_values(":by", n(3)).send().await.expect("it is updated");
        for _ in 0..2 {
            let delete = client.delete_item().table_name(&name).key("pk", s("a"));
            delete.send().await.expect("it is deleted");
        }
        // An item that is only a key has an image all the same.
        let bare = client.put_item().table_name(&name).item("pk", s("a"));
        bare.send().await.expect("it can be stored");
        let names = ["INSERT", "MODIFY", "MODIFY", "REMOVE", "INSERT"];
        let expected = names.iter().zip(images).map(|(name, images)| format!("{name} a {images}"));
        streams.push((arn, expected.collect::<Vec<_>>()));
    }
    let mut read = Vec::new();
    for (arn, expected) in &streams {
        let mut consumer = Consumer::new(&[node.endpoint()], arn);
        consumer.until(expected.len()).await;
        assert_eq!(consumer.records().iter().map(short).collect::<Vec<_>>(), *expected);
        assert!(!consumer.has_ended(), "there may be more");
        read.push(consumer.records().to_vec());
    }
    node.kill().await;

    let node = site.start().await;
    for ((arn, _), before) in streams.iter().zip(&read) {
        let mut consumer = Consumer::new(&[node.endpoint()], arn);
        consumer.until(before.len()).await;
        assert_eq!(consumer.records(), before, "a record never changes");
    }
    site.assert_quiet();
}

// Rule: streams.closed, streams.new-arn, streams.disabled-readable
#[tokio::test]
async fn a_disabled_stream_ends_and_the_next_begins_with_what_comes_then() {
    let site = Site::new();
    let node = site.start().await;
    let client = client(&node);
    let first = make_streamed_table(&client, "Orders", StreamViewType::NewImage).await;
    put(&client, "Orders", "a", 1).await;

    let off = StreamSpecification::builder().stream_enabled(false).build().expect("complete");
    let update = client.update_table().table_name("Orders").stream_specification(off);
    update.send().await.expect("it can be disabled");
    until_active(&client, "Orders").await;
    put(&client, "Orders", "a", 2).await;
    let again = enabled(StreamViewType::NewAndOldImages);
    let update = client.update_table().table_name("Orders").stream_specification(again);
    update.send().await.expect("it can be enabled again");
    until_active(&client, "Orders").await;
    let second = latest_stream(&client, "Orders").await;
    assert_ne!(first, second);
    put(&client, "Orders", "a", 3).await;

    let expected = [(&first, "INSERT a - 1"), (&second, "MODIFY a 2 3")];
    for (arn, expected) in expected {
        let mut consumer = Consumer::new(&[node.endpoint()], arn);
        consumer.until(1).await;
        consumer.catch_up().await;
        assert_eq!(consumer.records().iter().map(short).collect::<Vec<_>>(), [expected]);
        assert_eq!(consumer.has_ended(), *arn == first, "{arn}");
    }
    let streams = streams_client(&node.endpoint());
    // Nothing is newer than the newest record of a shard that has ended.
    let described = streams.describe_stream().stream_arn(&first).send().await;
    let described = described.expect("it is described").stream_description;
    let shards = described.and_then(|it| it.shards).unwrap_or_default();
    let shard = shards.first().and_then(|it| it.shard_id()).expect("it has a shard");
    let newest = streams.get_shard_iterator().stream_arn(&first).shard_id(shard);
    let newest = newest.shard_iterator_type(ShardIteratorType::Latest).send().await;
    let newest = newest.expect("there is one").shard_iterator.expect("it is there");
    let end = streams.get_records().shard_iterator(newest).send().await.expect("it is read");
    assert_eq!((end.records(), end.next_shard_iterator()), (&[][..], None));

    let listed = streams.list_streams().table_name("Orders").send().await.expect("they are listed");
    let listed: Vec<_> = listed.streams().iter().filter_map(|it| it.stream_arn()).collect();
    assert_eq!(listed, [&second, &first], "the newest first");
    site.assert_quiet();
}

/// Nodes of the cluster below.
const NODES: u8 = 3;
/// Shards of the cluster below are this short, so that some end while it runs.
const SHARD_AGE: &str = "streams: {shardAge: 2s}\n";
/// Items that are counted up, each by a writer of its own.
const COUNTERS: u64 = 6;
/// How long a writer waits for an answer before it goes on with the next.
const PATIENCE: Duration = Duration::from_secs(5);
/// Records between two failures.
const BETWEEN: usize = 200;
/// The range around one counter can be halved only as often as its hash has bits.
const SPLITS: usize = 32;

/// Counts an item up until `end` is set, and returns how often that was acknowledged.
async fn count_up(client: Client, key: u64, end: Arc<AtomicBool>) -> u64 {
    let mut acknowledged = 0;
    while !end.load(Ordering::Relaxed) {
        let update = client.update_item().table_name("Counters").key("pk", s(&key.to_string()));
        let update = update.update_expression("ADD n :one");
        let answer = update.expression_attribute_values(":one", n(1)).send().await;
        acknowledged += u64::from(answer.is_ok());
    }
    acknowledged
}

/// Where the counters stand.
async fn counters(client: &Client) -> BTreeMap<String, u64> {
    let page = client.scan().table_name("Counters").consistent_read(true).send().await;
    let items = page.expect("they can be read").items.unwrap_or_default();
    let counter = |item: &HashMap<String, AttributeValue>| {
        let key = item.get("pk")?.as_s().ok()?.clone();
        Some((key, item.get("n")?.as_n().ok()?.parse().ok()?))
    };
    items.iter().map(|item| counter(item).expect("a counter")).collect()
}

/// Where the counters stand by their records: each from one on, without a gap and nothing twice.
fn replay(records: &[Record]) -> BTreeMap<String, u64> {
    let mut counters: BTreeMap<String, u64> = BTreeMap::new();
    for record in records {
        let change = record.dynamodb.as_ref().expect("a change");
        let key = change.keys.as_ref().and_then(|keys| keys.get("pk")?.as_s().ok());
        let counter = counters.entry(key.expect("a key").clone()).or_default();
        let (name, old) = match *counter {
            0 => (OperationType::Insert, "-".to_owned()),
            last => (OperationType::Modify, last.to_string()),
        };
        *counter += 1;
        let images = [&change.old_image, &change.new_image].map(|it| image(it.as_ref()));
        assert_eq!(record.event_name, Some(name), "{record:?}");
        assert_eq!(images, [old, counter.to_string()], "{record:?}");
    }
    counters
}

// Rule: streams.lineage, streams.records
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consumers_get_each_write_once_and_in_order_whatever_dies() {
    let mut cluster = Cluster::start_configured(NODES, SHARD_AGE).await;
    let client = cluster.retrying_client();
    let arn = make_streamed_table(&client, "Counters", StreamViewType::NewAndOldImages).await;
    let end = Arc::new(AtomicBool::new(false));
    let writer =
        |key| tokio::spawn(count_up(cluster.client_in_turn(PATIENCE), key, Arc::clone(&end)));
    let writers: Vec<_> = (0..COUNTERS).map(writer).collect();

    let endpoints: Vec<String> =
        cluster.addresses().iter().map(|address| format!("http://{address}")).collect();
    let mut consumer = Consumer::new(&endpoints, &arn);
    let failures = usize::try_from(cases(3)).expect("there are few");
    for (round, at) in (0..cluster.size()).cycle().take(failures).enumerate() {
        consumer.until(consumer.records().len() + BETWEEN).await;
        if round % failures.div_ceil(SPLITS) == 0 {
            cluster.begin_split("Counters").await;
        }
        cluster.kill(at).await;
        consumer.until(consumer.records().len() + BETWEEN).await;
        cluster.start_again(at).await;
    }
    cluster.until_partitions("Counters", 2).await;
    end.store(true, Ordering::Relaxed);
    let mut acknowledged = 0;
    for writer in writers {
        acknowledged += writer.await.expect("a writer does not panic");
    }

    // A write that was not answered may still be carried out.
    let written = eventually("the stream to show all writes", PATIENCE * 4, async || {
        let written = counters(&client).await;
        consumer.catch_up().await;
        (replay(consumer.records()) == written).then_some(written)
    })
    .await;
    let written = written.values().sum::<u64>();
    assert!(written >= acknowledged, "{written} of {acknowledged} acknowledged writes are there");

    // A later consumer reads the same, whichever nodes wrote it.
    let mut late = Consumer::new(&endpoints, &arn);
    late.until(consumer.records().len()).await;
    assert_eq!(by_number(&late), by_number(&consumer));
    let (shards, children) = late.lineage();
    assert!(children > 0, "{shards} shards, and none has a parent");
    evidence(
        "streams",
        &[
            ("failures", &failures),
            ("acknowledged", &acknowledged),
            ("records", &consumer.records().len()),
            ("shards", &shards),
        ],
    );
    cluster.assert_sound();
}

/// The records of a consumer by key and number: which shard it reads first is its own affair.
fn by_number(consumer: &Consumer) -> BTreeMap<String, &Record> {
    let named = consumer.records().iter().map(|record| {
        let number = record.dynamodb.as_ref().and_then(|it| it.sequence_number.clone());
        (format!("{} {}", short(record), number.expect("a number")), record)
    });
    named.collect()
}
