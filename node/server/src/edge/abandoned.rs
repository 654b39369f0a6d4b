//! Requests whose clients have given up. Such a client may have sent later writes to another node, which a late one would undo.
//!
//! A client that closes only its sending side, and waits, looks the same. So a request counts as abandoned only if it has had to wait.

use std::fmt;
use std::time::Duration;

use stator_coordinator::items::Connection;

use super::socket::Socket;
use crate::{clock, executor};

/// A request that is older has had to wait.
const LONG_WAIT: Duration = Duration::from_secs(1);
/// How long it may take to accept and read what clients have sent during a pause.
const BACKLOG: Duration = Duration::from_secs(5);

/// A request that was read, and its socket.
pub(super) struct Arrival<'a> {
    socket: &'a Socket,
    read_at: Duration,
    earliest: Duration,
}

impl<'a> Arrival<'a> {
    /// Of a request that has waited so long for a thread.
    pub(super) fn now(socket: &'a Socket, queued: Duration) -> Self {
        let read_at = clock::running();
        let earliest =
            executor::earliest_arrival(read_at, BACKLOG).min(read_at.saturating_sub(queued));
        Self { socket, read_at, earliest }
    }

    pub(super) fn was_abandoned_when_read(&self) -> bool {
        self.is_abandoned_at(self.read_at)
    }

    fn is_abandoned_at(&self, now: Duration) -> bool {
        now >= self.earliest + LONG_WAIT && self.socket.is_closed_by_client()
    }
}

impl Connection for Arrival<'_> {
    fn is_abandoned(&self) -> bool {
        self.is_abandoned_at(clock::running())
    }
}

impl fmt::Debug for Arrival<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Arrival").field("earliest", &self.earliest).finish_non_exhaustive()
    }
}
