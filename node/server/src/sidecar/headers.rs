//! Headers that a sidecar reads and writes, of requests and of replies.

use hyper::header::{AsHeaderName, HeaderMap, HeaderName};

use crate::edge;

/// As texts, these names would be checked for each request.
pub(super) const TARGET: HeaderName = HeaderName::from_static("x-amz-target");
pub(super) const REQUEST_ID: HeaderName = HeaderName::from_static(edge::REQUEST_ID);
pub(super) const CHECKSUM: HeaderName = HeaderName::from_static(edge::CHECKSUM);

/// The value of a header that may stand once. One that stands twice, or is no text, is the empty
/// text, which no check lets pass: two readers must never see two values.
pub(super) fn single(headers: &HeaderMap, name: impl AsHeaderName) -> Option<&str> {
    let mut values = headers.get_all(name).iter();
    let value = values.next()?;
    let text = value.to_str().unwrap_or("");
    Some(if values.next().is_none() { text } else { "" })
}
