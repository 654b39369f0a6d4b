//! How far a tablet is compressed. One without this record has only plain values.
//!
//! ```text
//! version 1 │ dictionary          │ phase  │ in phases 1 and 4, the next key
//! 1 byte    │ 4 bytes, big endian │ 1 byte │
//! ```

use bytes::Bytes;
use stator_model::TabletId;
use stator_model::binary::{Malformed, Problem, Reader};

use super::OWN;
use super::codec::DictionaryId;
use crate::{Batch, Engine, ReadView, Result};

const VERSION: u8 = 1;
/// The key of the id of a tablet's last dictionary: `version 1 │ id, 4 bytes, big endian`.
const LAST_ID: &[u8] = &[255, 0, 0, 0, 0];

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct State {
    pub(super) dictionary: DictionaryId,
    pub(super) phase: Phase,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// 1: values from this key on may be plain.
    Compressing(Bytes),
    /// 2: the plain values still take space.
    Compacting,
    /// 3.
    Compressed,
    /// 4: values from this key on may be compressed.
    Expanding(Bytes),
}

impl State {
    pub(super) fn read(store: &dyn Engine, tablet: TabletId) -> Result<Option<Self>> {
        Ok(store.get(tablet, OWN)?.map(|value| Self::decode(&value)).transpose()?)
    }

    pub(super) fn for_new_values(&self) -> Option<DictionaryId> {
        (!matches!(self.phase, Phase::Expanding(_))).then_some(self.dictionary)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let (phase, next): (u8, &[u8]) = match &self.phase {
            Phase::Compressing(next) => (1, next),
            Phase::Compacting => (2, &[]),
            Phase::Compressed => (3, &[]),
            Phase::Expanding(next) => (4, next),
        };
        [&[VERSION][..], &self.dictionary.get().to_be_bytes(), &[phase], next].concat()
    }

    fn decode(value: &[u8]) -> std::result::Result<Self, Malformed> {
        let mut reader = Reader::new("state of compression", value);
        match reader.byte()? {
            VERSION => {}
            version => return Err(reader.malformed_at(0, Problem::Version(version))),
        }
        let dictionary = DictionaryId::new(u32::from_be_bytes(reader.array()?));
        let dictionary = dictionary.ok_or(reader.malformed_at(1, Problem::Tag(0)))?;
        let phase = match reader.byte()? {
            1 => Phase::Compressing(Bytes::copy_from_slice(reader.rest())),
            2 => Phase::Compacting,
            3 => Phase::Compressed,
            4 => Phase::Expanding(Bytes::copy_from_slice(reader.rest())),
            tag => return Err(reader.malformed_at(5, Problem::Tag(tag))),
        };
        Ok(Self { dictionary, phase })
    }
}

/// An id that no dictionary of the tablet has had.
pub(super) fn next_id(view: &dyn ReadView, tablet: TabletId) -> Result<DictionaryId> {
    let Some(value) = view.get(tablet, LAST_ID)? else { return Ok(DictionaryId::MIN) };
    let mut reader = Reader::new("id of a dictionary", &value);
    match reader.byte()? {
        VERSION => Ok(DictionaryId::MIN.saturating_add(u32::from_be_bytes(reader.array()?))),
        version => Err(reader.malformed_at(0, Problem::Version(version)).into()),
    }
}

/// IMPORTANT: in the batch that stores the dictionary.
pub(super) fn spend_id(batch: &mut Batch, tablet: TabletId, id: DictionaryId) {
    batch.put(tablet, LAST_ID, [&[VERSION][..], &id.get().to_be_bytes()].concat());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_phase_has_its_bytes() {
        let phases = [
            (Phase::Compressing("k".into()), &b"\x01k"[..]),
            (Phase::Compacting, b"\x02"),
            (Phase::Compressed, b"\x03"),
            (Phase::Expanding("k".into()), b"\x04k"),
        ];
        for (phase, end) in phases {
            let state = State { dictionary: DictionaryId::new(0x0203).unwrap(), phase };
            let bytes = [&[1, 0, 0, 2, 3], end].concat();
            assert_eq!(state.encode(), bytes);
            assert_eq!(State::decode(&bytes), Ok(state));
        }
        assert!(State::decode(&[2, 0, 0, 2, 3, 3]).is_err());
    }
}
