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

/// For how long each resource was used: the mean core, and the serial parts.
type Usage = [Duration; 5];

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
        let now = clock::running();
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        if now >= last.at + PERIOD {
            let [poller, core, log, apply] =
                self.workload.work_times(&self.executor).map(|(_, time)| time);
            let usage = [clock::cpu() / self.cores, poller, core, log, apply];
            *last = last.next(now, usage, self.has_served.swap(false, Ordering::Relaxed));
        }
        last.is_busy
    }
}

impl Sample {
    fn next(self, at: Duration, usage: Usage, has_served: bool) -> Self {
        let used = usage.iter().zip(self.usage).map(|(now, before)| now.saturating_sub(before));
        let takes_much = used.max().unwrap_or_default() * 2 > at.saturating_sub(self.at);
        Self { at, usage, is_busy: has_served && takes_much }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_busy_if_it_serves_items_and_takes_more_than_half_of_any_resource() {
        // The time, the usage by then, whether it has served since, and the answer.
        let steps = [
            (100, [100, 0, 0, 0, 0], false, false),
            (200, [150, 50, 50, 50, 50], true, false),
            (300, [201, 50, 50, 50, 50], true, true),
            (400, [210, 50, 50, 50, 101], true, true),
            (500, [220, 60, 60, 60, 110], true, false),
        ];
        let mut sample = Sample::default();
        for (at, usage, has_served, is_busy) in steps {
            let usage = usage.map(Duration::from_millis);
            sample = sample.next(Duration::from_millis(at), usage, has_served);
            assert_eq!(sample.is_busy, is_busy, "at {at} ms");
        }
    }
}
