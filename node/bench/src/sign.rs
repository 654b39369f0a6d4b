//! Signatures of version 4, as cheap as they can be: the client must not be what is measured.

use std::io::Write as _;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::hmac;

use crate::clock;

/// The access key that clusters get before any request. `stator-node dev` and Dynoxide take any.
pub const ACCESS_KEY: (&str, &str) = ("stator-bench-key", "stator-bench-secret");

/// What is signed, in order.
const HEADERS: &str = "content-type;host;x-amz-date;x-amz-target;x-amz-user-agent";
/// How long a date is used again. Servers take it for a quarter of an hour.
const FRESH: Duration = Duration::from_secs(60);

/// Signs requests to one server, in buffers that are used again.
#[derive(Debug)]
pub struct Signer {
    made: Duration,
    /// `20150830T123600Z`.
    date: String,
    /// Day, region, service and end.
    scope: String,
    key: hmac::Key,
    canonical: Vec<u8>,
}

/// The values of the headers that are signed beside the date.
#[derive(Clone, Copy, Debug)]
pub struct Signed<'a> {
    /// `content-type`.
    pub content: &'a str,
    /// `host`.
    pub host: &'a str,
    /// `x-amz-target`.
    pub target: &'a str,
    /// `x-amz-user-agent`.
    pub agent: &'a str,
}

impl Signer {
    /// One that signs for now.
    pub fn new() -> Self {
        let made = clock::wall();
        let date = clock::basic(made);
        let day = date.get(..8).unwrap_or_default();
        let scope = format!("{day}/us-east-1/dynamodb/aws4_request");
        let key = |bytes: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, bytes);
        let first = key(format!("AWS4{}", ACCESS_KEY.1).as_bytes());
        let key = scope
            .split('/')
            .fold(first, |with, part| key(hmac::sign(&with, part.as_bytes()).as_ref()));
        Self { made, date, scope, key, canonical: Vec::new() }
    }

    /// Appends the lines `x-amz-date` and `authorization` for a request with this body.
    pub fn put_lines(&mut self, signed: Signed<'_>, body: &[u8], head: &mut Vec<u8>) {
        if clock::wall().saturating_sub(self.made) > FRESH {
            *self = Self::new();
        }
        let Self { date, scope, key, canonical, .. } = self;
        let Signed { content, host, target, agent } = signed;
        canonical.clear();
        // Writing to memory cannot fail.
        let _ = write!(
            canonical,
            "POST\n/\n\ncontent-type:{content}\nhost:{host}\nx-amz-date:{date}\nx-amz-target:{target}\n\
             x-amz-user-agent:{agent}\n\n{HEADERS}\n"
        );
        put_digits(digest(&SHA256, body).as_ref(), canonical);
        let hash = digest(&SHA256, canonical);
        canonical.clear();
        let _ = write!(canonical, "AWS4-HMAC-SHA256\n{date}\n{scope}\n");
        put_digits(hash.as_ref(), canonical);
        let _ = write!(
            head,
            "x-amz-date: {date}\r\nauthorization: AWS4-HMAC-SHA256 Credential={}/{scope}, \
             SignedHeaders={HEADERS}, Signature=",
            ACCESS_KEY.0
        );
        put_digits(hmac::sign(key, canonical).as_ref(), head);
        head.extend_from_slice(b"\r\n");
    }
}

impl Default for Signer {
    fn default() -> Self {
        Self::new()
    }
}

fn put_digits(bytes: &[u8], text: &mut Vec<u8>) {
    let digit = |half: u8| if half < 10 { b'0' + half } else { b'a' + half - 10 };
    text.extend(bytes.iter().flat_map(|byte| [digit(byte >> 4), digit(byte & 0xf)]));
}
