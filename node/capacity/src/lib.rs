//! How much a table or a partition is asked for, and what follows from that.
//!
//! - A [`Meter`] counts the units that one replica serves, and [`Heat`] decides from that where its partition is split.
//!
//! Nothing here does I/O or reads a clock, and nothing survives a restart. Units are counted in halves, as reads are.

mod heat;
mod meter;

pub use heat::Heat;
pub use meter::{Load, Meter, Window};
