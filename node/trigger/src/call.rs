//! What is sent to a target, and what comes back.

use std::collections::HashMap;

use bytes::Bytes;
use serde_json::{Value, json};
use stator_admin::api::trigger::BodyFormat;
use stator_model::Timestamp;
use xxhash_rust::xxh3::{Xxh3, xxh3_128_with_seed};

use crate::record::parse;
use crate::{Protocol, Record, Target, file};

const JSON: &str = "application/json";

/// What is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Call {
    /// To a service or a function.
    Request {
        /// The same whenever the same records are sent.
        id: u128,
        /// That of the body.
        content_type: &'static str,
        /// The body.
        body: Bytes,
    },
    /// To a topic, a stream, a queue or a bus.
    Messages(Vec<Message>),
    /// To an object store.
    File {
        /// The name of the object.
        name: String,
        /// Its bytes.
        body: Bytes,
    },
    /// Nothing: it only shows whether the target is there.
    Probe,
}

/// A record as a message of its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// That of the record.
    pub id: u128,
    /// What decides its partition, shard or group.
    pub key: Bytes,
    /// The record. It is empty in a tombstone.
    pub value: Bytes,
    /// A FIFO queue drops a message that repeats this. A retry keeps it; a replay and another trigger do not.
    pub deduplication: u128,
}

/// The trigger that makes a call.
#[derive(Clone, Debug, Default)]
pub struct Sender {
    /// Its name.
    pub name: String,
    /// The ARN of its table.
    pub source: String,
    /// It differs between triggers of a table, and for each replay and each resend.
    pub run: u64,
}

/// What comes back. A text says what happened, and has nothing of the records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The target has all of it, unless this body of its answer says otherwise.
    Taken(Bytes),
    /// The target has failed on it. That uses an attempt.
    Failed(String),
    /// It was sent, and the target may still work on it. That uses an attempt.
    Unanswered(String),
    /// The target is away or busy, or is not set up for it. Only the age of the records ends such attempts.
    Unavailable(String),
    /// A runner has no process free. That is no failure, and another runner may have one.
    Busy,
    /// The target takes no call of that size. That uses no attempt.
    TooLarge(String),
    /// Whether the target has taken each message, and its answer to the others.
    Partly(Vec<bool>, Box<Self>),
}

impl Answer {
    /// The answer to a call of which each message has its own. `None` stands for one that is taken.
    pub fn of_each(each: Vec<Option<Self>>) -> Self {
        let is_taken = each.iter().map(Option::is_none).collect();
        // Size first: no other answer would end by itself while such a message is there.
        let refusal = each.into_iter().flatten().min_by_key(|it| !matches!(it, Self::TooLarge(_)));
        refusal.map_or(Self::Taken(Bytes::new()), |it| Self::Partly(is_taken, Box::new(it)))
    }

    /// Why not all of the call is taken, if it is not.
    pub fn problem(&self) -> Option<&str> {
        match self {
            Self::Taken(_) => None,
            Self::Busy => Some("all its processes are busy"),
            Self::Failed(why)
            | Self::Unanswered(why)
            | Self::Unavailable(why)
            | Self::TooLarge(why) => Some(why),
            Self::Partly(_, rest) => rest.problem(),
        }
    }

    /// Whether the size of the call, or of a message, was refused.
    pub fn is_too_large(&self) -> bool {
        matches!(self, Self::TooLarge(_))
            || matches!(self, Self::Partly(_, rest) if rest.is_too_large())
    }
}

impl Call {
    /// The call that gives these records to a target.
    pub fn of(records: &[Record], target: &Target, sender: &Sender) -> Self {
        let format = match &target.protocol {
            Protocol::Http(http) => http.format,
            Protocol::Lambda(_) => BodyFormat::Lambda,
            Protocol::Files(files) => {
                let name = file::name(records, files, &sender.name);
                return Self::File { name, body: file::body(records).into() };
            }
            Protocol::Kafka(_)
            | Protocol::Kinesis(_)
            | Protocol::Sqs(_)
            | Protocol::Sns(_)
            | Protocol::EventBridge(_) => {
                let message = |record| message(record, target, sender);
                return Self::Messages(records.iter().map(message).collect());
            }
        };
        let events = || records.iter().map(|record| cloud_event(record, &sender.source));
        let (content_type, body) = match format {
            BodyFormat::Lambda => (JSON, lambda_event(records)),
            BodyFormat::CloudEvents => ("application/cloudevents+json", join(b"", events(), b"")),
            BodyFormat::CloudEventsBatch => {
                ("application/cloudevents-batch+json", join(b"[", events(), b"]"))
            }
        };
        Self::Request { id: id_of(records), content_type, body: body.into() }
    }

