//! What SQS and SNS share: the entries of a batch, and their results.

use serde::Deserialize;
use stator_trigger::{Answer, Message};

use crate::aws::{Refusal, Service};

/// The errors that are about the messages, and not about the queue or the topic.
pub(crate) const BAD_RECORDS: [&str; 3] =
    ["InvalidParameterValue", "InvalidParameter", "InvalidMessageContents"];

/// What became of one entry.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct EntryResult {
    id: String,
    code: String,
    message: String,
}

/// The fields of the entry at this place. `body` is the name of that with the record.
pub(crate) fn entry(
    service: Service<'_>,
    (place, message): (usize, &Message),
    body: &'static str,
) -> Vec<(&'static str, String)> {
    // Of all that JSON leaves as it is, the services refuse these two.
    let record = String::from_utf8_lossy(&message.value);
    let record = record.replace('\u{fffe}', "\\ufffe").replace('\u{ffff}', "\\uffff");
    let mut fields = vec![("Id", place.to_string()), (body, record)];
    if service.aws.is_fifo() {
        fields.push(("MessageGroupId", String::from_utf8_lossy(&message.key).into_owned()));
        fields.push(("MessageDeduplicationId", format!("{:032x}", message.deduplication)));
    }
    fields
}

/// The answer to so many entries. One counts as taken only if it is named as such.
pub(crate) fn answer(
    service: Service<'_>,
    count: usize,
    successful: &[EntryResult],
    failed: &[EntryResult],
) -> Answer {
    let each = (0..count).map(|place| {
        let is_it = |result: &&EntryResult| result.id == place.to_string();
        match failed.iter().find(is_it) {
            Some(EntryResult { code, message, .. }) => {
                let refusal = Refusal { code: code.clone(), message: message.clone() };
                Some(refusal.answer(None, &BAD_RECORDS))
            }
            None => successful.iter().find(is_it).is_none().then(|| service.stranger()),
        }
    });
    Answer::of_each(each.collect())
}
