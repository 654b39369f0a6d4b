//! The parameters of the API, and what becomes of each: asked of the operations themselves.
//!
//! `parameters.txt` names what the API has. A parameter is given values of every kind. If all are taken
//! without a word, nobody reads it: what does not work is refused by its name, never ignored. If one of
//! them is refused by the parameter's name, it does not work (yet); otherwise it works.

use serde_json::{Value, json};
use stator_operation::{Operation, Request};
use stator_protocol::ApiError;

/// What the service does and this server does not: operation, parameter (none for all of it), what.
pub(crate) const DIFFERENCES: &[(&str, &str, &str)] = &[
    (
        "CreateTable",
        "GlobalSecondaryIndexes",
        "their throughput is enforced as the [mode](../guides/capacity.md#throughput) says",
    ),
    (
        "CreateTable",
        "OnDemandThroughput",
        "enforced as the [mode](../guides/capacity.md#throughput) says",
    ),
    (
        "CreateTable",
        "ProvisionedThroughput",
        "may exceed DescribeLimits; enforced as the [mode](../guides/capacity.md#throughput) says",
    ),
    (
        "CreateTable",
        "SSESpecification",
        "names a [key of the cluster](../operations/encryption.md#at-rest), and is refused by a cluster without keys. `stator-node dev` stores and returns it, and encrypts nothing",
    ),
    ("CreateTable", "TableClass", "[saves disk](../guides/table-class.md), not money"),
    ("CreateTable", "WarmThroughput", "stored and returned"),
    (
        "DeleteBackup",
        "",
        "deletes a backup that is CREATING too, but none that belongs to a `Backup` object",
    ),
    (
        "DescribeBackup",
        "",
        "a backup that failed is DELETED, and is listed until DeleteBackup removes it",
    ),
    ("DescribeEndpoints", "", "answers the host that the request was sent to"),
    ("DescribeLimits", "", "the service's default quotas; nothing keeps to them"),
    (
        "DescribeTable",
        "",
        "`ItemCount` and `TableSizeBytes` are of now, not of some hours ago; `WarmThroughput` is what it would be in the service",
    ),
    ("ExportTableToPointInTime", "S3BucketOwner", "must be the account of the cluster's ARNs"),
    (
        "ExportTableToPointInTime",
        "S3SseAlgorithm",
        "`KMS` needs a store of S3; with `AES256` objects get the default encryption of their bucket",
    ),
    ("ListTagsOfResource", "NextToken", "not looked at: all tags of a table are one page"),
    ("ListTagsOfResource", "", "shows a change at once"),
    (
        "PutResourcePolicy",
        "",
        "counts at once, and needs no pause of 15 seconds between two changes",
    ),
    ("RestoreTableFromBackup", "SSESpecificationOverride", "as in CreateTable"),
    ("RestoreTableToPointInTime", "SSESpecificationOverride", "as in CreateTable"),
    ("TagResource", "", "no pause between two changes of one table's tags"),
    ("UntagResource", "", "no pause between two changes of one table's tags"),
    (
        "UpdateTable",
        "",
        "a change is done at once, but for that of a stream: the table is UPDATING in the reply and ACTIVE in the next DescribeTable; the reply has the units from before the change",
    ),
    ("UpdateTable", "BillingMode", "may change as often as one likes"),
    ("UpdateTable", "DeletionProtectionEnabled", "may change as often as one likes"),
    (
        "UpdateTable",
        "GlobalSecondaryIndexUpdates",
        "an index that is deleted is not described any more, while the table is UPDATING",
    ),
    (
        "UpdateTable",
        "OnDemandThroughput",
        "enforced as the [mode](../guides/capacity.md#throughput) says",
    ),
    (
        "UpdateTable",
        "ProvisionedThroughput",
        "may exceed DescribeLimits; enforced as the [mode](../guides/capacity.md#throughput) says",
    ),
    ("UpdateTable", "SSESpecification", "as in CreateTable; may change as often as one likes"),
    ("UpdateTable", "TableClass", "may change as often as one likes"),
    ("UpdateTable", "WarmThroughput", "stored and returned at once"),
    (
        "UpdateTimeToLive",
        "",
        "done once all partitions have the change, not after up to an hour; expired items are deleted within a minute",
    ),
];

