//! The part of transactions that every read and write needs: it may meet an intent, ask the row of its attempt, and finish it.

pub(crate) mod finishing;
pub(crate) mod intents;
pub(crate) mod question;
pub(crate) mod rows;

use std::time::Duration;

pub(crate) use self::intents::{Waiting, make_way, settle};
use super::Backoff;

/// The pauses of a request that meets an intent.
pub(crate) const PAUSES: Backoff =
    Backoff::between(Duration::from_millis(2), Duration::from_millis(32));
