//! Whether a cluster under the same load costs the same after an hour.

use std::time::Duration;

use serde_json::Value;

use super::batches::{enable_expiry, fill, fill_table, token};
use super::disk::table_bytes;
use super::jobs::{self, JOBS, Queue};
use super::scan;
use crate::bench::{Bench, say};
use crate::clock;
use crate::cluster::{Cluster, Layout, NODES};
use crate::dynamo::{Requests, Session, TABLE, ask, must_be_ok};
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Response;
use crate::load::{Fleet, Work};
use crate::proc::{open_files, resident};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "steady",
    how: "Three nodes with the memory settings of a pod of 1 GiB fill their block caches by a Scan of a table that is then deleted. They get \
          1,000 requests a second for an hour. Five in ten overwrite 100,000 items of 1 KB, three run a queue with a sparse index, one puts \
          an item that expires after a minute, and one writes to a table with a stream. Each row is the mean of the last ten minutes, divided \
          by that of the second ten. Disk is that of the table files, less the live bytes of the table with the stream.",
    run,
};

const KEYS: usize = 100_000;
const RATE: f64 = 1_000.0;
const STREAMED: &str = "streamed";
const EXPIRING: &str = "expiring";
const FILLER: &str = "filler";
/// Items of 1 KB: more than the block cache and the write buffer hold together.
const FILLER_ITEMS: usize = 300_000;
const QUEUE: Queue<'_> = Queue { name: "jobs", is_ascending: true };
/// So many jobs wait in it.
const WAITING: usize = 100;
const PERIODS: usize = 6;
/// How often in a period the nodes are looked at.
const LOOKS: u32 = 60;
const MEASURES: [(&str, Basis); 4] = [
    ("CPU of a request", Basis::Cpu),
    ("resident memory", Basis::Memory),
    ("open files", Basis::Count),
    ("disk", Basis::Count),
];

struct Mix;

impl Work for Mix {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        let number = usize::try_from(number).unwrap_or(0);
        let put = |table: &str, key: usize, more: &str| {
            let item = format!(r#""pk":{{"S":"{key}"}},{more}{}"#, token(number, 1_000));
            ("PutItem", format!(r#""TableName":"{table}","Item":{{{item}}}"#))
        };
        let of_job = |member: String| format!(r#""TableName":"{JOBS}",{member}"#);
        let (operation, members) = match number % 10 {
            0 => ("PutItem", of_job(QUEUE.item(number / 10 + WAITING))),
            1 => ("DeleteItem", of_job(QUEUE.key(number / 10))),
            2 => ("Query", QUEUE.head(number % 20 == 2, 1)),
            3 => {
                let expires = clock::wall().as_secs() + 60;
                put(EXPIRING, number, &format!(r#""expires":{{"N":"{expires}"}},"#))
            }
            4 => put(STREAMED, number % 1_000, ""),
            _ => put(TABLE, fastrand::usize(..KEYS), ""),
        };
        requests.make(operation, |body| body.extend(members.as_bytes()))
    }

    fn check(&self, _number: u64, reply: &Response<'_>, _scratch: &mut Vec<u8>) -> Result<()> {
        must_be_ok("the steady load", reply)
    }
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let mut cluster = bench.cluster("steady", Layout::PODS)?;
    fill_block_caches(&cluster)?;
    let node = cluster.first()?;
    let mut session = Session::open(node.address())?;
    [TABLE, EXPIRING].into_iter().try_for_each(|table| session.create_table(table))?;
    session.create_streamed_table(STREAMED)?;
    jobs::create_table(&mut session)?;
    enable_expiry(node, EXPIRING)?;
    fill(node, KEYS, |number| token(number, 1_000))?;
    let mut fleet = Fleet::open(node.address(), 32, 0)?;
    let length = Duration::from_secs(bench.scale.choose(60, 600, 600));
    let periods: Vec<_> =
        (0..PERIODS).map(|_| period(&cluster, &mut fleet, length)).collect::<Result<_>>()?;
    cluster.kill()?;
    let [second, last] = [1, PERIODS - 1].map(|at| periods.get(at).copied().unwrap_or_default());
    let row = |((what, basis), (second, last)): ((&str, Basis), (f64, f64))| {
        let row = Row::single(what, "x", basis, last / second).held_to(Goal::at_most(1.2, 1.2));
        row.noted(format!("{second:.0} and {last:.0}"))
    };
    Ok(MEASURES.into_iter().zip(second.into_iter().zip(last)).map(row).collect())
}

/// Under the load alone, how fast a cache fills depends on what its node leads. One that is still filling would look like a leak.
fn fill_block_caches(cluster: &Cluster) -> Result<()> {
    let first = cluster.first()?;
    Session::open(first.address())?.create_table(FILLER)?;
    fill_table(first, FILLER, FILLER_ITEMS, |number| token(number, 1_000))?;
    for node in cluster.nodes() {
        scan::pass(&mut Session::open(node.address())?, filler_page)?;
    }
    let table = format!(r#""TableName":"{FILLER}""#);
    ask(&mut Session::open(first.address())?, "DeleteTable", &table).map(drop)
}

fn filler_page<'a>(requests: &'a mut Requests, start: Option<&[u8]>) -> &'a [u8] {
    requests.scan_table(FILLER, start)
}

/// The [`MEASURES`] of one period, summed over the nodes: in microseconds, megabytes, files and megabytes.
fn period(cluster: &Cluster, fleet: &mut Fleet, length: Duration) -> Result<[f64; 4]> {
    let [mut cpu, mut memory, mut files, mut disk] = [0.0; 4];
    for _ in 0..LOOKS {
        let before = cluster.nodes().iter().map(|it| it.usage()).collect::<Result<Vec<_>>>()?;
        let requests = fleet.scheduled(RATE, length / LOOKS, &Mix)?.requests;
        for (node, before) in cluster.nodes().iter().zip(&before) {
            cpu += node.usage()?.since(before).micros_each(requests);
            memory += resident(node.pid())? as f64 / 1e6;
            files += open_files(node.pid())? as f64;
        }
        let all: f64 = (0..NODES).map(|at| table_bytes(&cluster.data(at))).sum();
        disk += (all - streamed_bytes(&cluster.ask("storage")?)) / 1e6;
    }
    let means = [cpu, memory, files, disk].map(|sum| sum / f64::from(LOOKS));
    say(&format!("us, MB, files and MB: {means:.0?}"));
    Ok(means)
}

fn streamed_bytes(storage: &Value) -> f64 {
    let nodes = storage.get("nodes").and_then(Value::as_array).into_iter().flatten();
    let tables = nodes.filter_map(|node| node.pointer("/store/tables")?.as_array()).flatten();
    let streamed = tables.filter(|table| table.get("name").is_some_and(|name| name == STREAMED));
    streamed.filter_map(|table| table.get("liveBytes")?.as_f64()).sum()
}
