//! Hides keys, and keeps their order and their prefixes.
//!
//! Each byte becomes two: itself plus an offset, which a keyed hash makes of the tablet and all bytes before it. This is the idea of
//! "Practical Order-Revealing Encryption with Limited Leakage" (Chenette, Lewi, Weis, Wu), with sums that do not wrap.
//!
//! A masked key shows its length. Two show where they first differ, and by how much, and nothing of what follows. Keys of items begin
//! with a secret hash of the partition key, so that is all that shows of it. One byte in 128 has so small or so large an offset that its
//! range shows.

use std::hash::Hasher as _;

use bytes::Bytes;
use siphasher::sip::SipHasher24;
use stator_model::TabletId;

/// With a byte added, an offset below this fits in two bytes.
const OFFSETS: u64 = (1 << 16) - 255;

#[derive(Clone, Copy)]
pub(super) struct Mask(pub(super) [u8; 16]);

impl Mask {
    pub(super) fn apply(self, tablet: TabletId, key: &[u8]) -> Vec<u8> {
        let (mut before, mut masked) = (self.of(tablet), Vec::with_capacity(2 * key.len()));
        for &byte in key {
            masked.extend_from_slice(&(offset(&before) + u16::from(byte)).to_be_bytes());
            before.write(&[byte]);
        }
        masked
    }

    /// `None` if no key is masked so.
    pub(super) fn remove(self, tablet: TabletId, masked: &[u8]) -> Option<Bytes> {
        let (pairs, []) = masked.as_chunks() else { return None };
        let (mut before, mut key) = (self.of(tablet), Vec::with_capacity(pairs.len()));
        for pair in pairs {
            let byte =
                u8::try_from(u16::from_be_bytes(*pair).checked_sub(offset(&before))?).ok()?;
            before.write(&[byte]);
            key.push(byte);
        }
        Some(key.into())
    }

    fn of(self, tablet: TabletId) -> SipHasher24 {
        let mut hasher = SipHasher24::new_with_key(&self.0);
        hasher.write(&tablet.prefix.to_be_bytes());
        hasher
    }
}

fn offset(before: &SipHasher24) -> u16 {
    u16::try_from(before.finish() % OFFSETS).expect("the remainder has two bytes")
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const TABLET: TabletId = TabletId { keyspace: 0, prefix: 1 << 32 };

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(crate::cases(2_000)))]

        #[test]
        fn order_and_prefixes_are_kept(
            secret: [u8; 16],
            start in vec(any::<u8>(), 0..12),
            ends in [vec(any::<u8>(), 0..3), vec(any::<u8>(), 0..3)],
        ) {
            let mask = Mask(secret);
            let keys = ends.map(|end| [start.clone(), end].concat());
            let masked = keys.clone().map(|key| mask.apply(TABLET, &key));
            prop_assert_eq!(masked[0].cmp(&masked[1]), keys[0].cmp(&keys[1]));
            prop_assert!(masked[0].starts_with(&mask.apply(TABLET, &start)));
            prop_assert_eq!(mask.remove(TABLET, &masked[0]), Some(keys[0].clone().into()));
        }
    }

    #[test]
    fn the_bytes_are_golden() {
        assert_eq!(Mask([7; 16]).apply(TABLET, b"key"), [212, 61, 124, 166, 158, 24]);
    }
}
