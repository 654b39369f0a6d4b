use std::time::Duration;

use serde_json::json;
use stator_model::{HashSecret, KeyValue, PrimaryKey};
use stator_operation::OPERATIONS;

use super::*;

const SECRET: [u8; 16] = [7; 16];

/// The table `notes` with the key `k`, and an index by `a` and `b`.
fn map() -> Map {
    let keys = |partition| json!({"Partition": partition, "Sort": []});
    let routes = json!({
        "Cluster": "", "StalenessMillis": 1000, "Nodes": [], "HashSecret": SECRET,
        "Keys": keys(json!([["k", "N"]])), "Partitions": [], "Later": true,
        "Indexes": [{"Name": "by-a", "Keys": keys(json!([["a", "N"]])), "Partitions": []}],
    });
    let mut map = Map::default();
    map.set("notes", serde_json::from_value(routes).ok(), Duration::ZERO, Duration::ZERO);
    map
}

#[track_caller]
fn check(operation: &str, body: &str, effect: Effect, parts: &[(&str, Option<&str>)]) {
    let call = Call {
        target: format!("DynamoDB_20120810.{operation}"),
        region: String::new(),
        headers: Vec::new(),
        body: body.to_owned().into(),
    };
    let hash = |number: &str| {
        let key = PrimaryKey { partition: KeyValue::N(number.parse().unwrap()), sort: None };
        KeyHash::at(key.location(&HashSecret::from_bytes(SECRET)).as_bytes())
    };
    let footprint = Footprint::of(&call, &map());
    let found: Vec<_> = footprint.parts.iter().map(|part| (&*part.table, part.hash)).collect();
    let expected: Vec<_> = parts.iter().map(|(table, key)| (*table, key.map(hash))).collect();
    assert_eq!((footprint.effect, found), (effect, expected), "{operation} {body}");
}

#[test]
fn keys_are_hashed_as_nodes_do_however_they_are_written() {
    let (ten, key) = (&[("notes", Some("10"))], r#""Key":{"k":{"N":"1e1"}}"#);
    check("GetItem", &format!(r#"{{{key},"TableName":"notes"}}"#), Effect::EventualRead, ten);
    let strong = format!(r#"{{{key},"TableName":"notes","ConsistentRead":true}}"#);
    check("GetItem", &strong, Effect::OtherRead, ten);
    let arn = r#""TableName":"arn:aws:dynamodb:local:000000000000:table/notes""#;
    check("DeleteItem", &format!("{{{arn},{key}}}"), Effect::Write, ten);
    let item = r#""Item":{"l":{"M":{"k":{"N":"3"}}},"\u006b":{"N":"10.0"}}"#;
    check("PutItem", &format!("{{{arn},{item}}}"), Effect::Write, ten);
    let query = |more: &str| {
        format!(r#"{{{arn},"ExpressionAttributeValues":{{":v":{{"N":"10"}}}},{more}}}"#)
    };
    check("Query", &query(r#""KeyConditionExpression":"k = :v""#), Effect::EventualRead, ten);
    let of_index = query(r#""IndexName":"by-a","KeyConditionExpression":"a = :v""#);
    check("Query", &of_index, Effect::EventualRead, ten);
    let batch = format!(
        r#"{{"RequestItems":{{"notes":[{{"PutRequest":{{{item}}}}}],"other":[{{"DeleteRequest":{{{key}}}}}]}}}}"#
    );
    check("BatchWriteItem", &batch, Effect::Write, &[ten[0], ("other", None)]);
    let transaction = format!(r#"{{"TransactItems":[{{"Put":null,"Update":{{{arn},{key}}}}}]}}"#);
    check("TransactWriteItems", &transaction, Effect::Write, ten);
}

#[test]
fn what_is_not_understood_counts_as_the_worst() {
    let whole = &[("notes", None)];
    for members in [
        r#""Item":{"k":{"N":"1"},"k":{"N":"2"}}"#,
        r#""Item":{"k":{"N":"1"}},"Key":{"k":{"N":"2"}}"#,
        r#""Item":{"k":{"S":"1"}}"#,
        r#""Item":{}"#,
    ] {
        check("PutItem", &format!(r#"{{"TableName":"notes",{members}}}"#), Effect::Write, whole);
    }
    check("PutItem", r#"{"TableName":"notes","TableName":"other"}"#, Effect::Unknown, &[]);
    check("GetItem", "[", Effect::OtherRead, &[]);
    check("GetItemOfALaterVersion", "{}", Effect::Unknown, &[]);
    let statement = |text| json!({"Statement": text}).to_string();
    check("ExecuteStatement", &statement("SELECT * FROM notes"), Effect::OtherRead, &[]);
    check("ExecuteStatement", &statement("DELETE FROM notes WHERE k = 1"), Effect::Write, whole);
}

#[test]
fn no_operation_that_changes_something_is_sent_twice() {
    let mut names: Vec<_> =
        OPERATIONS.iter().filter(|it| only_reads(it.operation)).map(|it| it.name).collect();
    names.retain(|name| !name.starts_with("Describe") && !name.starts_with("List"));
    let reads = "GetResourcePolicy GetItem BatchGetItem Query Scan SearchVectors TransactGetItems GetShardIterator GetRecords GetResources";
    assert_eq!(names.join(" "), reads);
}
