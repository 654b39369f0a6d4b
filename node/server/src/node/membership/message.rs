//! What nodes say on the control lane: a version byte, then a protobuf message of that version.

use bytes::Bytes;
use prost::Message as _;
use stator_catalog::forming::Report;
use stator_catalog::{FeatureLevel, FeatureRange, NodeRefusal};
use stator_model::{NodeId, ReplicaId};

/// A message of the control lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::node) enum ControlMessage {
    /// Where the sender stands.
    Report(Box<Report>),
    /// The sender is this, and asks to be let into the cluster.
    Join(Box<Report>),
    /// The answer of the catalog to it.
    Joined(Result<ReplicaId, NodeRefusal>),
}

/// Bytes that are no such message.
#[derive(Debug, PartialEq, thiserror::Error)]
pub(in crate::node) enum Error {
    #[error("it is empty")]
    Empty,
    #[error("it is of version {0}, which this node does not know")]
    Version(u8),
    #[error("it is malformed")]
    Malformed(#[from] prost::DecodeError),
    #[error("its report makes no sense: {0}")]
    Report(#[from] stator_catalog::Error),
    #[error("its answer makes no sense")]
    Answer,
    #[error("it holds nothing that this node knows")]
    Unknown,
}

mod v1 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 1;

    /// One of these.
    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Message {
        #[prost(bytes = "bytes", optional, tag = "1")]
        pub(super) report: Option<Bytes>,
        #[prost(bytes = "bytes", optional, tag = "2")]
        pub(super) join: Option<Bytes>,
        #[prost(message, optional, tag = "3")]
        pub(super) joined: Option<Joined>,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Joined {
        /// Absent: the node is let in.
        #[prost(message, optional, tag = "1")]
        pub(super) refusal: Option<Refusal>,
        /// Its replica of the catalog, if it is let in.
        #[prost(uint64, tag = "2")]
        pub(super) replica: u64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Refusal {
        /// 1 id taken, 2 name taken, 3 older copy, 4 lost, 5 features, 6 level too low, 7 ids spent.
        #[prost(uint32, tag = "1")]
        pub(super) kind: u32,
        /// With 1 to 5.
        #[prost(uint64, tag = "2")]
        pub(super) node: u64,
        /// With 1 and 2.
        #[prost(string, tag = "3")]
        pub(super) name: String,
        /// With 3.
        #[prost(uint32, tag = "4")]
        pub(super) given: u32,
        /// With 3.
        #[prost(uint32, tag = "5")]
        pub(super) seen: u32,
        /// With 5 and 6.
        #[prost(uint32, tag = "6")]
        pub(super) level: u32,
        /// With 5.
        #[prost(uint32, tag = "7")]
        pub(super) min_level: u32,
        /// With 5.
        #[prost(uint32, tag = "8")]
        pub(super) max_level: u32,
    }
}

impl ControlMessage {
    /// The bytes that are sent. `None` for a refusal that no node gets that asks to be let in.
    pub(in crate::node) fn encode(&self) -> Option<Bytes> {
        let mut message = v1::Message::default();
        match self {
            Self::Report(report) => message.report = Some(report.encode()),
            Self::Join(report) => message.join = Some(report.encode()),
            Self::Joined(Ok(replica)) => {
                message.joined = Some(v1::Joined { refusal: None, replica: replica.get() });
            }
            Self::Joined(Err(refusal)) => {
                let refusal = Some(refusal_message(refusal)?);
                message.joined = Some(v1::Joined { refusal, replica: 0 });
            }
        }
        let mut bytes = vec![v1::VERSION];
        bytes.extend_from_slice(&message.encode_to_vec());
        Some(bytes.into())
    }

    /// The message that these bytes are.
    ///
    /// # Errors
    /// If they are none, or one of a later version.
    pub(in crate::node) fn decode(bytes: &[u8]) -> Result<Self, Error> {
        let message = match bytes.split_first().ok_or(Error::Empty)? {
            (&v1::VERSION, message) => v1::Message::decode(message)?,
            (version, _) => return Err(Error::Version(*version)),
        };
        match message {
            v1::Message { report: Some(report), join: None, joined: None } => {
                Ok(Self::Report(Box::new(Report::decode(&report)?)))
            }
            v1::Message { report: None, join: Some(report), joined: None } => {
                Ok(Self::Join(Box::new(Report::decode(&report)?)))
            }
            v1::Message { report: None, join: None, joined: Some(joined) } => {
                let outcome = match joined.refusal {
                    Some(refusal) => Err(self::refusal(refusal).ok_or(Error::Answer)?),
                    None => Ok(ReplicaId::new(joined.replica)),
                };
                Ok(Self::Joined(outcome))
            }
            v1::Message { .. } => Err(Error::Unknown),
        }
    }
}

fn refusal_message(refusal: &NodeRefusal) -> Option<v1::Refusal> {
    let of = |kind, node: &NodeId| v1::Refusal { kind, node: node.get(), ..Default::default() };
    Some(match refusal {
        NodeRefusal::IdTaken { node, name } => v1::Refusal { name: name.clone(), ..of(1, node) },
        NodeRefusal::NameTaken { name, node } => v1::Refusal { name: name.clone(), ..of(2, node) },
        NodeRefusal::OlderCopy { node, given, seen } => {
            v1::Refusal { given: *given, seen: *seen, ..of(3, node) }
        }
        NodeRefusal::Lost { node } => of(4, node),
        NodeRefusal::Features { node, features, level } => v1::Refusal {
            level: level.get(),
            min_level: features.min().get(),
            max_level: features.max().get(),
            ..of(5, node)
        },
        NodeRefusal::LevelTooLow { level } => {
            v1::Refusal { kind: 6, level: level.get(), ..Default::default() }
        }
        NodeRefusal::ReplicaIdsSpent => v1::Refusal { kind: 7, ..Default::default() },
        NodeRefusal::NotFound { .. }
        | NodeRefusal::Stale { .. }
        | NodeRefusal::IllegalState { .. }
        | NodeRefusal::InUse { .. }
        | NodeRefusal::HoldsReplicas { .. }
        | NodeRefusal::Votes { .. }
        | NodeRefusal::Replacing { .. }
        | NodeRefusal::Needed { .. }
        | NodeRefusal::StaleLevel { .. }
        | NodeRefusal::NotHigher { .. } => return None,
    })
}

/// `None` if it cannot be.
fn refusal(message: v1::Refusal) -> Option<NodeRefusal> {
    let v1::Refusal { kind, node, name, given, seen, level, min_level, max_level } = message;
    let (node, level) = (NodeId::new(node), FeatureLevel::new(level));
    Some(match kind {
        1 => NodeRefusal::IdTaken { node, name },
        2 => NodeRefusal::NameTaken { name, node },
        3 => NodeRefusal::OlderCopy { node, given, seen },
        4 => NodeRefusal::Lost { node },
        5 => {
            let (min, max) = (FeatureLevel::new(min_level), FeatureLevel::new(max_level));
            NodeRefusal::Features { node, features: FeatureRange::new(min, max)?, level }
        }
        6 => NodeRefusal::LevelTooLow { level },
        7 => NodeRefusal::ReplicaIdsSpent,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use stator_catalog::forming::Standing;
    use stator_catalog::{Addresses, NewNode};
    use stator_model::StartNumber;

    use super::*;

    fn report() -> Box<Report> {
        let node = NewNode {
            id: NodeId::new(7),
            name: "a".to_owned(),
            zone: String::new(),
            pool: String::new(),
            addresses: Addresses::default(),
            start: StartNumber(1),
            features: FeatureRange::SUPPORTED,
        };
        let initial = BTreeSet::from(["a".to_owned()]);
        Box::new(Report { cluster: [5; 16], initial, node, standing: Standing::Blank })
    }

    #[track_caller]
    fn check(message: &ControlMessage, bytes: &[u8]) {
        assert_eq!(message.encode().as_deref(), Some(bytes));
        assert_eq!(ControlMessage::decode(bytes).as_ref(), Ok(message));
    }

    #[test]
    fn messages_are_these_bytes_for_ever() {
        let bytes = report().encode();
        let length = u8::try_from(bytes.len()).unwrap();
        assert!(length < 128, "its length is one byte on the wire");
        check(&ControlMessage::Report(report()), &[&[1, 0x0a, length][..], &bytes[..]].concat());
        check(&ControlMessage::Join(report()), &[&[1, 0x12, length][..], &bytes[..]].concat());
        check(&ControlMessage::Joined(Ok(ReplicaId::new(7))), &[1, 0x1a, 2, 0x10, 7]);
        let lost = NodeRefusal::Lost { node: NodeId::new(7) };
        check(&ControlMessage::Joined(Err(lost)), &[1, 0x1a, 6, 0x0a, 4, 0x08, 4, 0x10, 7]);
    }

    #[test]
    fn every_refusal_of_a_new_node_arrives() {
        let (node, name) = (NodeId::new(7), "a".to_owned());
        let (features, level) = (FeatureRange::SUPPORTED, FeatureLevel::new(9));
        let refusals = [
            NodeRefusal::IdTaken { node, name: name.clone() },
            NodeRefusal::NameTaken { name, node },
            NodeRefusal::OlderCopy { node, given: 1, seen: 2 },
            NodeRefusal::Lost { node },
            NodeRefusal::Features { node, features, level },
            NodeRefusal::LevelTooLow { level },
            NodeRefusal::ReplicaIdsSpent,
        ];
        for refusal in refusals {
            let message = ControlMessage::Joined(Err(refusal));
            assert_eq!(ControlMessage::decode(&message.encode().unwrap()), Ok(message));
        }
        assert_eq!(ControlMessage::Joined(Err(NodeRefusal::InUse { node })).encode(), None);
    }

    #[test]
    fn what_is_no_message_is_refused() {
        assert_eq!(ControlMessage::decode(&[]), Err(Error::Empty));
        assert_eq!(ControlMessage::decode(&[2, 0x1a, 0]), Err(Error::Version(2)));
        assert_eq!(ControlMessage::decode(&[1]), Err(Error::Unknown));
        assert_eq!(
            ControlMessage::decode(&[1, 0x1a, 0, 0x0a, 0]),
            Err(Error::Unknown),
            "two at once"
        );
        assert_eq!(ControlMessage::decode(&[1, 0x1a, 4, 0x0a, 2, 0x08, 99]), Err(Error::Answer));
        assert!(matches!(ControlMessage::decode(&[1, 0x1a, 9]), Err(Error::Malformed(_))));
        assert!(matches!(ControlMessage::decode(&[1, 0x0a, 0]), Err(Error::Report(_))));
    }
}
