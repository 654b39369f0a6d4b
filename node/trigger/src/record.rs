//! A change, as a target gets it.

use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use bytes::Bytes;
use serde_json::{Value, json};
use stator_model::trigger::Precision;
use stator_model::{Timestamp, UnixMillis};
use xxhash_rust::xxh3::xxh3_128;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The same whenever it is sent, and that of no other record.
    pub id: u128,
    /// Its place in its partition.
    pub at: Timestamp,
    /// When the change was made, or the item loaded.
    pub time: UnixMillis,
    /// Whether it is a REMOVE.
    pub is_removal: bool,
    /// The key of its item, in JSON.
    pub key: Bytes,
    /// All of it, in JSON.
    pub json: Bytes,
    /// When the shard began that has it.
    pub shard: Timestamp,
}

impl Record {
    /// What the records of one item share.
    pub(crate) fn key_hash(&self) -> u128 {
        xxh3_128(&self.key)
    }

    /// Its sequence number, as the stream has it.
    pub(crate) fn sequence(&self) -> String {
        self.at.sequence_number()
    }

    /// The same change as DynamoDB puts it into Kinesis. It has a table in the place of a stream, and no sequence number.
    #[must_use]
    pub fn for_kinesis(self, table: &str, precision: Precision) -> Self {
        let mut record = parse(&self.json).unwrap_or_default();
        let mut take = |path: &str| record.pointer_mut(path).map(Value::take).unwrap_or_default();
        let millis = self.at.millis();
        let mut change = match precision {
            Precision::Millisecond => json!({"ApproximateCreationDateTime": millis.0}),
            Precision::Microsecond => {
                // The writes of one millisecond are counted, so consumers can order them.
                let count = self.at.bits().saturating_sub(Timestamp::before(millis).bits() + 1);
                json!({"ApproximateCreationDateTime": millis.0 * 1_000 + count.min(999), "ApproximateCreationDateTimePrecision": "MICROSECOND"})
            }
        };
        for name in ["Keys", "NewImage", "OldImage", "SizeBytes"] {
            let mut value = take(&format!("/dynamodb/{name}"));
            encode_again(&mut value);
            if let Some(change) = change.as_object_mut().filter(|_| !value.is_null()) {
                change.insert(name.to_owned(), value);
            }
        }
        let id = self.id;
        let id = format!(
            "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
            id >> 96,
            id >> 80 & 0xffff,
            id >> 64 & 0xffff,
            id >> 48 & 0xffff,
            id & 0xffff_ffff_ffff
        );
        let record = json!({
            "awsRegion": take("/awsRegion"),
            "eventID": id,
            "eventName": take("/eventName"),
            "userIdentity": take("/userIdentity"),
            "recordFormat": "application/json",
            "tableName": table,
            "dynamodb": change,
            "eventSource": "aws:dynamodb",
        });
        Self { json: record.to_string().into(), ..self }
    }

    /// A record of an event that was stored, marked as one that is sent again; `None` if it is none.
    pub(crate) fn resent(mut record: Value) -> Option<Self> {
        record.as_object_mut()?.insert("statorDelivery".to_owned(), "RESEND".into());
        let text = |path| record.pointer(path)?.as_str();
        let at = Timestamp::of_sequence_number(text("/dynamodb/SequenceNumber")?)?;
        let seconds =
            record.pointer("/dynamodb/ApproximateCreationDateTime").and_then(Value::as_f64);
        let loaded =
            seconds.filter(|_| at.is_loaded()).and_then(|it| Duration::try_from_secs_f64(it).ok());
        let loaded = loaded.map(|time| UnixMillis(time.as_secs().saturating_mul(1_000)));
        Some(Self {
            id: u128::from_str_radix(text("/eventID")?, 16).ok()?,
            at,
            time: loaded.unwrap_or(at.millis()),
            is_removal: text("/eventName") == Some("REMOVE"),
            key: record.pointer("/dynamodb/Keys")?.to_string().into(),
            json: record.to_string().into(),
            shard: Timestamp::ZERO,
        })
    }
}

/// Items are nested 32 deep at most, which is well within the limit of the parser.
pub(crate) fn parse(json: &[u8]) -> Option<Value> {
    serde_json::from_slice(json).ok()
}

/// In Kinesis, binary values are in base64 twice. `attributes` is an item or a map.
fn encode_again(attributes: &mut Value) {
    attributes
        .as_object_mut()
        .into_iter()
        .flat_map(|it| it.values_mut())
        .for_each(encode_value_again);
}

fn encode_value_again(typed: &mut Value) {
    let encode = |text: &mut Value| *text = BASE64.encode(text.as_str().unwrap_or_default()).into();
    for (kind, value) in typed.as_object_mut().into_iter().flatten() {
        match kind.as_str() {
            "B" => encode(value),
            "BS" => value.as_array_mut().into_iter().flatten().for_each(encode),
            "L" => value.as_array_mut().into_iter().flatten().for_each(encode_value_again),
            "M" => encode_again(value),
            _ => {}
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The change with this number, of the item with this one.
    pub(crate) fn record(number: u64, item: u8) -> Record {
        let at = Timestamp::from_bits(Timestamp::before(UnixMillis(1_000)).bits() + 1 + number);
        let key = json!({"pk": {"N": item.to_string()}});
        let json = json!({"eventID": format!("{number:032x}"), "dynamodb": {"Keys": key, "SequenceNumber": at.sequence_number()}});
        Record {
            id: number.into(),
            at,
            time: at.millis(),
            is_removal: false,
            key: key.to_string().into(),
            json: json.to_string().into(),
            shard: Timestamp::ZERO,
        }
    }

    #[test]
    fn a_loaded_item_that_is_sent_again_keeps_the_time_of_its_load() {
        let number = Timestamp::of_loaded(7).sequence_number();
        let change = json!({"Keys": {}, "SequenceNumber": number, "ApproximateCreationDateTime": 1_700_000_000.0});
        let record = Record::resent(json!({"eventID": "1", "dynamodb": change})).unwrap();
        assert_eq!(record.time, UnixMillis(1_700_000_000_000));
    }

    #[test]
    fn in_kinesis_a_record_has_the_form_that_dynamodb_gives_it() {
        let image = json!({"B": {"S": "B"}, "b": {"B": "AQ=="}, "m": {"M": {"l": {"L": [{"BS": ["AQ=="]}]}}}});
        let change = json!({"Keys": {}, "NewImage": image, "SizeBytes": 9, "SequenceNumber": "1", "StreamViewType": "x"});
        let json = json!({"awsRegion": "r", "eventName": "INSERT", "eventVersion": "1.1", "dynamodb": change});
        let record = Record { json: json.to_string().into(), ..record(7, 0) };
        let image = json!({"B": {"S": "B"}, "b": {"B": "QVE9PQ=="}, "m": {"M": {"l": {"L": [{"BS": ["QVE9PQ=="]}]}}}});
        let expected = json!({
            "awsRegion": "r", "eventID": "00000000-0000-0000-0000-000000000007", "eventName": "INSERT", "userIdentity": null,
            "recordFormat": "application/json", "tableName": "t", "eventSource": "aws:dynamodb",
            "dynamodb": {"ApproximateCreationDateTime": 1_000, "Keys": {}, "NewImage": image, "SizeBytes": 9},
        });
        assert_eq!(
            parse(&record.clone().for_kinesis("t", Precision::Millisecond).json),
            Some(expected)
        );
        let fine = parse(&record.for_kinesis("t", Precision::Microsecond).json).unwrap();
        assert_eq!(fine["dynamodb"]["ApproximateCreationDateTime"], 1_000_007);
    }
}
