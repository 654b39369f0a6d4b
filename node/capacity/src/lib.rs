//! How much a table or a partition is asked for, and what follows from that.
//!
//! - A [`Meter`] counts the units that one replica serves, and [`Heat`] decides from that where its partition is split.
//! - The units of a table or index flow into its [`Bank`], at one node. Each node that serves it has a [`Till`], which fetches units from there
//!   when it is empty. So any partition can use all units of its table, and no unit is spent twice.
//! - [`KeyCounts`] finds the hottest keys.
//!
//! Nothing here does I/O or reads a clock, and nothing survives a restart. Units are counted in halves, as reads are.

mod bank;
mod bucket;
mod heat;
mod key_counts;
mod limit;
mod meter;
mod sketch;
mod till;

pub use bank::{Bank, Grant};
pub use heat::{HOT, HOT_PARTITIONS_A_NODE, Heat};
pub use key_counts::{KeyCounts, Rankings, Served, Touched};
pub use limit::Limit;
pub use meter::{Load, Meter, Window};
pub use sketch::KeyCount;
pub use till::Till;
