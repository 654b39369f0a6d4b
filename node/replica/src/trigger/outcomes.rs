//! What became of the records of a trigger in one partition. It is stored as a version byte and a protobuf message.

use prost::Message;
use stator_model::binary::{Malformed, Problem, Reader};
use stator_model::{DescriptionVersion, PartitionId};
use stator_store::{Error, ReadView, keys};

use super::{OUTCOMES, name};
use crate::ReplicaHandle;
use crate::entry::Effect;

const VERSION: u8 = 1;

/// See the module.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Outcomes {
    /// Records that were given up, and that no destination for failures has.
    #[prost(uint64, tag = "1")]
    pub discarded: u64,
    /// Those that one has.
    #[prost(uint64, tag = "2")]
    pub diverted: u64,
    /// Items that the initial load has passed.
    #[prost(uint64, tag = "3")]
    pub loaded: u64,
    /// When a record was last discarded or lost, as the bits of a timestamp.
    #[prost(fixed64, tag = "4")]
    pub last_discard: u64,
    /// When one was last delivered, likewise.
    #[prost(fixed64, tag = "5")]
    pub last_delivery: u64,
    /// What went wrong last.
    #[prost(message, optional, tag = "6")]
    pub last_error: Option<LastError>,
}

/// See [`Outcomes::last_error`].
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LastError {
    /// When, in Unix milliseconds.
    #[prost(uint64, tag = "1")]
    pub at: u64,
    /// The first record that it was about, as the bits of its timestamp.
    #[prost(fixed64, optional, tag = "2")]
    pub record: Option<u64>,
    /// What.
    #[prost(string, tag = "3")]
    pub message: String,
}

pub(super) fn get(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    origin: DescriptionVersion,
) -> Result<Outcomes, Error> {
    let key = keys::cursor_key(handle.partition(), &name(origin, OUTCOMES));
    let value = view.get(handle.tablet(), &key)?;
    Ok(value.map(|value| decode(&value)).transpose()?.unwrap_or_default())
}

pub(super) fn set(
    partition: PartitionId,
    origin: DescriptionVersion,
    outcomes: &Outcomes,
) -> Effect {
    let value = [&[VERSION][..], &outcomes.encode_to_vec()].concat();
    let key = keys::cursor_key(partition, &name(origin, OUTCOMES));
    Effect { key: key.into(), value: Some(value.into()) }
}

fn decode(value: &[u8]) -> Result<Outcomes, Malformed> {
    let mut reader = Reader::new("outcomes of a trigger", value);
    match reader.byte()? {
        VERSION => {
            let malformed = reader.malformed_at(1, Problem::Field);
            Outcomes::decode(reader.rest()).map_err(|_| malformed)
        }
        version => Err(reader.malformed_at(0, Problem::Version(version))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_never_change() {
        let outcomes = Outcomes {
            discarded: 1,
            diverted: 2,
            loaded: 3,
            last_discard: 4,
            last_delivery: 5,
            last_error: Some(LastError { at: 6, record: Some(7), message: "m".to_owned() }),
        };
        let Effect { key, value } = set(PartitionId::new(1), DescriptionVersion::new(2), &outcomes);
        assert_eq!(key, &b"\x07\0\0\0\0\0\0\0\x01trigger/\0\0\0\0\0\0\0\x02/o"[..]);
        let golden = b"\x01\x08\x01\x10\x02\x18\x03\x21\x04\0\0\0\0\0\0\0\x29\x05\0\0\0\0\0\0\0\
                       \x32\x0e\x08\x06\x11\x07\0\0\0\0\0\0\0\x1a\x01m";
        assert_eq!(value.as_deref(), Some(&golden[..]));
        assert_eq!(decode(golden), Ok(outcomes));
    }
}
