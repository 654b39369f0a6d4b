//! A record of a stream, as clients see it ("Record" and "StreamRecord", API reference).

use stator_model::{Item, ItemView as _, KeySchema, StreamView, UnixMillis, to_item_of};
use stator_protocol::JsonWriter;

use crate::read::LoggedChange;

/// See the module.
pub(super) struct Record<'a> {
    pub(super) change: &'a LoggedChange,
    pub(super) schema: &'a KeySchema,
    pub(super) view: StreamView,
    pub(super) region: &'a str,
    /// The ARN of the stream, if the record is for a trigger. Lambda's events have it, and name the service in lower case.
    pub(super) source: Option<&'a str>,
}

/// A record as it stands in an event of Lambda.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// `eventID`.
    pub id: u128,
    /// `Keys`, in JSON.
    pub key: Vec<u8>,
    /// All of it, in JSON.
    pub json: Vec<u8>,
}

impl Event {
    /// The record of a change in the stream with this view and this ARN.
    pub fn of(
        change: &LoggedChange,
        schema: &KeySchema,
        (view, arn): (StreamView, &str),
        region: &str,
    ) -> Self {
        let (mut json, mut key_json) = (JsonWriter::new(), JsonWriter::new());
        let (id, key) = Record { change, schema, view, region, source: Some(arn) }.write(&mut json);
        key_json.item(&key);
        Self { id, key: key_json.into_bytes(), json: json.into_bytes() }
    }
}

impl Record<'_> {
    /// Returns its id and its key.
    pub(super) fn write(&self, list: &mut JsonWriter) -> (u128, Item) {
        let LoggedChange { at, old, new, by_service } = self.change;
        let name = match (old, new) {
            (None, _) => "INSERT",
            (Some(_), Some(_)) => "MODIFY",
            (Some(_), None) => "REMOVE",
        };
        let key = self.key();
        let old = old.as_ref().filter(|_| self.view.shows_old());
        let new = new.as_ref().filter(|_| self.view.shows_new());
        let images = old.into_iter().chain(new).map(|image| u64::from(image.size().0));
        let bytes = u64::from(key.size().0) + images.sum::<u64>();
        let number = at.sequence_number();
        // Unique in the table, and the same whenever the record is read.
        let id = event_id(&key, &number);
        list.object(|record| {
            record.member("eventID").text(&format!("{id:032x}"));
            record.member("eventName").text(name);
            record.member("eventVersion").text("1.1");
            record.member("eventSource").text("aws:dynamodb");
            record.member("awsRegion").text(self.region);
            record.member("dynamodb").object(|change| {
                let second = UnixMillis(at.millis().0 / 1000 * 1000);
                change.member("ApproximateCreationDateTime").timestamp(second);
                change.member("Keys").item(&key);
                if let Some(new) = new {
                    change.member("NewImage").item(new.as_ref());
                }
                if let Some(old) = old {
                    change.member("OldImage").item(old.as_ref());
                }
                change.member("SequenceNumber").text(&number);
                change.member("SizeBytes").integer(bytes);
                change.member("StreamViewType").text(self.view.name());
            });
            if *by_service {
                let names = if self.source.is_some() {
                    ("type", "principalId")
                } else {
                    ("Type", "PrincipalId")
                };
                record.member("userIdentity").object(|identity| {
                    identity.member(names.0).text("Service");
                    identity.member(names.1).text("dynamodb.amazonaws.com");
                });
            }
            self.source.into_iter().for_each(|arn| record.member("eventSourceARN").text(arn));
        });
        (id, key)
    }

    fn key(&self) -> Item {
        let image = self.change.new.as_ref().or(self.change.old.as_ref());
        let is_key = |name: &str| self.schema.attributes().any(|attribute| attribute.name == name);
        image.map_or_else(Item::new, |image| to_item_of(image.as_ref(), &is_key))
    }
}

/// FNV-1a of 128 bits, over the key and the sequence number.
fn event_id(key: &Item, number: &str) -> u128 {
    let mut bytes = Vec::with_capacity(key.size().0 as usize + 64);
    key.put_binary(&mut bytes);
    bytes.extend_from_slice(number.as_bytes());
    bytes.into_iter().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |sum: u128, byte| {
        (sum ^ u128::from(byte)).wrapping_mul(0x0100_0000_0000_0000_013b)
    })
}
