//! Signed requests as bytes, and connections that send them without an SDK.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::SystemTime;

use aws_sigv4::http_request::{SignableBody, SignableRequest, SigningSettings, sign};
use aws_sigv4::sign::v4::SigningParams;
use stator_e2e::client::{ACCESS_KEY, credentials};

/// The secret of each access key that [`request`] signs with.
pub(crate) const SECRET: &str = ACCESS_KEY.1;

/// A request that is signed now, with the access key `client`.
#[expect(clippy::disallowed_methods, reason = "a node accepts only signatures of its own time")]
pub(crate) fn request(client: &str, operation: &str, body: &str) -> Vec<u8> {
    let (target, length) = (format!("DynamoDB_20120810.{operation}"), body.len().to_string());
    let headers = [
        ("host", "localhost"),
        ("content-type", "application/x-amz-json-1.0"),
        ("x-amz-target", &target),
        ("content-length", &length),
    ];
    let identity = credentials((client, SECRET)).into();
    let params = SigningParams::builder().identity(&identity).region("us-east-1").name("dynamodb");
    let params = params.time(SystemTime::now()).settings(SigningSettings::default());
    let params = params.build().expect("nothing is missing").into();
    let signable = SignableBody::Bytes(body.as_bytes());
    let signable = SignableRequest::new("POST", "http://localhost/", headers.into_iter(), signable);
    let signed = sign(signable.expect("it is a request"), &params).expect("it can be signed");
    let lines = headers.into_iter().chain(signed.output().headers());
    let lines: Vec<_> = lines.map(|(name, value)| format!("{name}: {value}")).collect();
    format!("POST / HTTP/1.1\r\n{}\r\n\r\n{body}", lines.join("\r\n")).into_bytes()
}

/// A connection that sends such requests, one after the other.
pub(crate) struct Connection {
    address: SocketAddr,
    stream: BufReader<TcpStream>,
}

impl Connection {
    pub(crate) fn new(address: SocketAddr) -> Self {
        let stream = TcpStream::connect(address).expect("the node is there");
        Self { address, stream: BufReader::new(stream) }
    }

    /// Sends bytes, and waits for no answer.
    pub(crate) fn send(&mut self, bytes: &[u8]) {
        self.stream.get_mut().write_all(bytes).expect("the node reads it");
    }

    /// Sends a request and reads its answer to the end. It may be refused, by the rules of expressions or because there is too
    /// much. Connects again if the node closes the connection. Returns the status.
    pub(crate) fn ask(&mut self, request: &[u8]) -> String {
        self.send(request);
        let (mut status, mut length, mut is_closed) = (String::new(), 0, false);
        for line in self.stream.by_ref().lines() {
            let line = line.expect("the node answers");
            match line.split_once(": ") {
                Some(("content-length", value)) => length = value.parse().expect("a number"),
                Some(("connection", value)) => is_closed = value == "close",
                Some(_) => {}
                None if line.is_empty() => break,
                None => status = line.split(' ').nth(1).unwrap_or_default().to_owned(),
            }
        }
        let mut body = vec![0; length];
        self.stream.read_exact(&mut body).expect("all of it comes");
        assert!(["200", "400", "503"].contains(&status.as_str()), "{status}");
        if status == "400" {
            let body = String::from_utf8_lossy(&body);
            assert!(!body.contains("Signature") && !body.contains("UnrecognizedClient"), "{body}");
        }
        if is_closed {
            *self = Self::new(self.address);
        }
        status
    }
}
