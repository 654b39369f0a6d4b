//! What a node still does while it is asked for far more than it can, and how soon it is as before.

use std::time::Duration;

use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE, contains, must_be_ok, wrong};
use crate::error::Result;
use crate::figure::{Basis, Figure, Row};
use crate::http::Response;
use crate::load::{Fleet, Until, Work};
use crate::process::Server;
use crate::side::Side;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "overload",
    how: "The peak is the rate of 64 connections that ask as fast as the node answers. A connection carries one \
          request at a time, so clients that ask for more open more: 3 and 10 times as many ask in the same way. \
          Goodput is what is answered within a second. In turns peak, overload, peak. Between the last two, 64 threads \
          ask by a schedule for half of what they can get, until a tenth of a second has a p99 under 10 ms. Refusals are those \
          of a table with one read unit.",
    run,
};

const CONNECTIONS: usize = 64;
const TIMES: [usize; 2] = [3, 10];
const KEYS: u64 = 1_000;
/// How long a client waits.
const PATIENCE_NANOS: u64 = 1_000_000_000;
/// A node is as before once a window has a p99 of at most so many microseconds. It is given up after so many.
const NORMAL_MICROS: f64 = 10_000.0;
const WINDOW: Duration = Duration::from_millis(100);
const MOST_WINDOWS: usize = 200;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("overload"))?;
    Session::open(node.address())?.create_table(TABLE)?;
    stock::fill(&mut Fleet::open(node.address(), 1, 0)?, KEYS)?;
    let mut rows = overload(bench, &node, "GetItem", &Gets { keys: KEYS })?;
    rows.extend(overload(bench, &node, "PutItem", &NewItems)?);
    rows.push(refusals(bench, &node)?);
    Ok(rows)
}

fn overload(bench: &Bench, node: &Server, what: &str, work: &impl Work) -> Result<Vec<Row>> {
    let turn = Duration::from_secs(bench.scale.choose(1, 1, 5));
    let mut usual = Fleet::open(node.address(), CONNECTIONS, 1 << 32)?;
    // A schedule needs a thread for each connection, and these cannot ask for as much as the peak.
    let calm = usual.closed(Until::Elapsed(turn), work)?.rate() / 2.0;
    say(&format!("{what}: {calm:.0}/s after an overload"));
    let (mut rows, mut pauses) = (Vec::new(), Vec::new());
    for times in TIMES {
        let mut many = Fleet::open(node.address(), times * CONNECTIONS, (times as u64) << 32)?;
        let (mut shares, mut before) = (Vec::new(), usual.round_robin(turn, work)?.rate());
        for _ in 0..bench.scale.pairs() {
            let outcome = many.round_robin(turn, work)?;
            let goodput = outcome.rate() * outcome.latency.quantile_below(PATIENCE_NANOS);
            pauses.push(until_normal(&mut usual, calm, work)?);
            let after = usual.round_robin(turn, work)?.rate();
            say(&format!(
                "{what}, {times} times: {goodput:.0}/s between {before:.0} and {after:.0}"
            ));
            shares.push(goodput / ((before + after) / 2.0));
            before = after;
        }
        let name = format!("goodput of {what} with {times} times the connections / peak");
        rows.push(Row::sampled(name, "x", Basis::Wall, shares).shown());
    }
    let longest = pauses.into_iter().fold(0.0, f64::max);
    let name = format!("until {what} is as before, the longest");
    rows.push(Row::single(name, "s", Basis::Wall, longest).shown());
    Ok(rows)
}

/// Seconds until the end of the first window that is normal.
fn until_normal(fleet: &mut Fleet, rate: f64, work: &impl Work) -> Result<f64> {
    let began = clock::now();
    for _ in 0..MOST_WINDOWS {
        if fleet.scheduled(rate, WINDOW, work)?.micros(0.99) <= NORMAL_MICROS {
            break;
        }
    }
    Ok(clock::now().saturating_duration_since(began).as_secs_f64())
}

fn refusals(bench: &Bench, node: &Server) -> Result<Row> {
    let mut admin = super::archive::Admin::open(node.admin_address()?)?;
    admin.ask("POST /v1/commands", r#"{"setThroughput": "Enforce"}"#)?;
    let mut session = Session::open(node.address())?;
    let request = session.requests.make("UpdateTable", |body| {
        let units = r#""ProvisionedThroughput":{"ReadCapacityUnits":1,"WriteCapacityUnits":1}"#;
        body.extend(
            format!(r#""TableName":"{TABLE}","BillingMode":"PROVISIONED",{units}"#).bytes(),
        );
    });
    must_be_ok("UpdateTable", &session.connection.call(request)?)?;
    stock::settle(node.pid())?;
    let mut side = Side::open(node, CONNECTIONS, 0, Throttled)?;
    side.warm_up(Until::Elapsed(Duration::from_secs(2)))?;
    for _ in 0..bench.scale.pairs() {
        side.turn(Until::Requests(20_000))?;
    }
    let row = Row::sampled("CPU of a refusal, its socket included", "us", Basis::Cpu, side.micros);
    Ok(row.shown())
}

/// GetItem of a table whose units let a few pass.
struct Throttled;

impl Work for Throttled {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        requests.get_item(number % KEYS)
    }

    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()> {
        match reply.status {
            200 => Gets { keys: KEYS }.check(number, reply, scratch),
            400 if contains(reply.body, b"#ProvisionedThroughputExceededException") => Ok(()),
            _ => Err(wrong("GetItem", reply, "it should be throttled")),
        }
    }
}
