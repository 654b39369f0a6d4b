//! The triggers of a table, and its destinations in Kinesis.

use stator_model::DescriptionVersion;
use stator_model::trigger::{KinesisDestination, KinesisState, Precision, Triggers};

use crate::record::trigger::Trigger;

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct All {
    #[prost(message, repeated, tag = "1")]
    declared: Vec<Trigger>,
    #[prost(message, repeated, tag = "2")]
    kinesis: Vec<Destination>,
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
        declared: triggers.declared.iter().map(Into::into).collect(),
        kinesis: triggers.kinesis.iter().map(kinesis).collect(),
    })
}

impl All {
    /// `None` if it makes no sense.
    pub(super) fn triggers(self) -> Option<Triggers> {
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
            declared: self.declared.into_iter().map(Into::into).collect(),
            kinesis: self.kinesis.into_iter().map(kinesis).collect::<Option<_>>()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use prost::Message as _;
    use stator_model::object_store::Hidden;
    use stator_model::trigger::{self, Start};
    use stator_model::{Timestamp, UnixMillis};

    use super::*;

    #[test]
    fn their_bytes_stay() {
        let bytes = b"\x0a\x1c\x0a\x01t\x10\x03\x18\x07\x22\x01s\x2a\x0d\x0a\x01n\x12\x08\x0a\x06\x0a\x01k\x12\x01v\x32\x01o\
                      \x12\x06\x0a\x01a\x22\x01p\x12\x07\x0a\x01b\x10\x02\x18\x04";
        let trigger = trigger::Trigger {
            since: DescriptionVersion::new(3),
            start: Start::After(Timestamp::from_bits(7)),
            secrets: Hidden([("n".into(), [("k".into(), "v".into())].into())].into()),
            object: Some("o".into()),
            origin: DescriptionVersion::new(3),
            ..trigger::Trigger::new("t".into(), "s".into())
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
