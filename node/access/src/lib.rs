//! Callers: who has signed a request, and what they may do.
//!
//! ```text
//! access key of the catalog ───────────────────────────────────────────────────► Caller ──with a Demand──► Verdict
//! role of the catalog ──Assume…───────► temporary credentials ──session token──►
//! ```
//!
//! The catalog keeps no sessions: a token says all about its session, and is sealed with the secret of its role.
//!
//! Nothing here does I/O. Time and random numbers are parameters.

mod caller;
mod callers;
mod context;
mod requester;
mod session;
pub mod sts;
mod web_identity;

pub use caller::{Allowed, Caller, Explained};
pub use callers::{Callers, Rejection};
pub use context::Origin;
pub use requester::Requester;
pub use web_identity::check_key_set;
