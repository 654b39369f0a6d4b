//! PublishBatch of SNS, which takes a form and answers in XML.

use bytes::Bytes;
use serde::Deserialize;
use stator_trigger::{Answer, Message};
use url::form_urlencoded;

use crate::aws::{Refusal, Service};
use crate::queue::{self, BAD_RECORDS, EntryResult};

/// The root of any answer.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Response {
    publish_batch_result: Results,
    get_topic_attributes_result: Option<serde::de::IgnoredAny>,
    error: Refusal,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct Results {
    successful: Members,
    failed: Members,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Members {
    member: Vec<EntryResult>,
}

pub(crate) async fn publish(service: Service<'_>, messages: &[Message]) -> Result<Answer, Answer> {
    let mut fields = Vec::new();
    for (place, message) in messages.iter().enumerate() {
        let name = |name| format!("PublishBatchRequestEntries.member.{}.{name}", place + 1);
        let entry = queue::entry(service, (place, message), "Message");
        fields.extend(entry.into_iter().map(|(field, value)| (name(field), value)));
    }
    let results = request(service, "PublishBatch", fields).await?.publish_batch_result;
    Ok(queue::answer(service, messages.len(), &results.successful.member, &results.failed.member))
}

pub(crate) async fn probe(service: Service<'_>) -> Result<Answer, Answer> {
    let found =
        request(service, "GetTopicAttributes", Vec::new()).await?.get_topic_attributes_result;
    found.map(|_| Answer::Taken(Bytes::new())).ok_or_else(|| service.stranger())
}

async fn request(
    service: Service<'_>,
    action: &str,
    fields: Vec<(String, String)>,
) -> Result<Response, Answer> {
    let head = [("Action", action), ("Version", "2010-03-31"), ("TopicArn", &service.aws.resource)];
    let form = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(head)
        .extend_pairs(fields)
        .finish();
    let headers = [("content-type", "application/x-www-form-urlencoded; charset=utf-8")];
    let response = service.post(&service.aws.endpoint, &headers, form.into()).await?;
    let answer: Response = quick_xml::de::from_reader(&response.body[..]).unwrap_or_default();
    if response.status.is_success() {
        return Ok(answer);
    }
    // The same code stands for a topic that is wrong, and then no record is to be given up.
    let is_about_topic = answer.error.message.contains("TopicArn");
    Err(answer.error.answer(Some(response.status), if is_about_topic { &[] } else { &BAD_RECORDS }))
}
