//! Path and query as they are signed. Neither means anything to this server, but an endpoint may have them.

use std::borrow::Cow;
use std::fmt::Write as _;

/// Without empty segments and dots, and encoded once more.
pub(super) fn path(given: &str) -> Cow<'_, str> {
    if given == "/" {
        return given.into();
    }
    let mut segments = Vec::new();
    for segment in given.split('/') {
        match segment {
            "" | "." => {}
            ".." => _ = segments.pop(),
            _ => segments.push(segment),
        }
    }
    let mut path = "/".to_owned();
    for byte in segments.join("/").bytes() {
        match byte.is_ascii_alphanumeric() || b"/-_.~".contains(&byte) {
            true => path.push(byte.into()),
            false => _ = write!(path, "%{byte:02X}"),
        }
    }
    if given.ends_with('/') && !segments.is_empty() {
        path.push('/');
    }
    path.into()
}

/// In order, and each name with an equals sign.
pub(super) fn query(given: &str) -> String {
    let pairs = given.split('&').filter(|pair| !pair.is_empty());
    let mut pairs: Vec<_> = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, ""))).collect();
    pairs.sort_unstable();
    pairs.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join("&")
}
