//! Items that cannot be decoded, although the checksums of their files fit.

use std::ops::Bound;

use serde_json::{Value, json};
use stator_admin::api::Tasks;
use stator_coordinator::{Environment as _, Task, Thread, tasks};
use stator_operation::Operation;
use stator_protocol::{ApiError, ErrorCode};
use stator_store::{Batch, Engine, FjallEngine, Options, keys};
use tokio::runtime::Runtime;

use crate::cluster::Cluster;
use crate::operate::Port;
use crate::support::eventually;

/// The items whose values are spoilt have this in their sort keys.
const BAD: &str = "bad-";
/// A frame of zstd whose dictionary is missing, and a plain value that is no item.
const SPOILT: [&[u8]; 2] = [b"\x28\xb5\x2f\xfd\x25\x07\x01\x09\0\0x\0\0\0\0", b"\x01"];

fn key(song: &str) -> Value {
    json!({"artist": {"S": "a"}, "song": {"S": song}})
}

fn item(song: &str, year: &str) -> Value {
    json!({"artist": {"S": "a"}, "song": {"S": song}, "year": {"N": year}})
}

fn ask(cluster: &Cluster, operation: Operation, mut body: Value) -> Result<Value, ApiError> {
    body.as_object_mut().expect("an object").insert("TableName".to_owned(), json!("music"));
    Ok(serde_json::from_str(&cluster.ask(0, operation, &body.to_string())?).expect("is JSON"))
}

/// Sends a request until it has an answer, while leaders change.
fn settled(cluster: &Cluster, operation: Operation, body: &Value) -> Result<Value, ApiError> {
    let mut answer = Err(ApiError::unavailable());
    eventually("an answer", || {
        answer = ask(cluster, operation, body.clone());
        !answer.as_ref().is_err_and(|error| error.code() == ErrorCode::ServiceUnavailable)
    });
    answer
}

/// The songs of the table or of an index with their years, sorted.
fn scan(cluster: &Cluster, index: Option<&str>) -> Result<Vec<String>, ApiError> {
    let body = json!({"IndexName": index, "ConsistentRead": index != Some("global")});
    let page = settled(cluster, Operation::Scan, &body)?;
    let text =
        |item: &Value, at| item.pointer(at).and_then(Value::as_str).unwrap_or_default().to_owned();
    let items = page.get("Items").and_then(Value::as_array).into_iter().flatten();
    let mut songs: Vec<_> =
        items.map(|it| text(it, "/song/S") + ":" + &text(it, "/year/N")).collect();
    songs.sort();
    Ok(songs)
}

/// A table with a local and a global index, two of whose items are spoilt on these nodes.
fn spoilt_on(nodes: &[usize]) -> Cluster {
    let mut cluster = Cluster::configured("intervals: {load: 1s, upkeep: 1s}");
    let schema = |hash, range| json!([{"AttributeName": hash, "KeyType": "HASH"}, {"AttributeName": range, "KeyType": "RANGE"}]);
    let index = |name, keys| json!([{"IndexName": name, "KeySchema": keys, "Projection": {"ProjectionType": "ALL"}}]);
    let attributes = [("artist", "S"), ("song", "S"), ("year", "N")];
    let table = json!({
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": attributes.map(|(name, kind)| json!({"AttributeName": name, "AttributeType": kind})),
        "KeySchema": schema("artist", "song"),
        "LocalSecondaryIndexes": index("local", schema("artist", "year")),
        "GlobalSecondaryIndexes": index("global", schema("year", "song")),
    });
    ask(&cluster, Operation::CreateTable, table).expect("is new");
    for song in ["bad-1", "bad-2", "good"] {
        let put = || ask(&cluster, Operation::PutItem, json!({"Item": item(song, "1")}));
        eventually("the table takes an item", || put().is_ok());
    }
    for at in nodes {
        // It may not have applied all of them yet.
        eventually("the items are spoilt", || spoil(&mut cluster, *at) >= 2);
    }
    cluster
}

/// Spoils the bad items in the store of a node. Returns how many.
fn spoil(cluster: &mut Cluster, at: usize) -> usize {
    cluster.stop(at);
    let engine = FjallEngine::open(cluster.store(at), Options::default()).expect("opens");
    let (view, mut batch) = (engine.snapshot().expect("a view"), Batch::new());
    for tablet in engine.tablets().expect("are listed") {
        let all = view.scan(tablet, Bound::Unbounded, Bound::Unbounded);
        let all =
            all.map(|it| it.expect("is read").0).filter(|key| keys::item_location(key).is_some());
        let chosen = all.filter(|key| String::from_utf8_lossy(key).contains(BAD));
        chosen.zip(SPOILT).for_each(|(key, value)| batch.put(tablet, &key, value));
    }
    let count = batch.len();
    engine.commit(batch).and_then(|()| engine.persist()).expect("is written");
    drop(view);
    drop(engine);
    cluster.start_again(&[at]);
    count
}

