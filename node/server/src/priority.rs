//! Which threads go first where there is not enough for all.

use std::cell::Cell;
use std::time::Duration;

use rustix::process::{getpid, getpriority_process, setpriority_process};

use crate::clock;

/// How much less than others a thread gets that [gives way](give_way) (`nice`): a quarter of a core's time beside one
/// busy thread.
const BACKGROUND_NICENESS: i32 = 5;
/// For so long the work of a large request keeps a core that others wait for.
const STRETCH: Duration = Duration::from_micros(300);

/// Has the calling thread, and those that it starts, give way where there is not enough for all: to threads that a
/// small request passes through. What others do takes milliseconds at a stretch.
pub(crate) fn give_way() {
    // Elsewhere the priority is that of the whole process.
    if cfg!(any(not(target_os = "linux"), portable)) {
        return;
    }
    // Than the process as it was started, which may give way to others itself.
    let given = getpriority_process(Some(getpid()));
    let less = given.and_then(|it| setpriority_process(None, (it + BACKGROUND_NICENESS).min(19)));
    // Without it the thread is as good as any: slower answers, and nothing wrong.
    if let Err(error) = less {
        tracing::warn!(%error, "a thread cannot be made to give way to others");
    }
}

/// Lets threads run that wait for the core of the calling one, if that has worked for a [`STRETCH`]. The scheduler would let it go on
/// until its next tick, which can take 4 ms, whatever its priority.
pub(crate) struct Yielding(Cell<Duration>);

impl Yielding {
    pub(crate) fn begin() -> Self {
        Self(Cell::new(clock::running()))
    }

    /// Returns whether it has yielded.
    pub(crate) fn yield_if_due(&self) -> bool {
        let is_due = clock::running() >= self.0.get() + STRETCH;
        if is_due {
            std::thread::yield_now();
            self.0.set(clock::running());
        }
        is_due
    }
}
