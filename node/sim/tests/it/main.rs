//! Runs by the thousand.

mod ailing;
mod archives;
mod busy;
mod clusters;
mod contended;
mod crash_points;
mod forming;
mod limping;
mod racing;
mod regions;
mod seeds;
mod short_lives;
mod sidecars;
mod triggers;
mod units;

/// What an environment variable says; nothing if it is absent.
fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} is not a number: {text:?}")))
}

/// So many seeds, from 0 on. `STATOR_SHARD=2` has the next as many, and so on.
fn seeds_of_shard(count: u64) -> std::ops::Range<u64> {
    let shard = number("STATOR_SHARD").unwrap_or(1).max(1);
    (shard - 1) * count..shard * count
}
