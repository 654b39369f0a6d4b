//! The head of a request, read where it lies.
//!
//! `httparse` finds its parts. This adds the limits of the service, and refuses each head whose body could end in two places
//! (RFC 9112 §6.1 and §6.3): a proxy in front of the node might choose the other one.

use std::borrow::Cow;
use std::mem::MaybeUninit;

use httparse::Status;
use hyper::{Method, Uri};
use stator_protocol::sidecar;

use super::limits::Limits;

/// More header lines are refused whatever the limits say.
const MOST_LINES: usize = 100;

/// A header that the edge reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    AcceptEncoding,
    AmzDate,
    Authorization,
    Connection,
    ContentEncoding,
    ContentLength,
    ContentType,
    Date,
    Expect,
    Host,
    InvocationId,
    Origin,
    PreflightHeaders,
    PreflightMethod,
    SdkRequest,
    SidecarMode,
    Target,
    Token,
    TransferEncoding,
    UserAgent,
}

const FIELDS: [(&str, Field); 20] = [
    ("accept-encoding", Field::AcceptEncoding),
    ("x-amz-date", Field::AmzDate),
    ("authorization", Field::Authorization),
    ("connection", Field::Connection),
    ("content-encoding", Field::ContentEncoding),
    ("content-length", Field::ContentLength),
    ("content-type", Field::ContentType),
    ("date", Field::Date),
    ("expect", Field::Expect),
    ("host", Field::Host),
    ("amz-sdk-invocation-id", Field::InvocationId),
    ("origin", Field::Origin),
    ("access-control-request-headers", Field::PreflightHeaders),
    ("access-control-request-method", Field::PreflightMethod),
    ("amz-sdk-request", Field::SdkRequest),
    (sidecar::MODE, Field::SidecarMode),
    ("x-amz-target", Field::Target),
    ("x-amz-security-token", Field::Token),
    ("transfer-encoding", Field::TransferEncoding),
    ("user-agent", Field::UserAgent),
];

/// Where the body of a request ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    /// After so many bytes.
    Bytes(u64),
    /// With its last chunk.
    Chunked,
}

/// Why a head is refused, with 400 and the end of the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// It is not HTTP/1.
    Malformed,
    /// The request line is longer than the service's limit.
    LongRequestLine,
    /// The header lines are longer than the service's limit, or too many.
    LargeHeader,
    /// Content-Length is not a plain number, or given twice.
    BadLength,
    /// Transfer-Encoding is not plain `chunked`, given twice, or stands beside a Content-Length.
    BadTransferEncoding,
}

/// See the module.
#[derive(Debug)]
pub struct Head<'a> {
    /// How long it is.
    pub bytes: usize,
    /// Where its body ends.
    pub length: Length,
    pub(super) method: Method,
    pub(super) uri: Uri,
    pub(super) is_http_10: bool,
    lines: Vec<Line<'a>>,
    /// A bit for each [`Field`] that is there, and for each that is there more than once.
    present: u32,
    repeated: u32,
}

#[derive(Debug)]
struct Line<'a> {
    /// In lower case.
    name: Cow<'a, str>,
    field: Option<Field>,
    value: &'a [u8],
}

impl Field {
    const fn bit(self) -> u32 {
        1 << self as u32
    }
}

impl<'a> Line<'a> {
    fn new(httparse::Header { name, value }: httparse::Header<'a>) -> Self {
        let is_named = |(known, _): &&(&str, Field)| {
            known.len() == name.len() && (*known == name || known.eq_ignore_ascii_case(name))
        };
        let (name, field) = match FIELDS.iter().find(is_named) {
            Some((known, field)) => (Cow::Borrowed(*known), Some(*field)),
            None if name.bytes().any(|byte| byte.is_ascii_uppercase()) => {
                (Cow::Owned(name.to_ascii_lowercase()), None)
            }
            None => (Cow::Borrowed(name), None),
        };
        Self { name, field, value }
    }
}

