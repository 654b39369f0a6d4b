//! Heads of HTTP requests: where they begin and end, and the headers that the API has.

use stator_model::UnixMillis;
use stator_protocol::signature::{BodyHash, Received, Signed, SigningKey};
use stator_protocol::{ContentType, Credentials, Target};
use stator_server::edge::{Chunks, Head, Length, Limits, MalformedChunk};

/// Lines that are also looked at as headers of the API.
const MOST_LINES: usize = 100;

/// Bytes of a connection, seen at once and in pieces: the verdict is the same. The first byte says how long
/// the pieces are.
pub(crate) fn watch(input: &[u8]) {
    let Some((piece, bytes)) = input.split_first() else { return };
    let (limits, piece) = (Limits::default(), usize::from(*piece).max(1));
    if let Ok(Some(head)) = Head::parse(bytes, &limits) {
        let (own, body) = bytes.split_at(head.bytes);
        let verdict = |end: usize| {
            let head = Head::parse(own.get(..end).unwrap_or_default(), &limits);
            head.map(|head| head.map(|head| (head.bytes, head.length)))
        };
        assert_eq!(
            verdict(own.len()),
            Ok(Some((head.bytes, head.length))),
            "its body changes nothing"
        );
        for end in [piece % own.len(), own.len().saturating_sub(piece)] {
            assert_eq!(verdict(end), Ok(None), "its beginning is neither whole nor refused");
        }
        if head.length == Length::Chunked {
            // A line that has no end yet is looked at again with each piece.
            assert_eq!(
                data(body, usize::MAX),
                data(body, piece.max(body.len() / 64)),
                "cuts change nothing"
            );
        }
    }
    for line in bytes.split(|&byte| byte == b'\n').take(MOST_LINES) {
        if let Ok(line) = std::str::from_utf8(line) {
            header(line.trim());
        }
    }
}

/// The data of chunks that come in pieces of this size, and what comes next.
fn data(body: &[u8], piece: usize) -> Result<(Vec<u8>, Chunks), MalformedChunk> {
    let (mut chunks, mut waiting, mut data) = (Chunks::default(), Vec::new(), Vec::new());
    for piece in body.chunks(piece) {
        waiting.extend_from_slice(piece);
        waiting.drain(..chunks.decode(&waiting, &mut data)?);
    }
    Ok((data, chunks))
}

fn header(line: &str) {
    let value = line.split_once(':').map_or(line, |(_, value)| value.trim());
    let _ = ContentType::negotiate(Some(value), true);
    if let Ok(target) = Target::parse(Some(value)) {
        let _ = stator_operation::Operation::from_target(target);
    }
    let query = line.split_once('?').map(|(_, query)| query);
    for (authorization, has_date) in [(Some(value), true), (None, false)] {
        let _ = Credentials { authorization, query, has_date }.check();
    }
    signature(value, query);
}

/// The same value as what a request is signed with, and as one of the headers that are.
fn signature(value: &str, query: Option<&str>) {
    let headers: [(&str, &[u8]); 4] = [
        ("authorization", value.as_bytes()),
        ("host", b"x"),
        ("x-amz-date", b"20150830T123600Z"),
        ("x-amz-target", value.as_bytes()),
    ];
    let request = Received { path: "/", query, headers: &headers };
    if let Ok(signed) = Signed::read(request, &[], UnixMillis(1_440_938_160_000)) {
        let key = SigningKey::derive("secret", signed.scope());
        assert!(
            signed.verify(&key, &BodyHash::of(b"{}")).is_err(),
            "no key has signed this: {value}"
        );
    }
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let heads: [&[u8]; 7] = [
        b"\x40POST / HTTP/1.1\r\nhost: x\r\ncontent-type: application/x-amz-json-1.0\r\nx-amz-target: DynamoDB_20120810.GetItem\r\nauthorization: AWS4-HMAC-SHA256 Credential=a/20150830/r/dynamodb/aws4_request, SignedHeaders=host;x-amz-date;x-amz-target, Signature=5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b\r\nx-amz-date: 20150830T123600Z\r\ncontent-length: 2\r\n\r\n{}",
        b"\x01GET / HTTP/1.1\r\n\r\nGET /?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=a&X-Amz-Signature=b&X-Amz-SignedHeaders=c&X-Amz-Date=d HTTP/1.1\r\n\r\n",
        b"\x07POST / HTTP/1.1\r\ntransfer-encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n\r\n",
        b"\x03POST / HTTP/1.1\r\ncontent-length: 2\r\ntransfer-encoding: chunked\r\n\r\n{}",
        b"\x05POST / HTTP/1.1\r\ncontent-length: 1\r\ncontent-length: 2\r\n\r\n{}",
        b"\x09GET / HTTP/1.1\r\na: b\r\n c: d\r\n\r\n",
        b"\xff\r\n\r\nGET / HTTP/1.1\nhost: x\ncontent-length: 18446744073709551616\n\n",
    ];
    heads.map(<[u8]>::to_vec).to_vec()
}
