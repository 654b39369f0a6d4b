//! Replies: headers, checksum, compression.
//!
//! `x-amz-crc32` covers the body as it goes over the wire, compressed or not: botocore
//! (`retryhandler.CRC32Checker`) looks at the bytes as they came, the Java SDK inflates them only
//! behind its check (`calculateCrc32FromCompressedData`), and both send the request again if the
//! checksum differs.

use std::io::{self, Write};
use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use flate2::Compression;
use flate2::write::{GzEncoder, ZlibEncoder};
use futures_util::stream::BoxStream;
use hyper::StatusCode;
use stator_model::{UnixMillis, pause};
use stator_protocol::reply::crc32;
use stator_protocol::{ApiError, ContentType};

use super::budget::Hold;
use super::head::{Field, Head};

/// Bodies beyond this many bytes are compressed for clients that accept it.
const COMPRESSED_BYTES: usize = 4096;
/// How much is compressed at a time.
const PIECE_BYTES: usize = 64 * 1024;
/// What one reply takes beside its body; smaller bodies are not worth counting in the budget.
const UNCOUNTED_BYTES: usize = 16 * 1024;
/// How long a browser may remember a preflight, in seconds.
const PREFLIGHT_AGE: &str = "172800";
/// What a page of another origin may read of an answer.
const EXPOSED: &str = "x-amzn-RequestId,x-amzn-ErrorType,x-amzn-ErrorMessage,Date";

pub(crate) const REQUEST_ID: &str = "x-amzn-requestid";
pub(crate) const CHECKSUM: &str = "x-amz-crc32";

/// A body that has no end as a rule: invalidations for a sidecar.
pub(super) type Frames = BoxStream<'static, Bytes>;

/// What a request is answered.
#[derive(Debug)]
pub(super) struct Reply {
    pub(super) status: StatusCode,
    pub(super) body: Vec<u8>,
    pub(super) content_type: Option<&'static str>,
    /// Whether the connection ends behind it.
    pub(super) close: bool,
}

impl Reply {
    /// A reply with nothing in it.
    pub(super) const fn empty(status: StatusCode) -> Self {
        Self { status, body: Vec::new(), content_type: None, close: false }
    }

    /// What an error looks like to the client.
    pub(super) fn of_error(error: &ApiError, content_type: ContentType) -> Self {
        Self {
            status: StatusCode::from_u16(error.status())
                .unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
            body: error.to_body(),
            content_type: Some(content_type.name()),
            close: false,
        }
    }

    /// The reply, and then the end of the connection.
    pub(super) fn closing(mut self) -> Self {
        self.close = true;
        self
    }

    /// How it is to be compressed for this request, if at all.
    pub(super) fn encoding(&self, request: &Head<'_>) -> Option<Encoding> {
        if self.body.len() > COMPRESSED_BYTES { accepted(request) } else { None }
    }
}

/// A reply that is ready for the wire.
pub(super) struct Response {
    pub(super) reply: Reply,
    /// What is sent in the place of its body.
    pub(super) frames: Option<Frames>,
    /// Headers that few replies have, as they are sent.
    rare: Vec<u8>,
    request_id: String,
    _hold: Hold,
}

impl Response {
    /// `hold` is what the request took of the budget. It goes on to the body: a client that does not read its reply keeps
    /// large ones from being made, and memory stays bounded.
    pub(super) fn new(reply: Reply, request_id: String, mut hold: Hold) -> Self {
        hold.release();
        if reply.body.len() > UNCOUNTED_BYTES {
            hold.grow_beyond(reply.body.len());
        }
        Self { reply, frames: None, rare: Vec::new(), request_id, _hold: hold }
    }

    /// Adds a header. IMPORTANT: its value has no end of a line in it.
    pub(super) fn add(&mut self, name: &str, value: impl AsRef<[u8]>) {
        put_header(name, value, &mut self.rare);
    }

    /// Adds what a CORS preflight asks for (Fetch standard, §3.2): every header and method it names.
    pub(super) fn allow_preflight(&mut self, request: &Head<'_>) {
        for (asked, allowed) in [
            (Field::PreflightHeaders, "access-control-allow-headers"),
            (Field::PreflightMethod, "access-control-allow-methods"),
        ] {
            if let Some(value) = request.first(asked) {
                self.add(allowed, value);
            }
        }
        self.add("access-control-max-age", PREFLIGHT_AGE);
    }

