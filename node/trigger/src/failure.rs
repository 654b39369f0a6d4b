//! Records that are given up, and the document that a destination for failures gets of them.

use bytes::Bytes;
use serde_json::{Value, json};
use stator_model::UnixMillis;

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
        format!(
            "{}-{:032x}.json",
            self.records.first().map(Record::sequence).unwrap_or_default(),
            self.id()
        )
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
        let time =
            |record: Option<&Record>| record.map(|it| it.at.millis().whole_second().to_string());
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

    /// The records in such a document; `None` if it is none.
    pub fn records_in(document: &[u8]) -> Option<Vec<Record>> {
        let event = parse(parse(document)?.get("payload")?.as_str()?.as_bytes())?;
        event.get("Records")?.as_array()?.iter().map(Record::of_json).collect()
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
        assert_eq!(Failure::records_in(&document), Some(records));
        let document = parse(&document).unwrap();
        assert_eq!(document["requestContext"]["condition"], "RetryAttemptsExhausted");
        assert_eq!(document["DDBStreamBatchInfo"]["endSequenceNumber"], record(5, 2).sequence());
        assert_eq!(Failure::records_in(b"{}"), None);
    }
}
