//! What else runs on the machine.

use crate::error::Result;
use crate::proc::{Machine, own_seconds};

/// How much of the machine others use, from one moment to another.
#[derive(Clone, Copy, Debug)]
pub struct Neighbours {
    machine: Machine,
    own: f64,
}

impl Neighbours {
    /// Begins to watch.
    ///
    /// # Errors
    /// If the process table cannot be read.
    pub fn watch() -> Result<Self> {
        Ok(Self { machine: Machine::now()?, own: own_seconds()? })
    }

    /// The share of all cores that neither this process nor its children used: 0 to 1. All children
    /// must have ended.
    ///
    /// # Errors
    /// If the process table cannot be read.
    pub fn share(&self) -> Result<f64> {
        let (busy, whole) = Machine::now()?.since(self.machine);
        let own = own_seconds()? - self.own;
        Ok(if whole > 0.0 { ((busy - own) / whole).clamp(0.0, 1.0) } else { 0.0 })
    }
}
