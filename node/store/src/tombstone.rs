//! What the delete of an item leaves in a global table, so that an earlier put of another region does not bring the item back.
//!
//! ```text
//! version 1 │ timestamp of the stamp │ its region │ written
//! 1 byte    │ 8 bytes                │ 2 bytes    │ 8 bytes
//! ```
//!
//! Integers are big endian.

use stator_model::{RegionId, Stamp, Timestamp};

use crate::record::{Malformed, Problem, Reader};

const RECORD: &str = "tombstone";
const VERSION: u8 = 1;

/// See the module. It counts only where there is no item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tombstone {
    /// The stamp of the delete.
    pub stamp: Stamp,
    /// When it was written here, which is not before its stamp.
    pub written: Timestamp,
}

impl Tombstone {
    /// The stored form.
    pub fn encode(self) -> Vec<u8> {
        let (at, written) = (self.stamp.at.bits().to_be_bytes(), self.written.bits().to_be_bytes());
        [&[VERSION][..], &at, &self.stamp.region.0.to_be_bytes(), &written].concat()
    }

    /// Reads the stored form.
    ///
    /// # Errors
    /// If the bytes are no tombstone, or one of a later version.
    pub fn decode(value: &[u8]) -> Result<Self, Malformed> {
        let mut reader = Reader::new(RECORD, value);
        match reader.byte()? {
            VERSION => {}
            version => return Err(reader.malformed_at(0, Problem::Version(version))),
        }
        let at = Timestamp::from_bits(u64::from_be_bytes(reader.array()?));
        let region = RegionId(u16::from_be_bytes(reader.array()?));
        let written = Timestamp::from_bits(u64::from_be_bytes(reader.array()?));
        reader.finish()?;
        Ok(Self { stamp: Stamp { at, region }, written })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_bytes_stay() {
        let stamp = Stamp { at: Timestamp::from_bits(0x0102), region: RegionId(3) };
        let tombstone = Tombstone { stamp, written: Timestamp::from_bits(0x0405) };
        let bytes = [1, 0, 0, 0, 0, 0, 0, 1, 2, 0, 3, 0, 0, 0, 0, 0, 0, 4, 5];
        assert_eq!(tombstone.encode(), bytes);
        assert_eq!(Tombstone::decode(&bytes), Ok(tombstone));
        assert!((0..bytes.len()).all(|length| Tombstone::decode(&bytes[..length]).is_err()));
    }
}
