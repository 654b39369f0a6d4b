//! How late a write reaches the replica of another region, and what it costs there.

use std::net::{SocketAddr, TcpListener};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::archive::{Admin, until};
use super::work::{CONNECTIONS, NewItems, WRITES_PER_SECOND};
use crate::bench::{Bench, say};
use crate::clock;
use crate::cluster::{Cluster, Region};
use crate::dynamo::{Session, TABLE, ask, contains, must_be_ok, must_be_put};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::line::Line;
use crate::load::{Fleet, Until};
use crate::side::Side;
use crate::stats::quantile;

/// Both.
pub const LAG: Figure = Figure {
    name: "region-lag",
    how: "Two clusters of three processes each, on both cores, joined by a proxy that delays by 40 ms each way. 32 connections \
          put 2,000 new items of 1 KB a second in one, by a schedule. One more puts a key every 10 ms, and another asks the \
          other region for it until it is there. The lag is the time from the reply to the write until then, less the 40 ms. \
          For CPU time, two single nodes on the server's core are joined without a proxy: in turns, the receiver takes new \
          items from the sender, and a third node takes as many by PutItem into a plain table.",
    run: |bench| Ok([lag(bench)?, cpu(bench)?].concat()),
};

/// The sender and the receiver. Requests are signed for neither, so none is forwarded.
const REGIONS: [&str; 2] = ["eu-west-1", "us-west-2"];
const DELAY: Duration = Duration::from_millis(40);
const MARK_EVERY: Duration = Duration::from_millis(10);
/// The time between two questions for a key that is not there yet.
const LOOK_EVERY: Duration = Duration::from_millis(1);
/// A key that is not found by then never will be.
const LIMIT: Duration = Duration::from_secs(120);

/// Where a region is reached: by clients, by operators, and by the other region.
#[derive(Clone, Copy)]
struct Ports {
    client: SocketAddr,
    admin: SocketAddr,
    regions: SocketAddr,
}

fn lag(bench: &Bench) -> Result<Vec<Row>> {
    let start = |name, id| -> Result<(Cluster, Line, Ports)> {
        let port = free_port()?;
        let (cluster, line) =
            (bench.cluster_of(Region { name, id, port })?, Line::to(port, DELAY)?);
        let first = cluster.nodes().first().zip(cluster.admin_addresses().first());
        let (node, admin) = first.expect("a cluster has nodes");
        let ports = Ports { client: node.address(), admin: *admin, regions: line.address() };
        Ok((cluster, line, ports))
    };
    let [sender, receiver] = [start(REGIONS[0], 1)?, start(REGIONS[1], 2)?];
    let (from, to) = (sender.2, receiver.2);
    make_global_table([from, to])?;
    let length = Duration::from_secs(bench.scale.choose(3, 15, 60));
    let mut fleet = Fleet::open(from.client, CONNECTIONS, 0)?;
    let (mut marker, mut reader) = (Session::open(from.client)?, Session::open(to.client)?);
    let (marked, marks) = mpsc::channel();
    let (mut millis, load) = std::thread::scope(|scope| {
        let found = scope.spawn(move || marks.iter().map(|mark| find(&mut reader, mark)).collect());
        let load = scope.spawn(|| fleet.scheduled(WRITES_PER_SECOND, length, &NewItems));
        let (began, marked) = (clock::now(), marked);
        for number in (0..).take_while(|_| !load.is_finished()) {
            clock::wait_until(began + MARK_EVERY * number);
            let key = format!("marker-{number}");
            must_be_put(&marker.connection.call(marker.requests.put_key(TABLE, &key))?)?;
            // If the reader has ended, its error is returned below.
            let _ = marked.send((key, clock::now()));
        }
        drop(marked);
        let millis: Result<Vec<f64>> = found.join().expect("a reader does not panic");
        Ok::<_, Error>((millis?, load.join().expect("a load does not panic")?))
    })?;
    until_shipped(from)?;
    must_have(to, load.requests + millis.len() as u64)?;
    millis.sort_by(f64::total_cmp);
    let [p50, p99] = [0.5, 0.99].map(|share| quantile(&millis, share));
    let note = format!("of {} keys, at {:.0} writes a second", millis.len(), load.rate());
    say(&format!("p50 {p50:.1}, p99 {p99:.1} ms {note}"));
    Ok(vec![
        Row::single("lag above the link's delay, p50", "ms", Basis::Wall, p50)
            .held_to(Goal::at_most(50.0, 200.0))
            .noted(note),
        Row::single("lag above the link's delay, p99", "ms", Basis::Wall, p99)
            .held_to(Goal::at_most(300.0, 1_000.0)),
        // The lag says nothing if the load has fallen behind its schedule.
        Row::single("writes a second meanwhile", "/s", Basis::Wall, load.rate())
            .held_to(Goal::at_least(0.98 * WRITES_PER_SECOND, 0.9 * WRITES_PER_SECOND)),
    ])
}

