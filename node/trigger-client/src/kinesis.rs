//! PutRecords of Kinesis.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use bytes::Bytes;
use serde_json::{Value, json};
use stator_trigger::{Answer, Message};

use crate::aws::{Service, by_position};

/// What a stream takes in a record, unless it is set to more. It refuses a larger one like any invalid request.
const RECORD_BYTES: usize = 1 << 20;
/// The errors that are about the records, and not about the stream.
const BAD_RECORDS: [&str; 2] = ["ValidationException", "InvalidArgumentException"];

pub(crate) async fn put(service: Service<'_>, messages: &[Message]) -> Result<Answer, Answer> {
    let entry = |it: &Message| json!({"Data": BASE64.encode(&it.value), "PartitionKey": String::from_utf8_lossy(&it.key)});
    let records = messages.iter().map(entry).collect();
    let is_large = messages.iter().any(|it| it.key.len() + it.value.len() > RECORD_BYTES);
    let answer = match request(service, "PutRecords", Some(records)).await {
        Err(Answer::Failed(why)) if is_large => return Err(Answer::TooLarge(why)),
        answer => answer?,
    };
    let results = answer.get("Records").and_then(Value::as_array);
    let results = results.filter(|it| it.len() == messages.len());
    Ok(by_position(results.ok_or_else(|| service.stranger())?, "SequenceNumber", &[]))
}

pub(crate) async fn probe(service: Service<'_>) -> Result<Answer, Answer> {
    let answer = request(service, "DescribeStreamSummary", None).await?;
    match answer.pointer("/StreamDescriptionSummary/StreamStatus").and_then(Value::as_str) {
        Some("ACTIVE" | "UPDATING") => Ok(Answer::Taken(Bytes::new())),
        Some(_) | None => Err(Answer::Unavailable("the stream is not ACTIVE".to_owned())),
    }
}

async fn request(
    service: Service<'_>,
    operation: &str,
    records: Option<Vec<Value>>,
) -> Result<Value, Answer> {
    // Some servers know streams only by their names.
    let (arn, name) = (&service.aws.resource, service.aws.resource.rsplit('/').next());
    let body = match records {
        Some(records) => json!({"StreamARN": arn, "StreamName": name, "Records": records}),
        None => json!({"StreamARN": arn, "StreamName": name}),
    };
    service.json(("1.1", &format!("Kinesis_20131202.{operation}")), &body, &BAD_RECORDS).await
}
