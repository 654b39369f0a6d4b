//! The keys that encrypt a data directory. They are the node's own, and never leave it.
//!
//! ```text
//! key of a Service ──wraps──► root key ──wraps──► data key ──encrypts──► values and log entries
//! a folder, Vault, a plugin   one for each       one for each table,
//!                             service            and one for the node
//! ```
//!
//! Only root keys go to a service, so a node that runs needs none: it makes tables, and moves them between root keys, by itself. A
//! service that has a new key wraps the root key anew, and no data is rewritten.
//!
//! # What must stay true
//! - A data key is on disk before anything is encrypted with it.
//! - It is destroyed only when no tablet of its table is left.
//! - A root key is on disk before it wraps anything, is replaced only by what its service has been seen to unwrap, and is deleted only
//!   when it wraps nothing.

mod error;
mod files;
mod key;
mod keyring;
mod roots;
mod scratch;
mod service;

pub use error::Error;
pub use keyring::{Keyring, Keys};
pub use roots::Refreshed;
pub use scratch::Scrambled;
pub use service::{Login, Service, Token, Vault};
