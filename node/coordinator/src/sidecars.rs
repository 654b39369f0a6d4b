//! What a node does for sidecars beside their requests: lists the routes, and reports changes of what they cache.

mod routes;
mod subscribers;

use std::sync::OnceLock;

use stator_protocol::sidecar::{Hints, Mode};

pub use self::routes::{cluster_id, routes};
pub use self::subscribers::{Subscribers, Subscription};
pub(crate) use self::subscribers::{WATCHED, drop_old_watches};

/// What a sidecar asks for beside a request, and what it gets beside the answer.
#[derive(Debug)]
pub struct Exchange {
    /// What it asks for.
    pub mode: Mode,
    pub(crate) hints: OnceLock<Hints>,
}

impl Exchange {
    /// That of a request which is not answered yet.
    pub const fn new(mode: Mode) -> Self {
        Self { mode, hints: OnceLock::new() }
    }

    /// What it gets, once its request is answered.
    pub fn hints(&self) -> Hints {
        self.hints.get().copied().unwrap_or_default()
    }
}
