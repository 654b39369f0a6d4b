//! Latency under a steady load, with all that a node does beside it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::Deserialize;

use super::archive::{Admin, enable_recovery};
use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::dynamo::{Requests, Session, TABLE, is_throttled, must_be_ok};
use crate::error::{Result, chain};
use crate::figure::{Basis, Figure, Row};
use crate::http::Response;
use crate::load::{Fleet, Outcome, Until, Work};
use crate::process::Server;
use crate::stats::quantile;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "steady",
    title: "Latency at 70 % of the sustained rate",
    how: "64 connections in turns put a new item of 1 KB and get one of 50,000, in a table with point-in-time \
          recovery. After a third of the time it gets a global index. One node is asked as fast as it answers, \
          and its sustained rate is that of its slowest third. Another is asked by a schedule, and latency counts \
          from when a request was due. Each for ten minutes. Meanwhile a thread of the client \
          only waits for each next millisecond: how late it is shows the pauses of the machine, which each request has too.",
    run,
};

pub(super) const CONNECTIONS: usize = 64;
const KEYS: u64 = 50_000;
pub(super) const SHARE: f64 = 0.7;
/// How many kinds of steps are named.
const NAMED_STEPS: usize = 5;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let third = Duration::from_secs(bench.scale.choose(20, 200, 200));
    let sustained = sustained_rate(bench, third)?;
    bench.clear()?;
    let (node, mut fleet) = start(bench)?;
    let work = Mixed::default();
    let (outcome, late) = std::thread::scope(|scope| {
        let load = scope.spawn(|| fleet.scheduled(SHARE * sustained, 3 * third, &work));
        let timer = scope.spawn(|| lateness(3 * third));
        clock::wait_until(clock::now() + third);
        let outcome = add_index(&node).and(load.join().expect("a load does not panic"));
        let outcome = outcome.inspect_err(|_| say_slowest(&node));
        outcome.map(|outcome| (outcome, timer.join().expect("a timer does not panic")))
    })?;
    let [late_p99, late_p999] = [0.99, 0.999].map(|share| quantile(&late, share));
    let pauses = format!("p99.9 {late_p999:.1} ms");
    let steps = slowest_steps(&node)?;
    node.stop()?;
    let [p50, p99, p999] = [0.5, 0.99, 0.999].map(|share| outcome.micros(share) / 1e3);
    let load = format!("{:.0}/s, {} throttled", outcome.rate(), work.throttled());
    say(&format!("a bare timer is late by: p99 {late_p99:.1} ms, {pauses}"));
    say(&format!("{load}; p50 {p50:.2}, p99 {p99:.1}, p99.9 {p999:.1} ms; {steps}"));
    Ok(vec![
        Row::single("p99", "ms", Basis::Wall, p99).shown().noted(load),
        Row::single("p99 / p50", "x", Basis::Wall, p99 / p50).shown(),
        Row::single("p99.9", "ms", Basis::Wall, p999).shown().noted(steps),
        Row::single("lateness of a bare timer, p99", "ms", Basis::Wall, late_p99)
            .shown()
            .noted(pauses),
    ])
}

/// By how many milliseconds a thread misses each millisecond of this time, in ascending order.
fn lateness(length: Duration) -> Vec<f64> {
    let began = clock::now();
    let moments = (1..).map(Duration::from_millis).take_while(|after| *after < length);
    let late = |after| {
        clock::wait_until(began + after);
        clock::now().saturating_duration_since(began + after).as_secs_f64() * 1e3
    };
    let mut late: Vec<f64> = moments.map(late).collect();
    late.sort_by(f64::total_cmp);
    late
}

/// Requests a second that are not throttled.
fn sustained_rate(bench: &Bench, third: Duration) -> Result<f64> {
    let (node, mut fleet) = start(bench)?;
    let mut least = f64::INFINITY;
    for number in 1..=3 {
        if number == 2 {
            add_index(&node)?;
        }
        let work = Mixed::default();
        let outcome = fleet.closed(Until::Elapsed(third), &work);
        let Outcome { requests, elapsed, .. } = outcome.inspect_err(|_| say_slowest(&node))?;
        // A put that is throttled takes its get with it.
        let done = requests.saturating_sub(2 * work.throttled());
        let rate = done as f64 / elapsed.as_secs_f64();
        say(&format!("third {number}: {rate:.0}/s"));
        least = least.min(rate);
    }
    node.stop().map(|()| least)
}

fn start(bench: &Bench) -> Result<(Server, Fleet)> {
    let node = bench.node(&bench.fresh("steady"))?;
    let mut session = Session::open(node.address())?;
    session.create_table(TABLE)?;
    stock::fill(&mut Fleet::open(node.address(), 8, 0)?, KEYS)?;
    enable_recovery(&mut session, TABLE)?;
    stock::settle(node.pid())?;
    let fleet = Fleet::open(node.address(), CONNECTIONS, KEYS)?;
    Ok((node, fleet))
}

fn add_index(node: &Server) -> Result<()> {
    let Session { mut requests, mut connection } = Session::open(node.address())?;
    must_be_ok("UpdateTable", &connection.call(requests.add_index(TABLE))?)
}

/// For a load that has failed: a request may have waited past its deadline, and only the running node knows for what.
fn say_slowest(node: &Server) {
    say(&slowest_steps(node).unwrap_or_else(|error| chain(&error)));
}

/// Where the time of the slowest requests went, in words.
fn slowest_steps(node: &Server) -> Result<String> {
    #[derive(Deserialize)]
    struct Slow {
        requests: Vec<Request>,
    }
    #[derive(Deserialize)]
    struct Request {
        micros: u64,
        steps: Vec<Step>,
    }
    #[derive(Deserialize)]
    struct Step {
        thread: String,
        step: String,
        micros: u64,
    }
    let slow = Admin::open(node.admin_address()?)?.ask("GET /v1/slow", "")?;
    let Slow { requests } = serde_json::from_value(slow)?;
    let all = requests.iter().map(|request| request.micros).sum::<u64>().max(1);
    let mut sums: BTreeMap<String, u64> = BTreeMap::new();
    for Step { thread, step, micros } in requests.into_iter().flat_map(|request| request.steps) {
        *sums.entry(format!("{thread} {step}")).or_default() += micros;
    }
    let mut sums: Vec<_> = sums.into_iter().collect();
    sums.sort_by_key(|(_, sum)| std::cmp::Reverse(*sum));
    let named =
        sums.iter().take(NAMED_STEPS).map(|(name, sum)| format!("{name} {} %", 100 * sum / all));
    Ok(format!("of the slowest hundred: {}", named.collect::<Vec<_>>().join(", ")))
}

/// Puts and gets in turns. A put is throttled while the index is far behind.
#[derive(Default)]
pub(super) struct Mixed {
    throttled: AtomicU64,
}

impl Mixed {
    pub(super) fn throttled(&self) -> u64 {
        self.throttled.load(Ordering::Relaxed)
    }
}

impl Work for Mixed {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        match number % 2 {
            0 => NewItems.request(number, requests),
            _ => Gets { keys: KEYS }.request(number / 2, requests),
        }
    }

    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()> {
        match number % 2 {
            0 if is_throttled(reply) => {
                self.throttled.fetch_add(1, Ordering::Relaxed);
                Ok(())
            }
            0 => NewItems.check(number, reply, scratch),
            _ => Gets { keys: KEYS }.check(number / 2, reply, scratch),
        }
    }
}
