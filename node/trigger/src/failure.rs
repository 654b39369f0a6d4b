//! Records that are given up, and the document that a destination for failures gets of them.

use bytes::Bytes;
use serde_json::{Value, json};
use stator_model::{Timestamp, UnixMillis};

use crate::Record;
use crate::call::{id_of, lambda_event};
use crate::record::parse;

/// Records that are given up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// In their order; never none.
    pub records: Vec<Record>,
    /// Why.
    pub cause: Cause,
    /// How often the target has failed on them.
    pub calls: u32,
    /// Why the last call has failed, if there was one.
    pub problem: Option<String>,
}

/// Why records are given up, in Lambda's words where it has any.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// They have had all their attempts.
    RetryAttemptsExhausted,
    /// They are too old.
    RecordAgeExceeded,
    /// The target refuses its size, even alone.
    RecordTooLarge,
}

impl Failure {
    /// The same whenever the same records are given up.
    pub fn id(&self) -> u128 {
        id_of(&self.records)
    }

    /// The name of its object. Names are in the order of the first records.
    pub fn object_name(&self) -> String {
        let first = self.records.first().map(Record::sequence).unwrap_or_default();
        format!("{first}-{:032x}-{}-{:?}.json", self.id(), self.records.len(), self.cause)
    }

    /// Takes the later half of its records away; `None` if it has only one.
    pub fn split(&mut self) -> Option<Self> {
        let half = Some(self.records.len() / 2).filter(|it| *it > 0)?;
        Some(Self { records: self.records.split_off(half), problem: self.problem.clone(), ..*self })
    }

    /// Its [summary](Self::summary), with the event as `payload`.
    pub fn document(&self, function: &str, shard: &str, now: UnixMillis) -> Bytes {
        let mut document = self.describe(function, shard, now);
        let payload = String::from_utf8_lossy(&lambda_event(&self.records)).into();
        document.as_object_mut().map(|fields| fields.insert("payload".to_owned(), payload));
        document.to_string().into()
    }

    /// Lambda's record of a failure. `function` is the address of the target, `shard` the id of the first.
    pub fn summary(&self, function: &str, shard: &str, now: UnixMillis) -> Bytes {
        self.describe(function, shard, now).to_string().into()
    }

    fn describe(&self, function: &str, shard: &str, now: UnixMillis) -> Value {
        let (first, last) = (self.records.first(), self.records.last());
        let time = |record: Option<&Record>| record.map(|it| it.time.whole_second().to_string());
        let stream = first.and_then(|it| Some(parse(&it.json)?.get_mut("eventSourceARN")?.take()));
        json!({
            "version": "1.0",
            "timestamp": now.to_string(),
            "requestContext": {
                "requestId": format!("{:032x}", self.id()),
                "functionArn": function,
                "condition": format!("{:?}", self.cause),
                "approximateInvokeCount": self.calls,
            },
            "responseContext": {"functionError": (self.calls > 0).then_some("Unhandled"), "errorMessage": self.problem},
            "DDBStreamBatchInfo": {
                "shardId": shard,
                "startSequenceNumber": first.map(Record::sequence),
                "endSequenceNumber": last.map(Record::sequence),
                "approximateArrivalOfFirstRecord": time(first),
                "approximateArrivalOfLastRecord": time(last),
                "batchSize": self.records.len(),
                "streamArn": stream,
            },
        })
    }

    /// The ARN of the stream in such a document, and its records, marked as sent again; `None` if it is none.
    pub fn records_in(document: &[u8]) -> Option<(String, Vec<Record>)> {
        let document = parse(document)?;
        let stream =
            document.pointer("/DDBStreamBatchInfo/streamArn")?.as_str().unwrap_or_default();
        let mut event = parse(document.get("payload")?.as_str()?.as_bytes())?;
        let records = event.get_mut("Records")?.as_array_mut()?.drain(..).map(Record::resent);
        Some((stream.to_owned(), records.collect::<Option<_>>()?))
    }
}

/// What the [name of an object](Failure::object_name) says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredBatch<'a> {
    /// The place of its first record.
    pub first: Timestamp,
    /// Its id, in hexadecimal.
    pub id: &'a str,
    /// How many records it has. Names from before feature level 15 lack this and the cause.
    pub records: Option<u64>,
    /// Why it was given up.
    pub cause: Option<&'a str>,
}

impl<'a> StoredBatch<'a> {
    /// `None` if no trigger has given that name.
    pub fn named(object: &'a str) -> Option<Self> {
        let mut parts = object.rsplit('/').next()?.strip_suffix(".json")?.split('-');
        Some(Self {
            first: Timestamp::of_sequence_number(parts.next()?)?,
            id: parts.next()?,
            records: parts.next().and_then(|count| count.parse().ok()),
            cause: parts.next(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::tests::record;

    #[test]
    fn the_document_has_the_whole_batch() {
        let records = vec![record(3, 1), record(5, 2)];
        let failure = Failure {
            records: records.clone(),
            cause: Cause::RetryAttemptsExhausted,
            calls: 2,
            problem: None,
        };
        let document = failure.document("f", "s", UnixMillis(0));
        let (_, resent) = Failure::records_in(&document).unwrap();
        assert_eq!(resent.len(), 2);
        for (resent, record) in resent.into_iter().zip(records) {
            let mut json = parse(&record.json).unwrap();
            json["statorDelivery"] = "RESEND".into();
            assert_eq!(resent, Record { json: json.to_string().into(), ..record });
        }
        let (name, id) = (failure.object_name(), format!("{:032x}", failure.id()));
        let cause = Some("RetryAttemptsExhausted");
        let stored = StoredBatch { first: record(3, 1).at, id: &id, records: Some(2), cause };
        assert_eq!(StoredBatch::named(&format!("a-b/{name}")).as_ref(), Some(&stored));
        let older = format!("{}-{id}.json", record(3, 1).sequence());
        let stored = StoredBatch { records: None, cause: None, ..stored };
        assert_eq!(StoredBatch::named(&older), Some(stored));
        let document = parse(&document).unwrap();
        assert_eq!(document["requestContext"]["condition"], "RetryAttemptsExhausted");
        assert_eq!(document["DDBStreamBatchInfo"]["endSequenceNumber"], record(5, 2).sequence());
        assert_eq!(Failure::records_in(b"{}"), None);
    }
}
