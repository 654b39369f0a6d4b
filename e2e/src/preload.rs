//! A wrong wall clock and slow syncs, by libraries that are built with the system's C compiler and preloaded. A site has one at a time.

use std::fs::File;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use crate::site::Site;

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/preload");

/// What the syncs of the processes of a site wait for.
#[derive(Debug)]
pub struct SyncDelay(PathBuf);

impl SyncDelay {
    /// It also holds for a sync that waits already.
    ///
    /// # Panics
    /// If its file cannot be written.
    pub fn set(&self, delay: Duration) {
        let file = File::options().create(true).append(true).open(&self.0);
        let millis = u64::try_from(delay.as_millis()).unwrap_or(u64::MAX);
        file.and_then(|file| file.set_len(millis)).expect("the file can be written");
    }
}

/// Moves the wall clock of a site.
pub struct ClockJump(PathBuf);

impl ClockJump {
    /// Sets it ahead, or right.
    ///
    /// # Panics
    /// If the file cannot be written.
    pub fn set(&self, is_ahead: bool) {
        std::fs::write(&self.0, "").expect("there is room");
        if !is_ahead {
            std::fs::remove_file(&self.0).expect("it was just written");
        }
    }
}

impl Site {
    /// Has the wall clock of processes that start from now on be so many seconds ahead, or behind if they are negative.
    ///
    /// # Panics
    /// If there is no compiler, or it complains.
    pub fn set_clock_ahead(&mut self, seconds: i64) {
        self.preload("ahead.c", &[format!("AHEAD={seconds}")], &format!("ahead-{seconds}.so"));
    }

    /// The same, but only while what is returned says so.
    ///
    /// # Panics
    /// If there is no compiler, or it complains.
    pub fn let_clock_jump(&mut self, seconds: i64) -> ClockJump {
        let file = self.path().join("clock-is-ahead");
        let definitions = [format!("AHEAD={seconds}"), format!("WHILE=\"{}\"", file.display())];
        self.preload("ahead.c", &definitions, "jump.so");
        ClockJump(file)
    }

    /// Lets the syncs of processes that start from now on be delayed.
    ///
    /// # Panics
    /// If there is no compiler, or it complains.
    pub fn delay_syncs(&mut self) -> SyncDelay {
        let file = self.path().join("sync-delay");
        self.preload("syncs.c", &[format!("DELAY=\"{}\"", file.display())], "syncs.so");
        SyncDelay(file)
    }

    fn preload(&mut self, source: &str, definitions: &[String], name: &str) {
        let library = self.path().join(name);
        let mut compile = Command::new("cc");
        compile.args(["-shared", "-fPIC", "-Wall", "-Werror"]);
        compile.args(definitions.iter().map(|definition| format!("-D{definition}")));
        compile.arg(format!("{SOURCES}/{source}")).arg("-o").arg(&library);
        let output = compile.output().expect("there is a C compiler");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        self.set_variable("LD_PRELOAD", library);
    }
}
