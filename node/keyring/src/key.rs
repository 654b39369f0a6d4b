//! One key of AES-256-GCM.
//!
//! ```text
//! sealed = id of the key, 4 bytes │ nonce, 12 │ ciphertext │ tag, 16
//! ```
//!
//! Nonces count up from a random one, which is drawn whenever a key is loaded. So a copy of a disk repeats none either.

use std::sync::atomic::{AtomicU64, Ordering};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};

pub(crate) type Secret = [u8; 32];
pub(crate) type KeyId = [u8; 4];

const HEAD: usize = size_of::<KeyId>() + NONCE_LEN;
const TAG: usize = 16;

pub(crate) struct Key {
    pub(crate) id: KeyId,
    pub(crate) secret: Secret,
    key: LessSafeKey,
    nonce_start: [u8; 4],
    nonce_end: AtomicU64,
}

pub(crate) fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes).expect("the system has random numbers");
    bytes
}

/// Which key has sealed this.
pub(crate) fn id_in(sealed: &[u8]) -> Option<KeyId> {
    sealed.first_chunk().copied()
}

impl Key {
    pub(crate) fn new(id: KeyId, secret: Secret) -> Self {
        let key =
            LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &secret).expect("it has 32 bytes"));
        Self {
            id,
            secret,
            key,
            nonce_start: random(),
            nonce_end: u64::from_be_bytes(random()).into(),
        }
    }

    /// What is returned opens only together with the same `context`.
    pub(crate) fn seal(&self, context: &[u8], plain: &[u8]) -> Vec<u8> {
        let mut sealed = Vec::with_capacity(HEAD + plain.len() + TAG);
        let count = self.nonce_end.fetch_add(1, Ordering::Relaxed).to_be_bytes();
        for part in [&self.id[..], &self.nonce_start, &count, plain] {
            sealed.extend_from_slice(part);
        }
        let (head, body) = sealed.split_at_mut(HEAD);
        let nonce = Nonce::assume_unique_for_key(*head.last_chunk().expect("it ends in the nonce"));
        let tag = self.key.seal_in_place_separate_tag(nonce, Aad::from(context), body);
        sealed.extend_from_slice(tag.expect("it is far shorter than 64 GiB").as_ref());
        sealed
    }

    pub(crate) fn open(&self, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        let (head, body) = sealed.split_at_checked(HEAD)?;
        let (nonce, mut plain) = (Nonce::assume_unique_for_key(*head.last_chunk()?), body.to_vec());
        let length = self.key.open_in_place(nonce, Aad::from(context), &mut plain).ok()?.len();
        plain.truncate(length);
        Some(plain)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Test case 14 of the specification of GCM: a key, a nonce and 16 bytes of zeros.
    #[test]
    fn the_bytes_are_golden() {
        let key =
            Key { nonce_start: [0; 4], nonce_end: 0.into(), ..Key::new([1, 2, 3, 4], [0; 32]) };
        let golden = [
            &[1, 2, 3, 4][..],
            &[0; 12],
            &0xcea7_403d_4d60_6b6e_074e_c5d3_baf3_9d18_u128.to_be_bytes(),
            &0xd0d1_c8a7_9999_6bf0_265b_98b5_d48a_b919_u128.to_be_bytes(),
        ];
        assert_eq!(key.seal(b"", &[0; 16]), golden.concat());
        assert_eq!(key.open(b"", &golden.concat()), Some(vec![0; 16]));
        assert_eq!(key.open(b"elsewhere", &golden.concat()), None);
        assert_ne!(key.seal(b"", &[0; 16]), golden.concat(), "the next has another nonce");
    }
}
