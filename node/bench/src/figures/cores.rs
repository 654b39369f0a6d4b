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
          which the CPU time of two cores and of one would pay for. The threads `core`, `log` and `apply` exist once, so \
          the busiest of them limits how many cores a node can use.",
    run,
};

const CONNECTIONS: usize = 128;
const KEYS: u64 = 1_000;
/// The threads of a write of which a node has one each.
const SINGLE_THREADS: [&str; 3] = ["core", "log", "apply"];

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let nodes = [bench.node(&bench.fresh("cores"))?, bench.node_on_both(&bench.fresh("cores"))?];
    for node in &nodes {
        Session::open(node.address())?.create_table(TABLE)?;
        stock::fill(&mut Fleet::open(node.address(), 1, 0)?, KEYS)?;
    }
    let (gets, _) = compare(bench, &nodes, "GetItem", || Gets { keys: KEYS })?;
    let (puts, usable) = compare(bench, &nodes, "PutItem", || NewItems)?;
    let usable =
        Row::sampled("CPU of PutItem, all / busiest single thread", "x", Basis::Cpu, usable);
    Ok(vec![gets, puts, usable.shown()])
}

/// The row, and for each turn on two cores the CPU time of all threads by that of the busiest single one.
fn compare<W: Work>(
    bench: &Bench,
    [one, two]: &[Server; 2],
    operation: &str,
    work: impl Fn() -> W,
) -> Result<(Row, Vec<f64>)> {
    let turn = Until::Requests(bench.scale.choose(10_000, 40_000, 100_000));
    let mut one = Side::open(one, CONNECTIONS, KEYS, work())?;
    let mut two = Side::open(two, CONNECTIONS, KEYS, work())?;
    let (mut ratios, mut usable) = (Vec::new(), Vec::new());
    for pair in 1..=bench.scale.pairs() {
        let (on_one, on_two) = (one.turn(turn)?.micros, two.turn(turn)?);
        say(&format!(
            "pair {pair}: {operation} {on_one:.1} us on one core; on two, {}",
            on_two.describe()
        ));
        ratios.push(2.0 * on_one / on_two.micros);
        let busiest = SINGLE_THREADS.map(|name| on_two.spent.part(name).cpu).into_iter().max();
        usable.push(on_two.spent.cpu.div_duration_f64(busiest.unwrap_or_default()));
    }
    let what = format!("{operation} that the CPU time pays for, two cores / one");
    Ok((Row::sampled(what, "x", Basis::Cpu, ratios).shown(), usable))
}
