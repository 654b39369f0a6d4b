//! PutRecords of Kinesis.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use bytes::Bytes;
use serde_json::{Value, json};
use stator_trigger::{Answer, Aws, Message};

use crate::aws::{Signer, text};
use crate::web::Web;

/// What a stream takes in a record, unless it is set to more. It refuses a larger one like any invalid request.
const RECORD_BYTES: usize = 1 << 20;
/// The errors that are about the records, and not about the stream.
const BAD_RECORDS: [&str; 2] = ["ValidationException", "InvalidArgumentException"];

pub(crate) async fn put(
    web: &Web,
    signer: &Signer,
    aws: &Aws,
    messages: &[Message],
) -> Result<Answer, Answer> {
    let entry = |it: &Message| json!({"Data": BASE64.encode(&it.value), "PartitionKey": String::from_utf8_lossy(&it.key)});
    let records = messages.iter().map(entry).collect();
    let is_large = messages.iter().any(|it| it.key.len() + it.value.len() > RECORD_BYTES);
    let answer = match request(web, signer, aws, "PutRecords", Some(records)).await {
        Err(Answer::Failed(why)) if is_large => return Err(Answer::TooLarge(why)),
        answer => answer?,
    };
    let results = answer.get("Records").and_then(Value::as_array);
    let results = results
        .filter(|it| it.len() == messages.len())
        .ok_or_else(|| Answer::Unavailable("it does not answer as Kinesis does".to_owned()))?;
    let refusal = |result| {
        let code: String =
            text(result, &["ErrorCode"]).unwrap_or_default().chars().take(100).collect();
        let refused = || Answer::Unavailable(format!("it refuses some records with {code}"));
        text(result, &["SequenceNumber"]).is_none().then(refused)
    };
    Ok(Answer::of_each(results.iter().map(refusal).collect()))
}

pub(crate) async fn probe(web: &Web, signer: &Signer, aws: &Aws) -> Result<Answer, Answer> {
    let answer = request(web, signer, aws, "DescribeStreamSummary", None).await?;
    match answer.pointer("/StreamDescriptionSummary/StreamStatus").and_then(Value::as_str) {
        Some("ACTIVE" | "UPDATING") => Ok(Answer::Taken(Bytes::new())),
        Some(_) | None => Err(Answer::Unavailable("the stream is not ACTIVE".to_owned())),
    }
}

async fn request(
    web: &Web,
    signer: &Signer,
    aws: &Aws,
    operation: &str,
    records: Option<Vec<Value>>,
) -> Result<Value, Answer> {
    // Some servers know streams only by their names.
    let (arn, name) = (&aws.resource, aws.resource.rsplit('/').next());
    let body = match records {
        Some(records) => json!({"StreamARN": arn, "StreamName": name, "Records": records}),
        None => json!({"StreamARN": arn, "StreamName": name}),
    };
    let target = format!("Kinesis_20131202.{operation}");
    let headers = [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", &target)];
    let response = signer
        .post(web, ("kinesis", &aws.region, &aws.endpoint), &headers, body.to_string().into())
        .await?;
    let answer: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    if response.status.is_success() {
        return Ok(answer);
    }
    // Its message may quote a record.
    let code = text(&answer, &["__type"]).and_then(|it| it.rsplit('#').next()).unwrap_or_default();
    let why = format!(
        "it answers {} {}",
        response.status.as_u16(),
        code.chars().take(100).collect::<String>()
    );
    Err(if response.status.as_u16() == 413 {
        Answer::TooLarge(why)
    } else if BAD_RECORDS.contains(&code) {
        Answer::Failed(why)
    } else {
        Answer::Unavailable(why)
    })
}
