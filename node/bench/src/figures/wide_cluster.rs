//! One cluster whose zones are regions.

use std::time::Duration;

use crate::bench::Bench;
use crate::clock;
use crate::dynamo::{Session, TABLE, ask};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Row};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "wide-cluster",
    how: "Proxies add a round trip of 40 ms between any two of three nodes. A client next to the leader of a partition and one next to a \
          follower write one item in turns, and the other one must then read that value consistently. At last the leader is killed.",
    run,
};

fn put(session: &mut Session, turn: usize) -> Result<()> {
    let members =
        format!(r#""TableName":"{TABLE}","Item":{{"pk":{{"S":"a"}},"v":{{"S":"{turn}"}}}}"#);
    ask(session, "PutItem", &members).map(drop)
}

/// Consistently if there is a turn, which it must find.
fn get(session: &mut Session, turn: Option<usize>) -> Result<()> {
    let members = format!(
        r#""TableName":"{TABLE}","Key":{{"pk":{{"S":"a"}}}},"ConsistentRead":{}"#,
        turn.is_some()
    );
    let found = ask(session, "GetItem", &members)?
        .pointer("/Item/v/S")
        .and_then(|it| it.as_str()?.parse().ok());
    if turn.is_none() || found == turn {
        Ok(())
    } else {
        Err(Error::MissingItems("a consistent read"))
    }
}

fn millis(work: impl FnOnce() -> Result<()>) -> Result<f64> {
    let began = clock::now();
    work().map(|()| (clock::now() - began).as_secs_f64() * 1e3)
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let (mut cluster, _lines) = bench.wide_cluster(Duration::from_millis(20))?;
    let addresses: Vec<_> = cluster.nodes().iter().map(|node| node.address()).collect();
    let open = |at: usize| {
        Session::open(*addresses.get(at % addresses.len()).ok_or(Error::Http("there is no node"))?)
    };
    open(0)?.create_table(TABLE)?;
    // The first leader may hand over.
    clock::wait_until(clock::now() + Duration::from_secs(3));
    let leader = cluster.leader()?.address();
    let at = addresses.iter().position(|it| *it == leader).unwrap_or(0);
    let (near, far, mut turns) = (&mut open(at)?, &mut open(at + 1)?, Vec::new());
    for turn in (0..100).step_by(2) {
        turns.push([
            millis(|| put(near, turn))?,
            millis(|| get(far, Some(turn)))?,
            millis(|| put(far, turn + 1))?,
            millis(|| get(near, Some(turn + 1)))?,
            millis(|| get(far, None))?,
        ]);
    }
    cluster.kill_one(at)?;
    let pause = millis(|| get(far, Some(99)).and_then(|()| put(far, 0)))?;
    let names = [
        "write at the leader",
        "consistent read elsewhere",
        "write elsewhere",
        "consistent read at the leader",
        "eventual read",
    ];
    let rows = names.into_iter().enumerate().map(|(at, name)| {
        Row::sampled(
            name,
            "ms",
            Basis::Wall,
            turns.iter().filter_map(|it| it.get(at).copied()).collect(),
        )
    });
    Ok(rows
        .chain([Row::single("the next write after the kill", "ms", Basis::Wall, pause)])
        .map(Row::shown)
        .collect())
}