    /// The call that gives a document to a target as it is. Where records are messages, it is one.
    pub fn of_document(id: u128, body: Bytes, target: &Target) -> Self {
        if target.has_handler() {
            return Self::Request { id, content_type: JSON, body };
        }
        let (key, deduplication) = (format!("{id:032X}").into(), xxh3_128_with_seed(&body, 0));
        Self::Messages(vec![Message { id, key, value: body, deduplication }])
    }
}

fn message(record: &Record, target: &Target, sender: &Sender) -> Message {
    let (key, is_tombstone) = if let Protocol::Kafka(kafka) = &target.protocol {
        (record.key.clone(), kafka.has_tombstones && record.is_removal)
    } else {
        // The services of AWS take only short keys.
        (format!("{:032X}", record.key_hash()).into(), false)
    };
    Message {
        id: record.id,
        key,
        value: if is_tombstone { Bytes::new() } else { record.json.clone() },
        deduplication: xxh3_128_with_seed(&record.id.to_be_bytes(), sender.run),
    }
}

pub(crate) fn id_of(records: &[Record]) -> u128 {
    let mut hash = Xxh3::new();
    records.iter().for_each(|record| hash.update(&record.id.to_be_bytes()));
    hash.digest128()
}

pub(crate) fn lambda_event(records: &[Record]) -> Vec<u8> {
    join(b"{\"Records\":[", records.iter().map(|it| &it.json), b"]}")
}

fn join(start: &[u8], parts: impl Iterator<Item = impl AsRef<[u8]>>, end: &[u8]) -> Vec<u8> {
    let mut all = start.to_vec();
    for (at, part) in parts.enumerate() {
        all.extend((at > 0).then_some(b','));
        all.extend_from_slice(part.as_ref());
    }
    all.extend_from_slice(end);
    all
}

fn cloud_event(record: &Record, source: &str) -> Vec<u8> {
    let (id, time, source) = (record.id, record.time, json!(source));
    let head = format!(
        r#"{{"specversion":"1.0","id":"{id:032x}","source":{source},"type":"dev.stator.change","time":"{time}","datacontenttype":"{JSON}","data":"#
    );
    [head.as_bytes(), &record.json, b"}"].concat()
}

/// How many of the first records a partial answer lets pass. An answer that makes no sense lets none.
pub(crate) fn passed(answer: &[u8], records: &[Record]) -> usize {
    if answer.trim_ascii().is_empty() {
        return records.len();
    }
    let Some(answer) = parse(answer) else { return 0 };
    // The items of a load are not in the order of their numbers, and two may share one.
    let places: HashMap<_, _> =
        records.iter().enumerate().rev().map(|(at, it)| (it.at, at)).collect();
    let place = |entry: &Value| {
        let at = Timestamp::of_sequence_number(entry.get("itemIdentifier")?.as_str()?)?;
        places.get(&at).copied()
    };
    match answer.get("batchItemFailures") {
        None | Some(Value::Null) => records.len(),
        Some(Value::Array(all)) => {
            all.iter().map(|it| place(it).unwrap_or(0)).min().unwrap_or(records.len())
        }
        Some(_) => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::tests::record;
    use crate::settings::tests::settings;

    #[test]
    fn a_fifo_queue_can_tell_a_retry_from_a_replay() {
        let queue = json!({"target": {"sqs": {"queueARN": "arn:aws:sqs:here-1:1:q.fifo"}}});
        let target = settings(&queue).unwrap().target;
        let call = |run| Call::of(&[record(1, 0)], &target, &Sender { run, ..Sender::default() });
        assert_eq!(call(1), call(1));
        assert_ne!(call(1), call(2));
    }

    #[test]
    fn a_partial_answer_is_read_as_lambda_reads_it() {
        let records = [0, 1, 2].map(|number| record(number, 0));
        let naming = |ids: Value| json!({"batchItemFailures": ids}).to_string();
        let id = |at: usize| json!({"itemIdentifier": records[at].sequence()});
        for all in ["", "null", "{}", "[]", &naming(json!([])), &naming(Value::Null)] {
            assert_eq!(passed(all.as_bytes(), &records), 3, "{all}");
        }
        assert_eq!(passed(naming(json!([id(2), id(1)])).as_bytes(), &records), 1);
        for entry in [
            json!({"itemIdentifier": ""}),
            json!({"itemIdentifier": null}),
            json!({"itemIdentifier": "7"}),
            json!({"id": "7"}),
        ] {
            assert_eq!(passed(naming(json!([id(2), entry])).as_bytes(), &records), 0, "{entry}");
        }
        assert_eq!(passed(b"ok", &records), 0);
    }
}
