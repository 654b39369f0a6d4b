//! What nodes send each other: one [`PeerMessage`] for each node and flush, with the Raft messages of
//! all groups that the two share in it.
//!
//! ```text
//! version 1 byte │ protobuf, see the types
//! ```
//!
//! These types are on the wire between nodes of different versions: field numbers never change and never
//! come back. They are ours and not raft's, whose protobuf library must not see bytes from a network. Each
//! message is checked against the state of its group before it is used (`group::check`). The node that sent
//! it is known from the transport.

mod batches;

use bytes::{BufMut, Bytes, BytesMut};
use prost::Message;
use stator_model::NodeId;

pub(crate) use self::batches::PeerBatches;
use crate::health::report::HealthMessage;

const VERSION: u8 = 1;
/// The longest message that is read. Twice what a full one and its last part can weigh.
pub const MAX_MESSAGE_BYTES: usize = 32 << 20;

/// A message and where it goes.
#[derive(Clone, Debug, PartialEq)]
pub struct Envelope {
    /// The node.
    pub to: NodeId,
    /// What it gets.
    pub message: PeerMessage,
}

/// What one node sends another at one time.
#[derive(Clone, PartialEq, Message)]
pub struct PeerMessage {
    /// Heartbeats of groups that are led here: all in one message, as most groups are idle.
    #[prost(message, repeated, tag = "1")]
    pub heartbeats: Vec<Heartbeat>,
    /// Answers to heartbeats.
    #[prost(message, repeated, tag = "2")]
    pub heartbeat_answers: Vec<HeartbeatAnswer>,
    /// Everything else of Raft.
    #[prost(message, repeated, tag = "3")]
    pub raft: Vec<RaftMessage>,
    /// To the leader of the catalog: these partitions have a leader, and the catalog does not show it.
    #[prost(uint64, repeated, tag = "4")]
    pub ready: Vec<u64>,
    /// To the leader of the catalog: the members of these partitions are those that it wants.
    #[prost(message, repeated, tag = "5")]
    pub aligned: Vec<Aligned>,
    /// A greeting, sent every so often whatever else there is to send: the sender's start, counted from 1 on.
    #[prost(uint32, tag = "6")]
    pub start: u32,
    /// What the sender's clock shows, in milliseconds since the Unix epoch; 0 if the sender does not fill this in.
    #[prost(uint64, tag = "7")]
    pub wall: u64,
    /// Whether the sender has no room for new data. Only set in a greeting, as `start` is.
    #[prost(bool, tag = "8")]
    pub is_low: bool,
    /// To the leader of the catalog: these partitions run under newer versions than it knows.
    #[prost(message, repeated, tag = "9")]
    pub configured: Vec<Configured>,
    /// To the leader of the catalog: global indexes have all items that these partitions had when they came.
    #[prost(message, repeated, tag = "10")]
    pub filled: Vec<Filled>,
    /// To the leader of the catalog: these indexes are to be rebuilt.
    #[prost(message, repeated, tag = "11")]
    pub rebuild: Vec<Rebuild>,
    /// To the leader of the catalog: what was split off these partitions has a leader.
    #[prost(message, repeated, tag = "12")]
    pub split: Vec<SplitDone>,
    /// In a greeting from the leader of the catalog: these nodes send it nothing.
    #[prost(uint64, repeated, tag = "13")]
    pub silent: Vec<u64>,
    /// With a greeting, or in its place while the sender's log takes nothing.
    #[prost(message, optional, boxed, tag = "14")]
    pub health: Option<Box<HealthMessage>>,
    /// With a greeting: the steady time of the sender, like `wall`.
    #[prost(uint64, tag = "15")]
    pub steady: u64,
}

/// "I lead what was split off this partition in this epoch."
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct SplitDone {
    /// The partition that was split.
    #[prost(uint64, tag = "1")]
    pub partition: u64,
    /// Its epoch.
    #[prost(uint64, tag = "2")]
    pub epoch: u64,
}

