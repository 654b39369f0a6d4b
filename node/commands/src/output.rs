//! What commands print.

use std::error::Error;
use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use crate::EXIT_FAILED;

/// The program as the user has called it, for hints that can be pasted.
pub fn program() -> &'static str {
    let path = std::env::args_os().next().map(PathBuf::from).unwrap_or_default();
    match path.file_name().and_then(|name| name.to_str()) {
        Some("kubectl-stator") => "kubectl stator",
        Some("stator") => "stator",
        Some(_) | None => "stator-node",
    }
}

/// Prints a line. It need not be read: a closed pipe is no reason to stop.
pub fn println(text: &str) {
    let mut out = io::stdout().lock();
    let _ = writeln!(out, "{text}").and_then(|()| out.flush());
}

/// Prints progress or a problem, apart from the answer.
pub fn report(line: &str) {
    // Standard error may be closed.
    let _ = writeln!(io::stderr(), "{line}");
}

/// Reports why the program fails.
pub fn fail(error: &dyn Display) -> ExitCode {
    report(&format!("{}: {error}", program()));
    ExitCode::from(EXIT_FAILED)
}

/// Text of users, without the characters that a terminal would obey.
pub fn printable(text: &str) -> String {
    let show =
        |it: char| if it.is_control() { it.escape_default().to_string() } else { it.to_string() };
    text.chars().map(show).collect()
}

/// An error with what caused it, on one line.
pub struct Chain<'a>(pub &'a (dyn Error + 'static));

impl Display for Chain<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.0)?;
        let mut cause = self.0.source();
        while let Some(error) = cause {
            write!(f, " ({error})")?;
            cause = error.source();
        }
        Ok(())
    }
}
