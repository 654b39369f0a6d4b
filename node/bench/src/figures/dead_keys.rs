//! What a read costs beside much that is deleted or replaced.

use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::batches::{delete, fill, send, token, write};
use super::jobs::{self, JOBS, Queue};
use crate::bench::{Bench, say};
use crate::dynamo::{Session, TABLE, ask};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::Until;
use crate::process::Server;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "dead-keys",
    how: "Each row is the node's CPU of 1,000 reads, divided by that of the same reads of a fresh table at another node, in turns. A queue has \
          had a million jobs, and its head was read after each 10,000; a job is added and one deleted before each read. The item beside the \
          Query had 100,000 updates. The emptied table had a million items, and two Scans before the 1,000 are not counted. The stream had a \
          million records, which went when the node's clock was set a day ahead.",
    run,
};

const READS: usize = 1_000;
const JOBS_OF_ROUND: usize = 10_000;
/// What a write causes in the background is over by then.
const REST: Duration = Duration::from_millis(3);
/// A node closes a connection that is idle for two minutes.
const LONGEST_IDLE: Duration = Duration::from_secs(60);
const CLOCK_SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../e2e/preload/ahead.c");

/// A node, and the CPU time of the reads that were measured at it.
struct Reader {
    node: Server,
    session: Session,
    asked_at: Instant,
    cpu: Duration,
}

impl Reader {
    fn new(node: Server) -> Result<Self> {
        let session = Session::open(node.address())?;
        Ok(Self { node, session, asked_at: clock::now(), cpu: Duration::ZERO })
    }

    fn ask(&mut self, operation: &'static str, members: &str) -> Result<Value> {
        if std::mem::replace(&mut self.asked_at, clock::now()) + LONGEST_IDLE < clock::now() {
            self.session = Session::open(self.node.address())?;
        }
        ask(&mut self.session, operation, members)
    }