/// "This index has all items that my partition had."
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Filled {
    /// The partition.
    #[prost(uint64, tag = "1")]
    pub partition: u64,
    /// The index, 16 bytes.
    #[prost(bytes = "bytes", tag = "2")]
    pub index: Bytes,
}

/// "Writes were lost that this index had, or that its table had: my partition knows."
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Rebuild {
    /// The partition.
    #[prost(uint64, tag = "1")]
    pub partition: u64,
    /// The index, 16 bytes.
    #[prost(bytes = "bytes", tag = "2")]
    pub index: Bytes,
}

/// "My partition runs under this version of its table's description."
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Configured {
    /// The partition.
    #[prost(uint64, tag = "1")]
    pub partition: u64,
    /// The version.
    #[prost(uint64, tag = "2")]
    pub version: u64,
}

/// "My group has the members that this epoch of the partition asks for."
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Aligned {
    /// The partition.
    #[prost(uint64, tag = "1")]
    pub partition: u64,
    /// The epoch.
    #[prost(uint64, tag = "2")]
    pub epoch: u64,
}

/// "I lead." Replicas are named by their raw ids, groups by their partitions'.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Heartbeat {
    /// The group.
    #[prost(uint64, tag = "1")]
    pub group: u64,
    /// The receiver.
    #[prost(uint64, tag = "2")]
    pub to: u64,
    /// The leader.
    #[prost(uint64, tag = "3")]
    pub from: u64,
    /// Its term.
    #[prost(uint64, tag = "4")]
    pub term: u64,
    /// What is committed, as far as the receiver is known to have it.
    #[prost(uint64, tag = "5")]
    pub commit: u64,
    /// The round of proof that this is part of.
    #[prost(uint64, tag = "6")]
    pub round: u64,
    /// Every member has the log up to here: none needs older entries.
    #[prost(uint64, tag = "7")]
    pub everywhere: u64,
    /// How complete the receiver is; nothing from a leader without a lease.
    #[prost(message, optional, tag = "8")]
    pub echo: Option<Echo>,
    /// Where the log ends, if nothing happens and members with all of it may sleep; else 0.
    #[prost(uint64, tag = "9")]
    pub rest: u64,
}

/// "After you had sent this, I held my lease, and this was committed."
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Echo {
    /// The stamp of the newest answer that was received.
    #[prost(fixed64, tag = "1")]
    pub stamp: u64,
    /// What was committed, whether the receiver has it or not.
    #[prost(uint64, tag = "2")]
    pub committed: u64,
}

/// "I follow."
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct HeartbeatAnswer {
    /// The group.
    #[prost(uint64, tag = "1")]
    pub group: u64,
    /// The leader.
    #[prost(uint64, tag = "2")]
    pub to: u64,
    /// The sender.
    #[prost(uint64, tag = "3")]
    pub from: u64,
    /// Its term.
    #[prost(uint64, tag = "4")]
    pub term: u64,
    /// What it knows to be committed.
    #[prost(uint64, tag = "5")]
    pub commit: u64,
    /// The round of the heartbeat.
    #[prost(uint64, tag = "6")]
    pub round: u64,
    /// When it was sent. Only the sender can read this: it comes back in an [`Echo`].
    #[prost(fixed64, tag = "7")]
    pub stamp: u64,
    /// It sleeps from now on.
    #[prost(bool, tag = "8")]
    pub sleeps: bool,
    /// Its tablet is damaged: it asks to be rebuilt, and not to lead.
    #[prost(bool, tag = "9")]
    pub is_damaged: bool,
    /// Its keyspace is too large: it asks to be rebuilt when the group can well do without it.
    #[prost(bool, tag = "10")]
    pub wants_move: bool,
}

