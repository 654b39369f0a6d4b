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
          looked at twice a second while it is filled, and at rest. The cost of a write is that of the whole load, with its merges and the \
          compaction that follows it. \
          In 16 turns, 32 connections get 1,000 random items, whose blocks fit the cache, get any, and query any. A Query seeks in each run of \
          files, and their number goes round with the writes. So before each turn over all items, a node takes new ones for about one run. \
          Last, each node takes as many new items, and is killed and started again.",
    run,
};

const TIMES: u64 = 10;
const CONNECTIONS: usize = 32;
const CACHED: u64 = 1_000;
/// About as many items as make one run of level 0. That level is merged at eight runs, so [`TURNS`] see each number twice.
const ITEMS_OF_RUN: u64 = 7_000;
const TURNS: u64 = 16;
const LONGEST_MERGE: Duration = Duration::from_secs(600);
/// A keyspace is calm a minute after its last write.
const UNTIL_CALM_SECONDS: u64 = 65;
const REST: Duration = Duration::from_secs(3);

/// A cluster of one node, with items.
struct Filled {
    cluster: Cluster,
    items: u64,
    /// Those that came after the load, and are not read.
    later_items: u64,
    /// The CPU time of an item of the load.
    write_micros: f64,
    /// The most bytes that it took, and those at rest.
    peak: u64,
    rest: u64,
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let fewer = bench.scale.choose(50_000, 2_000_000, 2_000_000);
    let (mut small, mut large) = (fill(bench, fewer)?, fill(bench, TIMES * fewer)?);
    let scans = scan_micros(large.cluster.first()?)? / scan_micros(small.cluster.first()?)?;
    let mut turns = |reads| read_in_turns(bench, &mut small, &mut large, reads);
    let cached = turns(Reads::CachedGets)?;
    let gets = turns(Reads::Gets)?;
    let queries = turns(Reads::Queries)?;
    let mut rows = vec![
        ratio("CPU of a write, larger / smaller", large.write_micros, small.write_micros)
            .held_to(Goal::at_most(1.3, 1.6)),
        cached.means("GetItem in the cache").shown(),
        gets.means("GetItem of any item").held_to(Goal::at_most(1.3, 1.8)),
        queries.means("Query of any item").held_to(Goal::at_most(1.3, 1.8)),
        queries.extremes().shown(),
        Row::single("CPU of a scanned item, larger / smaller", "x", Basis::Cpu, scans).shown(),
    ];
    let memory = resident(large.cluster.first()?.pid())? as f64 / Layout::POD_CACHES as f64;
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
    let until_calm = bench.scale.choose(0, UNTIL_CALM_SECONDS, UNTIL_CALM_SECONDS);
    let (before, mut peak) = (node.usage()?, 0);
    std::thread::scope(|scope| {
        let load = scope.spawn(|| {
            stock::fill(&mut Fleet::open(address, 8, 0)?, items)?;
            clock::wait_until(clock::now() + Duration::from_secs(until_calm));
            // A merge that waits for the disk may look like rest.
            (0..10).try_for_each(|_| stock::settle_within(pid, LONGEST_MERGE))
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
    Ok(Filled { cluster, items, later_items: 0, write_micros, peak: peak.max(rest), rest })
}

/// The median of some starts, each after writes and a kill: it depends on how much the journals have.
fn start_seconds(bench: &Bench, filled: &mut Filled) -> Result<f64> {
    let (mut seconds, puts) = (Vec::new(), bench.scale.choose(5_000, 20_000, 20_000));
    for _ in 0..bench.scale.pairs() {
        filled.put_new_items(puts)?;
        let cluster = &mut filled.cluster;
        cluster.kill()?;
        let began = clock::now();
        bench.cores.on_both(|| cluster.start())?;
        Session::open(cluster.first()?.address())?.list_tables()?;
        seconds.push((clock::now() - began).as_secs_f64());
    }
    filled.cluster.kill().map(|()| median(&seconds))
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

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reads {
    CachedGets,
    Gets,
    Queries,
}

/// CPU time of a request in each turn, in microseconds.
#[derive(Default)]
struct Costs {
    small: Vec<f64>,
    large: Vec<f64>,
}

impl Costs {
    fn means(&self, what: &str) -> Row {
        let mean = |turns: &[f64]| turns.iter().sum::<f64>() / turns.len() as f64;
        ratio(format!("CPU of a {what}, larger / smaller"), mean(&self.large), mean(&self.small))
    }

    /// A table that is no longer written keeps the runs that it has.
    fn extremes(&self) -> Row {
        let dearest = self.large.iter().copied().fold(0.0, f64::max);
        let cheapest = self.small.iter().copied().fold(f64::INFINITY, f64::min);
        ratio("the same, dearest turn of the larger / cheapest of the smaller", dearest, cheapest)
    }
}

fn ratio(what: impl Into<String>, large: f64, small: f64) -> Row {
    Row::single(what, "x", Basis::Cpu, large / small).noted(format!("{small:.1} and {large:.1} us"))
}

fn read_in_turns(
    bench: &Bench,
    small: &mut Filled,
    large: &mut Filled,
    reads: Reads,
) -> Result<Costs> {
    let requests = bench.scale.choose(2_000, 15_000, 50_000);
    let mut costs = Costs::default();
    for turn in 0..bench.scale.choose(3, TURNS, TURNS) {
        // No kind of reads gets the items that another has brought into the cache.
        let first = (reads as u64 * TURNS + turn) * requests;
        costs.small.push(small.read(reads, first, requests)?);
        costs.large.push(large.read(reads, first, requests)?);
    }
    say(&format!("us in each turn: {:.0?} and {:.0?}", costs.small, costs.large));
    Ok(costs)
}

impl Filled {
    fn put_new_items(&mut self, count: u64) -> Result<()> {
        let first = self.items + self.later_items;
        self.later_items += count;
        let mut fleet = Fleet::open(self.cluster.first()?.address(), CONNECTIONS, first)?;
        fleet.closed(Until::Requests(count), &NewItems).map(drop)
    }

    /// One turn of so many requests, from the number `first` on. Returns the CPU time of one, in microseconds.
    fn read(&mut self, reads: Reads, first: u64, requests: u64) -> Result<f64> {
        let keys = if reads == Reads::CachedGets { CACHED } else { self.items };
        if reads != Reads::CachedGets {
            self.put_new_items(ITEMS_OF_RUN)?;
        }
        let node = self.cluster.first()?;
        stock::settle_within(node.pid(), LONGEST_MERGE)?;
        let work = Random { items: self.items, keys, is_query: reads == Reads::Queries };
        Ok(Side::open(node, CONNECTIONS, first, work)?.turn(Until::Requests(requests))?.micros)
    }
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
