//! A record of a stream, as clients see it ("Record" and "StreamRecord", API reference).

use stator_model::{
    Item, ItemView as _, StreamView, TableDescription, TableId, UnixMillis, to_item_of,
};
use stator_protocol::JsonWriter;

use crate::read::LoggedChange;

/// See the module.
pub(super) struct Record<'a> {
    pub(super) change: &'a LoggedChange,
    pub(super) table: &'a TableDescription,
    pub(super) view: StreamView,
    pub(super) region: &'a str,
    /// Only if the record is for a trigger. Lambda's events name the service in lower case.
    pub(super) source: Option<EventSource<'a>>,
}

/// Where the record of a trigger is from.
#[derive(Clone, Copy, Debug)]
pub struct EventSource<'a> {
    /// The ARN of the stream.
    pub arn: &'a str,
    /// When the change was made, or the item loaded.
    pub time: UnixMillis,
    /// `None` for a change that comes in its turn.
    pub mark: Option<Mark>,
}

/// Why a record comes out of its turn, so that a handler which skips low sequence numbers can tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mark {
    /// It is an item of an initial load.
    Load,
    /// An operator has asked for a replay.
    Replay,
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
    /// The record of a change in a stream with this view.
    pub fn of(
        change: &LoggedChange,
        table: &TableDescription,
        view: StreamView,
        source: EventSource<'_>,
        region: &str,
    ) -> Self {
        let (mut json, mut key_json) = (JsonWriter::new(), JsonWriter::new());
        let (id, key) =
            Record { change, table, view, region, source: Some(source) }.write(&mut json);
        key_json.item(&key);
        Self { id, key: key_json.into_bytes(), json: json.into_bytes() }
    }
}

impl Record<'_> {
    /// Returns its id and its key.
    pub(super) fn write(&self, list: &mut JsonWriter) -> (u128, Item) {
        let LoggedChange { at, old, new, by_service, has_unique_id } = self.change;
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
        // IMPORTANT: the same whenever the record is read.
        let id = event_id(has_unique_id.then_some(self.table.id), &key, &number);
        list.object(|record| {
            record.member("eventID").text(&format!("{id:032x}"));
            record.member("eventName").text(name);
            record.member("eventVersion").text("1.1");
            record.member("eventSource").text("aws:dynamodb");
            record.member("awsRegion").text(self.region);
            record.member("dynamodb").object(|change| {
                let time = self.source.map_or(at.millis(), |source| source.time);
                change.member("ApproximateCreationDateTime").timestamp(time.whole_second());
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
            if let Some(EventSource { arn, mark, .. }) = self.source {
                record.member("eventSourceARN").text(arn);
                match mark {
                    Some(Mark::Load) => record.member("statorDelivery").text("LOAD"),
                    Some(Mark::Replay) => record.member("statorDelivery").text("REPLAY"),
                    None => {}
                }
            }
        });
        (id, key)
    }

    fn key(&self) -> Item {
        let image = self.change.new.as_ref().or(self.change.old.as_ref());
        let is_key = |name: &str| self.table.key_schema.attributes().any(|key| key.name == name);
        image.map_or_else(Item::new, |image| to_item_of(image.as_ref(), &is_key))
    }
}

/// FNV-1a of 128 bits, over the table, the key and the sequence number.
fn event_id(table: Option<TableId>, key: &Item, number: &str) -> u128 {
    let mut bytes = Vec::with_capacity(key.size().0 as usize + 80);
    bytes.extend(table.iter().flat_map(TableId::as_bytes));
    key.put_binary(&mut bytes);
    bytes.extend_from_slice(number.as_bytes());
    bytes.into_iter().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |sum: u128, byte| {
        (sum ^ u128::from(byte)).wrapping_mul(0x0100_0000_0000_0000_013b)
    })
}
