//! Whether the disk comes back without further writes.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value;

use super::batches::{delete, fill, fill_table, token};
use super::expiry::expire;
use super::table_class::{compress, order};
use crate::bench::{Bench, say};
use crate::clock;
use crate::cluster::{Cluster, Layout, NODES};
use crate::dynamo::{Session, TABLE};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::process::Server;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "disk",
    how: "The table files of a node five minutes after the last write at the latest, divided by those of a node that was loaded only with what \
          is left. Tables have a million items of 1 KB. For a change of class they have two million orders of 1.5 KB that all differ, or \
          100,000 beside the million. Scaling out goes from three nodes to six, with eight partitions, and counts the files of all nodes.",
    run,
};

const LIMIT: Duration = Duration::from_secs(300);
/// Files that stay the same for so long stay so: the store has had its minute without writes.
const UNCHANGED: Duration = Duration::from_secs(80);
const MOVES_LIMIT: Duration = Duration::from_secs(1_200);
const SMALL: &str = "small";

/// Bytes of the table files of a data directory.
pub(super) fn table_bytes(data: &Path) -> f64 {
    let within = |folder| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let files =
        within(data.join("store/keyspaces")).flat_map(|it| within(it.path().join("tables")));
    files.filter_map(|it| it.metadata().ok()).map(|it| it.len() as f64).sum()
}

fn bytes_at_rest(folders: &[PathBuf]) -> f64 {
    let (began, mut changed, mut bytes) = (clock::now(), clock::now(), 0.0);
    while clock::now() < (began + LIMIT).min(changed + UNCHANGED) {
        clock::wait_until(clock::now() + Duration::from_secs(1));
        let now: f64 = folders.iter().map(|data| table_bytes(data)).sum();
        if (now - std::mem::replace(&mut bytes, now)).abs() > 1e6 {
            changed = clock::now();
        }
    }
    bytes
}

/// The bytes of a new node at rest, after this was done to it.
fn after(bench: &Bench, work: impl FnOnce(&Server) -> Result<()>) -> Result<f64> {
    let data = bench.fresh("disk");
    let node = bench.node_on_both(&data)?;
    let mut session = Session::open(node.address())?;
    [TABLE, SMALL].into_iter().try_for_each(|table| session.create_table(table))?;
    work(&node)?;
    let bytes = bytes_at_rest(&[data]);
    node.kill()?;
    bench.clear().map(|()| bytes)
}

fn ratio(what: &str, bytes: f64, fresh: f64) -> Row {
    let note = format!("{:.0} and {:.0} MB", bytes / 1e6, fresh / 1e6);
    say(&format!("{what}: {note}"));
    Row::single(what, "x", Basis::Count, bytes / fresh)
        .held_to(Goal::at_most(1.15, 1.35))
        .noted(note)
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let items = bench.scale.choose(200_000, 1_000_000, 1_000_000);
    // The first half has expired.
    let item = |number: usize| {
        let expires = clock::wall().as_secs() + if number < items / 2 { 0 } else { 1_000_000 };
        format!(r#""expires":{{"N":"{expires}"}},{}"#, token(number, 1_000))
    };
    let load = |node: &Server| fill(node, items, item);
    let half = after(bench, |node| fill(node, items / 2, item))?;
    let deleted = after(bench, |node| load(node).and_then(|()| delete(node, items / 2)))?;
    let mut rows = vec![ratio("after deleting half", deleted, half)];
    let expired = after(bench, |node| load(node).and_then(|()| expire(node, items / 2)))?;
    rows.push(ratio("after the expiry of half", expired, half));
    let emptied = after(bench, |node| load(node).and_then(|()| delete(node, items)))? / 1e6;
    let emptied = Row::single("left after deleting all", "MB", Basis::Count, emptied);
    rows.extend([emptied.held_to(Goal::at_most(64.0, 64.0)), scale_out(bench, items)?]);
    rows.extend(changes_of_class(bench, items)?);
    Ok(rows)
}

fn changes_of_class(bench: &Bench, items: usize) -> Result<Vec<Row>> {
    let compare = |what: &str, table: &str, load: &dyn Fn(&Server) -> Result<()>| {
        let changed = after(bench, |node| load(node).and_then(|()| compress(node, table)))?;
        let fresh = after(bench, |node| compress(node, table).and_then(|()| load(node)))?;
        Ok::<_, Error>(ratio(what, changed, fresh))
    };
    let beside = |node: &Server| {
        fill(node, items, |number| token(number, 1_000))?;
        fill_table(node, SMALL, items / 10, order)
    };
    Ok(vec![
        compare("after a change of class", TABLE, &|node| fill(node, 2 * items, order))?,
        compare("the same of a small table beside a large one", SMALL, &beside)?,
    ])
}

fn list(cluster: &Cluster, command: &str, member: &str) -> Vec<Value> {
    let answer = cluster.ask::<Value>(command).ok();
    answer.and_then(|it| it.get(member)?.as_array().cloned()).unwrap_or_default()
}

fn scale_out(bench: &Bench, items: usize) -> Result<Row> {
    let mut cluster = bench.cluster("scale-out", Layout { spares: NODES, ..Layout::PODS })?;
    Session::open(cluster.first()?.address())?.create_table(TABLE)?;
    fill(cluster.first()?, items, |number| token(number, 1_000))?;
    let is_split = || {
        let partitions = list(&cluster, "partitions", "partitions");
        let largest = partitions.iter().max_by_key(|it| it.get("bytes").and_then(Value::as_u64));
        let id = largest.and_then(|it| it.get("id")?.as_str()).filter(|_| partitions.len() < 8);
        // One that is refused is tried again.
        id.map(|id| cluster.order(&format!("split {id}")));
        clock::wait_until(clock::now() + Duration::from_secs(2));
        partitions.len() >= 8
    };
    let too_long = |what| Error::TooLong { what, seconds: MOVES_LIMIT.as_secs() };
    clock::poll(MOVES_LIMIT, is_split).then_some(()).ok_or(too_long("the splits"))?;
    let folders: Vec<_> = (0..2 * NODES).map(|at| cluster.data(at)).collect();
    let before = bytes_at_rest(&folders);
    bench.cores.on_both(|| cluster.start_spares())?;
    let share = before / NODES as f64 / 4.0;
    let has_moved = || folders.iter().all(|data| table_bytes(data) > share);
    clock::poll(MOVES_LIMIT, has_moved).then_some(()).ok_or(too_long("the moves"))?;
    let bytes = bytes_at_rest(&folders);
    cluster.kill()?;
    bench.clear().map(|()| ratio("after scaling out", bytes, before))
}