/// A message of Raft that is not a heartbeat.
#[derive(Clone, PartialEq, Message)]
pub struct RaftMessage {
    /// The group.
    #[prost(uint64, tag = "1")]
    pub group: u64,
    /// The receiver.
    #[prost(uint64, tag = "2")]
    pub to: u64,
    /// The sender.
    #[prost(uint64, tag = "3")]
    pub from: u64,
    /// The sender's term; in a request for a pre-vote and its granting, the one that it would be.
    #[prost(uint64, tag = "4")]
    pub term: u64,
    /// The message itself; `None` is of a later version.
    #[prost(oneof = "Body", tags = "5, 6, 7, 8, 9")]
    pub body: Option<Body>,
}

/// What a message of Raft has in it.
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Body {
    /// Entries for the log.
    #[prost(message, tag = "5")]
    Append(Append),
    /// What became of them.
    #[prost(message, tag = "6")]
    AppendAnswer(AppendAnswer),
    /// A request for a vote.
    #[prost(message, tag = "7")]
    Vote(Vote),
    /// The vote.
    #[prost(message, tag = "8")]
    VoteAnswer(VoteAnswer),
    /// The leader hands over: stand for election now.
    #[prost(message, tag = "9")]
    TimeoutNow(TimeoutNow),
}

/// Entries that follow an entry which the receiver should have.
#[derive(Clone, PartialEq, Message)]
pub struct Append {
    /// The index of that entry; that of the first entry is one above.
    #[prost(uint64, tag = "1")]
    pub index: u64,
    /// Its term.
    #[prost(uint64, tag = "2")]
    pub log_term: u64,
    /// What is committed.
    #[prost(uint64, tag = "3")]
    pub commit: u64,
    /// The entries.
    #[prost(message, repeated, tag = "4")]
    pub entries: Vec<AppendedEntry>,
}

/// An entry.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct AppendedEntry {
    /// Its term.
    #[prost(uint64, tag = "1")]
    pub term: u64,
    /// What it carries; nothing in the entry with which a leader begins its term.
    #[prost(bytes = "bytes", tag = "2")]
    pub data: Bytes,
    /// It changes the members of the group.
    #[prost(bool, tag = "3")]
    pub changes_members: bool,
}

/// What became of entries.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct AppendAnswer {
    /// The last index that is in the log and synced; refused, the index that was to be there.
    #[prost(uint64, tag = "1")]
    pub index: u64,
    /// If it was not: where the leader may look instead.
    #[prost(message, optional, tag = "2")]
    pub refused: Option<Hint>,
    /// What is known to be committed.
    #[prost(uint64, tag = "3")]
    pub commit: u64,
}

/// An entry of a log that differs from the leader's.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Hint {
    /// Its index.
    #[prost(uint64, tag = "1")]
    pub index: u64,
    /// Its term.
    #[prost(uint64, tag = "2")]
    pub term: u64,
}

/// A request for a vote.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Vote {
    /// It only asks whether it would be given: no term changes.
    #[prost(bool, tag = "1")]
    pub is_pre: bool,
    /// The leader handed over: no promise stands against it.
    #[prost(bool, tag = "2")]
    pub is_transfer: bool,
    /// The last index of the candidate's log.
    #[prost(uint64, tag = "3")]
    pub index: u64,
    /// The term of that entry.
    #[prost(uint64, tag = "4")]
    pub log_term: u64,
    /// What the candidate knows to be committed.
    #[prost(uint64, tag = "5")]
    pub commit: u64,
    /// The term of that entry.
    #[prost(uint64, tag = "6")]
    pub commit_term: u64,
}

/// A vote.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct VoteAnswer {
    /// To a request for a pre-vote.
    #[prost(bool, tag = "1")]
    pub is_pre: bool,
    /// Whether it is given.
    #[prost(bool, tag = "2")]
    pub granted: bool,
    /// If not: what the voter knows to be committed.
    #[prost(uint64, tag = "3")]
    pub commit: u64,
    /// The term of that entry.
    #[prost(uint64, tag = "4")]
    pub commit_term: u64,
}

