//! Operations that change tables, on their way to the node that leads the catalog: the request as its client
//! sent it, because everything about it is checked and decided there.

use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_model::{LogIndex, NodeId};
use stator_protocol::ApiError;

use super::refusal::{self, RefusalMessage};
use super::{Error, LONGEST, open, seal};
use crate::{OPERATIONS, Operation};

/// A change of tables that another node asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControlRequest {
    /// How long an answer is of use.
    pub remaining: Duration,
    /// What is asked for.
    pub operation: Operation,
    /// The body of the request, unread.
    pub body: Bytes,
    /// Of an export or an import: see [`Guard::requester`](crate::permission::Guard::requester).
    pub requester: Option<String>,
}

/// What came of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControlAnswer {
    /// The catalog has decided.
    Decided {
        /// Up to where its log must be applied for the reply to be true.
        index: LogIndex,
        /// The body of the reply, or the error that the client gets.
        reply: Result<String, ApiError>,
    },
    /// That node does not lead the catalog; with the leader, as far as it knows. Nothing was done.
    NotLeader(Option<NodeId>),
    /// Perhaps done, perhaps not.
    Unknown,
}

#[derive(Clone, PartialEq, Message)]
struct RequestMessage {
    #[prost(uint64, tag = "1")]
    remaining_micros: u64,
    /// Its label.
    #[prost(string, tag = "2")]
    operation: String,
    #[prost(bytes = "bytes", tag = "3")]
    body: Bytes,
    #[prost(string, optional, tag = "4")]
    requester: Option<String>,
}

#[derive(Clone, PartialEq, Message)]
struct AnswerMessage {
    #[prost(oneof = "Kind", tags = "1, 2, 3, 4")]
    kind: Option<Kind>,
    /// With a reply and a refusal.
    #[prost(uint64, tag = "5")]
    index: u64,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Kind {
    #[prost(string, tag = "1")]
    Reply(String),
    #[prost(message, tag = "2")]
    Refused(RefusalMessage),
    #[prost(message, tag = "3")]
    NotLeader(NotLeaderMessage),
    #[prost(message, tag = "4")]
    Unknown(UnknownMessage),
}

#[derive(Clone, Copy, PartialEq, Message)]
struct NotLeaderMessage {
    #[prost(uint64, optional, tag = "1")]
    leader: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct UnknownMessage {}

impl Operation {
    /// Whether it changes tables, which is for the leader of the catalog to do.
    pub const fn changes_tables(self) -> bool {
        match self {
            Self::CreateTable
            | Self::UpdateTable
            | Self::DeleteTable
            | Self::UpdateTimeToLive
            | Self::Kinesis(_)
            | Self::UpdateTableReplicaAutoScaling
            | Self::UpdateContributorInsights
            | Self::UpdateContinuousBackups
            | Self::RestoreTableToPointInTime
            | Self::CreateBackup
            | Self::DeleteBackup
            | Self::RestoreTableFromBackup
            | Self::PutResourcePolicy
            | Self::DeleteResourcePolicy
            | Self::TagResource
            | Self::UntagResource => true,
            Self::Scaling(operation) => operation.changes_tables(),
            Self::Transfer(operation) => operation.changes_tables(),
            Self::DescribeTable
            | Self::ListTables
            | Self::DescribeTableReplicaAutoScaling
            | Self::GetResourcePolicy
            | Self::ListTagsOfResource
            | Self::DescribeTimeToLive
            | Self::DescribeKinesisStreamingDestination
            | Self::DescribeContinuousBackups
            | Self::DescribeBackup
            | Self::ListBackups
            | Self::Disabled(_)
            | Self::DescribeContributorInsights
            | Self::ListContributorInsights
            | Self::GetResources
            | Self::DescribeLimits
            | Self::DescribeEndpoints
            | Self::PutItem
            | Self::UpdateItem
            | Self::DeleteItem
            | Self::BatchWriteItem
            | Self::GetItem
            | Self::BatchGetItem
            | Self::Query
            | Self::Scan
            | Self::SearchVectors
            | Self::TransactWriteItems
            | Self::TransactGetItems
            | Self::ExecuteStatement
            | Self::BatchExecuteStatement
            | Self::ExecuteTransaction
            | Self::ListStreams
            | Self::DescribeStream
            | Self::GetShardIterator
            | Self::GetRecords => false,
        }
    }
}

impl ControlRequest {
    /// The bytes of the request.
    pub fn encode(&self) -> Bytes {
        let spec = OPERATIONS.iter().find(|spec| spec.operation == self.operation);
        seal(&RequestMessage {
            remaining_micros: u64::try_from(self.remaining.as_micros()).unwrap_or(u64::MAX),
            operation: spec.map_or("", |spec| spec.label()).to_owned(),
            body: self.body.clone(),
            requester: self.requester.clone(),
        })
    }

