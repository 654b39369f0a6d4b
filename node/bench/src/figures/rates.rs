//! Plain rates and latencies, by which a reader can size a cluster.

use std::net::SocketAddr;
use std::time::Duration;

use super::put_rate::CONNECTIONS;
use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::dynamo::{Session, TABLE};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Row};
use crate::load::{Fleet, Until, Work};
use crate::stock;

/// The first figure of the page.
pub const FIGURE: Figure = Figure {
    name: "rates",
    title: "Rates and latencies",
    how: "Items have 1 KB. GetItem is strongly consistent, of 10,000 items in the cache. PutItem writes new items, each acknowledged \
          after its sync. A rate is that of 64 connections which ask as fast as they are answered; a latency is that of one. One node \
          has one core. Three nodes share one disk and both cores with the client, which asks the leader.",
    run,
};

const KEYS: u64 = 10_000;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("rates"))?;
    Session::open(node.address())?.create_table(TABLE)?;
    let mut rows = both(bench, "one node", node.address())?;
    drop(node);
    let cluster = bench.cluster_on_both("rates-replicated")?;
    let first = cluster.nodes().first().ok_or(Error::Http("there is no node"))?;
    Session::open(first.address())?.create_table(TABLE)?;
    rows.extend(both(bench, "three replicas", cluster.leader()?.address())?);
    Ok(rows)
}

fn both(bench: &Bench, nodes: &str, address: SocketAddr) -> Result<Vec<Row>> {
    stock::fill(&mut Fleet::open(address, 1, 0)?, KEYS)?;
    let gets = measure(bench, &format!("GetItem, {nodes}"), address, &Gets { keys: KEYS })?;
    let puts = measure(bench, &format!("PutItem, {nodes}"), address, &NewItems)?;
    Ok(gets.into_iter().chain(puts).collect())
}

fn measure(bench: &Bench, what: &str, address: SocketAddr, work: &impl Work) -> Result<[Row; 3]> {
    let turn = Until::Elapsed(Duration::from_secs_f64(bench.scale.choose(0.2, 1.0, 5.0)));
    let (mut rates, mut medians, mut tails) = (Vec::new(), Vec::new(), Vec::new());
    let mut one = Fleet::open(address, 1, 1 << 32)?;
    for _ in 0..bench.scale.pairs() {
        let outcome = one.closed(turn, work)?;
        medians.push(outcome.micros(0.5) / 1_000.0);
        tails.push(outcome.micros(0.99) / 1_000.0);
    }
    let mut many = Fleet::open(address, CONNECTIONS, 1 << 33)?;
    for _ in 0..bench.scale.pairs() {
        let rate = many.closed(turn, work)?.rate();
        say(&format!("{what}: {rate:.0}/s"));
        rates.push(rate);
    }
    Ok([("rate", "/s", rates), ("p50", "ms", medians), ("p99", "ms", tails)].map(
        |(name, unit, samples)| {
            Row::sampled(format!("{what}: {name}"), unit, Basis::Wall, samples).shown()
        },
    ))
}
