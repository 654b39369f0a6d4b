//! A seeded world in one thread around the real cores of storage nodes: of one, or of a cluster.
//!
//! Core, applier, router, catalog, Raft log and store are the ones that a node runs; clocks, disks, the
//! network, scheduling, clients and deaths are simulated and follow from one seed. Nothing here reads a clock,
//! a random source or the order of a hash map: a seed means the same run for ever.
//!
//! To be read in this order: [`plan`] (what a run will be like), [`world`] (how it goes), [`node`] (a
//! machine), [`process`] (a mirror of the server's threads), its [`store`], [`environment`] (what the coordination of requests runs on), [`disk`], [`clock`] and
//! [`network`] (what goes wrong around them), [`item`], [`history`] and [`linear`] (what clients saw, and
//! whether it can be), [`invariants`] (what must hold). [`run`] makes one run, [`replay`] one with a trace.
//! Transactions write and read [`lists`]. How nodes are set says [`tuning`].
//! Where tables are archived there are [`stores`] in a [`bucket`], and an [`owner`] that asks for backups and restores.
//! [`forming`] is a smaller world, of nodes that are no cluster yet; [`regions`] a larger one, of several clusters with a global table;
//! [`sidecars`] one cluster with pods around it.
//!
//! Survives nothing and must never be used outside tests.

pub mod bucket;
pub mod client;
pub mod clock;
pub mod content;
pub mod disk;
pub mod environment;
pub mod flight;
pub mod forming;
pub mod history;
pub mod invariants;
pub mod item;
pub mod linear;
pub mod lists;
pub mod network;
pub mod node;
pub mod owner;
pub mod plan;
pub mod process;
pub mod random;
mod receiver;
pub mod regions;
pub mod run;
pub mod sidecars;
pub mod store;
pub mod stores;
pub mod task;
pub mod trace;
pub mod tuning;
pub mod units;
pub mod violation;
pub mod world;

pub use plan::Plan;
pub use run::{Failure, replay, run};
pub use world::Summary;
