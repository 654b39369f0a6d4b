//! The operations, from a request's body to a reply's, against tables in memory.

mod compatibility;
mod costs;
mod legacy;
mod permissions;
mod property;
mod restores;
mod session;
mod statements;
mod wire;
mod world;