    fn write_job(&mut self, operation: &'static str, member: &str) -> Result<()> {
        self.ask(operation, &format!(r#""TableName":"{JOBS}",{member}"#)).map(drop)
    }

    /// The reply must have so many items or records.
    fn measure(&mut self, operation: &'static str, members: &str, found: usize) -> Result<()> {
        clock::wait_until(clock::now() + REST);
        let before = self.node.usage()?;
        let reply = self.ask(operation, members)?;
        self.cpu += self.node.usage()?.since(&before).cpu;
        let list = reply.get("Items").or(reply.get("Records")).and_then(Value::as_array);
        (list.map(Vec::len) == Some(found)).then_some(()).ok_or(Error::MissingItems(operation))
    }
}

struct Pair {
    aged: Reader,
    fresh: Reader,
}

impl Pair {
    fn start(bench: &Bench, set_up: fn(&mut Session) -> Result<()>) -> Result<Self> {
        let start = |name| {
            let mut reader = Reader::new(bench.node(&bench.fresh(name))?)?;
            set_up(&mut reader.session).map(|()| reader)
        };
        Ok(Self { aged: start("aged")?, fresh: start("fresh")? })
    }

    fn compare(
        &mut self,
        what: &str,
        mut turn: impl FnMut(&mut Self, usize) -> Result<()>,
    ) -> Result<Row> {
        stock::settle(self.aged.node.pid())?;
        (0..READS).try_for_each(|number| turn(self, number))?;
        let micros = |reader: &mut Reader| std::mem::take(&mut reader.cpu).as_secs_f64() * 1e6;
        let [aged, fresh] = [&mut self.aged, &mut self.fresh].map(|it| micros(it) / READS as f64);
        let note = format!("{aged:.0} and {fresh:.0} us");
        say(&format!("{what}: {note}"));
        let row = Row::single(what, "x", Basis::Cpu, aged / fresh);
        Ok(row.held_to(Goal::at_most(1.5, 3.0)).noted(note))
    }

    fn compare_same(
        &mut self,
        what: &str,
        operation: &'static str,
        members: &str,
        found: usize,
    ) -> Result<Row> {
        self.compare(what, |pair, _| {
            pair.aged.measure(operation, members, found)?;
            pair.fresh.measure(operation, members, found)
        })
    }
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let dead = bench.scale.choose(100_000, 1_000_000, 1_000_000);
    let mut rows = Vec::new();
    for is_ascending in [true, false] {
        rows.extend(queue(bench, Queue { name: "jobs", is_ascending }, dead)?);
    }
    rows.push(hot_item(bench, dead / 10)?);
    rows.extend(emptied_table(bench, dead)?);
    rows.push(trimmed_stream(bench, dead)?);
    Ok(rows)
}

fn queue(bench: &Bench, queue: Queue<'_>, jobs: usize) -> Result<Vec<Row>> {
    say(&format!("doing {jobs} jobs"));
    let mut pair = Pair::start(bench, jobs::create_table)?;
    pair.aged.write_job("PutItem", &queue.item(0))?;
    for head in (0..jobs).step_by(JOBS_OF_ROUND) {
        let put = |at| format!(r#"{{"PutRequest":{{{}}}}}"#, queue.item(head + at + 1));
        let delete = |at| format!(r#"{{"DeleteRequest":{{{}}}}}"#, queue.key(head + at));
        write(&pair.aged.node, JOBS, JOBS_OF_ROUND, put)?;
        write(&pair.aged.node, JOBS, JOBS_OF_ROUND, delete)?;
        for is_of_index in [false, true] {
            pair.aged.ask("Query", &queue.head(is_of_index, 1))?;
        }
    }
    let mut head = jobs;
    let mut row = |is_of_index: bool| {
        let place = if is_of_index { "a sparse index" } else { "a table" };
        let order = if queue.is_ascending { "ascending" } else { "descending" };
        pair.compare(&format!("head of a queue in {place}, {order}"), |pair, _| {
            let fresh = Queue { name: &format!("jobs-{head}"), ..queue };
            pair.fresh.write_job("PutItem", &fresh.item(head))?;
            pair.aged.write_job("PutItem", &queue.item(head + 1))?;
            pair.aged.write_job("DeleteItem", &queue.key(head))?;
            head += 1;
            pair.aged.measure("Query", &queue.head(is_of_index, 1), 1)?;
            // An index may be late, and the fresh queue has no earlier job to show.
            while pair.fresh.ask("Query", &fresh.head(is_of_index, 1))?.get("Count")
                != Some(&1.into())
            {}
            pair.fresh.measure("Query", &fresh.head(is_of_index, 1), 1)
        })
    };
    Ok(vec![row(false)?, row(true)?])
}

fn hot_item(bench: &Bench, updates: usize) -> Result<Row> {
    let (mut pair, queue) =
        (Pair::start(bench, jobs::create_table)?, Queue { name: "five", is_ascending: true });
    for reader in [&mut pair.aged, &mut pair.fresh] {
        (0..5).try_for_each(|job| reader.write_job("PutItem", &queue.item(job)))?;
    }
    let add =
        r#""UpdateExpression":"ADD visits :one","ExpressionAttributeValues":{":one":{"N":"1"}}"#;
    let update = |_| format!(r#""TableName":"{JOBS}",{},{add}"#, queue.key(2));
    send(&pair.aged.node, "UpdateItem", Until::Requests(updates as u64), update)?;
    pair.compare_same("Query beside an item with many updates", "Query", &queue.head(false, 9), 5)
}

fn emptied_table(bench: &Bench, items: usize) -> Result<Vec<Row>> {
    say(&format!("filling and emptying a table of {items} items"));
    let mut pair = Pair::start(bench, |session| session.create_table(TABLE))?;
    fill(&pair.aged.node, items, |number| token(number, 100))?;
    delete(&pair.aged.node, items)?;
    let (scan, began) = (format!(r#""TableName":"{TABLE}","Limit":1"#), clock::now());
    (0..2).try_for_each(|_| pair.aged.ask("Scan", &scan).map(drop))?;
    let first = (clock::now() - began).as_secs_f64() * 1e3 / 2.0;
    Ok(vec![
        pair.compare_same("Scan of an emptied table", "Scan", &scan, 0)?,
        Row::single("each of the two Scans before these", "ms", Basis::Wall, first).shown(),
    ])
}

fn trimmed_stream(bench: &Bench, records: usize) -> Result<Row> {
    say(&format!("writing and trimming {records} records of a stream"));
    let (library, folders) = (clock_ahead(bench)?, ["aged", "fresh"].map(|name| bench.fresh(name)));
    let start = |data: &PathBuf, records| {
        let node = bench.node_on_both(data)?;
        Session::open(node.address())?.create_streamed_table(TABLE)?;
        fill(&node, records, |number| token(number, 100))?;
        node.stop()?;
        let node = bench.node_with_library(data, &library)?;
        fill(&node, 1, |number| token(number + 1, 100))?;
        Reader::new(node)
    };
    let mut pair = Pair { aged: start(&folders[0], records)?, fresh: start(&folders[1], 1)? };
    // Records go in the background, within a minute.
    clock::wait_until(clock::now() + Duration::from_secs(90));
    let (aged, fresh) = (oldest_records(&mut pair.aged)?, oldest_records(&mut pair.fresh)?);
    pair.compare("GetRecords from a trimmed stream", |pair, _| {
        pair.aged.measure("GetRecords", &aged, 1)?;
        pair.fresh.measure("GetRecords", &fresh, 1)
    })
}

/// Builds the library that sets the clock of a process 25 hours ahead.
fn clock_ahead(bench: &Bench) -> Result<PathBuf> {
    let (library, mut compile) = (bench.dir().join("ahead.so"), Command::new("cc"));
    compile.args(["-shared", "-fPIC", "-DAHEAD=90000", CLOCK_SOURCE, "-o"]).arg(&library);
    let is_built = compile.status().map_err(io("run cc"))?.success();
    is_built.then(|| library.clone()).ok_or(Error::NoBinary { path: library })
}

/// The members of a GetRecords at the beginning of the first shard that has a record.
fn oldest_records(reader: &mut Reader) -> Result<String> {
    let table = reader.ask("DescribeTable", &format!(r#""TableName":"{TABLE}""#))?;
    let arn = table.pointer("/Table/LatestStreamArn").ok_or(Error::MissingItems("the table"))?;
    let stream = reader.ask("DescribeStream", &format!(r#""StreamArn":{arn}"#))?;
    let shards = stream.pointer("/StreamDescription/Shards").and_then(Value::as_array);
    for shard in shards.into_iter().flatten().filter_map(|shard| shard.get("ShardId")) {
        let place =
            format!(r#""StreamArn":{arn},"ShardId":{shard},"ShardIteratorType":"TRIM_HORIZON""#);
        let iterator = reader.ask("GetShardIterator", &place)?.get("ShardIterator").cloned();
        let members = format!(r#""ShardIterator":{}"#, iterator.unwrap_or_default());
        if reader.ask("GetRecords", &members)?.pointer("/Records/0").is_some() {
            return Ok(members);
        }
    }
    Err(Error::MissingItems("the stream"))
}
