//! The steps of the clocks that the cluster has accepted (ADR 54).

use std::sync::Arc;
use std::time::Duration;

use stator_model::clock::ClockStep;
use stator_model::{Backup, UnixMillis};

use crate::{Catalog, Change, Decision, FeatureLevel, Meta, Outcome, Refusal};

/// Steps that are remembered, at most.
const STEPS: usize = 64;

impl Catalog {
    /// The last ones, the oldest first.
    pub fn clock_steps(&self) -> &[ClockStep] {
        self.meta().map_or(&[], |meta| &meta.clock_steps)
    }

    /// The time by which things age that are kept for so long: see [`ClockStep::aging_time`].
    pub fn aging_time(&self, now: UnixMillis, kept: Duration) -> UnixMillis {
        let kept = u64::try_from(kept.as_millis()).unwrap_or(u64::MAX);
        self.clock_steps().iter().map(|step| step.aging_time(now, kept)).min().unwrap_or(now)
    }

    /// When a backup is deleted, if ever.
    pub fn end_of_backup(&self, backup: &Backup) -> Option<UnixMillis> {
        let made = backup.released.unwrap_or(backup.id.created);
        let end = backup.ends()?;
        Some(self.clock_steps().iter().fold(end, |end, step| step.end(made, end)))
    }

    pub(super) fn accept_clock_step(&self, step: ClockStep) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::STEADY_TIME)?;
        let mut meta = Meta::clone(self.meta().ok_or(Refusal::NotFormed)?);
        meta.clock_steps.drain(..meta.clock_steps.len().saturating_sub(STEPS - 1));
        meta.clock_steps.push(step);
        Ok(Decision { changes: vec![Change::PutMeta(Arc::new(meta))], outcome: Outcome::Set })
    }
}
