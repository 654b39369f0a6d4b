//! How much the serial parts of a node work, and for how long they have waited for the disk.
//!
//! Each part exists once, whatever the cores. So a node on a large machine is saturated long before its CPU is.

use std::sync::Weak;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use crate::clock;
use crate::executor::Executor;

/// A wait for the disk is logged when so many looks have found it. A process that was paused has not looked meanwhile.
const HANGS_AFTER_LOOKS: u32 = 10;
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Workload {
    pub(crate) core: Part,
    pub(crate) apply: Part,
    /// Only its CPU time counts as work. Under any load some sync is under way, and more writes just share it.
    pub(crate) log: Part,
}

/// A part that one thread at a time runs. Times are nanoseconds.
#[derive(Debug, Default)]
pub(crate) struct Part {
    worked: AtomicU64,
    /// When its call to the disk began, by [`clock::running`]; 0 if none is under way.
    at_disk_since: AtomicU64,
}

impl Part {
    pub(crate) fn add_work(&self, time: Duration) {
        self.set_work(self.worked() + time);
    }

    pub(crate) fn set_work(&self, total: Duration) {
        self.worked.store(nanos(total), Relaxed);
    }

    /// Makes a call that may wait for the disk, from `now` on.
    pub(crate) fn at_disk<T>(&self, now: Duration, call: impl FnOnce() -> T) -> T {
        self.at_disk_since.store(nanos(now).max(1), Relaxed);
        let outcome = call();
        self.at_disk_since.store(0, Relaxed);
        outcome
    }

    fn worked(&self) -> Duration {
        Duration::from_nanos(self.worked.load(Relaxed))
    }

    pub(crate) fn at_disk_since(&self) -> Option<Duration> {
        Some(Duration::from_nanos(self.at_disk_since.load(Relaxed))).filter(|it| !it.is_zero())
    }
}

/// How long each part has worked, by its name.
pub(crate) type WorkTimes = [(&'static str, Duration); 4];

impl Workload {
    pub(crate) fn work_times(&self, executor: &Executor) -> WorkTimes {
        [
            ("poller", executor.poller_time()),
            ("core", self.core.worked()),
            ("log", self.log.worked()),
            ("apply", self.apply.worked()),
        ]
    }

    /// The parts for whose disk clients wait, each with the beginning of its call that is under way.
    pub(crate) fn disk_calls(&self) -> [(&'static str, Option<Duration>); 2] {
        [("log", self.log.at_disk_since()), ("apply", self.apply.at_disk_since())]
    }
}

/// Logs calls to the disk that hang, while they do. Ends with the node.
pub(crate) async fn watch_disk(workload: Weak<Workload>) {
    let mut watches: [CallWatch; 2] = Default::default();
    while let Some(calls) = workload.upgrade().map(|workload| workload.disk_calls()) {
        for ((part, since), watch) in calls.into_iter().zip(&mut watches) {
            let seconds = |since| clock::millis_since(since) / 1_000;
            match watch.look(since) {
                Some(Finding::Hangs { since }) => tracing::warn!(
                    part,
                    seconds = seconds(since),
                    "a write or sync of the disk hangs: look at the volume and its host"
                ),
                Some(Finding::Ended { since }) => {
                    tracing::info!(part, seconds = seconds(since), "the disk answers again");
                }
                None => {}
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// The call that the last looks at a part have found.
#[derive(Default)]
struct CallWatch {
    since: Option<Duration>,
    looks: u32,
}

#[derive(Debug, PartialEq, Eq)]
enum Finding {
    Hangs { since: Duration },
    Ended { since: Duration },
}

impl CallWatch {
    fn look(&mut self, since: Option<Duration>) -> Option<Finding> {
        if since == self.since {
            self.looks = self.looks.saturating_add(1);
            return since
                .filter(|_| self.looks == HANGS_AFTER_LOOKS)
                .map(|since| Finding::Hangs { since });
        }
        let last = std::mem::replace(self, Self { since, looks: 0 });
        last.since.filter(|_| last.looks >= HANGS_AFTER_LOOKS).map(|since| Finding::Ended { since })
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_call_that_hangs_is_reported_and_then_once_with_its_end() {
        let (mut watch, second) = (CallWatch::default(), Duration::from_secs);
        let idle = [None; 20].into_iter();
        let quick = (1..20).map(|since| Some(second(since)));
        let calls = idle.clone().chain(quick).chain([Some(second(30)); 25]).chain(idle);
        let findings: Vec<_> = calls.filter_map(|since| watch.look(since)).collect();
        let since = second(30);
        assert_eq!(findings, [Finding::Hangs { since }, Finding::Ended { since }]);
    }
}
