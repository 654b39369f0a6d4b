//! How fast `stator migrate` copies, and in how much memory.

use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::time::Duration;

use super::scan::pass;
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::Fleet;
use crate::proc::resident;
use crate::process::Server;
use crate::sign::ACCESS_KEY;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "migration",
    title: "The copy of a migration",
    how: "`stator migrate run` copies items of 1 KB from one node into three durable replicas, without a cap of read units. All five \
          processes share both cores. In turns with it, a bare client scans the source, and writes as many items into a new cluster by \
          BatchWriteItem on 64 connections. Then it copies ten times the items.",
    run,
};

/// As many as the copy has.
const CONNECTIONS: usize = 64;
const LIMIT: Duration = Duration::from_secs(1800);

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let items = bench.scale.choose(10_000, 100_000, 200_000);
    let small = source(bench, items)?;
    let (mut ratios, mut rates, mut memory) = (Vec::new(), Vec::new(), 0.0);
    for _ in 0..bench.scale.pairs() {
        let scan = timed(|| pass(&mut Session::open(small.address())?, Requests::scan))?;
        let write = with_target(bench, |to| {
            timed(|| stock::fill(&mut Fleet::open(to, CONNECTIONS, 0)?, items))
        })?;
        let (seconds, peak) = with_target(bench, |to| copy(bench, small.address(), to, items))?;
        say(&format!(
            "scan {scan:.1} s, write {write:.1} s, copy {seconds:.1} s in {:.0} MB",
            peak / 1e6
        ));
        ratios.push(scan.max(write) / seconds);
        rates.push(items as f64 / seconds);
        memory += peak / bench.scale.pairs() as f64;
    }
    small.stop()?;
    let large = source(bench, 10 * items)?;
    let (_, peak) = with_target(bench, |to| copy(bench, large.address(), to, 10 * items))?;
    Ok(vec![
        Row::sampled(
            "rate of the copy / the slower of Scan and BatchWriteItem",
            "x",
            Basis::Wall,
            ratios,
        )
        .held_to(Goal::at_least(0.8, 0.5)),
        Row::sampled("items copied", "/s", Basis::Wall, rates).shown(),
        Row::single("peak memory", "MB", Basis::Memory, memory / 1e6).shown(),
        Row::single("peak memory, ten times the items / once", "x", Basis::Memory, peak / memory)
            .held_to(Goal::at_most(1.2, 1.5)),
    ])
}

fn timed<T>(work: impl FnOnce() -> Result<T>) -> Result<f64> {
    let began = clock::now();
    work().map(|_| (clock::now() - began).as_secs_f64())
}

fn source(bench: &Bench, items: u64) -> Result<Server> {
    let node = bench.node_on_both(&bench.fresh("source"))?;
    Session::open(node.address())?.create_table(TABLE)?;
    stock::fill(&mut Fleet::open(node.address(), 8, 0)?, items)?;
    stock::settle(node.pid())?;
    Ok(node)
}

/// Works with the leader of an empty table in a new cluster.
fn with_target<T>(bench: &Bench, work: impl FnOnce(SocketAddr) -> Result<T>) -> Result<T> {
    let cluster = bench.cluster_on_both("target")?;
    let first = cluster.nodes().first().ok_or(Error::Http("there is no node"))?;
    Session::open(first.address())?.create_table(TABLE)?;
    work(cluster.leader()?.address())
}

/// The seconds from the start of the spool to the start of the replay, and the peak of resident bytes.
fn copy(bench: &Bench, from: SocketAddr, to: SocketAddr, items: u64) -> Result<(f64, f64)> {
    let (state, (id, secret)) = (bench.fresh("migration"), ACCESS_KEY);
    let mut command = Command::new(
        std::env::current_exe().map_err(io("find this program"))?.with_file_name("stator"),
    );
    command
        .args(["migrate", "run", "--enable-stream", "--read-units=100000000"])
        .args([
            format!("--from=http://{from}"),
            format!("--to=http://{to}"),
            format!("--state={}", state.display()),
        ])
        .env_clear()
        .envs([
            ("AWS_ACCESS_KEY_ID", id),
            ("AWS_SECRET_ACCESS_KEY", secret),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ])
        .stdin(Stdio::null());
    let (mut process, mut peak) = (
        bench.cores.on_both(|| {
            command.spawn().map_err(io("start stator, which is built beside this program"))
        })?,
        0,
    );
    let mut until = |file: &str| {
        let deadline = clock::now() + LIMIT;
        while !state.join("forward/0").join(file).exists() && clock::now() < deadline {
            peak = peak.max(resident(process.id())?);
            clock::wait_until(clock::now() + Duration::from_millis(20));
        }
        Ok(())
    };
    let seconds = until("stream.json").and_then(|()| timed(|| until("replay.json")));
    process.kill().and_then(|()| process.wait()).map_err(io("stop stator"))?;
    match pass(&mut Session::open(to)?, Requests::scan)? == items {
        true => Ok((seconds?, peak as f64)),
        false => Err(Error::MissingItems("the copy")),
    }
}
