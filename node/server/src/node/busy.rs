//! Whether a node is busy: it serves items, and takes more than half of its cores.
//!
//! Work that can wait then goes on in small steps. At full speed it would take what is left of the cores and more, and requests would
//! pile up for as long as it lasts.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use crate::clock;

/// How long an answer holds.
const PERIOD: Duration = Duration::from_millis(100);

/// See the module.
#[derive(Debug)]
pub(super) struct Busy {
    cores: u32,
    /// Since the last sample.
    has_served: AtomicBool,
    last: Mutex<Sample>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    at: Duration,
    /// The CPU time of the process until then.
    cpu: Duration,
    is_busy: bool,
}

impl Busy {
    pub(super) fn new() -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        Self::with_cores(u32::try_from(cores).unwrap_or(u32::MAX))
    }

    fn with_cores(cores: u32) -> Self {
        Self { cores, has_served: AtomicBool::new(false), last: Mutex::default() }
    }

    /// The node is asked for items.
    pub(super) fn serves(&self) {
        // Read first: a write by each request would move it from core to core.
        if !self.has_served.load(Ordering::Relaxed) {
            self.has_served.store(true, Ordering::Relaxed);
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        self.is_busy_at(clock::running(), clock::cpu)
    }

    fn is_busy_at(&self, at: Duration, cpu: impl FnOnce() -> Duration) -> bool {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let passed = at.saturating_sub(last.at);
        if passed >= PERIOD {
            let cpu = cpu();
            let takes_much = cpu.saturating_sub(last.cpu) * 2 > passed.saturating_mul(self.cores);
            let has_served = self.has_served.swap(false, Ordering::Relaxed);
            *last = Sample { at, cpu, is_busy: has_served && takes_much };
        }
        last.is_busy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_busy_if_it_serves_items_and_takes_more_than_half_of_its_cores() {
        let busy = Busy::with_cores(4);
        // When it is asked, its CPU time by then, whether it has served since, and the answer.
        let steps = [
            (100, 400, false, false),
            (200, 600, true, false),
            (300, 801, true, true),
            (399, 801, false, true),
            (400, 1201, false, false),
        ];
        for (at, cpu, has_served, is_busy) in steps {
            if has_served {
                busy.serves();
            }
            let found = busy.is_busy_at(Duration::from_millis(at), || Duration::from_millis(cpu));
            assert_eq!(found, is_busy, "at {at} ms");
        }
    }
}
