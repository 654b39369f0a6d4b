//! The memory of a node while it sends a replica and takes writes.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::batches::{fill, fill_table, token};
use super::disk::table_bytes;
use crate::bench::Bench;
use crate::clock;
use crate::cluster::{Layout, NODES};
use crate::dynamo::{Session, TABLE};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::proc::resident;
use crate::process::Server;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "sending",
    how: "Three nodes with the memory settings of a pod of 1 GiB have a table of 400 MB. One is drained to a fourth at 1 MiB a second, which \
          takes as long as 13 GB do by default. Meanwhile 1.5 GB of items of 10 KB are overwritten in another table. Memory is the most that any \
          of the three has, looked at five times a second.",
    run,
};

const BUSY: &str = "busy";
const SETTINGS: &str = "memory: {cacheMib: 256, writeBufferMib: 64}\nrepair: {mibPerSecond: 1}\n";

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let layout = Layout { spares: 1, settings: SETTINGS, ..Layout::PODS };
    let mut cluster = bench.cluster("sending", layout)?;
    let mut session = Session::open(cluster.first()?.address())?;
    [TABLE, BUSY].into_iter().try_for_each(|table| session.create_table(table))?;
    fill(cluster.first()?, 40_000, |number| token(number, 10_000))?;
    bench.cores.on_both(|| cluster.start_spares())?;
    let is_draining = cluster.order("drain node-0 --no-wait")?;
    let received = || table_bytes(&cluster.data(NODES));
    if !is_draining || !clock::poll(Duration::from_secs(120), || received() > 1e6) {
        return Err(Error::TooLong { what: "the beginning of the move", seconds: 120 });
    }
    let pids: Vec<_> = cluster.nodes().iter().take(NODES).map(Server::pid).collect();
    let (node, is_done) = (cluster.first()?, AtomicBool::new(false));
    let overwrite = |round| fill_table(node, BUSY, 100, |number| token(round + number, 10_000));
    let most = std::thread::scope(|scope| {
        let watch = scope.spawn(|| most_resident(&pids, &is_done));
        let written = (0..bench.scale.choose(300, 1_500, 1_500)).try_for_each(overwrite);
        is_done.store(true, Ordering::Relaxed);
        written.and(watch.join().expect("a look does not panic"))
    })?;
    let note = format!("{} MiB; {:.0} MB had arrived", most >> 20, received() / 1e6);
    cluster.kill()?;
    let ratio = most as f64 / Layout::POD_CACHES as f64;
    let row = Row::single("resident memory / write buffer and cache", "x", Basis::Memory, ratio);
    Ok(vec![row.held_to(Goal::at_most(1.2, 1.5)).noted(note)])
}

fn most_resident(pids: &[u32], is_done: &AtomicBool) -> Result<u64> {
    let mut most = 0;
    while !is_done.load(Ordering::Relaxed) {
        for pid in pids {
            most = most.max(resident(*pid)?);
        }
        clock::wait_until(clock::now() + Duration::from_millis(200));
    }
    Ok(most)
}
