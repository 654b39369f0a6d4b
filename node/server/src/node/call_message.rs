//! What nodes ask each other for their clients: a question or an answer, numbered.
//!
//! ```text
//! version 1 byte │ kind 1 byte │ number 8 bytes, little endian │ what it is about
//! ```
//!
//! An answer has the number of its question. What it is about is for others to read; most is
//! [`stator_operation::wire`].

use bytes::{Buf, BufMut, Bytes, BytesMut};
use stator_coordinator::Rpc;

const VERSION: u8 = 1;
const HEAD_BYTES: usize = 10;

const QUESTIONS: [Rpc; 21] = [
    Rpc::Write,
    Rpc::Read,
    Rpc::Control,
    Rpc::Catalog,
    Rpc::Register,
    Rpc::Held,
    Rpc::Operate,
    Rpc::Leave,
    Rpc::Feed,
    Rpc::Loads,
    Rpc::Units,
    Rpc::Archive,
    Rpc::Transactions,
    Rpc::Regions,
    Rpc::Tasks,
    Rpc::Scrub,
    Rpc::Balance,
    Rpc::Triggers,
    Rpc::HotKeys,
    Rpc::ReadIndexes,
    Rpc::Storage,
];

const fn code(question: Rpc) -> u8 {
    match question {
        Rpc::Write => 1,
        Rpc::Read => 2,
        Rpc::Control => 3,
        Rpc::Catalog => 4,
        Rpc::Register => 5,
        Rpc::Held => 6,
        Rpc::Operate => 7,
        Rpc::Leave => 8,
        Rpc::Feed => 9,
        Rpc::Loads => 10,
        Rpc::Units => 11,
        Rpc::Archive => 12,
        Rpc::Transactions => 13,
        Rpc::Regions => 14,
        Rpc::Tasks => 15,
        Rpc::Scrub => 16,
        Rpc::Balance => 17,
        Rpc::Triggers => 18,
        Rpc::HotKeys => 19,
        Rpc::ReadIndexes => 20,
        Rpc::Storage => 21,
    }
}

/// What kind of message it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// A question.
    Question(Rpc),
    /// The answer to one.
    Answer,
    /// The question was not looked at: that node has too much to do.
    Busy,
}

const ANSWER: u8 = 128;
const BUSY: u8 = 129;

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct CallMessage {
    pub(super) kind: Kind,
    pub(super) number: u64,
    pub(super) bytes: Bytes,
}

/// Bytes that are no message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Error {
    #[error("it is too short")]
    Short,
    #[error("it is of version {0}, which this node does not know")]
    Version(u8),
    #[error("it is of kind {0}, which this node does not know")]
    Kind(u8),
}

impl CallMessage {
    /// The bytes that are sent.
    pub(super) fn encode(&self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(HEAD_BYTES + self.bytes.len());
        bytes.put_u8(VERSION);
        bytes.put_u8(match self.kind {
            Kind::Question(question) => code(question),
            Kind::Answer => ANSWER,
            Kind::Busy => BUSY,
        });
        bytes.put_u64_le(self.number);
        bytes.extend_from_slice(&self.bytes);
        bytes.freeze()
    }

    /// The message that these bytes are; it shares them.
    ///
    /// # Errors
    /// If they are none, or one of a later version.
    pub(super) fn decode(mut bytes: Bytes) -> Result<Self, Error> {
        let version = bytes.try_get_u8().map_err(|_end| Error::Short)?;
        if version != VERSION {
            return Err(Error::Version(version));
        }
        let kind = bytes.try_get_u8().map_err(|_end| Error::Short)?;
        let number = bytes.try_get_u64_le().map_err(|_end| Error::Short)?;
        let question = QUESTIONS.into_iter().find(|question| code(*question) == kind);
        let kind = match (question, kind) {
            (Some(question), _) => Kind::Question(question),
            (None, ANSWER) => Kind::Answer,
            (None, BUSY) => Kind::Busy,
            (None, kind) => return Err(Error::Kind(kind)),
        };
        Ok(Self { kind, number, bytes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parcels_are_these_bytes_for_ever() {
        let kinds = [
            (1, Kind::Question(Rpc::Write)),
            (2, Kind::Question(Rpc::Read)),
            (3, Kind::Question(Rpc::Control)),
            (4, Kind::Question(Rpc::Catalog)),
            (5, Kind::Question(Rpc::Register)),
            (6, Kind::Question(Rpc::Held)),
            (7, Kind::Question(Rpc::Operate)),
            (8, Kind::Question(Rpc::Leave)),
            (9, Kind::Question(Rpc::Feed)),
            (128, Kind::Answer),
            (129, Kind::Busy),
        ];
        for (byte, kind) in kinds {
            let message = CallMessage { kind, number: 0x0102, bytes: Bytes::from_static(b"x") };
            let bytes = [1, byte, 2, 1, 0, 0, 0, 0, 0, 0, b'x'];
            assert_eq!(message.encode()[..], bytes);
            assert_eq!(CallMessage::decode(Bytes::copy_from_slice(&bytes)), Ok(message));
        }
    }

    #[test]
    fn what_is_no_message_is_refused() {
        let decode = |bytes: &'static [u8]| CallMessage::decode(Bytes::from_static(bytes));
        assert_eq!(decode(&[]), Err(Error::Short));
        assert_eq!(decode(&[1, 1, 0, 0, 0, 0, 0, 0, 0]), Err(Error::Short));
        assert_eq!(decode(&[2]), Err(Error::Version(2)));
        assert_eq!(decode(&[1, 77, 0, 0, 0, 0, 0, 0, 0, 0]), Err(Error::Kind(77)));
    }
}