/// Milliseconds from the write of a key until it is found, less the delay of the line.
fn find(session: &mut Session, (key, written): (String, Instant)) -> Result<f64> {
    clock::wait_until(written + DELAY);
    while clock::now() < written + LIMIT {
        let reply = session.connection.call(session.requests.get_key(TABLE, &key))?;
        must_be_ok("GetItem", &reply)?;
        if contains(reply.body, key.as_bytes()) {
            return Ok((clock::now() - written - DELAY).as_secs_f64() * 1e3);
        }
        clock::wait_until(clock::now() + LOOK_EVERY);
    }
    Err(Error::TooLong { what: "a write to reach another region", seconds: LIMIT.as_secs() })
}

fn cpu(bench: &Bench) -> Result<Vec<Row>> {
    let start = |name| {
        let regions = free_port()?;
        let node = bench.node_of(name, regions)?;
        let ports = Ports { client: node.address(), admin: node.admin_address()?, regions };
        Ok::<_, Error>((node, ports))
    };
    let [(sender, from), (receiver, to)] = [start(REGIONS[0])?, start(REGIONS[1])?];
    make_global_table([from, to])?;
    let plain = bench.node(&bench.fresh("plain"))?;
    Session::open(plain.address())?.create_table(TABLE)?;
    let count = bench.scale.choose(2_000, 20_000, 50_000);
    let turn = Until::Requests(count);
    let mut puts = Side::open(&plain, CONNECTIONS, 0, NewItems)?;
    let mut shipped = Side::open(&sender, CONNECTIONS, 0, NewItems)?;
    puts.warm_up(turn)?;
    shipped.warm_up(turn)?;
    until_shipped(from)?;
    let (mut ratios, mut merges, mut note) = (Vec::new(), Vec::new(), String::new());
    let mut before = puts.turn(turn)?.micros;
    for pair in 1..=bench.scale.pairs() {
        let usage = receiver.usage()?;
        shipped.turn_and(turn, || until_shipped(from))?;
        let spent = receiver.usage()?.since(&usage);
        let (merge, after) = (spent.micros_each(count), puts.turn(turn)?.micros);
        say(&format!("pair {pair}: {before:.1}, a merge {merge:.1}, {after:.1} us"));
        ratios.push(merge / ((before + after) / 2.0));
        merges.push(merge);
        (note, before) = (spent.describe(count), after);
    }
    must_have(to, count * (merges.len() as u64 + 1))?;
    Ok(vec![
        Row::sampled("CPU of a merge / of a PutItem", "x", Basis::Cpu, ratios)
            .held_to(Goal::at_most(0.6, 0.8)),
        Row::sampled("CPU of a merge", "us", Basis::Cpu, merges).noted(note),
        Row::sampled("CPU of a PutItem into a plain table", "us", Basis::Cpu, puts.micros),
        Row::sampled(
            "CPU of a PutItem into a global table, and of shipping it",
            "us",
            Basis::Cpu,
            shipped.micros,
        ),
    ])
}

fn free_port() -> Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0");
    listener.and_then(|listener| listener.local_addr()).map_err(io("find a free port"))
}

/// Has two regions trust each other, and gives them the table.
fn make_global_table([from, to]: [Ports; 2]) -> Result<()> {
    for (here, there) in [(from, to), (to, from)] {
        let known = Admin::open(there.admin)?.ask("GET /v1/regions", "")?;
        let region = known.get("region").and_then(Value::as_str).unwrap_or_default();
        let declared = json!({"cluster": known.get("cluster"), "address": there.regions});
        Admin::open(here.admin)?
            .ask(&format!("PUT /v1/regions/{region}"), &declared.to_string())?;
    }
    let mut session = Session::open(from.client)?;
    session.create_table(TABLE)?;
    let create = json!([{"Create": {"RegionName": REGIONS[1]}}]);
    ask(
        &mut session,
        "UpdateTable",
        &format!(r#""TableName":"{TABLE}","ReplicaUpdates":{create}"#),
    )?;
    session.until_active(TABLE)?;
    Session::open(to.client)?.until_active(TABLE)
}

/// Waits until nothing waits for the receiver.
fn until_shipped(from: Ports) -> Result<()> {
    let mut admin = Admin::open(from.admin)?;
    until("the other region to catch up", || {
        let shown = admin.ask(&format!("GET /v1/tables/{TABLE}/replicas"), "")?;
        Ok(shown.pointer("/replicas/1/pendingBytes") == Some(&json!(0)))
    })
}

/// Waits until a region has just so many items: a fast replica that lacks some is not measured.
fn must_have(region: Ports, items: u64) -> Result<()> {
    let mut session = Session::open(region.client)?;
    until("the other region to have all items", || {
        let table = ask(&mut session, "DescribeTable", &format!(r#""TableName":"{TABLE}""#))?;
        Ok(table.pointer("/Table/ItemCount") == Some(&json!(items)))
    })
}
