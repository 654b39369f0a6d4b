//! What a durable write costs when three nodes have to have it.

use std::ffi::{OsStr, OsString};
use std::time::Duration;

use super::put_rate::{CONNECTIONS, Shape};
use super::work::NewItems;
use crate::bare::syncs::Syncs;
use crate::bare::writes::Written;
use crate::bench::{Bench, say};
use crate::cluster::NODES;
use crate::dynamo::{Session, TABLE};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::item::ITEM_BYTES;
use crate::load::{Fleet, Until};
use crate::proc::{Spent, Usage};
use crate::process::Server;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "replicated-writes",
    title: "Durable PutItem, three replicas",
    how: "Three processes on one disk and one core; clients ask the one that leads. 64 connections put new \
          items of 1 KB; the bare program is that of `put-rate`, three of them at once, each with the batches \
          that the leader's log had; the ratio is that to the mean of the three, each of which writes all items. \
          Then one client, beside the bare syncs of `put-latency`. In turns bare, nodes, bare.",
    run,
};

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let cluster = bench.cluster("replicated-writes")?;
    let first = cluster.nodes().first().ok_or(Error::Http("there is no node"))?;
    Session::open(first.address())?.create_table(TABLE)?;
    let leader = cluster.leader()?;
    let mut rows = many_clients(bench, cluster.nodes(), leader)?;
    rows.extend(one_client(bench, cluster.nodes(), leader)?);
    Ok(rows)
}

fn usage(nodes: &[Server]) -> Result<Vec<Usage>> {
    nodes.iter().map(Server::usage).collect()
}

/// What each node spent since.
fn spent(nodes: &[Server], before: &[Usage]) -> Result<Vec<Spent>> {
    Ok(usage(nodes)?.iter().zip(before).map(|(now, before)| now.since(before)).collect())
}

fn many_clients(bench: &Bench, nodes: &[Server], leader: &Server) -> Result<Vec<Row>> {
    let slice = Duration::from_secs_f64(bench.scale.choose(1.0, 2.0, 5.0));
    let mut fleet = Fleet::open(leader.address(), CONNECTIONS, 0)?;
    fleet.closed(Until::Elapsed(slice / 2), &NewItems)?;
    let dirs: Vec<_> = (0..NODES).map(|at| bench.fresh(&format!("bare-writes-{at}"))).collect();
    let bare = |shape: Shape| -> Result<f64> {
        let all: Vec<Vec<OsString>> =
            dirs.iter().map(|dir| shape.arguments(dir, slice).to_vec()).collect();
        let written: Vec<Written> = bench.bare_at_once(&all)?;
        Ok(written.iter().map(Written::rate).sum::<f64>() / written.len() as f64)
    };
    let (mut ratios, mut guards, mut batches) = (Vec::new(), Vec::new(), Vec::new());
    let (mut micros, mut syncs, mut bytes) = (Vec::new(), Vec::new(), Vec::new());
    let (mut rates, mut note) = (Vec::new(), String::new());
    let mut shape = Shape::FIRST;
    for pair in 0..=bench.scale.pairs() {
        let before = bare(shape)?;
        let usage = usage(nodes)?;
        let outcome = fleet.closed(Until::Elapsed(slice), &NewItems)?;
        let spent = spent(nodes, &usage)?;
        let logs: Vec<_> = spent.iter().map(|it| it.part("log")).collect();
        let (writes, written) =
            logs.iter().fold((0, 0), |sum, it| (sum.0 + it.writes, sum.1 + it.written));
        let replicas = NODES as f64 * outcome.requests as f64;
        shape = Shape::of(replicas / writes.max(1) as f64, written / writes.max(1));
        let after = bare(shape)?;
        if pair == 0 {
            // The first only finds the shape of a batch.
            continue;
        }
        let rate = outcome.rate();
        say(&format!("pair {pair}: {rate:.0}/s, three bare loops {before:.0}/s and {after:.0}/s"));
        let journals: u64 =
            spent.iter().map(|it| it.part("edge").written + it.part("persist").written).sum();
        ratios.push(rate / f64::midpoint(before, after));
        guards.push(after / before);
        batches.push(replicas / writes.max(1) as f64);
        syncs.push(writes as f64 / replicas);
        bytes.push((written + journals) as f64 / (replicas * ITEM_BYTES as f64));
        micros.push(spent.iter().map(|it| it.micros_each(outcome.requests)).sum());
        rates.push(rate);
        let each = spent.iter().map(|it| it.describe(outcome.requests));
        note = each.collect::<Vec<_>>().join("; next node: ");
    }
    Ok(vec![
        Row::sampled("durable PutItem / three bare loops", "of their rate", Basis::Wall, ratios)
            .shown(),
        Row::sampled("guard: bare / bare", "x", Basis::Wall, guards),
        Row::sampled("items of a batch", "", Basis::Count, batches),
        Row::sampled("syncs of the log for each PutItem and replica", "", Basis::Count, syncs)
            .held_to(Goal::at_most(0.05, 0.15)),
        Row::sampled(
            "bytes to log and journal / item bytes, each replica",
            "x",
            Basis::Count,
            bytes,
        )
        .held_to(Goal::at_most(2.2, 3.0)),
        Row::sampled("CPU of a PutItem, all nodes", "us", Basis::Cpu, micros).noted(note),
        Row::sampled("PutItem, three nodes on one core", "/s", Basis::Wall, rates),
    ])
}

fn one_client(bench: &Bench, nodes: &[Server], leader: &Server) -> Result<Vec<Row>> {
    let count = bench.scale.choose(200, 500, 2_000);
    let mut fleet = Fleet::open(leader.address(), 1, 1 << 32)?;
    fleet.closed(Until::Requests(count), &NewItems)?;
    let file = bench.fresh("bare-syncs");
    let text = count.to_string();
    let arguments: [&OsStr; 5] =
        ["syncs".as_ref(), "--file".as_ref(), file.as_ref(), "--count".as_ref(), text.as_ref()];
    let bare = || bench.bare::<Syncs>(&arguments);
    bare()?;
    let (mut differences, mut puts, mut micros) = (Vec::new(), Vec::new(), Vec::new());
    for pair in 1..=bench.scale.pairs() {
        let before = bare()?;
        let usage = usage(nodes)?;
        let outcome = fleet.closed(Until::Requests(count), &NewItems)?;
        let spent = spent(nodes, &usage)?;
        let after = bare()?;
        let (put, sync) = (outcome.micros(0.5), f64::midpoint(before.p50_micros, after.p50_micros));
        say(&format!("pair {pair}: PutItem p50 {put:.0} us, sync p50 {sync:.0} us"));
        differences.push(put - sync);
        puts.push(put);
        micros.push(spent.iter().map(|it| it.micros_each(outcome.requests)).sum());
    }
    Ok(vec![
        Row::sampled(
            "PutItem p50 minus one fdatasync p50, one client",
            "us",
            Basis::Wall,
            differences,
        )
        .shown(),
        Row::sampled("PutItem p50, one client", "us", Basis::Wall, puts),
        Row::sampled("CPU of a PutItem, one client, all nodes", "us", Basis::Cpu, micros),
    ])
}
