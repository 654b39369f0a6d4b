//! What both ends of a call over HTTP share: the signatures of Standard Webhooks, and the headers between a node and a runner.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

/// In a call: for how many seconds the node waits for the answer.
pub const TIMEOUT_HEADER: &str = "stator-timeout-seconds";
/// In the answer of a runner: why it is no success, in words that have nothing of the records.
pub const PROBLEM_HEADER: &str = "stator-problem";
/// What [`keys`] takes.
pub const SECRET_FORM: &str = "WEBHOOK_SECRET must be whsec_ and 24 to 64 bytes in base64, or several such with spaces between";

/// The keys in a secret; `None` if it is none.
pub fn keys(secret: &str) -> Option<Vec<Vec<u8>>> {
    let key = |text: &str| {
        let key = BASE64.decode(text.strip_prefix("whsec_")?).ok()?;
        (24..=64).contains(&key.len()).then_some(key)
    };
    secret.split_whitespace().map(key).collect::<Option<Vec<_>>>().filter(|keys| !keys.is_empty())
}

/// What a signature covers.
#[derive(Clone, Copy, Debug)]
pub struct Signed<'a> {
    /// The header `webhook-id`.
    pub id: &'a str,
    /// The header `webhook-timestamp`.
    pub unix_seconds: u64,
    /// The body.
    pub body: &'a [u8],
}

impl Signed<'_> {
    fn mac(self, key: &[u8]) -> Hmac<Sha256> {
        let mac = Hmac::new_from_slice(key).expect("a key of HMAC may have any length");
        mac.chain_update(format!("{}.{}.", self.id, self.unix_seconds)).chain_update(self.body)
    }

    /// One entry of the header `webhook-signature`.
    pub fn signature(self, key: &[u8]) -> String {
        format!("v1,{}", BASE64.encode(self.mac(key).finalize().into_bytes()))
    }

    /// Whether that header has the signature of this key.
    pub fn is_signed_with(self, key: &[u8], header: &str) -> bool {
        let (mac, entries) = (self.mac(key), header.split(' '));
        let mut given = entries.filter_map(|entry| BASE64.decode(entry.strip_prefix("v1,")?).ok());
        given.any(|signature| mac.clone().verify_slice(&signature).is_ok())
    }
}
