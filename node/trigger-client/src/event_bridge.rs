//! PutEvents of EventBridge. It takes events for a bus that does not exist, so only the probe shows a wrong name.

use bytes::Bytes;
use serde_json::{Value, json};
use stator_trigger::{Answer, Message};

use crate::aws::{Service, by_position};

/// The errors that are about the records, and not about the bus.
const BAD_RECORDS: [&str; 3] = ["ValidationException", "InvalidArgument", "MalformedDetail"];

pub(crate) async fn put(service: Service<'_>, messages: &[Message]) -> Result<Answer, Answer> {
    let entry = |message: &Message| {
        json!({
            "EventBusName": service.aws.resource,
            "Source": "dev.stator",
            "DetailType": "dev.stator.change",
            "Detail": String::from_utf8_lossy(&message.value),
        })
    };
    let request = json!({"Entries": messages.iter().map(entry).collect::<Value>()});
    let answer = service.json(("1.1", "AWSEvents.PutEvents"), &request, &BAD_RECORDS).await?;
    let results = answer.get("Entries").and_then(Value::as_array);
    let results = results.filter(|results| results.len() == messages.len());
    Ok(by_position(results.ok_or_else(|| service.stranger())?, "EventId", &BAD_RECORDS))
}

pub(crate) async fn probe(service: Service<'_>) -> Result<Answer, Answer> {
    let request = json!({"Name": service.aws.resource});
    let answer = service.json(("1.1", "AWSEvents.DescribeEventBus"), &request, &[]).await?;
    answer.get("Arn").map(|_| Answer::Taken(Bytes::new())).ok_or_else(|| service.stranger())
}
