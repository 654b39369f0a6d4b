//! The one place that reads the clocks.
//!
//! Everything below the server takes time as a parameter, so that the simulator can own it. The
//! clocks are kept apart: [`wall`] is what the world calls now and may jump either way; [`running`] and
//! [`monotonic`] never go backwards and are what durations and deadlines are made of.
//!
//! IMPORTANT: [`running`] goes on while the machine sleeps, and [`monotonic`] does not. Leases and promises
//! between nodes are measured by the first: a leader that slept must know that others may lead by now.

use std::sync::OnceLock;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use rustix::time::{ClockId, clock_gettime};
use stator_model::UnixMillis;
use stator_replica::{Now, SharedClock};

/// Goes on while the machine sleeps.
#[cfg(all(target_os = "linux", not(portable)))]
const SLEEPLESS: ClockId = ClockId::Boottime;
/// That of macOS does.
#[cfg(any(not(target_os = "linux"), portable))]
const SLEEPLESS: ClockId = ClockId::Monotonic;

/// Milliseconds since the Unix epoch by the host's wall clock; 0 if the host believes that it is
/// before 1970.
#[expect(clippy::disallowed_methods, reason = "the one place that reads the wall clock")]
pub fn wall() -> UnixMillis {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or(Duration::ZERO);
    UnixMillis(u64::try_from(since_epoch.as_millis()).unwrap_or(u64::MAX))
}

/// The time by which a node with this clock gives timestamps.
pub fn steady(clock: &SharedClock) -> UnixMillis {
    clock.steady(Now { wall: wall(), running: running() })
}

/// Time since the process first asked, on a clock that only moves forwards, and does so while the machine
/// sleeps: what leases and the deadlines of requests are measured by.
pub fn running() -> Duration {
    static ORIGIN: OnceLock<Duration> = OnceLock::new();
    let now = read(SLEEPLESS);
    now.saturating_sub(*ORIGIN.get_or_init(|| now))
}

/// The time for which all threads of the process have used a CPU.
pub fn cpu() -> Duration {
    read(ClockId::ProcessCPUTime)
}

/// The same of the calling thread.
pub fn thread_cpu() -> Duration {
    read(ClockId::ThreadCPUTime)
}

fn read(clock: ClockId) -> Duration {
    let time = clock_gettime(clock);
    // Neither is ever negative on a clock that begins with the machine or the process.
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    Duration::new(seconds, u32::try_from(time.tv_nsec).unwrap_or_default())
}

/// Whole milliseconds since a moment of [`running`].
pub fn millis_since(moment: Duration) -> u64 {
    u64::try_from(running().saturating_sub(moment).as_millis()).unwrap_or(u64::MAX)
}

/// A moment on the clock that only moves forwards.
#[expect(clippy::disallowed_methods, reason = "the one place that reads the monotonic clock")]
pub fn monotonic() -> Instant {
    Instant::now()
}
