//! The NextToken of a SELECT. No node remembers it, and any node goes on from it.
//!
//! ```text
//! base64 of:  version = 1 │ fingerprint: 8 bytes │ the last key that was read, in the binary form of items
//! ```
//!
//! The key says in which range of the statement the next page begins. It is checked like an `ExclusiveStartKey`, so a token that
//! a client has made up reads nothing that the statement does not.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use stator_model::{AttributeMap, HashSecret, binary};
use stator_protocol::ApiError;

use super::given::Given;

const VERSION: u8 = 1;

/// Characters of a token.
pub(super) const CHARS: usize = 32_768;

/// A hash of a statement and its parameters. The statement names table and index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Fingerprint([u8; 8]);

impl Fingerprint {
    pub(super) fn of(given: &Given) -> Self {
        let mut bytes = Vec::new();
        given.put_bytes(&mut bytes);
        Self(HashSecret::from_bytes([0; 16]).hash(&bytes).0.to_be_bytes())
    }

    /// The token of the page that begins behind this key.
    pub(super) fn token(self, key: &AttributeMap) -> String {
        let mut bytes = vec![VERSION];
        bytes.extend(self.0);
        binary::put_attributes(key, &mut bytes);
        STANDARD.encode(bytes)
    }

    /// The key in a token.
    pub(super) fn key(self, token: &str) -> Result<AttributeMap, ApiError> {
        let bytes = STANDARD.decode(token).map_err(|_| invalid())?;
        let parts = bytes.strip_prefix(&[VERSION]).and_then(<[u8]>::split_first_chunk);
        let (fingerprint, key) = parts.ok_or_else(invalid)?;
        let key = binary::parse_attributes(Bytes::copy_from_slice(key)).map_err(|_| invalid())?;
        if *fingerprint != self.0 {
            return Err(ApiError::validation("NextToken does not match request"));
        }
        Ok(key)
    }
}

pub(super) fn invalid() -> ApiError {
    ApiError::validation("Invalid NextToken")
}
