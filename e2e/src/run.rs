//! How much a test does, and what it leaves behind for `docs/internals/evidence.md`.

use std::env;
use std::fmt::Display;
use std::os::unix::fs::MetadataExt;

/// How many cases to run where `base` are enough for every day: `base` times `STATOR_CASES`, the
/// multiplier that all tests of the workspace understand.
///
/// # Panics
/// If `STATOR_CASES` is not a number.
pub fn cases(base: u64) -> u64 {
    base.saturating_mul(number("STATOR_CASES").unwrap_or(1))
}

/// How often the crash test kills the node: `STATOR_KILLS`, or `base`.
///
/// # Panics
/// If `STATOR_KILLS` is not a number.
pub fn kills(base: u64) -> u64 {
    number("STATOR_KILLS").unwrap_or(base)
}

/// The line of a node's configuration that sets these `intervals`, such as `expiry: 1s`. Runs with more cases keep the real ones.
///
/// # Panics
/// If `STATOR_CASES` is not a number.
pub fn short_intervals(intervals: &str) -> String {
    if cases(1) > 1 { String::new() } else { format!("intervals: {{{intervals}}}\n") }
}

/// Whether this process is root's, as it takes to do `what`. If not, says why the test that asks is skipped.
pub fn is_root(what: &str) -> bool {
    let is_root = std::fs::metadata("/proc/self").is_ok_and(|process| process.uid() == 0);
    if !is_root {
        println!("skipped: only root may {what}");
    }
    is_root
}

/// Prints what a test counted, in the one form that `make accept` collects:
/// `evidence: <name> <figure>=<value> …`.
pub fn evidence(name: &str, figures: &[(&str, &dyn Display)]) {
    let figures: Vec<String> =
        figures.iter().map(|(figure, value)| format!("{figure}={value}")).collect();
    println!("evidence: {name} {}", figures.join(" "));
}

fn number(variable: &str) -> Option<u64> {
    let text = env::var(variable).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{variable} is not a number: {text:?}")))
}