/// The leader hands over.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TimeoutNow {}

/// Bytes that are not a message.
#[derive(Debug, thiserror::Error)]
pub enum MessageError {
    /// No bytes at all.
    #[error("a message of a peer is empty")]
    Empty,
    /// More bytes than any message has.
    #[error("a message of a peer has {bytes} bytes")]
    TooLong {
        /// How many.
        bytes: usize,
    },
    /// Written by a later program.
    #[error("a message of a peer has the unknown version {version}")]
    Version {
        /// The version byte.
        version: u8,
    },
    /// The protobuf does not decode.
    #[error("a message of a peer does not decode")]
    Malformed(#[from] prost::DecodeError),
}

impl PeerMessage {
    /// The bytes that go over the wire.
    pub fn encode_bytes(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(1 + self.encoded_len());
        bytes.put_u8(VERSION);
        self.encode(&mut bytes).expect("BytesMut grows");
        bytes.freeze()
    }

    /// The message in these bytes.
    ///
    /// # Errors
    /// If they are too many, of a later version, or do not decode.
    pub fn decode_bytes(bytes: &Bytes) -> Result<Self, MessageError> {
        match bytes.first() {
            _ if bytes.len() > MAX_MESSAGE_BYTES => {
                Err(MessageError::TooLong { bytes: bytes.len() })
            }
            None => Err(MessageError::Empty),
            Some(&VERSION) => Ok(Self::decode(bytes.slice(1..))?),
            Some(&version) => Err(MessageError::Version { version }),
        }
    }
}

#[cfg(test)]
mod tests {
    use stator_model::UnixMillis;

    use super::*;

    fn sample() -> PeerMessage {
        let raft = |body| RaftMessage { group: 7, to: 2, from: 1, term: 5, body: Some(body) };
        let entry =
            AppendedEntry { term: 5, data: Bytes::from_static(b"x"), changes_members: true };
        PeerMessage {
            steady: 0,
            heartbeats: vec![Heartbeat {
                group: 1,
                to: 2,
                from: 3,
                term: 4,
                commit: 5,
                round: 6,
                everywhere: 7,
                echo: Some(Echo { stamp: 8, committed: 9 }),
                rest: 10,
            }],
            heartbeat_answers: vec![HeartbeatAnswer {
                group: 1,
                to: 3,
                from: 2,
                term: 4,
                commit: 5,
                round: 6,
                stamp: 7,
                sleeps: true,
                is_damaged: false,
                wants_move: false,
            }],
            raft: vec![
                raft(Body::Append(Append {
                    index: 9,
                    log_term: 4,
                    commit: 8,
                    entries: vec![entry],
                })),
                raft(Body::AppendAnswer(AppendAnswer {
                    index: 9,
                    refused: Some(Hint { index: 3, term: 2 }),
                    commit: 1,
                })),
                raft(Body::Vote(Vote {
                    is_pre: true,
                    is_transfer: true,
                    index: 1,
                    log_term: 2,
                    commit: 3,
                    commit_term: 4,
                })),
                raft(Body::VoteAnswer(VoteAnswer {
                    is_pre: true,
                    granted: true,
                    commit: 3,
                    commit_term: 4,
                })),
                raft(Body::TimeoutNow(TimeoutNow {})),
            ],
            ready: vec![300],
            aligned: vec![Aligned { partition: 7, epoch: 2 }],
            start: 3,
            wall: 300,
            is_low: true,
            silent: Vec::new(),
            health: None,
            configured: vec![Configured { partition: 7, version: 3 }],
            filled: vec![Filled { partition: 7, index: Bytes::from_static(b"index") }],
            rebuild: vec![Rebuild { partition: 7, index: Bytes::from_static(b"index") }],
            split: vec![SplitDone { partition: 7, epoch: 4 }],
        }
    }

