//! The operator of Stator on Kubernetes: turns `Table` and `NodePool` objects into clusters that serve.
//!
//! ```text
//! objects, pods, admin API ──collect──► what there is ──decide──► objects to apply, actions, a verdict
//!                                                       (pure)         │              │         │
//!                                                                 API server     admin API   status
//! ```
//!
//! A namespace has one cluster, and one [`NodePool`](kinds::NodePool) says what nodes it has. Each
//! [`Table`](kinds::Table) is declared to the cluster of its namespace through the admin API of any node.
//!
//! Each kind has a module of its name, and one `driver` runs them all.
//!
//! Beside that, units, nodes and disks follow the load: see `scaling`.
//!
//! The operator keeps no state of its own but recent metrics: it may be stopped at any moment, and the next one continues from what it finds. Nodes serve without
//! it. It never writes to `spec`, never deletes a disk that may hold data, and never stops a node unless the cluster can do without it.

mod access_key;
mod annotations;
pub mod authority;
mod backup;
mod backup_schedule;
pub mod cli;
mod cluster_restore;
mod clusters;
mod context;
mod cron;
mod driver;
mod error;
mod figures;
mod global_table;
pub mod identity;
mod key_secrets;
pub mod kinds;
pub mod layout;
mod lease;
mod metrics;
mod migration;
mod node_pool;
mod object_store;
mod objects;
mod obstacles;
mod policy_warnings;
pub mod process;
pub mod quantity;
mod remote_cluster;
mod scaling;
mod table;
mod trigger;

/// The names by which `kubectl stator` finds the objects of a database, and asks for work.
pub mod names {
    pub use crate::annotations::ADOPT;
    pub use crate::node_pool::annotations::{REPLACE, RESTART};
    pub use crate::node_pool::notes::REPLACED;
    pub use crate::objects::clients::{
        ACCESS_KEY, ACCESS_KEY_ID, CLIENT_AUTHORITY, SECRET_ACCESS_KEY,
    };
    pub use crate::objects::cluster::{ADMIN_PORT, AUTHORITY};
    pub use crate::objects::selector_text;
    pub use crate::table::mirrors::object_name;
}
