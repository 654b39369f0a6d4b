//! What a sidecar saves, and what it costs.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use super::work::{Echoes, Gets};
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE, must_be_ok};
use crate::error::{Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Response;
use crate::load::{Fleet, Until, Work};
use crate::process::Server;
use crate::side::Side;
use crate::{clock, proc, stock};

/// An answer from the cache.
pub const HIT: Figure = Figure {
    name: "sidecar-hit",
    how: "As for the CPU of a GetItem, eventually consistent, with a sidecar in the place of the node. For latency, one \
          connection asks a sidecar on the client's core.",
    run: hit,
};

/// Sidecars that do nothing.
pub const IDLE: Figure = Figure {
    name: "sidecar-idle",
    how: "An idle sidecar is an open stream of invalidations: 2,000 connections hold one each at one node, for 15 s. Memory is that of \
          a real sidecar which has read 100 items.",
    run: idle,
};

const CONNECTIONS: usize = 32;
const KEYS: u64 = 1_000;
/// The first answers expire after a second, and the next ones are watched.
const WARM_UP: Until = Until::Elapsed(Duration::from_secs(3));

/// The requests of another work, eventually consistent.
struct Eventually<W> {
    keys: u64,
    checks: W,
}

impl<W: Work> Work for Eventually<W> {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        requests.get_item_eventually(number % self.keys)
    }

    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()> {
        self.checks.check(number, reply, scratch)
    }
}

const fn gets(keys: u64) -> Eventually<Gets> {
    Eventually { keys, checks: Gets { keys } }
}

fn fill(node: &Server, items: u64) -> Result<()> {
    Session::open(node.address())?.create_table(TABLE)?;
    stock::fill(&mut Fleet::open(node.address(), 1, 0)?, items)
}

fn hit(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("sidecar-hit"))?;
    fill(&node, KEYS)?;
    let sidecar = bench.cores.on_server(|| bench.sidecar(node.address()))?;
    let mut ours = Side::open(&sidecar, CONNECTIONS, 0, gets(KEYS))?;
    ours.warm_up(WARM_UP)?;

    let mut session = Session::open(sidecar.address())?;
    let reply = session.connection.call(session.requests.get_item_eventually(0))?;
    must_be_ok("GetItem", &reply)?;
    let (recorded, body_bytes) = (bench.fresh("reply"), reply.body.len());
    fs::write(&recorded, [reply.head, reply.body].concat()).map_err(io("write the reply"))?;
    let echo = bench.bare_server(&["echo".as_ref(), "--reply".as_ref(), recorded.as_os_str()])?;
    let echoes = Eventually { keys: KEYS, checks: Echoes { keys: KEYS, body_bytes } };
    let mut bare = Side::open(&echo, CONNECTIONS, 0, echoes)?;
    bare.warm_up(WARM_UP)?;

    let near = bench.sidecar(node.address())?;
    let mut one = Fleet::open(near.address(), 1, 0)?;
    one.closed(WARM_UP, &gets(KEYS))?;
    let turn = Until::Requests(bench.scale.choose(10_000, 40_000, 100_000));
    let (mut ratios, mut guards, mut p50, mut p99) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for pair in 1..=bench.scale.pairs() {
        let (before, hit, after) =
            (bare.turn(turn)?.micros, ours.turn(turn)?.micros, bare.turn(turn)?.micros);
        say(&format!("pair {pair}: hit {hit:.1} us, echo {before:.1} and {after:.1} us"));
        ratios.push(hit / ((before + after) / 2.0));
        guards.push(after / before);
        let outcome = one.closed(turn, &gets(KEYS))?;
        p50.push(outcome.micros(0.5));
        p99.push(outcome.micros(0.99));
    }
    Ok(vec![
        Row::sampled("CPU of a hit / CPU of a bare echo", "x", Basis::Cpu, ratios)
            .held_to(Goal::at_most(1.1, 1.4)),
        Row::sampled("guard: echo / echo", "x", Basis::Cpu, guards),
        Row::sampled("p50", "us", Basis::Wall, p50).held_to(Goal::at_most(60.0, 120.0)),
        Row::sampled("p99", "us", Basis::Wall, p99).held_to(Goal::at_most(250.0, 500.0)),
    ])
}

fn idle(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("sidecar-idle"))?;
    fill(&node, 100)?;
    let sidecar = bench.sidecar(node.address())?;
    Fleet::open(sidecar.address(), 1, 0)?.closed(WARM_UP, &gets(100))?;
    let mut requests = Requests::to(node.address());
    let open = |subscriber| {
        let (mut stream, mut status) = (TcpStream::connect(node.address())?, [0; 12]);
        stream
            .write_all(&requests.watch(subscriber))
            .and_then(|()| stream.read_exact(&mut status))?;
        if &status == b"HTTP/1.1 200" {
            Ok(stream)
        } else {
            Err(std::io::Error::other("it is refused"))
        }
    };
    let _streams: Vec<_> =
        (1..=2_000).map(open).collect::<std::io::Result<_>>().map_err(io("open a stream"))?;
    let (before, length) = (node.usage()?, Duration::from_secs(15));
    clock::wait_until(clock::now() + length);
    let share = node.usage()?.since(&before).cpu.as_secs_f64() / length.as_secs_f64();
    let mebibytes = proc::resident(sidecar.pid())? as f64 / f64::from(1 << 20);
    Ok(vec![
        Row::single("CPU of the node, of one core", "%", Basis::Cpu, 100.0 * share)
            .held_to(Goal::at_most(2.0, 5.0)),
        Row::single("resident memory of one", "MiB", Basis::Memory, mebibytes)
            .held_to(Goal::at_most(20.0, 32.0)),
    ])
}
