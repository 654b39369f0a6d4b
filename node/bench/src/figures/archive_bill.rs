//! What many archived tables cost in requests to the store, and what they cost nodes that are idle.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde_json::{Value, json};

use super::archive::{Admin, enable_recovery, until};
use crate::bench::{Bench, say};
use crate::clock;
use crate::cluster::{Cluster, NODES};
use crate::dynamo::{Session, must_be_ok};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "archive-bill",
    how: "Three processes on both cores archive to a folder, with the default limits. Each table gets one small write in 5 s, \
          and then none. PUTs are the new files, merges included, each change of the claim of a node, and one for each table and hour \
          for the roll-up. The lag is the greatest that the admin API shows, asked every 2 s. CPU time is that of one idle node, before and after recovery \
          is enabled.",
    run,
};

const TABLES: u32 = 500;
const WRITE_EVERY: Duration = Duration::from_secs(5);
const ASK_EVERY: Duration = Duration::from_secs(2);
/// Partitions without requests are at rest after this.
const SETTLED: Duration = Duration::from_secs(15);

fn run(bench: &Bench) -> Result<Vec<Row>> {
    // Nodes delete no pack within ten minutes.
    let length = Duration::from_secs(bench.scale.choose(55, 55, 550));
    let cluster = bench.cluster_on_both("archive-bill")?;
    let first = cluster.nodes().first().zip(cluster.admin_addresses().first());
    let (node, &admin) = first.ok_or(Error::Http("there is no node"))?;
    let folder = std::path::absolute(bench.fresh("objects")).map_err(io("name a folder"))?;
    let store = json!({"spec": {"uri": format!("file://{}", folder.display())}});
    Admin::open(admin)?.ask("PUT /v1/object-stores/default", &store.to_string())?;
    let names: Vec<_> = (0..TABLES).map(|number| format!("table-{number:03}")).collect();
    let mut session = Session::open(node.address())?;
    names.iter().try_for_each(|name| session.create_table(name))?;
    clock::wait_until(clock::now() + SETTLED);
    let plain_cpu = idle_cpu(&cluster, length / 3)?;

    let mut session = Session::open(node.address())?;
    names.iter().try_for_each(|name| enable_recovery(&mut session, name))?;
    let lag = || {
        clock::wait_until(clock::now() + ASK_EVERY);
        greatest_lag(&mut Admin::open(admin)?)
    };
    until("the bases of all tables", || Ok(lag()?.is_some()))?;
    let mut session = Session::open(node.address())?;
    let (written, ()) = puts_a_minute(&folder, || write_lightly(&mut session, &names, length))?;
    say(&format!("written: {written:.0} PUTs a minute"));

    let (mut lags, end) = (Vec::new(), clock::now() + length + SETTLED);
    while clock::now() < end {
        lags.push(lag()?.ok_or(Error::Http("a table has no window"))?);
    }
    let lag = lags.into_iter().max().unwrap_or_default().as_secs_f64();
    let (idle, archived_cpu) = puts_a_minute(&folder, || idle_cpu(&cluster, length))?;
    Ok(vec![
        Row::single("PUTs, lightly written", "/min", Basis::Count, written)
            .held_to(Goal::at_most(100.0, 300.0)),
        Row::single("PUTs, idle", "/min", Basis::Count, idle).shown(),
        Row::single("lag of an idle table", "s", Basis::Wall, lag)
            .held_to(Goal::at_most(60.0, 60.0)),
        Row::single("CPU of an idle node, without recovery", "% of a core", Basis::Cpu, plain_cpu)
            .shown(),
        Row::single("CPU of an idle node, with recovery", "% of a core", Basis::Cpu, archived_cpu)
            .shown(),
    ])
}

fn write_lightly(session: &mut Session, tables: &[String], length: Duration) -> Result<()> {
    let (begin, end) = (clock::now(), clock::now() + length);
    for (number, table) in (0..).zip(tables.iter().cycle()).take_while(|_| clock::now() < end) {
        clock::wait_until(begin + WRITE_EVERY / TABLES * number);
        let request = session.requests.put_key(table, &number.to_string());
        must_be_ok("PutItem", &session.connection.call(request)?)?;
    }
    Ok(())
}

/// Waits so long. Returns the percent of a core that a node has used meanwhile.
fn idle_cpu(cluster: &Cluster, length: Duration) -> Result<f64> {
    let before = cluster.nodes().iter().map(|node| node.usage()).collect::<Result<Vec<_>>>()?;
    clock::wait_until(clock::now() + length);
    let nodes = cluster.nodes().iter().zip(&before);
    let spent: Duration =
        nodes.map(|(node, before)| Ok(node.usage()?.since(before).cpu)).sum::<Result<_>>()?;
    Ok(100.0 * spent.div_duration_f64(length) / NODES as f64)
}

/// How long ago the window of any table ends; `None` if one has none.
fn greatest_lag(admin: &mut Admin) -> Result<Option<Duration>> {
    let (answer, now) = (admin.ask("GET /v1/tables", "")?, clock::wall());
    let tables = answer.get("tables").and_then(Value::as_array).into_iter().flatten();
    let ends = tables.map(|table| table.pointer("/recovery/window/to")?.as_u64());
    Ok(ends.min().flatten().map(|end| now.saturating_sub(Duration::from_millis(end))))
}

fn puts_a_minute<T>(folder: &Path, work: impl FnOnce() -> Result<T>) -> Result<(f64, T)> {
    let (before, begin) = (files(folder), clock::now());
    let is_done = AtomicBool::new(false);
    let (outcome, claims) = std::thread::scope(|scope| {
        let claims = scope.spawn(|| count_claims(&before, &is_done));
        let outcome = work();
        is_done.store(true, Ordering::Relaxed);
        (outcome, claims.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
    });
    let minutes = (clock::now() - begin).as_secs_f64() / 60.0;
    let new = files(folder).difference(&before).count() + claims;
    Ok((new as f64 / minutes + f64::from(TABLES) / 60.0, outcome?))
}

/// How often those of these files are replaced that are claims. A claim keeps its name.
fn count_claims(files: &BTreeSet<PathBuf>, is_done: &AtomicBool) -> usize {
    let claims: Vec<_> =
        files.iter().filter(|it| it.parent().is_some_and(|it| it.ends_with("nodes"))).collect();
    let mut versions = BTreeSet::new();
    while !is_done.load(Ordering::Relaxed) {
        versions.extend(
            claims.iter().filter_map(|it| Some((*it, it.metadata().ok()?.modified().ok()?))),
        );
        clock::wait_until(clock::now() + Duration::from_millis(10));
    }
    versions.len().saturating_sub(claims.len())
}

fn files(folder: &Path) -> BTreeSet<PathBuf> {
    let paths = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { [path].into() }).collect()
}