impl<'a> Head<'a> {
    /// The head with which these bytes begin; `None` if its end is not among them.
    ///
    /// # Errors
    /// If no more bytes can make a head of them that is accepted.
    pub fn parse(bytes: &'a [u8], limits: &Limits) -> Result<Option<Self>, Refusal> {
        let mut room = [MaybeUninit::uninit(); MOST_LINES];
        let mut request = httparse::Request::new(&mut []);
        let end = match request.parse_with_uninit_headers(bytes, &mut room) {
            Ok(Status::Complete(end)) => end,
            Ok(Status::Partial) => return check_size(bytes, limits).map(|()| None),
            Err(httparse::Error::TooManyHeaders) => return Err(Refusal::LargeHeader),
            Err(_) => return Err(Refusal::Malformed),
        };
        check_size(bytes.get(..end).unwrap_or_default(), limits)?;
        if request.headers.len() > limits.header_lines as usize {
            return Err(Refusal::LargeHeader);
        }
        let method = Method::from_bytes(request.method.unwrap_or_default().as_bytes());
        let uri = match request.path.unwrap_or_default() {
            "/" => Uri::default(),
            other => other.parse().map_err(|_| Refusal::Malformed)?,
        };
        let mut head = Self {
            bytes: end,
            length: Length::Bytes(0),
            method: method.map_err(|_| Refusal::Malformed)?,
            uri,
            is_http_10: request.version == Some(0),
            lines: request.headers.iter().copied().map(Line::new).collect(),
            present: 0,
            repeated: 0,
        };
        for field in head.lines.iter().filter_map(|line| line.field) {
            head.repeated |= head.present & field.bit();
            head.present |= field.bit();
        }
        head.length = head.find_length()?;
        Ok(Some(head))
    }

    fn find_length(&self) -> Result<Length, Refusal> {
        match (self.single(Field::ContentLength), self.single(Field::TransferEncoding)) {
            (None, None) => Ok(Length::Bytes(0)),
            (Some(text), None) => {
                let is_plain = text.bytes().all(|byte| byte.is_ascii_digit());
                text.parse().ok().filter(|_| is_plain).map(Length::Bytes).ok_or(Refusal::BadLength)
            }
            (None, Some(name)) if name.eq_ignore_ascii_case("chunked") && !self.is_http_10 => {
                Ok(Length::Chunked)
            }
            (None | Some(_), Some(_)) => Err(Refusal::BadTransferEncoding),
        }
    }

    pub(super) const fn has(&self, field: Field) -> bool {
        self.present & field.bit() != 0
    }

    /// The values of a header, in their order.
    pub(super) fn all(&self, field: Field) -> impl Iterator<Item = &'a [u8]> {
        let lines = if self.has(field) { &*self.lines } else { &[] };
        lines.iter().filter(move |line| line.field == Some(field)).map(|line| line.value)
    }

    pub(super) fn first(&self, field: Field) -> Option<&'a [u8]> {
        self.all(field).next()
    }

    /// The value of a header that may stand once. One that stands twice, or is not ASCII, is the empty text, which no check
    /// lets pass: two readers must never see two values.
    pub(super) fn single(&self, field: Field) -> Option<&'a str> {
        let value = self.first(field)?;
        let is_plain = self.repeated & field.bit() == 0 && value.is_ascii();
        Some(if is_plain { str::from_utf8(value).unwrap_or_default() } else { "" })
    }

    /// The members of a header that is a list.
    pub(super) fn members(&self, field: Field) -> impl Iterator<Item = &'a str> {
        let values = self.all(field).filter_map(|value| str::from_utf8(value).ok());
        values.flat_map(|value| value.split(',')).map(str::trim)
    }

    /// All headers, with their names in lower case.
    pub(super) fn headers(&self) -> Vec<(&str, &[u8])> {
        self.lines.iter().map(|line| (&*line.name, line.value)).collect()
    }

    /// Whether another request may follow on its connection. None follows chunks, so what is read beyond them can be dropped.
    pub(super) fn keeps_alive(&self) -> bool {
        let says = |word: &str| {
            self.members(Field::Connection).any(|member| member.eq_ignore_ascii_case(word))
        };
        self.length != Length::Chunked && !says("close") && (!self.is_http_10 || says("keep-alive"))
    }

    /// Whether its client sends the body only when it is asked to.
    pub(super) fn expects_continue(&self) -> bool {
        let is_expected = |value: &[u8]| value.eq_ignore_ascii_case(b"100-continue");
        !self.is_http_10 && self.all(Field::Expect).any(is_expected)
    }
}

/// Holds a head, or its beginning, to the limits. Empty lines before the request line (RFC 9112 §2.2) count as a part of it.
fn check_size(head: &[u8], limits: &Limits) -> Result<(), Refusal> {
    if head.len() <= limits.request_line_bytes.min(limits.header_bytes) {
        return Ok(());
    }
    let text = head.trim_ascii_start();
    let headers = memchr::memchr(b'\n', text).map_or(0, |end| text.len() - end - 1);
    if head.len() - headers > limits.request_line_bytes {
        Err(Refusal::LongRequestLine)
    } else if headers > limits.header_bytes {
        Err(Refusal::LargeHeader)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests;
