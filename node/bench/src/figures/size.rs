//! What requests cost in a table that is ten times as large, and what it takes of memory and disk.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::scan::pass;
use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE};
use crate::error::Result;
use crate::figure::{Basis, Figure, Row};
use crate::http::Response;
use crate::item::ITEM_BYTES;
use crate::load::{Fleet, Until, Work};
use crate::proc::resident;
use crate::process::Server;
use crate::side::Side;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "size",
    how: "Two nodes have 1 and 10 million items of 1 KB. The disk of the larger is \
          looked at twice a second while it is filled, and after 3 s of rest. In turns, 32 connections get 1,000 random items, \
          whose blocks fit the cache, get any, and put new ones. Then the larger is killed and started again.",
    run,
};

const TIMES: u64 = 10;
const CONNECTIONS: usize = 32;
const CACHED: u64 = 1_000;
const REST: Duration = Duration::from_secs(3);
const MIB: f64 = 1024.0 * 1024.0;
/// The write buffer and the block cache of `stator-node dev`.
const CACHES_MIB: f64 = 192.0;

/// A data directory with items.
struct Filled {
    data: PathBuf,
    items: u64,
    /// The most bytes that it took, and those at rest.
    peak: u64,
    rest: u64,
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let fewer = bench.scale.choose(50_000, 1_000_000, 1_000_000);
    let (small, large) = (fill(bench, fewer)?, fill(bench, TIMES * fewer)?);
    let nodes = [bench.node(&small.data)?, bench.node(&large.data)?];
    let ([small_node, large_node], items) = (&nodes, [small.items, large.items]);
    let scans = scan_micros(large_node)? / scan_micros(small_node)?;
    let random =
        |keys: Option<u64>| items.map(|items| Random { items, keys: keys.unwrap_or(items) });
    let mut rows = vec![
        compare(bench, &nodes, "GetItem in the cache", random(Some(CACHED)))?.shown(),
        compare(bench, &nodes, "GetItem of any item", random(None))?.shown(),
        compare(bench, &nodes, "PutItem", [NewItems, NewItems])?.shown(),
        Row::single("CPU of a scanned item, larger / smaller", "x", Basis::Cpu, scans).shown(),
    ];
    let memory = resident(large_node.pid())? as f64 / MIB;
    let [_, killed] = nodes;
    killed.kill()?;
    let began = clock::now();
    let node = bench.node_on_both(&large.data)?;
    Session::open(node.address())?.list_tables()?;
    let start = clock::now().saturating_duration_since(began).as_secs_f64();
    node.stop()?;
    let share = |bytes: u64| bytes as f64 / (large.items * ITEM_BYTES) as f64;
    rows.extend([
        Row::single(
            "resident memory / write buffer and block cache",
            "x",
            Basis::Memory,
            memory / CACHES_MIB,
        )
        .shown(),
        Row::single("start after SIGKILL", "s", Basis::Wall, start).shown(),
        Row::single("disk at rest / item bytes", "x", Basis::Count, share(large.rest)).shown(),
        Row::single("disk at its peak / item bytes", "x", Basis::Count, share(large.peak)).shown(),
    ]);
    Ok(rows)
}

fn fill(bench: &Bench, items: u64) -> Result<Filled> {
    say(&format!("filling a table with {items} items"));
    let data = bench.fresh("size");
    let node = bench.node_on_both(&data)?;
    Session::open(node.address())?.create_table(TABLE)?;
    let (address, pid, mut peak) = (node.address(), node.pid(), 0);
    std::thread::scope(|scope| {
        let load = scope.spawn(|| {
            stock::fill(&mut Fleet::open(address, 8, 0)?, items)?;
            stock::settle(pid)
        });
        while !load.is_finished() {
            peak = peak.max(bytes_on_disk(&data));
            clock::wait_until(clock::now() + Duration::from_millis(500));
        }
        load.join().expect("a load does not panic")
    })?;
    clock::wait_until(clock::now() + REST);
    let rest = bytes_on_disk(&data);
    node.stop()?;
    Ok(Filled { data, items, peak: peak.max(rest), rest })
}

/// Files that go meanwhile do not count.
fn bytes_on_disk(path: &Path) -> u64 {
    let own = fs::symlink_metadata(path).map_or(0, |about| about.blocks() * 512);
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    own + entries.map(|entry| bytes_on_disk(&entry.path())).sum::<u64>()
}

fn scan_micros(node: &Server) -> Result<f64> {
    stock::settle(node.pid())?;
    let before = node.usage()?;
    let items = pass(&mut Session::open(node.address())?, Requests::scan)?;
    Ok(node.usage()?.since(&before).micros_each(items))
}

/// A turn ends once its node is idle: it includes the compactions that it causes.
fn compare<W: Work>(bench: &Bench, nodes: &[Server; 2], what: &str, work: [W; 2]) -> Result<Row> {
    let turn = Until::Requests(bench.scale.choose(10_000, 30_000, 100_000));
    let mut sums = [0.0; 2];
    let open = |(node, work)| Ok((node, Side::open(node, CONNECTIONS, 1 << 32, work)?));
    let mut sides = nodes.iter().zip(work).map(open).collect::<Result<Vec<(&Server, _)>>>()?;
    for _ in 0..bench.scale.pairs() {
        for ((node, side), sum) in sides.iter_mut().zip(&mut sums) {
            *sum += side.turn_and(turn, || stock::settle(node.pid()))?.micros;
        }
    }
    let [small, large] = sums.map(|sum| sum / bench.scale.pairs() as f64);
    let note = format!("{small:.1} and {large:.1} us");
    say(&format!("{what}: {note}"));
    Ok(Row::single(format!("CPU of a {what}, larger / smaller"), "x", Basis::Cpu, large / small)
        .noted(note))
}

/// GetItem of so many `keys` among all `items`, in no order.
struct Random {
    items: u64,
    keys: u64,
}

impl Random {
    fn item(&self, number: u64) -> u64 {
        fastrand::Rng::with_seed(number % self.keys).u64(..self.items)
    }
}

impl Work for Random {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        requests.get_item(self.item(number))
    }

    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()> {
        Gets { keys: self.items }.check(self.item(number), reply, scratch)
    }
}
