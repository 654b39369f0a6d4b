//! What a table's stream or index costs its writes.

use std::time::Duration;

use serde_json::Value;

use super::work::NewItems;
use crate::bench::{Bench, say};
use crate::clock;
use crate::dynamo::{Session, TABLE, must_be_ok};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::Until;
use crate::process::Server;
use crate::side::Side;

/// A stream.
pub const STREAM: Figure = Figure {
    name: "stream",
    how: "Two nodes on the server's core, the table of one with a stream that shows whole items. 32 keep-alive \
          connections put new items of 1 KB, into the one, the other and the one again; the ratio is that of the \
          CPU time of a request, with / mean of those without, and the guard is without / without.",
    run: |bench| {
        let nothing = |_: &Server, _: &mut Session| Ok(());
        compare(bench, Session::create_streamed_table, nothing, Goal::at_most(1.3, 1.6))
    },
};

/// A global index.
pub const INDEX: Figure = Figure {
    name: "index",
    how: "As with a stream; the index holds whole items, by another key. A turn ends once all of them are in the index.",
    run: |bench| {
        compare(bench, Session::create_indexed_table, until_applied, Goal::at_most(2.2, 3.0))
    },
};

const CONNECTIONS: usize = 32;
/// An index that has not applied all by then never will.
const LIMIT: Duration = Duration::from_secs(60);

/// Compares two nodes of which one has a table with a stream, an index or an archive.
pub(super) fn compare(
    bench: &Bench,
    make: impl FnOnce(&mut Session, &str) -> Result<()>,
    rest: impl Fn(&Server, &mut Session) -> Result<()>,
    goal: Option<Goal>,
) -> Result<Vec<Row>> {
    let (plain, other) = (bench.node(&bench.fresh("plain"))?, bench.node(&bench.fresh("heard"))?);
    Session::open(plain.address())?.create_table(TABLE)?;
    make(&mut Session::open(other.address())?, TABLE)?;
    compare_nodes(bench, (&plain, &other), rest, goal)
}

/// Compares two nodes that have their tables. `rest` waits until the second has done all that follows from the writes.
pub(super) fn compare_nodes(
    bench: &Bench,
    (plain, other): (&Server, &Server),
    rest: impl Fn(&Server, &mut Session) -> Result<()>,
    goal: Option<Goal>,
) -> Result<Vec<Row>> {
    let mut session = Session::open(other.address())?;
    let turn = Until::Requests(bench.scale.choose(5_000, 20_000, 50_000));
    let mut without = Side::open(plain, CONNECTIONS, 0, NewItems)?;
    let mut with = Side::open(other, CONNECTIONS, 0, NewItems)?;
    without.warm_up(turn)?;
    with.warm_up(turn)?;
    rest(other, &mut session)?;
    let (mut ratios, mut guards) = (Vec::new(), Vec::new());
    let mut note = String::new();
    let mut before = without.turn(turn)?.micros;
    for pair in 1..=bench.scale.pairs() {
        let between = with.turn_and(turn, || rest(other, &mut session))?;
        let after = without.turn(turn)?.micros;
        ratios.push(between.micros / ((before + after) / 2.0));
        guards.push(after / before);
        say(&format!(
            "pair {pair}: {before:.1}, with a listener {:.1}, {after:.1} us",
            between.micros
        ));
        note = between.describe();
        before = after;
    }
    Ok(vec![
        Row::sampled("CPU of a PutItem, with / without", "x", Basis::Cpu, ratios).held_to(goal),
        Row::sampled("guard: without / without", "x", Basis::Cpu, guards),
        Row::sampled("CPU of a PutItem with", "us", Basis::Cpu, with.micros).noted(note),
        Row::sampled("CPU of a PutItem without", "us", Basis::Cpu, without.micros),
    ])
}

/// Waits until the index has as many items as its table.
fn until_applied(_: &Server, session: &mut Session) -> Result<()> {
    let deadline = clock::now() + LIMIT;
    while clock::now() < deadline {
        let reply = session.connection.call(session.requests.of_table("DescribeTable", TABLE))?;
        must_be_ok("DescribeTable", &reply)?;
        let description: Value = serde_json::from_slice(reply.body)?;
        let count = |pointer| description.pointer(pointer).and_then(Value::as_u64);
        if count("/Table/ItemCount") == count("/Table/GlobalSecondaryIndexes/0/ItemCount") {
            return Ok(());
        }
        clock::wait_until(clock::now() + Duration::from_millis(10));
    }
    Err(Error::TooLong { what: "an index to hear of all", seconds: LIMIT.as_secs() })
}
