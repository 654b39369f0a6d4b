//! What a sidecar saves, and what it costs.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::Duration;

use super::work::{Echoes, Gets};
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE, must_be_ok, must_be_put};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Response;
use crate::load::{Fleet, Until, Work};
use crate::process::Server;
use crate::side::Side;
use crate::{clock, item, proc, stats, stock};

/// An answer from the cache.
pub const HIT: Figure = Figure {
    name: "sidecar-hit",
    title: "A hit in a sidecar",
    how: "As for the CPU of a GetItem, eventually consistent, with a sidecar in the place of the node. For latency, one \
          connection asks a sidecar on the client's core.",
    run: hit,
};

/// Nodes on other hosts.
pub const DISTANT: Figure = Figure {
    name: "sidecar-distant",
    title: "A sidecar half a millisecond from its nodes",
    how: "Three nodes on the server's core, each behind a proxy that delays by 0.5 ms each way; the sidecar is on the client's. \
          One connection reads items of 1 KB, in turns through a proxy, from the cache, and each for the first time through the \
          sidecar. Then each of these items is changed once, and the sidecar is asked until it has the new one: that is timed from \
          the acknowledgement, and includes the read that follows the invalidation.",
    run: distant,
};

/// Sidecars that do nothing.
pub const IDLE: Figure = Figure {
    name: "sidecar-idle",
    title: "2,000 idle sidecars",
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

fn distant(bench: &Bench) -> Result<Vec<Row>> {
    let (cluster, lines) = bench.distant_cluster(Duration::from_micros(500))?;
    let (node, line) =
        cluster.nodes().first().zip(lines.first()).ok_or(Error::Http("there is no node"))?;
    let (count, cached) = (bench.scale.choose(200, 500, 1_000), 100);
    let items = cached + count * bench.scale.pairs() as u64;
    fill(node, items)?;
    let sidecar = bench.sidecar(line.address())?;
    let mut direct = Fleet::open(line.address(), 1, 0)?;
    let (mut hits, mut misses) =
        (Fleet::open(sidecar.address(), 1, 0)?, Fleet::open(sidecar.address(), 1, cached)?);
    hits.closed(WARM_UP, &gets(cached))?;
    let p50 = |fleet: &mut Fleet, keys| {
        fleet.closed(Until::Requests(count), &gets(keys)).map(|it| it.micros(0.5))
    };
    let (mut of_hits, mut of_misses) = (Vec::new(), Vec::new());
    for pair in 1..=bench.scale.pairs() {
        let (before, hit, miss) =
            (p50(&mut direct, items)?, p50(&mut hits, cached)?, p50(&mut misses, items)?);
        let without = (before + p50(&mut direct, items)?) / 2.0;
        say(&format!(
            "pair {pair}: hit {hit:.0}, miss {miss:.0}, without a sidecar {without:.0} us"
        ));
        of_hits.push(hit / without);
        of_misses.push(miss / without);
    }
    let lags = invalidations(cluster.leader()?, &sidecar, items)?;
    Ok(vec![
        Row::sampled("p50 of a hit / without a sidecar", "x", Basis::Wall, of_hits)
            .held_to(Goal::at_most(0.1, 0.2)),
        Row::sampled("p50 of a miss / without a sidecar", "x", Basis::Wall, of_misses)
            .held_to(Goal::at_most(1.0, 1.1)),
        Row::single(
            "from a write to its being read, p99",
            "ms",
            Basis::Wall,
            stats::quantile(&lags, 0.99),
        )
        .held_to(Goal::at_most(20.0, 100.0)),
    ])
}

/// Changes each item once. Returns the milliseconds until the sidecar has it, sorted.
fn invalidations(node: &Server, sidecar: &Server, items: u64) -> Result<Vec<f64>> {
    let (mut writer, mut reader) =
        (Session::open(node.address())?, Session::open(sidecar.address())?);
    let (limit, mut scratch, mut lags) = (Duration::from_secs(30), Vec::new(), Vec::new());
    for number in 0..items {
        must_be_put(&writer.connection.call(writer.requests.put_item(number, 1))?)?;
        let began = clock::now();
        while !item::is_in(
            number,
            1,
            reader.connection.call(reader.requests.get_item_eventually(number))?.body,
            &mut scratch,
        ) {
            if clock::now() > began + limit {
                return Err(Error::TooLong { what: "an invalidation", seconds: limit.as_secs() });
            }
        }
        lags.push(clock::now().saturating_duration_since(began).as_secs_f64() * 1e3);
    }
    lags.sort_by(f64::total_cmp);
    Ok(lags)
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
