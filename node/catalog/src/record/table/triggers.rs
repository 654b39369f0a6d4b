//! The triggers of a table, and its destinations in Kinesis.

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_model::object_store::Hidden;
use stator_model::trigger::{self, KinesisDestination, KinesisState, Precision, Start, Triggers};
use stator_model::{DescriptionVersion, Timestamp, UnixMillis};

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct All {
    #[prost(message, repeated, tag = "1")]
    declared: Vec<Trigger>,
    #[prost(message, repeated, tag = "2")]
    kinesis: Vec<Destination>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Trigger {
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
    /// Milliseconds since 1970.
    #[prost(uint64, optional, tag = "7")]
    released: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Secret {
    #[prost(btree_map = "string, string", tag = "1")]
    entries: BTreeMap<String, String>,
}

/// With neither `since` nor `problem` it is disabled.
#[derive(Clone, PartialEq, prost::Message)]
struct Destination {
    #[prost(string, tag = "1")]
    stream: String,
    /// 0 none, 1 milliseconds, 2 microseconds.
    #[prost(uint32, tag = "2")]
    precision: u32,
    #[prost(uint64, optional, tag = "3")]
    since: Option<u64>,
    #[prost(string, optional, tag = "4")]
    problem: Option<String>,
}

/// `None` if there is nothing to store.
pub(super) fn message(triggers: &Triggers) -> Option<All> {
    let declared = |it: &Arc<trigger::Trigger>| {
        let trigger::Trigger { name, since, start, spec, secrets, object, released } =
            (**it).clone();
        let after = if let Start::After(at) = start { Some(at.bits()) } else { None };
        let secrets = secrets.0.into_iter().map(|(name, entries)| (name, Secret { entries }));
        let released = released.map(|it| it.0);
        Trigger {
            name,
            since: since.get(),
            after,
            spec,
            secrets: secrets.collect(),
            object,
            released,
        }
    };
    let kinesis = |it: &KinesisDestination| Destination {
        stream: it.stream.clone(),
        precision: match it.precision {
            None => 0,
            Some(Precision::Millisecond) => 1,
            Some(Precision::Microsecond) => 2,
        },
        since: it.subscription().map(|it| it.since.get()),
        problem: if let KinesisState::Failed(why) = &it.state { Some(why.clone()) } else { None },
    };
    (*triggers != Triggers::default()).then(|| All {
        declared: triggers.declared.iter().map(declared).collect(),
        kinesis: triggers.kinesis.iter().map(kinesis).collect(),
    })
}

impl All {
    /// `None` if it makes no sense.
    pub(super) fn triggers(self) -> Option<Triggers> {
        let declared = |Trigger { name, since, after, spec, secrets, object, released }| {
            let start =
                after.map_or(Start::Latest, |bits| Start::After(Timestamp::from_bits(bits)));
            let secrets =
                Hidden(secrets.into_iter().map(|(name, it)| (name, it.entries)).collect());
            let since = DescriptionVersion::new(since);
            let released = released.map(UnixMillis);
            Arc::new(trigger::Trigger { name, since, start, spec, secrets, object, released })
        };
        let kinesis = |Destination { stream, precision, since, problem }| {
            let precision = match precision {
                0 => None,
                1 => Some(Precision::Millisecond),
                2 => Some(Precision::Microsecond),
                _ => return None,
            };
            let state = match (since, problem) {
                (Some(since), None) => KinesisState::Live(DescriptionVersion::new(since)),
                (None, Some(why)) => KinesisState::Failed(why),
                (None, None) => KinesisState::Disabled,
                (Some(_), Some(_)) => return None,
            };
            Some(KinesisDestination { stream, precision, state })
        };
        Some(Triggers {
            declared: self.declared.into_iter().map(declared).collect(),
            kinesis: self.kinesis.into_iter().map(kinesis).collect::<Option<_>>()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn their_bytes_stay() {
        let bytes = b"\x0a\x1c\x0a\x01t\x10\x03\x18\x07\x22\x01s\x2a\x0d\x0a\x01n\x12\x08\x0a\x06\x0a\x01k\x12\x01v\x32\x01o\
                      \x12\x06\x0a\x01a\x22\x01p\x12\x07\x0a\x01b\x10\x02\x18\x04";
        let trigger = trigger::Trigger {
            name: "t".into(),
            since: DescriptionVersion::new(3),
            start: Start::After(Timestamp::from_bits(7)),
            spec: "s".into(),
            secrets: Hidden([("n".into(), [("k".into(), "v".into())].into())].into()),
            object: Some("o".into()),
            released: None,
        };
        let destination = |stream: &str, precision, state| KinesisDestination {
            stream: stream.into(),
            precision,
            state,
        };
        let kinesis = vec![
            destination("a", None, KinesisState::Failed("p".into())),
            destination(
                "b",
                Some(Precision::Microsecond),
                KinesisState::Live(DescriptionVersion::new(4)),
            ),
        ];
        let triggers = Triggers { declared: vec![Arc::new(trigger.clone())], kinesis };
        assert_eq!(message(&triggers).unwrap().encode_to_vec(), bytes);
        assert_eq!(All::decode(&bytes[..]).unwrap().triggers(), Some(triggers));
        assert!(message(&Triggers::default()).is_none());
        let released = trigger::Trigger { released: Some(UnixMillis(9)), ..trigger };
        let triggers = Triggers { declared: vec![Arc::new(released)], kinesis: Vec::new() };
        let bytes = message(&triggers).unwrap().encode_to_vec();
        assert!(bytes.ends_with(b"\x32\x01o\x38\x09"));
        assert_eq!(All::decode(&bytes[..]).unwrap().triggers(), Some(triggers));
    }
}
