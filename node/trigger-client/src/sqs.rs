//! SendMessageBatch of SQS.

use bytes::Bytes;
use serde::Deserialize;
use serde_json::{Value, json};
use stator_trigger::{Answer, Aws, Message};

use crate::aws::Service;
use crate::queue::{self, BAD_RECORDS, EntryResult};

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Results {
    successful: Vec<EntryResult>,
    failed: Vec<EntryResult>,
}

pub(crate) async fn send(service: Service<'_>, messages: &[Message]) -> Result<Answer, Answer> {
    let entry = |entry| Value::from_iter(queue::entry(service, entry, "MessageBody"));
    let entries: Value = messages.iter().enumerate().map(entry).collect();
    let request = json!({"QueueUrl": url(service.aws), "Entries": entries});
    let answer =
        service.json(("1.0", "AmazonSQS.SendMessageBatch"), &request, &BAD_RECORDS).await?;
    let Results { successful, failed } = serde_json::from_value(answer).unwrap_or_default();
    Ok(queue::answer(service, messages.len(), &successful, &failed))
}

pub(crate) async fn probe(service: Service<'_>) -> Result<Answer, Answer> {
    let request = json!({"QueueUrl": url(service.aws), "AttributeNames": ["QueueArn"]});
    let answer = service.json(("1.0", "AmazonSQS.GetQueueAttributes"), &request, &[]).await?;
    answer.get("Attributes").map(|_| Answer::Taken(Bytes::new())).ok_or_else(|| service.stranger())
}

/// The endpoint, and the account and the name from the ARN.
fn url(queue: &Aws) -> String {
    let path: Vec<&str> = queue.resource.split(':').skip(4).collect();
    format!("{}/{}", queue.endpoint.as_str().trim_end_matches('/'), path.join("/"))
}
