//! How far a partition has shipped to a member. It lies among the states of its jobs, which a child inherits.
//!
//! ```text
//! "region/" │ number of the member, 2 bytes      version 1 byte │ protobuf
//! ```

use bytes::Bytes;
use prost::Message;
use stator_model::binary::{Malformed, Problem, Reader};
use stator_model::{PartitionId, RegionId, TableDescription, Timestamp};
use stator_store::{Error, ReadView, keys};

use crate::ReplicaHandle;
use crate::entry::Effect;
use crate::event::Upkeep;

const NAME: &[u8] = b"region/";
const VERSION: u8 = 1;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// The number of the copy with which it began.
    pub copy: u32,
    /// The records of the log up to this one are shipped.
    pub until: Timestamp,
    /// No later record is stamped up to this timestamp.
    pub closed: Timestamp,
    /// The key with which the copy goes on; `None`: it is complete.
    pub pass: Option<Bytes>,
    /// How often the partition had gone on without a majority when it began to ship.
    pub(super) line: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Note {
    #[prost(uint32, tag = "1")]
    copy: u32,
    #[prost(fixed64, tag = "2")]
    until: u64,
    #[prost(fixed64, tag = "3")]
    closed: u64,
    #[prost(bytes = "bytes", optional, tag = "4")]
    pass: Option<Bytes>,
    #[prost(uint64, tag = "5")]
    line: u64,
    /// The partition whose line that is.
    #[prost(uint64, tag = "6")]
    partition: u64,
}

impl Position {
    /// Notes it, under this description of the table.
    pub fn note(&self, handle: &ReplicaHandle, table: &TableDescription, peer: RegionId) -> Upkeep {
        let partition = handle.partition();
        let effect =
            Effect { key: key(partition, peer).into(), value: Some(self.encode(partition)) };
        Upkeep::new(partition, table.version, handle.applied(), vec![effect])
    }

    fn encode(&self, partition: PartitionId) -> Bytes {
        let Self { copy, until, closed, pass, line } = self.clone();
        let (until, closed, partition) = (until.bits(), closed.bits(), partition.get());
        let note = Note { copy, until, closed, pass, line, partition };
        [&[VERSION][..], &note.encode_to_vec()].concat().into()
    }

    fn decode(value: &[u8], partition: PartitionId) -> Result<Self, Malformed> {
        let mut reader = Reader::new("position of shipping", value);
        let malformed = reader.malformed_at(1, Problem::Field);
        let note = match reader.byte()? {
            VERSION => Note::decode(reader.rest()).map_err(|_| malformed)?,
            version => return Err(reader.malformed_at(0, Problem::Version(version))),
        };
        Ok(Self {
            copy: note.copy,
            until: Timestamp::from_bits(note.until),
            closed: Timestamp::from_bits(note.closed),
            pass: note.pass,
            // A child has a log of its own.
            line: if note.partition == partition.get() { note.line } else { 0 },
        })
    }
}

fn key(partition: PartitionId, peer: RegionId) -> Vec<u8> {
    keys::job_key(partition, &[NAME, &peer.0.to_be_bytes()].concat())
}

/// The position that was noted last.
pub(super) fn noted(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    peer: RegionId,
) -> Result<Option<Position>, Error> {
    let value = view.get(handle.tablet(), &key(handle.partition(), peer))?;
    Ok(value.map(|value| Position::decode(&value, handle.partition())).transpose()?)
}

/// No member needs the records up to this moment, as far as that is noted.
pub(crate) fn noted_by_all(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> Result<Timestamp, Error> {
    let mut until = Timestamp::from_bits(u64::MAX);
    for (peer, ..) in
        table.global().into_iter().flat_map(|it| it.peers()).filter(|it| it.1.receives())
    {
        until = until.min(noted(view, handle, peer)?.map(|it| it.until).unwrap_or_default());
    }
    Ok(until)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_bytes_stay_and_a_child_has_no_line() {
        let (until, closed) = (Timestamp::from_bits(2), Timestamp::from_bits(3));
        let position = Position { copy: 1, until, closed, pass: Some(Bytes::new()), line: 4 };
        let bytes =
            b"\x01\x08\x01\x11\x02\0\0\0\0\0\0\0\x19\x03\0\0\0\0\0\0\0\x22\0\x28\x04\x30\x05";
        assert_eq!(position.encode(PartitionId::new(5)), &bytes[..]);
        let read = |partition| Position::decode(bytes, PartitionId::new(partition));
        assert_eq!(
            (read(5), read(6)),
            (Ok(position.clone()), Ok(Position { line: 0, ..position }))
        );
    }
}