    /// Appends its head, as the answer to this request.
    pub(super) fn put_head(&self, request: &Head<'_>, date: &str, out: &mut Vec<u8>) {
        let Reply { status, body, content_type, close } = &self.reply;
        let version = if request.is_http_10 { "HTTP/1.0 " } else { "HTTP/1.1 " };
        let reason = status.canonical_reason().unwrap_or_default();
        for part in [version, status.as_str(), " ", reason, "\r\nserver: Stator\r\n"] {
            out.extend_from_slice(part.as_bytes());
        }
        put_header(REQUEST_ID, &self.request_id, out);
        if self.frames.is_some() {
            put_header("transfer-encoding", "chunked", out);
        } else {
            put_header(CHECKSUM, itoa::Buffer::new().format(crc32(body)), out);
            put_header("content-length", itoa::Buffer::new().format(body.len()), out);
        }
        if let Some(content_type) = content_type {
            put_header("content-type", content_type, out);
        }
        if request.has(Field::Origin) {
            put_header("access-control-allow-origin", "*", out);
            put_header("access-control-expose-headers", EXPOSED, out);
        }
        if *close || request.is_http_10 {
            put_header("connection", if *close { "close" } else { "keep-alive" }, out);
        }
        put_header("date", date, out);
        out.extend_from_slice(&self.rare);
        out.extend_from_slice(b"\r\n");
    }
}

#[inline]
fn put_header(name: &str, value: impl AsRef<[u8]>, out: &mut Vec<u8>) {
    out.extend_from_slice(name.as_bytes());
    out.extend_from_slice(b": ");
    out.extend_from_slice(value.as_ref());
    out.extend_from_slice(b"\r\n");
}

/// The value of the header `Date`, which is the same for a second.
#[derive(Debug, Default)]
pub(super) struct Date {
    second: Option<u64>,
    text: String,
}

impl Date {
    pub(super) fn at(&mut self, UnixMillis(millis): UnixMillis) -> &str {
        let second = millis / 1000;
        if self.second.replace(second) != Some(second) {
            self.text = httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_secs(second));
        }
        &self.text
    }
}

/// How a reply is compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encoding {
    Gzip,
    Deflate,
}

impl Encoding {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Gzip => "gzip",
            Self::Deflate => "deflate",
        }
    }

    pub(super) fn compress(self, body: &[u8]) -> Vec<u8> {
        let out = Vec::with_capacity(body.len() / 4);
        let compressed = match self {
            Self::Gzip => {
                feed(GzEncoder::new(out, Compression::fast()), body).and_then(GzEncoder::finish)
            }
            Self::Deflate => {
                feed(ZlibEncoder::new(out, Compression::fast()), body).and_then(ZlibEncoder::finish)
            }
        };
        compressed.expect("writing to memory cannot fail")
    }
}

fn feed<W: Write>(mut encoder: W, body: &[u8]) -> io::Result<W> {
    for piece in body.chunks(PIECE_BYTES) {
        pause::point();
        encoder.write_all(piece)?;
    }
    Ok(encoder)
}

/// The encoding that a client accepts, gzip first.
fn accepted(request: &Head<'_>) -> Option<Encoding> {
    let accepts = |wanted: &Encoding| {
        request.members(Field::AcceptEncoding).any(|offer| offers(offer, wanted.name()))
    };
    [Encoding::Gzip, Encoding::Deflate].into_iter().find(accepts)
}

/// Whether one member of Accept-Encoding offers `name` with a weight other than 0.
fn offers(offer: &str, name: &str) -> bool {
    let mut parts = offer.split(';').map(str::trim);
    let named = parts.next().is_some_and(|have| have.eq_ignore_ascii_case(name));
    let refused = |weight: &str| weight.parse::<f32>().is_ok_and(|weight| weight <= 0.0);
    named && !parts.filter_map(|part| part.strip_prefix("q=")).any(refused)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edge::Limits;

    #[track_caller]
    fn check(accept: &[&str], expected: Option<Encoding>) {
        let lines: String = accept.iter().map(|it| format!("accept-encoding: {it}\r\n")).collect();
        let text = format!("GET / HTTP/1.1\r\n{lines}\r\n");
        let head = Head::parse(text.as_bytes(), &Limits::default()).expect("plain").expect("whole");
        assert_eq!(accepted(&head), expected, "{accept:?}");
    }

    #[test]
    fn compression_is_used_only_if_accepted() {
        check(&[], None);
        check(&["identity"], None);
        check(&["*"], None);
        check(&["br, zstd"], None);
        check(&["gzip"], Some(Encoding::Gzip));
        check(&["deflate, GZIP"], Some(Encoding::Gzip));
        check(&["deflate"], Some(Encoding::Deflate));
        check(&["gzip;q=0, deflate ; q=0.5"], Some(Encoding::Deflate));
        check(&["br", "gzip; q=1.0"], Some(Encoding::Gzip));
        check(&["gzip;q=0.0"], None);
    }

    #[test]
    fn the_date_follows_the_clock_both_ways() {
        let mut date = Date::default();
        for (millis, second) in [(1000, 1), (1999, 1), (2000, 2), (0, 0)] {
            assert_eq!(
                date.at(UnixMillis(millis)),
                format!("Thu, 01 Jan 1970 00:00:0{second} GMT")
            );
        }
    }
}
