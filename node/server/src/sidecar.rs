//! The sockets, files and clocks of a sidecar. What it does with a request is decided in [`stator_sidecar`].
//!
//! ```text
//! application ─► ports ─► Sidecar ─► upstream: credentials, signature ─► connections ─► a node
//! ```

mod bodies;
mod connections;
mod credentials;
mod headers;
mod ports;
mod upstream;

pub(crate) use self::ports::{serve_admin, serve_application};
pub(crate) use self::upstream::Upstream;
use crate::peer::TlsError;

/// Why a sidecar does not start.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error(transparent)]
    File(#[from] TlsError),
    #[error("--authority is for an endpoint with https://")]
    NoTls,
    #[error("this system has no certificates to trust: name a file with --authority")]
    NoAuthority,
    #[error("{0} is no name that a certificate can have")]
    Host(String),
    #[error("TLS cannot be set up")]
    Tls(#[from] rustls::Error),
    #[error("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY go together: set both, or neither")]
    HalfKey,
    #[error("{0} has characters that no credentials have, such as a blank or the end of a line")]
    Characters(&'static str),
}
