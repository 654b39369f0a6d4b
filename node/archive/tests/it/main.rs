//! The archive against a simple model, in a bucket in memory.

mod damage;
mod format;
mod instants;
mod keys;
mod late;
mod ownership;
mod proofs;
mod shared;
mod table;
mod verify;
mod years;