    #[test]
    fn bytes_of_a_message_never_change() {
        #[rustfmt::skip]
        let golden: &[u8] = &[
            1,
            10, 29, 8, 1, 16, 2, 24, 3, 32, 4, 40, 5, 48, 6, 56, 7, 66, 11, 9, 8, 0, 0, 0, 0, 0, 0, 0, 16, 9, 72, 10,
            18, 23, 8, 1, 16, 3, 24, 2, 32, 4, 40, 5, 48, 6, 57, 7, 0, 0, 0, 0, 0, 0, 0, 64, 1,
            26, 25, 8, 7, 16, 2, 24, 1, 32, 5, 42, 15, 8, 9, 16, 4, 24, 8, 34, 7, 8, 5, 18, 1, b'x', 24, 1,
            26, 20, 8, 7, 16, 2, 24, 1, 32, 5, 50, 10, 8, 9, 18, 4, 8, 3, 16, 2, 24, 1,
            26, 22, 8, 7, 16, 2, 24, 1, 32, 5, 58, 12, 8, 1, 16, 1, 24, 1, 32, 2, 40, 3, 48, 4,
            26, 18, 8, 7, 16, 2, 24, 1, 32, 5, 66, 8, 8, 1, 16, 1, 24, 3, 32, 4,
            26, 10, 8, 7, 16, 2, 24, 1, 32, 5, 74, 0,
            34, 2, 172, 2,
            42, 4, 8, 7, 16, 2,
            48, 3,
            56, 172, 2,
            64, 1,
            74, 4, 8, 7, 16, 3,
            82, 9, 8, 7, 18, 5, b'i', b'n', b'd', b'e', b'x',
            90, 9, 8, 7, 18, 5, b'i', b'n', b'd', b'e', b'x',
            98, 4, 8, 7, 16, 4,
        ];
        assert_eq!(sample().encode_bytes().as_ref(), golden);
        assert_eq!(PeerMessage::decode_bytes(&Bytes::from_static(golden)).unwrap(), sample());
    }

    #[test]
    fn what_is_no_message_is_refused() {
        let decode = |bytes: &'static [u8]| PeerMessage::decode_bytes(&Bytes::from_static(bytes));
        assert!(matches!(decode(&[]), Err(MessageError::Empty)));
        assert!(matches!(decode(&[2]), Err(MessageError::Version { version: 2 })));
        assert!(matches!(decode(&[1, 10, 99]), Err(MessageError::Malformed(_))));
        let long = Bytes::from(vec![1; MAX_MESSAGE_BYTES + 1]);
        assert!(matches!(PeerMessage::decode_bytes(&long), Err(MessageError::TooLong { .. })));
    }

    #[test]
    fn what_goes_to_one_node_shares_a_message_until_that_is_full() {
        let mut batches = PeerBatches::default();
        let (near, far) = (NodeId::new(2), NodeId::new(3));
        let data = Bytes::from(vec![0; 3 << 20]);
        for index in 0..3 {
            let entries =
                vec![AppendedEntry { term: 1, data: data.clone(), changes_members: false }];
            let append = Append { index, log_term: 1, commit: 0, entries };
            let body = Some(Body::Append(append));
            batches.raft(near, RaftMessage { group: 1, to: 2, from: 1, term: 1, body });
            batches.heartbeat(far, Heartbeat { group: index, ..Heartbeat::default() });
        }
        let all = batches.close(UnixMillis(7));
        assert!(all.iter().all(|envelope| envelope.message.wall == 7));
        let parts = |to| {
            let of = all.iter().filter(|envelope| envelope.to == to);
            of.map(|envelope| (envelope.message.raft.len(), envelope.message.heartbeats.len()))
                .collect::<Vec<_>>()
        };
        assert_eq!((parts(near), parts(far)), (vec![(2, 0), (1, 0)], vec![(0, 3)]));
    }
}
