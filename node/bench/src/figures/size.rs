//! What requests cost in a table that is ten times as large, and what it takes of memory and disk.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use super::scan::pass;
use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::cluster::{Cluster, Layout};
use crate::dynamo::{Requests, Session, TABLE};
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Response;
use crate::item::{self, ITEM_BYTES};
use crate::load::{Fleet, Until, Work};
use crate::proc::resident;
use crate::process::Server;
use crate::side::Side;
use crate::stats::median;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "size",
    how: "Two nodes with the memory settings of a pod of 1 GiB have 2 and 20 million items of 1 KB in one table. The disk of the larger is \
          looked at twice a second while it is filled, and after 3 s of rest. The cost of a write is that of the whole load, with its merges. \
          In turns, 32 connections get 1,000 random items, whose blocks fit the cache, get any, and query any. Last, each node takes as many \
          new items, and is killed and started again.",
    run,
};

const TIMES: u64 = 10;
const CONNECTIONS: usize = 32;
const CACHED: u64 = 1_000;
const REST: Duration = Duration::from_secs(3);

/// A cluster of one node, with items.
struct Filled {
    cluster: Cluster,
    items: u64,
    /// The CPU time of an item of the load.
    write_micros: f64,
    /// The most bytes that it took, and those at rest.
    peak: u64,
    rest: u64,
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let fewer = bench.scale.choose(50_000, 2_000_000, 2_000_000);
    let (mut small, mut large) = (fill(bench, fewer)?, fill(bench, TIMES * fewer)?);
    let nodes @ [small_node, large_node] = [small.cluster.first()?, large.cluster.first()?];
    let scans = scan_micros(large_node)? / scan_micros(small_node)?;
    let random = |keys: Option<u64>, is_query| {
        [small.items, large.items].map(|items| Random {
            items,
            keys: keys.unwrap_or(items),
            is_query,
        })
    };
    let writes = large.write_micros / small.write_micros;
    let mut rows = vec![
        Row::single("CPU of a write, larger / smaller", "x", Basis::Cpu, writes)
            .held_to(Goal::at_most(1.3, 1.6))
            .noted(format!("{:.1} and {:.1} us", small.write_micros, large.write_micros)),
        compare(bench, nodes, "GetItem in the cache", random(Some(CACHED), false))?.shown(),
        compare(bench, nodes, "GetItem of any item", random(None, false))?
            .held_to(Goal::at_most(1.3, 1.8)),
        compare(bench, nodes, "Query of any item", random(None, true))?
            .held_to(Goal::at_most(1.3, 1.8)),
        Row::single("CPU of a scanned item, larger / smaller", "x", Basis::Cpu, scans).shown(),
    ];
    let memory = resident(large_node.pid())? as f64 / Layout::POD_CACHES as f64;
    let (short, long) = (start_seconds(bench, &mut small)?, start_seconds(bench, &mut large)?);
    let share = |bytes: u64| bytes as f64 / (large.items * ITEM_BYTES) as f64;
    rows.extend([
        Row::single("resident memory / write buffer and cache", "x", Basis::Memory, memory).shown(),
        Row::single("start after SIGKILL", "s", Basis::Wall, long).shown(),
        Row::single("the same, larger / smaller", "x", Basis::Wall, long / short)
            .held_to(Goal::at_most(1.5, 3.0)),
        Row::single("disk at rest / item bytes", "x", Basis::Count, share(large.rest)).shown(),
        Row::single("disk at its peak / item bytes", "x", Basis::Count, share(large.peak)).shown(),
    ]);
    Ok(rows)
}

fn fill(bench: &Bench, items: u64) -> Result<Filled> {
    say(&format!("filling a table with {items} items"));
    let cluster = bench.cluster("size", Layout { initial: 1, ..Layout::PODS })?;
    let (node, data) = (cluster.first()?, cluster.data(0));
    Session::open(node.address())?.create_table(TABLE)?;
    let (address, pid) = (node.address(), node.pid());
    let (before, mut peak) = (node.usage()?, 0);
    std::thread::scope(|scope| {
        let load = scope.spawn(|| {
            stock::fill(&mut Fleet::open(address, 8, 0)?, items)?;
            // The last merge may take minutes.
            (0..10).try_for_each(|_| stock::settle(pid))
        });
        while !load.is_finished() {
            peak = peak.max(bytes_on_disk(&data));
            clock::wait_until(clock::now() + Duration::from_millis(500));
        }
        load.join().expect("a load does not panic")
    })?;
    let write_micros = node.usage()?.since(&before).micros_each(items);
    clock::wait_until(clock::now() + REST);
    let rest = bytes_on_disk(&data);
    Ok(Filled { cluster, items, write_micros, peak: peak.max(rest), rest })
}

/// The median of some starts, each after writes and a kill: it depends on how much the journals have.
fn start_seconds(bench: &Bench, filled: &mut Filled) -> Result<f64> {
    let Filled { cluster, items, .. } = filled;
    let (mut seconds, puts) = (Vec::new(), bench.scale.choose(5_000, 20_000, 20_000));
    for turn in 0..bench.scale.pairs() as u64 {
        let mut fleet = Fleet::open(cluster.first()?.address(), CONNECTIONS, *items + turn * puts)?;
        fleet.closed(Until::Requests(puts), &NewItems)?;
        cluster.kill()?;
        let began = clock::now();
        bench.cores.on_both(|| cluster.start())?;
        Session::open(cluster.first()?.address())?.list_tables()?;
        seconds.push((clock::now() - began).as_secs_f64());
    }
    cluster.kill().map(|()| median(&seconds))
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

fn compare<W: Work>(bench: &Bench, nodes: [&Server; 2], what: &str, work: [W; 2]) -> Result<Row> {
    let turn = Until::Requests(bench.scale.choose(10_000, 30_000, 100_000));
    let mut sums = [0.0; 2];
    let open = |(node, work)| Side::open(node, CONNECTIONS, 1 << 32, work);
    let mut sides = nodes.into_iter().zip(work).map(open).collect::<Result<Vec<_>>>()?;
    for _ in 0..bench.scale.pairs() {
        for (side, sum) in sides.iter_mut().zip(&mut sums) {
            *sum += side.turn(turn)?.micros;
        }
    }
    let [small, large] = sums.map(|sum| sum / bench.scale.pairs() as f64);
    let note = format!("{small:.1} and {large:.1} us");
    say(&format!("{what}: {note}"));
    Ok(Row::single(format!("CPU of a {what}, larger / smaller"), "x", Basis::Cpu, large / small)
        .noted(note))
}

/// GetItem or Query of so many `keys` among all `items`, in no order.
struct Random {
    items: u64,
    keys: u64,
    is_query: bool,
}

impl Random {
    fn item(&self, number: u64) -> u64 {
        fastrand::Rng::with_seed(number % self.keys).u64(..self.items)
    }
}

impl Work for Random {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        if !self.is_query {
            return requests.get_item(self.item(number));
        }
        requests.make("Query", |body| {
            let condition = r#""ConsistentRead":true,"KeyConditionExpression":"pk = :pk""#;
            let members =
                format!(r#""TableName":"{TABLE}",{condition},"ExpressionAttributeValues":{{"#);
            let mut key = Vec::new();
            item::put_key(self.item(number), &mut key);
            // The member "pk" becomes ":pk".
            key.insert(1, b':');
            body.extend([members.as_bytes(), &key, b"}"].concat());
        })
    }

    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()> {
        Gets { keys: self.items }.check(self.item(number), reply, scratch)
    }
}