/// Bodies that are good, or good enough for every parameter to be read.
fn base(operation: &str) -> Value {
    let arn = "arn:aws:dynamodb:r:000000000000:table/table";
    let stream = format!("{arn}/stream/2026-12-22T20:03:49.007");
    let backup = format!("{arn}/backup/01489602797149-73d8d5bc");
    let key = json!({"pk": {"S": "a"}});
    match operation {
        "CreateTable" => json!({
            "TableName": "table",
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        }),
        "UpdateTable" => json!({"TableName": "table", "BillingMode": "PAY_PER_REQUEST"}),
        "UpdateTimeToLive" => json!({
            "TableName": "table",
            "TimeToLiveSpecification": {"Enabled": true, "AttributeName": "at"},
        }),
        "UpdateContinuousBackups" => json!({
            "TableName": "table",
            "PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": true},
        }),
        "RestoreTableToPointInTime" => json!({
            "SourceTableName": "table",
            "TargetTableName": "other",
            "UseLatestRestorableTime": true,
        }),
        "CreateBackup" => json!({"TableName": "table", "BackupName": "backup"}),
        "DescribeBackup" | "DeleteBackup" => json!({"BackupArn": backup}),
        "RestoreTableFromBackup" => json!({"BackupArn": backup, "TargetTableName": "other"}),
        "ExportTableToPointInTime" => json!({"TableArn": arn, "S3Bucket": "bucket"}),
        "DescribeExport" => json!({"ExportArn": backup.replace("backup", "export")}),
        "DescribeImport" => json!({"ImportArn": backup.replace("backup", "import")}),
        "ImportTable" => json!({
            "S3BucketSource": {"S3Bucket": "bucket"},
            "InputFormat": "CSV",
            "TableCreationParameters": base("CreateTable"),
        }),
        "PutItem" => json!({"TableName": "table", "Item": key}),
        "GetItem" | "DeleteItem" | "UpdateItem" => json!({"TableName": "table", "Key": key}),
        "BatchGetItem" => json!({"RequestItems": {"table": {"Keys": [key]}}}),
        "BatchWriteItem" => {
            json!({"RequestItems": {"table": [{"DeleteRequest": {"Key": key}}]}})
        }
        "TransactWriteItems" => {
            json!({"TransactItems": [{"Delete": {"TableName": "table", "Key": key}}]})
        }
        "TransactGetItems" => {
            json!({"TransactItems": [{"Get": {"TableName": "table", "Key": key}}]})
        }
        "SearchVectors" => {
            json!({"TableName": "table", "IndexName": "near", "TopK": 1, "SearchVector": []})
        }
        "ExecuteStatement" => json!({"Statement": "SELECT * FROM music"}),
        "ExecuteTransaction" => json!({"TransactStatements": [base("ExecuteStatement")]}),
        "BatchExecuteStatement" => json!({"Statements": [base("ExecuteStatement")]}),
        "TagResource" => json!({"ResourceArn": arn, "Tags": [{"Key": "a", "Value": "b"}]}),
        "UntagResource" => json!({"ResourceArn": arn, "TagKeys": ["a"]}),
        "ListTagsOfResource" => json!({"ResourceArn": arn}),
        "ListTables" | "DescribeLimits" | "DescribeEndpoints" | "ListStreams" => json!({}),
        "DescribeStream" => json!({"StreamArn": stream}),
        "GetShardIterator" => json!({
            "StreamArn": stream,
            "ShardId": "shardId-00000001766433829007-0000002a",
            "ShardIteratorType": "TRIM_HORIZON",
        }),
        "GetRecords" => json!({"ShardIterator": "of no use"}),
        _ => json!({"TableName": "table"}),
    }
}

/// Values of every kind, and some that say something.
fn values() -> Vec<Value> {
    vec![
        json!(true),
        json!(1),
        json!(""),
        json!("EVENTUAL"),
        json!("ENABLED"),
        json!([]),
        json!({}),
        json!([{"IndexName": "index"}]),
        json!(["a"]),
        json!({"a": {"S": "b"}}),
        json!({"StreamEnabled": true, "Enabled": true}),
    ]
}

/// What becomes of a parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Support {
    Works,
    Refused,
    Ignored,
}

/// What becomes of an operation's parameter.
pub(crate) fn support(operation: Operation, name: &str, parameter: &str) -> Support {
    let answers: Vec<Result<Request, ApiError>> = values()
        .into_iter()
        .map(|value| {
            let mut body = base(name);
            let members = body.as_object_mut().expect("an object");
            members.insert(parameter.to_owned(), value);
            Request::parse(operation, body.to_string().as_bytes())
        })
        .collect();
    let refused = |answer: &Result<Request, ApiError>| {
        let text = answer.as_ref().err().and_then(ApiError::message).unwrap_or_default();
        text.split_once(" not supported by this server yet")
            .is_some_and(|(names, _)| names.split([',', ' ']).any(|it| it == parameter))
    };
    if answers.iter().any(refused) {
        Support::Refused
    } else if answers.iter().all(Result::is_ok) {
        Support::Ignored
    } else {
        Support::Works
    }
}

/// An operation of the API, by its target, and its parameters.
pub(crate) fn api() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    let lines = include_str!("parameters.txt").lines();
    lines.filter(|line| !line.starts_with('#')).map(|line| {
        let mut words = line.split(' ');
        (words.next().expect("a target"), words.collect())
    })
}

/// What is otherwise here; empty if nothing is.
pub(crate) fn difference(operation: &str, parameter: &str) -> &'static str {
    let is_it = |(of, what, _): &&(&str, &str, &str)| *of == operation && *what == parameter;
    DIFFERENCES.iter().find(is_it).map_or("", |(_, _, text)| text)
}
