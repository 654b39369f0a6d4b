//! The rules for settings that become a part of a URL or of a header.
//!
//! IMPORTANT: `object_store` takes any text for these, and panics in the first request if it does not fit. A store is in the catalog
//! of all nodes, so that would end them all, again after each start.

use http::Uri;
use stator_archive::BucketError;
use url::{Host, Url};

/// Checks a setting that is the beginning of URLs. `field` names it in the error, which does not repeat the value.
pub(crate) fn check_url(field: &str, text: &str) -> Result<(), BucketError> {
    let refused = |why: &dyn std::fmt::Display| {
        BucketError::Failed(format!("{field} is not http://HOST:PORT or https://HOST:PORT: {why}"))
    };
    let url = Url::parse(text).map_err(|error| refused(&error))?;
    text.parse::<Uri>().map_err(|error| refused(&error))?;
    let is_plain = |it: u8| it.is_ascii_alphanumeric() || b"._-".contains(&it);
    if !matches!(url.scheme(), "http" | "https") {
        Err(refused(&"it has another scheme"))
    } else if matches!(url.host(), Some(Host::Domain(name)) if !name.bytes().all(is_plain)) {
        Err(refused(&"the name of a host has only letters, digits and ._-"))
    } else if url.query().is_some() || url.fragment().is_some() {
        Err(refused(&"it has a ? or a #"))
    } else {
        Ok(())
    }
}

/// Checks a setting that is sent as it is.
pub(crate) fn check_word(field: &str, text: &str) -> Result<(), BucketError> {
    if text.bytes().all(|it| it.is_ascii_graphic()) {
        return Ok(());
    }
    Err(BucketError::Failed(format!(
        "{field} has a space, a line break or a character that is not ASCII: remove it"
    )))
}
