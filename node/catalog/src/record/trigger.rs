//! A trigger, in the record of its table or in one of its own while it waits for that.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::object_store::Hidden;
use stator_model::trigger::{self, Load, Start, WaitingTrigger};
use stator_model::{DescriptionVersion, Timestamp, UnixMillis};

use super::{open, parse, seal};
use crate::{Error, RecordKind};

const KIND: RecordKind = RecordKind::WaitingTrigger;
const VERSION: u8 = 1;

/// Moments are Unix milliseconds.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Trigger {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(uint64, tag = "2")]
    since: u64,
    /// The bits of a timestamp. Absent: it began at the latest.
    #[prost(uint64, optional, tag = "3")]
    after: Option<u64>,
    #[prost(string, tag = "4")]
    spec: String,
    #[prost(btree_map = "string, message", tag = "5")]
    secrets: BTreeMap<String, Secret>,
    #[prost(string, optional, tag = "6")]
    object: Option<String>,
    #[prost(uint64, optional, tag = "7")]
    released: Option<u64>,
    /// Absent: `since`.
    #[prost(uint64, optional, tag = "8")]
    origin: Option<u64>,
    #[prost(uint64, optional, tag = "9")]
    replayed: Option<u64>,
    #[prost(oneof = "LoadState", tags = "10, 11")]
    load: Option<LoadState>,
    #[prost(bool, tag = "12")]
    is_from_manifests: bool,
}

#[derive(Clone, Copy, PartialEq, prost::Oneof)]
enum LoadState {
    #[prost(uint64, tag = "10")]
    Running(u64),
    #[prost(uint64, tag = "11")]
    Ended(u64),
}

#[derive(Clone, PartialEq, prost::Message)]
struct Secret {
    #[prost(btree_map = "string, string", tag = "1")]
    entries: BTreeMap<String, String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Waiting {
    #[prost(string, tag = "1")]
    table: String,
    #[prost(message, optional, tag = "2")]
    trigger: Option<Trigger>,
}

impl From<&Arc<trigger::Trigger>> for Trigger {
    fn from(trigger: &Arc<trigger::Trigger>) -> Self {
        let trigger = trigger::Trigger::clone(trigger);
        let secrets = trigger.secrets.0.into_iter();
        Self {
            name: trigger.name,
            since: trigger.since.get(),
            after: if let Start::After(at) = trigger.start { Some(at.bits()) } else { None },
            spec: trigger.spec,
            secrets: secrets.map(|(name, entries)| (name, Secret { entries })).collect(),
            object: trigger.object,
            released: trigger.released.map(|at| at.0),
            origin: (trigger.origin != trigger.since).then(|| trigger.origin.get()),
            replayed: trigger.replayed.map(|at| at.0),
            load: trigger.load.map(|load| match load {
                Load::Running(version) => LoadState::Running(version.get()),
                Load::Ended(at) => LoadState::Ended(at.0),
            }),
            is_from_manifests: trigger.is_from_manifests,
        }
    }
}

impl From<Trigger> for Arc<trigger::Trigger> {
    fn from(message: Trigger) -> Self {
        let secrets = message.secrets.into_iter().map(|(name, secret)| (name, secret.entries));
        Self::new(trigger::Trigger {
            name: message.name,
            since: DescriptionVersion::new(message.since),
            start: message.after.map(Timestamp::from_bits).map_or(Start::Latest, Start::After),
            spec: message.spec,
            secrets: Hidden(secrets.collect()),
            object: message.object,
            released: message.released.map(UnixMillis),
            origin: DescriptionVersion::new(message.origin.unwrap_or(message.since)),
            replayed: message.replayed.map(UnixMillis),
            load: message.load.map(|load| match load {
                LoadState::Running(version) => Load::Running(DescriptionVersion::new(version)),
                LoadState::Ended(at) => Load::Ended(UnixMillis(at)),
            }),
            is_from_manifests: message.is_from_manifests,
        })
    }
}

pub(crate) fn encode(waiting: &WaitingTrigger) -> Bytes {
    let trigger = Some((&waiting.trigger).into());
    seal(VERSION, &Waiting { table: waiting.table.clone(), trigger })
}

pub(crate) fn decode(name: &str, value: &[u8]) -> Result<WaitingTrigger, Error> {
    let Waiting { table, trigger } = match open(KIND, value)? {
        (VERSION, message) => parse(KIND, message)?,
        (version, _) => return Err(Error::UnknownVersion { record: KIND, version }),
    };
    let trigger = trigger.filter(|trigger| trigger.name == name);
    let trigger = trigger.ok_or(Error::Field { record: KIND, field: "trigger" })?;
    Ok(WaitingTrigger { table, trigger: trigger.into() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_bytes_stay() {
        let loads = [Load::Running(DescriptionVersion::new(6)), Load::Ended(UnixMillis(7))];
        for (load, stored) in loads.into_iter().zip([b"\x50\x06", b"\x58\x07"]) {
            let trigger = trigger::Trigger {
                since: DescriptionVersion::new(3),
                replayed: Some(UnixMillis(5)),
                load: Some(load),
                is_from_manifests: true,
                ..trigger::Trigger::new("n".to_owned(), "s".to_owned())
            };
            let waiting = WaitingTrigger { table: "t".to_owned(), trigger: Arc::new(trigger) };
            let start = b"\x01\x0a\x01t\x12\x10\x0a\x01n\x10\x03\x22\x01s\x40\x01\x48\x05";
            let bytes = [&start[..], stored, b"\x60\x01"].concat();
            assert_eq!(encode(&waiting), bytes);
            assert_eq!(decode("n", &bytes), Ok(waiting));
            assert!(decode("other", &bytes).is_err());
        }
    }
}
