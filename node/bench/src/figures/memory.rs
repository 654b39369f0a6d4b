//! How much memory a node takes, beside the caches that were asked for.

use crate::bench::Bench;
use crate::dynamo::Session;
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::Fleet;
use crate::proc::resident;
use crate::stock;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "memory",
    how: "A node with a write buffer of 128 MiB and a block cache of 64 MiB gets 200,000 items of 1 KB by BatchWriteItem from 8 \
          connections, and is left alone until it has nothing to do. Another gets 200 tables of 5,000 items, one after the other.",
    run,
};

const MIB: f64 = 1024.0 * 1024.0;
/// What `stator-node dev` is configured with.
const WRITE_BUFFER_MIB: f64 = 128.0;
const BLOCK_CACHE_MIB: f64 = 64.0;
const TABLES: usize = 200;

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let stock = bench.stock()?;
    let full = stock.resident_full as f64 / MIB;
    let caches = WRITE_BUFFER_MIB + BLOCK_CACHE_MIB;
    let empty = stock.resident_empty as f64 / MIB;
    Ok(vec![
        Row::single("an empty node", "MiB", Basis::Memory, empty)
            .held_to(Goal::at_most(25.0, 60.0)),
        Row::single("one table / write buffer and block cache", "x", Basis::Memory, full / caches)
            .shown(),
        Row::single(
            "many tables / write buffer and block cache",
            "x",
            Basis::Memory,
            with_many_tables(bench)? / caches,
        )
        .held_to(Goal::at_most(1.0, 2.0)),
    ])
}

/// Resident mebibytes of a node whose items are spread over many partitions.
fn with_many_tables(bench: &Bench) -> Result<f64> {
    let node = bench.node_on_both(&bench.fresh("memory"))?;
    let mut session = Session::open(node.address())?;
    let mut fleet = Fleet::open(node.address(), 8, 0)?;
    for number in 0..TABLES {
        let table = format!("table-{number}");
        session.create_table(&table)?;
        stock::fill_table(&mut fleet, &table, bench.scale.choose(1_000, 5_000, 5_000))?;
    }
    stock::settle(node.pid())?;
    let bytes = resident(node.pid())?;
    node.stop().map(|()| bytes as f64 / MIB)
}
