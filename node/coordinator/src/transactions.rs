//! Transactions: over any tables and partitions, strictly serializable with all other operations.
//!
//! ```text
//! admit ─► prepare each item ─► commit in the row ─► answer the client ─► finish each item
//! ```
//!
//! A transaction happens at the moment when its row commits. From its last prepare to its first finish nothing changes what it has
//! read or writes, and a read or a write that meets one of its intents asks its row and finishes it (`base::attempts`). So no step after the
//! commit has to be taken by the node that began it: the leader of each partition [ends](upkeep) what is left there.
//!
//! Nothing waits while it holds an intent, so nothing deadlocks.

mod bill;
mod get;
pub mod upkeep;
mod write;

pub(crate) use self::get::get;
pub(crate) use self::write::write;
pub use crate::base::attempts::finishing::{Finishing, Transactions};
pub use crate::base::attempts::question::{answer, settle_tables};
