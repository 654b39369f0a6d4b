//! What transactions cost beside the plain requests that do the same to each item.

use std::io::Write as _;
use std::net::SocketAddr;

use super::work::NewItems;
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE, must_be_ok, wrong};
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::{Connection, Response};
use crate::item;
use crate::load::{Fleet, Until, Work};
use crate::side::Side;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "transact-write",
    how: "One node. Each transaction has a token, and puts a new item of 1 KB into each of two tables; in turns with it, PutItem puts \
          as many. CPU and bytes are measured with 32 connections. Latency is that of one connection with transactions, and of two \
          with PutItem. The deletion of a row ten minutes later is not counted.",
    run,
};

const CONNECTIONS: usize = 32;
const OTHER: &str = "other";

/// Appends what `put` does for each of these, with commas between.
fn put_each<T>(
    all: impl IntoIterator<Item = T>,
    body: &mut Vec<u8>,
    put: impl Fn(T, &mut Vec<u8>),
) {
    for each in all {
        put(each, body);
        body.push(b',');
    }
    body.pop();
}

/// Puts the item with the request's number into both tables.
struct Pairs;

impl Work for Pairs {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        // Writing to memory cannot fail.
        requests.make("TransactWriteItems", |body| {
            let _ = write!(body, r#""ClientRequestToken":"{number:036}","TransactItems":["#);
            put_each([TABLE, OTHER], body, |table, body| {
                let _ = write!(body, r#"{{"Put":{{"TableName":"{table}","Item":{{"#);
                item::put_members(number, 0, body);
                body.extend_from_slice(b"}}}");
            });
            body.push(b']');
        })
    }

    fn check(&self, _number: u64, reply: &Response<'_>, _scratch: &mut Vec<u8>) -> Result<()> {
        must_be_ok("TransactWriteItems", reply)
    }
}

/// Bytes that the node with this admin port has written to its Raft log.
fn logged(address: SocketAddr) -> Result<f64> {
    let mut connection = Connection::open(address)?;
    let reply =
        connection.call(format!("GET /metrics HTTP/1.1\r\nhost: {address}\r\n\r\n").as_bytes())?;
    let text = String::from_utf8_lossy(reply.body);
    let bytes = text.lines().find_map(|it| it.strip_prefix("stator_log_written_bytes_total "));
    bytes
        .and_then(|it| it.parse().ok())
        .ok_or_else(|| wrong("metrics", &reply, "it should count bytes"))
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("transact-write"))?;
    let admin = node.admin_address()?;
    let mut session = Session::open(node.address())?;
    [TABLE, OTHER].into_iter().try_for_each(|table| session.create_table(table))?;
    let count = bench.scale.choose(2_000, 8_000, 20_000);
    let (pairs, singles) = (Until::Requests(count), Until::Requests(2 * count));
    let mut plain = Side::open(&node, CONNECTIONS, 1 << 32, NewItems)?;
    let mut ours = Side::open(&node, CONNECTIONS, 2 << 32, Pairs)?;
    let (mut two, mut one) =
        (Fleet::open(node.address(), 2, 3 << 32)?, Fleet::open(node.address(), 1, 0)?);
    ours.warm_up(pairs)?;
    let (mut cpu, mut bytes, mut latency) = (Vec::new(), Vec::new(), Vec::new());
    let mut note = String::new();
    for pair in 1..=bench.scale.pairs() {
        let (before, put) = (logged(admin)?, plain.turn(singles)?.micros);
        let (between, turn) = (logged(admin)?, ours.turn(pairs)?);
        bytes.push((logged(admin)? - between) / (between - before));
        cpu.push(turn.micros / (2.0 * put));
        let puts = two.closed(Until::Requests(count / 10), &NewItems)?.micros(0.5);
        let p50 = one.closed(Until::Requests(count / 20), &Pairs)?.micros(0.5);
        latency.push(p50 / puts);
        say(&format!(
            "pair {pair}: CPU {:.1} and {put:.1} us, p50 {p50:.0} and {puts:.0} us",
            turn.micros
        ));
        note = turn.describe();
    }
    Ok(vec![
        Row::sampled("p50 / that of two PutItem side by side", "x", Basis::Wall, latency)
            .held_to(Goal::at_most(2.2, 3.0)),
        Row::sampled("CPU / that of two PutItem", "x", Basis::Cpu, cpu)
            .held_to(Goal::at_most(2.5, 4.0)),
        Row::sampled("bytes of the log / those of two PutItem", "x", Basis::Count, bytes)
            .held_to(Goal::at_most(2.3, 3.0)),
        Row::sampled("CPU of a transaction", "us", Basis::Cpu, ours.micros).noted(note),
    ])
}
