//! Finds near vectors (ADR 47). A [`Probe`] has the exact distance to one. A [`Space`] has many in memory, and names those that are worth
//! that work.
//!
//! All distances here are [ranks](stator_model::vector::Distance::score), and all vectors are [packed](stator_model::vector::pack).
//! Nothing here does I/O, reads a clock or draws a random number.

mod codes;
mod graph;
mod kernel;
mod probe;
mod space;

pub use graph::Insertion;
pub use probe::Probe;
pub use space::{Candidates, Filter, Space};

#[cfg(test)]
mod tests;
