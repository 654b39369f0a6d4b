//! How long a backlog of expired items takes, beside a client that deletes as many.

use std::time::Duration;

use fastrand::Rng;
use serde_json::Value;

use super::archive::Admin;
use super::batches::{delete, enable_expiry, fill, token};
use super::disk::table_bytes;
use crate::bench::{Bench, say};
use crate::dynamo::{Session, TABLE, ask};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::process::Server;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "expiry",
    how: "A node on both cores gets a million items of about 130 bytes that expired at random times of the last month. Then TTL is switched \
          on, and the time is that until the last is deleted. At another node, 8 clients delete the same items by BatchWriteItem. A third \
          node expires ten times as many. The CPU is counted until the store has freed the disk. Each table is scanned afterwards, and must be empty.",
    run,
};

const MONTH_SECONDS: u64 = 30 * 24 * 60 * 60;
const EMPTY_BYTES: f64 = 64e6;
const FREED_WITHIN: Duration = Duration::from_secs(300);

/// In seconds.
struct Cost {
    wall: f64,
    cpu: f64,
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let items = bench.scale.choose(100_000, 1_000_000, 1_000_000);
    let by_client = emptying(bench, items, delete)?;
    let by_expiry = emptying(bench, items, expire)?;
    let tenfold = emptying(bench, 10 * items, expire)?;
    Ok(vec![
        Row::single("time of expiry", "s", Basis::Wall, by_expiry.wall).shown(),
        Row::single("the same / the clients", "x", Basis::Wall, by_expiry.wall / by_client.wall)
            .held_to(Goal::at_most(1.5, 3.0)),
        Row::single("CPU of ten times the items", "x", Basis::Cpu, tenfold.cpu / by_expiry.cpu)
            .held_to(Goal::at_most(12.0, 12.0)),
    ])
}

/// Fills the table of a new node, and measures one way to empty it.
fn emptying(bench: &Bench, items: usize, empty: fn(&Server, usize) -> Result<()>) -> Result<Cost> {
    say(&format!("filling a table with {items} items"));
    let data = bench.fresh("expiry");
    let node = bench.node_on_both(&data)?;
    Session::open(node.address())?.create_table(TABLE)?;
    let now = clock::wall().as_secs();
    fill(&node, items, |number| {
        let expires = now - Rng::with_seed(number as u64).u64(1..MONTH_SECONDS);
        format!(r#""expires":{{"N":"{expires}"}},{}"#, token(number, 100))
    })?;
    stock::settle(node.pid())?;
    let before = node.usage()?;
    let began = clock::now();
    empty(&node, items)?;
    let wall = (clock::now() - began).as_secs_f64();
    // A small table leaves all merges for later, and a large one only some.
    let is_freed = || {
        clock::wait_until(clock::now() + Duration::from_secs(1));
        table_bytes(&data) < EMPTY_BYTES
    };
    let too_long = Error::TooLong { what: "freeing the disk", seconds: FREED_WITHIN.as_secs() };
    clock::poll(FREED_WITHIN, is_freed).then_some(()).ok_or(too_long)?;
    let cpu = node.usage()?.since(&before).cpu.as_secs_f64();
    say(&format!("emptied in {wall:.1} s, with {cpu:.1} s of CPU"));
    must_be_empty(&node)?;
    node.kill().map(|()| Cost { wall, cpu })
}

/// Switches TTL on, and waits until so many items have expired.
pub(super) fn expire(node: &Server, items: usize) -> Result<()> {
    enable_expiry(node, TABLE)?;
    let is_done = |task: &Value| task["done"] == items;
    Admin::open(node.admin_address()?)?.until_task("expiry", is_done)
}

/// In segments: one Scan could take longer to cross all deletions than a request may.
fn must_be_empty(node: &Server) -> Result<()> {
    const SEGMENTS: u32 = 64;
    let mut session = Session::open(node.address())?;
    for segment in 0..SEGMENTS {
        let members =
            format!(r#""TableName":"{TABLE}","Segment":{segment},"TotalSegments":{SEGMENTS}"#);
        if ask(&mut session, "Scan", &members)?.get("Count").and_then(Value::as_u64) != Some(0) {
            return Err(Error::Http("the table is not empty"));
        }
    }
    Ok(())
}