/// These nodes run only the tasks that a test starts. This starts those that are wanted now, and returns the errors of `repair`.
fn run_tasks(cluster: &Cluster, runtime: &Runtime) -> Vec<String> {
    for node in (0..3).map(|at| cluster.node(at)) {
        let wanted = |thread| node.view(|view| tasks::wanted(view, thread));
        let wanted = [Thread::Requests, Thread::Upkeep].into_iter().flat_map(wanted);
        let wanted =
            wanted.filter(|task| matches!(task, Task::Repair | Task::Feed(..) | Task::Upkeep));
        wanted
            .filter_map(|task| tasks::start(node, task))
            .for_each(|work| drop(runtime.spawn(work)));
    }
    let all = Port::of(cluster.node(0)).get::<Tasks>("/v1/tasks").nodes.into_iter();
    let all = all.flat_map(|node| node.tasks.unwrap_or_default());
    all.filter(|task| task.kind == "repair").filter_map(|task| task.last_error).collect()
}

#[test]
fn another_replica_answers_and_those_that_cannot_are_rebuilt() {
    let (mut cluster, runtime) = (spoilt_on(&[0, 1]), Runtime::new().unwrap());
    let get = json!({"TableName": "music", "Key": key("bad-2")}).to_string();
    eventually("both have read it", || {
        run_tasks(&cluster, &runtime);
        assert_eq!(scan(&cluster, None).unwrap(), ["bad-1:1", "bad-2:1", "good:1"]);
        (0..2).all(|at| {
            let answer = cluster.ask(at, Operation::GetItem, &get);
            assert!(!answer.is_err_and(|error| error.code() == ErrorCode::InternalServerError));
            cluster.counter(at, "stator_replica_rebuilt_total") > 0
        })
    });
    eventually("no repair is left", || run_tasks(&cluster, &runtime).is_empty());
    drop(runtime);
    cluster.stop(2);
    assert_eq!(scan(&cluster, None).unwrap(), ["bad-1:1", "bad-2:1", "good:1"]);
}

#[test]
fn if_no_replica_can_the_table_is_named_until_clients_have_replaced_the_items() {
    let (cluster, runtime) = (spoilt_on(&[0, 1, 2]), Runtime::new().unwrap());
    let refusal = scan(&cluster, None).unwrap_err();
    assert_eq!(refusal.code(), ErrorCode::InternalServerError);
    assert!(refusal.message().unwrap().contains(&key("bad-1").to_string()), "{refusal:?}");
    eventually("the table is named", || {
        run_tasks(&cluster, &runtime)
            .concat()
            .contains("no replica can decode some items of music p")
    });
    let good = settled(&cluster, Operation::GetItem, &json!({"Key": key("good")}));
    assert_eq!(good.unwrap()["Item"], item("good", "1"));
    for (operation, body) in [
        (Operation::GetItem, json!({"Key": key("bad-2")})),
        (Operation::DeleteItem, json!({"Key": key("bad-1"), "ReturnValues": "ALL_OLD"})),
        (
            Operation::PutItem,
            json!({"Item": key("bad-1"), "ConditionExpression": "attribute_not_exists(song)"}),
        ),
        (Operation::UpdateItem, json!({"Key": key("bad-2"), "UpdateExpression": "REMOVE n"})),
    ] {
        let refusal = settled(&cluster, operation, &body).unwrap_err();
        assert_eq!(refusal.code(), ErrorCode::InternalServerError, "{body}");
    }

    settled(&cluster, Operation::PutItem, &json!({"Item": item("bad-1", "2")})).unwrap();
    assert!(scan(&cluster, None).unwrap_err().message().unwrap().contains("bad-2"));
    settled(&cluster, Operation::DeleteItem, &json!({"Key": key("bad-2")})).unwrap();
    let expected = ["bad-1:2", "good:1"].map(str::to_owned).to_vec();
    assert_eq!(scan(&cluster, None).unwrap(), expected);
    assert_eq!(scan(&cluster, Some("local")).unwrap(), expected);
    eventually("the global index is made anew, and nothing is damaged", || {
        run_tasks(&cluster, &runtime).is_empty()
            && scan(&cluster, Some("global")).is_ok_and(|songs| songs == expected)
    });
    let table = &settled(&cluster, Operation::DescribeTable, &json!({})).unwrap()["Table"];
    assert_eq!([&table["ItemCount"], &table["LocalSecondaryIndexes"][0]["ItemCount"]], [2, 2]);
}
