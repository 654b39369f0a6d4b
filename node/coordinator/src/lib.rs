//! What a node does for clients, for other nodes and by itself: finds leaders and asks them, waits, tries again.
//!
//! ```text
//!   a client's request ─► items, tables ─► here: the replicas of this node
//!   an operator's order ─► operators ───┤
//!                              │
//!                              └─► elsewhere: another node ─► serve, there
//!   by itself ─► indexes, expiry, upkeep, splits, transactions, archive, regions ─► the same ways
//! ```
//!
//! Everything here runs in an [`Environment`]: a server with threads, clocks and sockets, or the simulator, which runs the same functions
//! in one thread and chooses what goes on next. Nothing else here may wait, read a clock or draw a number.
//!
//! What is decided is decided elsewhere: by the catalog, the leaders of partitions and the routes.

pub mod archive;
mod backups;
mod calls;
pub mod declared;
mod elsewhere;
mod environment;
pub mod expiry;
mod follower;
pub mod held;
mod here;
pub mod indexes;
mod intervals;
pub mod items;
mod known;
mod leader;
pub mod loads;
pub mod operators;
pub mod regions;
pub mod serve;
mod shared;
pub mod sidecars;
pub mod splits;
pub mod statements;
pub mod tables;
pub mod throughput;
pub mod transactions;
pub mod transfer;
mod unfinished;
pub mod upkeep;

pub use calls::{Call, Calls};
pub use environment::{Environment, Lost, Noted, Question, Settings, within};
pub use here::{committed, replica};
pub(crate) use here::{look_up, submit};
pub use intervals::Intervals;
pub use known::Known;
pub use leader::{LeaderAnswer, ask_leader, leader_of, members};
pub use shared::Shared;
pub use stator_route::Leaders;

use std::time::Duration;

/// A request is given up after this long; SDKs wait longer.
pub const DEADLINE: Duration = Duration::from_secs(10);
/// How long to wait for a newer picture before looking again anyway.
pub const RETRY_AFTER: Duration = Duration::from_millis(20);
