//! A wall clock that is wrong, by a library that is built with the system's C compiler and preloaded.

use std::process::Command;

use crate::site::Site;

const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/clock/ahead.c");

impl Site {
    /// Has the wall clock of processes that start from now on be so many seconds ahead, or behind if they are negative.
    ///
    /// # Panics
    /// If there is no compiler, or it complains.
    pub fn set_clock_ahead(&mut self, seconds: i64) {
        let library = self.path().join(format!("ahead-{seconds}.so"));
        let mut compile = Command::new("cc");
        compile.args([
            "-shared",
            "-fPIC",
            "-Wall",
            "-Werror",
            &format!("-DAHEAD={seconds}"),
            SOURCE,
        ]);
        let output = compile.arg("-o").arg(&library).output().expect("there is a C compiler");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        self.set_variable("LD_PRELOAD", library);
    }
}
