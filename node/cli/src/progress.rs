//! A line of progress on standard error: redrawn on a terminal, and repeated now and then in a log.

use std::cell::Cell;
use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use stator_commands::output::report;
use tokio::time::Instant;

const CLEAR: &str = "\r\x1b[K";

pub(crate) struct Progress {
    is_terminal: bool,
    shown: Cell<Instant>,
}

impl Progress {
    pub(crate) fn new() -> Self {
        Self { is_terminal: io::stderr().is_terminal(), shown: Cell::new(Instant::now()) }
    }

    pub(crate) fn update(&self, line: &str) {
        let every = Duration::from_millis(if self.is_terminal { 100 } else { 30_000 });
        if self.shown.get().elapsed() >= every {
            self.show(line);
        }
    }

    pub(crate) fn show(&self, line: &str) {
        self.shown.set(Instant::now());
        match self.is_terminal {
            // Without wrapping, and with the cursor where a message overwrites the line.
            true => drop(write!(io::stderr(), "{CLEAR}\x1b[?7l{line}\x1b[?7h\r")),
            false => report(line),
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_terminal {
            let _ = write!(io::stderr(), "{CLEAR}");
        }
    }
}
