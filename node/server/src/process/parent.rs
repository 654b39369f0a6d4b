//! `dev --exit-with-parent`: a test runner that is killed cannot stop its databases.

use std::time::Duration;
use std::{io, thread};

use rustix::process::{Signal, getpid, getppid, kill_process};

/// The signal that Linux can send instead comes when the parent's thread ends, and macOS has none.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Sends this process SIGTERM once its parent has ended.
pub(super) fn exit_with_parent() -> io::Result<()> {
    let parent = getppid();
    let watch = move || {
        while getppid() == parent {
            thread::park_timeout(LOOK_EVERY);
        }
        tracing::info!("the parent process has ended");
        // A process may always signal itself.
        let _ = kill_process(getpid(), Signal::TERM);
    };
    thread::Builder::new().name("parent".to_owned()).spawn(watch).map(drop)
}
