//! Latency under a steady load while a replica gets a snapshot.

use std::time::Duration;

use super::steady::{CONNECTIONS, Mixed, SHARE};
use crate::bench::{Bench, say};
use crate::cluster::NODES;
use crate::dynamo::{Session, TABLE};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Row};
use crate::item::ITEM_BYTES;
use crate::load::{Fleet, Outcome, Until};
use crate::proc::Usage;
use crate::stock;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "snapshot",
    title: "Latency while a replica gets a snapshot",
    how: "Three processes share one disk and both cores with the client. A follower is killed, and misses 400,000 items, or a \
          million with `--full`. It starts again, and the leader gets the puts and gets of the steady load for as long as \
          sending these items takes at 32 MiB a second. One cluster is asked as fast as it answers, another by a schedule \
          at 70 % of that rate.",
    run,
};

/// How fast a node sends a snapshot, unless it is configured otherwise.
const BYTES_PER_SECOND: u64 = 32 << 20;
/// The thread that does so.
const SENDER: &str = "snapshots-out";

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let work = Mixed::default();
    let closed = |fleet: &mut Fleet, length| fleet.closed(Until::Elapsed(length), &work);
    let rate = SHARE * during_snapshot(bench, closed)?.rate();
    bench.clear()?;
    let outcome = during_snapshot(bench, |fleet, length| fleet.scheduled(rate, length, &work))?;
    let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|share| outcome.micros(share) / 1e3);
    let load = format!("{rate:.0}/s, {} throttled, p50 {p50:.2} ms", work.throttled());
    say(&format!("{load}, p99 {p99:.1}, p99.9 {p999:.1}"));
    Ok(vec![
        Row::single("p99", "ms", Basis::Wall, p99).shown().noted(load),
        Row::single("p99.9", "ms", Basis::Wall, p999).shown(),
    ])
}

/// Puts a load on the leader of a new cluster, for as long as that sends a snapshot.
fn during_snapshot(
    bench: &Bench,
    load: impl FnOnce(&mut Fleet, Duration) -> Result<Outcome>,
) -> Result<Outcome> {
    let missed = bench.scale.choose(400_000, 400_000, 1_000_000);
    let length = Duration::from_secs(missed * ITEM_BYTES / BYTES_PER_SECOND);
    let mut cluster = bench.cluster_on_both("snapshot")?;
    let first = cluster.nodes().first().expect("a cluster has nodes").address();
    Session::open(first)?.create_table(TABLE)?;
    let (address, pid) = cluster.leader().map(|leader| (leader.address(), leader.pid()))?;
    let follower = if address == first { NODES - 1 } else { 0 };
    cluster.kill_one(follower)?;
    stock::fill(&mut Fleet::open(address, 8, 0)?, missed)?;
    stock::settle(pid)?;

    let before = Usage::of(pid)?;
    bench.cores.on_both(|| cluster.start_one(follower))?;
    let outcome = load(&mut Fleet::open(address, CONNECTIONS, missed)?, length)?;
    if Usage::of(pid)?.since(&before).part(SENDER).cpu.is_zero() {
        return Err(Error::TooLong { what: "a snapshot", seconds: length.as_secs() });
    }
    Ok(outcome)
}
