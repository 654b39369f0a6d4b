//! What a node does for clients, for other nodes and by itself: finds leaders and asks them, waits, tries again.
//!
//! | layer | modules | may use |
//! |---|---|---|
//! | entry points | [`items`], [`tables`], `backups`, [`admin`], [`declared`], [`serve`], [`tasks`] | all below, and each other without a cycle |
//! | features | [`archive`], [`balance`], [`expiry`], [`hot_keys`], [`indexes`], [`regions`], `repair`, [`scrub`], [`sidecars`], [`splits`], `spread`, [`storage`], `table_class`, [`transactions`], [`transfer`], [`triggers`], [`upkeep`], `vectors` | the base; `transfer` also the archive |
//! | base | `base` | nothing above |
//!
//! A test checks that table (ADR 33).
//!
//! Everything here runs in an [`Environment`]: a server with threads, clocks and sockets, or the simulator, which runs the same functions
//! in one thread and chooses what goes on next. Nothing else here may wait, read a clock or draw a number.
//!
//! What is decided is decided elsewhere: by the catalog, the leaders of partitions and the routes.

pub mod admin;
pub mod archive;
mod backups;
pub mod balance;
mod base;
pub mod declared;
pub mod expiry;
pub mod hot_keys;
pub mod indexes;
pub mod items;
#[cfg(test)]
mod layers;
pub mod regions;
mod repair;
pub mod scrub;
pub mod serve;
pub mod sidecars;
pub mod splits;
mod spread;
pub mod storage;
mod table_class;
pub mod tables;
pub mod tasks;
pub mod transactions;
pub mod transfer;
pub mod triggers;
pub mod upkeep;
mod vectors;

pub use base::calls::{Call, Calls};
pub use base::environment::{Environment, Lost, Rpc, within};
pub use base::known::Known;
pub use base::leader::{LeaderAnswer, ask_leader, leader_of, members};
pub use base::local::{committed, replica};
pub(crate) use base::local::{look_up, submit};
pub use base::observation::{Observation, SplitCause};
pub use base::settings::{
    ArchiveSettings, Intervals, PARTITION_BYTES, RegionSettings, Settings, TransactionSettings,
    TransferSettings,
};
pub use base::shared::Shared;
pub use base::task::{Task, Thread};
pub use base::{follower_reads, held, loads, throughput};
pub use stator_route::Leaders;

use std::time::Duration;

/// A request is given up after this long; SDKs wait longer.
pub const DEADLINE: Duration = Duration::from_secs(10);
/// How long to wait for a newer picture before looking again anyway.
pub const RETRY_AFTER: Duration = Duration::from_millis(20);
