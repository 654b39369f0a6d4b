//! Transactions: over any tables and partitions, strictly serializable with all other operations.
//!
//! ```text
//! admit ─► prepare each item ─► commit in the row ─► answer the client ─► finish each item
//! ```
//!
//! A transaction happens at the moment when its row commits. From its last prepare to its first finish nothing changes what it has
//! read or writes, and a read or a write that meets one of its [`intents`] asks its [row](rows) and finishes it. So no step after the
//! commit has to be taken by the node that began it: the leader of each partition [ends](upkeep) what is left there.
//!
//! Nothing waits while it holds an intent, so nothing deadlocks.

mod bill;
mod finishing;
mod get;
mod intents;
mod question;
mod rows;
pub mod upkeep;
mod write;

use std::time::Duration;

pub use self::finishing::{Finishing, Transactions};
pub(crate) use self::get::get;
pub(crate) use self::intents::{Waiting, make_way, settle};
pub use self::question::{answer, settle_tables};
pub(crate) use self::write::write;
use crate::Environment;

/// How long the steps of transactions take. Nothing but `commits_within` < `kept` is needed for their safety.
#[derive(Clone, Copy, Debug)]
pub struct TransactionSettings {
    /// How long a write waits for an item that is held, and a transaction begins again, before that is a conflict.
    pub patience: Duration,
    /// How long a transaction that reads begins again.
    pub read_patience: Duration,
    /// How long the prepares of an attempt may take.
    pub prepared_within: Duration,
    /// How long a leader knows an intent before it ends that by itself.
    pub abandoned_after: Duration,
    /// How long after its first prepare an attempt may commit.
    pub commits_within: Duration,
    /// How long a row is kept, and with it a token.
    pub kept: Duration,
}

impl TransactionSettings {
    /// Those of a server.
    pub const SERVER: Self = Self {
        patience: Duration::from_millis(100),
        read_patience: Duration::from_secs(1),
        prepared_within: Duration::from_secs(4),
        abandoned_after: Duration::from_secs(5),
        commits_within: Duration::from_secs(5 * 60),
        kept: Duration::from_secs(10 * 60),
    };
}

/// Random pauses that grow: two that were in each other's way do not meet again.
#[derive(Default)]
struct Pauses(u32);

impl Pauses {
    /// The longest first pause, and the longest of all, in microseconds.
    const MICROS: (u32, u32) = (2_000, 32_000);

    async fn wait(&mut self, here: &impl Environment) {
        self.0 = (self.0 * 2).clamp(Self::MICROS.0, Self::MICROS.1);
        let [a, b, c, d, ..] = here.secret();
        let micros = u32::from_le_bytes([a, b, c, d]) % self.0;
        here.sleep(Duration::from_micros(micros.into())).await;
    }
}