    /// The request in these bytes. Its body may still be none.
    ///
    /// # Errors
    /// If the bytes are no request, or ask for what does not change tables.
    pub fn decode(bytes: Bytes) -> Result<Self, Error> {
        let request = Self::decode_any(bytes)?;
        request.operation.changes_tables().then_some(request).ok_or(Error::Field("operation"))
    }

    /// The same of any operation, as another region forwards it.
    ///
    /// # Errors
    /// If the bytes are no request.
    pub fn decode_any(bytes: Bytes) -> Result<Self, Error> {
        let message: RequestMessage = open(bytes)?;
        let spec = OPERATIONS.iter().find(|spec| spec.label() == message.operation);
        Ok(Self {
            remaining: Duration::from_micros(message.remaining_micros).min(LONGEST),
            operation: spec.ok_or(Error::Field("operation"))?.operation,
            body: message.body,
            requester: message.requester,
        })
    }
}

impl ControlAnswer {
    /// The bytes of the answer.
    pub fn encode(&self) -> Bytes {
        let (kind, index) = match self {
            Self::Decided { index, reply: Ok(body) } => (Kind::Reply(body.clone()), index.get()),
            Self::Decided { index, reply: Err(error) } => {
                (Kind::Refused(refusal::message(error)), index.get())
            }
            Self::NotLeader(leader) => {
                (Kind::NotLeader(NotLeaderMessage { leader: leader.map(NodeId::get) }), 0)
            }
            Self::Unknown => (Kind::Unknown(UnknownMessage {}), 0),
        };
        seal(&AnswerMessage { kind: Some(kind), index })
    }

    /// The answer in these bytes.
    ///
    /// # Errors
    /// If they are none. What was done is unknown then.
    pub fn decode(bytes: Bytes) -> Result<Self, Error> {
        let message: AnswerMessage = open(bytes)?;
        let index = LogIndex::new(message.index);
        Ok(match message.kind.ok_or(Error::Field("answer"))? {
            Kind::Reply(body) => Self::Decided { index, reply: Ok(body) },
            Kind::Refused(refusal) => {
                Self::Decided { index, reply: Err(refusal::error(refusal, false)?) }
            }
            Kind::NotLeader(message) => Self::NotLeader(message.leader.map(NodeId::new)),
            Kind::Unknown(_) => Self::Unknown,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_these_bytes_for_ever() {
        let request = ControlRequest {
            requester: None,
            remaining: Duration::from_micros(300),
            operation: Operation::DeleteTable,
            body: Bytes::from_static(b"{}"),
        };
        let bytes = request.encode();
        assert_eq!(&bytes[..], b"\x01\x08\xac\x02\x12\x0bDeleteTable\x1a\x02{}");
        assert_eq!(ControlRequest::decode(bytes), Ok(request));
    }

    #[test]
    fn answers_are_these_bytes_for_ever() {
        let index = LogIndex::new(7);
        let error = ApiError::table_not_found();
        let refused = ControlAnswer::Decided { index, reply: Err(error) };
        assert_eq!(ControlAnswer::decode(refused.encode()), Ok(refused));
        let reply = Ok("{}".to_owned());
        let answers: [(ControlAnswer, &[u8]); 4] = [
            (ControlAnswer::Decided { index, reply }, b"\x01\x0a\x02{}\x28\x07"),
            (ControlAnswer::NotLeader(Some(NodeId::new(9))), b"\x01\x1a\x02\x08\x09"),
            (ControlAnswer::NotLeader(None), b"\x01\x1a\x00"),
            (ControlAnswer::Unknown, b"\x01\x22\x00"),
        ];
        for (answer, bytes) in answers {
            assert_eq!(&answer.encode()[..], bytes);
            assert_eq!(ControlAnswer::decode(Bytes::copy_from_slice(bytes)), Ok(answer));
        }
    }

    #[test]
    fn an_operation_that_changes_no_table_is_refused() {
        let bytes = b"\x01\x08\x01\x12\x07PutItem\x1a\x02{}";
        let decoded = ControlRequest::decode(Bytes::from_static(bytes));
        assert_eq!(decoded, Err(Error::Field("operation")));
        assert_eq!(ControlRequest::decode(Bytes::new()), Err(Error::Empty));
        assert_eq!(ControlAnswer::decode(Bytes::from_static(b"\x01")), Err(Error::Field("answer")));
    }
}
