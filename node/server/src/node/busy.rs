//! Whether a node is busy: it serves items, and takes more than half of its cores, or of the time of a [serial part](crate::workload).
//!
//! Work that can wait then goes on in small steps. At full speed it would take what is left of the cores and more, and requests would
//! pile up for as long as it lasts.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use crate::clock;
use crate::executor::Executor;
use crate::workload::Workload;

/// How long an answer holds.
const PERIOD: Duration = Duration::from_millis(100);

/// See the module.
pub(super) struct Busy {
    cores: u32,
    workload: Arc<Workload>,
    executor: Executor,
    /// Since the last sample.
    has_served: AtomicBool,
    last: Mutex<Sample>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Usage {
    /// Of the process, since its start.
    cpu: Duration,
    /// The work of each serial part, likewise.
    parts: [Duration; 4],
    /// Since the last sample.
    has_served: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    at: Duration,
    usage: Usage,
    is_busy: bool,
}

impl Busy {
    pub(super) fn new(workload: Arc<Workload>, executor: Executor) -> Self {
        let cores = thread::available_parallelism().map_or(1, usize::from);
        let cores = u32::try_from(cores).unwrap_or(u32::MAX);
        Self {
            cores,
            workload,
            executor,
            has_served: AtomicBool::new(false),
            last: Mutex::default(),
        }
    }

    /// The node is asked for items.
    pub(super) fn serves(&self) {
        // Read first: a write by each request would move it from core to core.
        if !self.has_served.load(Ordering::Relaxed) {
            self.has_served.store(true, Ordering::Relaxed);
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        let usage = || Usage {
            cpu: clock::cpu(),
            parts: self.workload.work_times(&self.executor).map(|(_, time)| time),
            has_served: self.has_served.swap(false, Ordering::Relaxed),
        };
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        *last = last.next(clock::running(), self.cores, usage);
        last.is_busy
    }
}

impl Sample {
    fn next(self, at: Duration, cores: u32, usage: impl FnOnce() -> Usage) -> Self {
        let passed = at.saturating_sub(self.at);
        if passed < PERIOD {
            return self;
        }
        let usage = usage();
        let parts = usage.parts.iter().zip(self.usage.parts);
        let parts = parts.map(|(now, before)| now.saturating_sub(before));
        let most_used = parts.fold(usage.cpu.saturating_sub(self.usage.cpu) / cores, Duration::max);
        Self { at, usage, is_busy: usage.has_served && most_used * 2 > passed }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_busy_if_it_serves_items_and_takes_more_than_half_of_its_cores_or_of_a_part() {
        // When it is asked, its CPU time and the work of its parts by then, whether it has served since, and the answer.
        let steps = [
            (100, 400, [0, 0, 0, 0], false, false),
            (200, 600, [50, 50, 50, 50], true, false),
            (300, 801, [50, 50, 50, 50], true, true),
            (399, 801, [50, 50, 50, 50], false, true),
            (400, 840, [50, 50, 50, 101], true, true),
            (500, 880, [60, 60, 60, 110], true, false),
        ];
        let (mut sample, millis) = (Sample::default(), Duration::from_millis);
        for (at, cpu, parts, has_served, is_busy) in steps {
            let usage = Usage { cpu: millis(cpu), parts: parts.map(millis), has_served };
            sample = sample.next(millis(at), 4, || usage);
            assert_eq!(sample.is_busy, is_busy, "at {at} ms");
        }
    }
}
