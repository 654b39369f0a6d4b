//! What a second core is worth to a node.

use super::work::{Gets, NewItems};
use crate::bench::{Bench, say};
use crate::dynamo::{Session, TABLE};
use crate::error::Result;
use crate::figure::{Basis, Figure, Row};
use crate::load::{Fleet, Until, Work};
use crate::process::Server;
use crate::side::Side;
use crate::stock;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "cores",
    title: "Two cores against one",
    how: "One node has one core, and another has both. In turns, 128 connections get 1,000 items of 1 KB, and then put new \
          ones. The client needs a part of the second core, so rates cannot be compared: the ratio is that of the requests \
          which the CPU time of two cores and of one would pay for.",
    run,
};

const CONNECTIONS: usize = 128;
const KEYS: u64 = 1_000;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let nodes = [bench.node(&bench.fresh("cores"))?, bench.node_on_both(&bench.fresh("cores"))?];
    for node in &nodes {
        Session::open(node.address())?.create_table(TABLE)?;
        stock::fill(&mut Fleet::open(node.address(), 1, 0)?, KEYS)?;
    }
    Ok(vec![
        compare(bench, &nodes, "GetItem", || Gets { keys: KEYS })?,
        compare(bench, &nodes, "PutItem", || NewItems)?,
    ])
}

fn compare<W: Work>(
    bench: &Bench,
    [one, two]: &[Server; 2],
    operation: &str,
    work: impl Fn() -> W,
) -> Result<Row> {
    let turn = Until::Requests(bench.scale.choose(10_000, 40_000, 100_000));
    let mut one = Side::open(one, CONNECTIONS, KEYS, work())?;
    let mut two = Side::open(two, CONNECTIONS, KEYS, work())?;
    let mut ratios = Vec::new();
    for pair in 1..=bench.scale.pairs() {
        let (on_one, on_two) = (one.turn(turn)?.micros, two.turn(turn)?);
        say(&format!(
            "pair {pair}: {operation} {on_one:.1} us on one core; on two, {}",
            on_two.describe()
        ));
        ratios.push(2.0 * on_one / on_two.micros);
    }
    let what = format!("{operation} that the CPU time pays for, two cores / one");
    Ok(Row::sampled(what, "x", Basis::Cpu, ratios).shown())
}
