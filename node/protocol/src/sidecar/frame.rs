//! The frames of a stream of invalidations.
//!
//! ```text
//! kind, 1 byte │ count, 2 bytes │ so many numbers of 8 bytes        all big endian
//! ```

use stator_model::{KeyHash, PartitionId};

const BEAT: u8 = 0;
const CHANGED: u8 = 1;
const DOUBTED: u8 = 2;
const RESET: u8 = 3;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Frame {
    /// The stream is open.
    Beat,
    /// Items with these hashes have changed. Their watches have ended.
    Changed(Vec<KeyHash>),
    /// All watches in these partitions have ended.
    Doubted(Vec<PartitionId>),
    /// Permissions have changed: no answer counts any more.
    Reset,
}

impl Frame {
    /// Appends its bytes: several frames, if one has no room for all.
    pub fn write(&self, out: &mut Vec<u8>) {
        let (kind, numbers): (u8, Vec<u64>) = match self {
            Self::Beat => return out.extend([BEAT, 0, 0]),
            Self::Reset => return out.extend([RESET, 0, 0]),
            Self::Changed(hashes) => (CHANGED, hashes.iter().map(|hash| hash.0).collect()),
            Self::Doubted(ids) => (DOUBTED, ids.iter().map(|id| id.get()).collect()),
        };
        for numbers in numbers.chunks(u16::MAX.into()) {
            out.push(kind);
            out.extend(u16::try_from(numbers.len()).unwrap_or(u16::MAX).to_be_bytes());
            out.extend(numbers.iter().flat_map(|number| number.to_be_bytes()));
        }
    }

    /// The frame with which these bytes begin, and what follows it; `None` if it is not whole yet. A kind of a later version is a reset.
    pub fn read(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let ([kind, count @ ..], rest) = bytes.split_first_chunk::<3>()?;
        let (numbers, rest) = rest.split_at_checked(8 * usize::from(u16::from_be_bytes(*count)))?;
        let numbers = numbers.as_chunks().0.iter().copied().map(u64::from_be_bytes);
        let frame = match *kind {
            BEAT => Self::Beat,
            CHANGED => Self::Changed(numbers.map(KeyHash).collect()),
            DOUBTED => Self::Doubted(numbers.map(PartitionId::new).collect()),
            _ => Self::Reset,
        };
        Some((frame, rest))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_never_change_and_only_whole_frames_are_read() {
        let frames: [(Frame, &[u8]); 4] = [
            (Frame::Beat, &[0, 0, 0]),
            (Frame::Changed(vec![KeyHash(258)]), &[1, 0, 1, 0, 0, 0, 0, 0, 0, 1, 2]),
            (Frame::Doubted(vec![PartitionId::new(7)]), &[2, 0, 1, 0, 0, 0, 0, 0, 0, 0, 7]),
            (Frame::Reset, &[3, 0, 0]),
        ];
        for (frame, bytes) in frames {
            let mut written = Vec::new();
            frame.write(&mut written);
            assert_eq!(written, bytes);
            assert!((0..bytes.len()).all(|end| Frame::read(&bytes[..end]).is_none()));
            written.push(9);
            assert_eq!(Frame::read(&written), Some((frame, &[9][..])));
        }
        assert_eq!(Frame::read(&[9, 0, 0]), Some((Frame::Reset, &[][..])));
    }
}
