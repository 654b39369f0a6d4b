//! The clock and the random numbers of the machine on which a command runs.

use std::time::UNIX_EPOCH;

use stator_model::UnixMillis;

/// The time of day.
pub fn now() -> UnixMillis {
    let millis = UNIX_EPOCH.elapsed().unwrap_or_default().as_millis();
    UnixMillis(u64::try_from(millis).unwrap_or(u64::MAX))
}

/// Bits that cannot be guessed.
///
/// # Panics
/// If the kernel has no random source.
pub fn secret<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the kernel's random source answers once booted");
    bytes
}
