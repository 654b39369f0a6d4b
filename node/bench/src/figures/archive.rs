//! What point-in-time recovery costs, how late changes reach the archive, and how fast they come back. The store is a folder.

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, json};

use super::listeners::compare;
use super::work::{CONNECTIONS, NewItems, WRITES_PER_SECOND};
use crate::bench::{Bench, say};
use crate::clock;
use crate::dynamo::{Session, TABLE, ask, must_be_ok};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Connection;
use crate::load::Fleet;
use crate::process::Server;
use crate::stats::quantile;
use crate::stock::{fill, settle};

/// The cost of a write.
pub const CPU: Figure = Figure {
    name: "archive-cpu",
    how: "As with a stream; the archive is a folder. A turn ends once all its items are there and the node is idle, so it \
          includes the bases that its writes cause.",
    run: |bench| {
        let make = |session: &mut Session, table: &str| {
            session.create_table(table).and_then(|()| enable_recovery(session, table))
        };
        compare(bench, make, until_archived, Goal::at_most(1.4, 1.8))
    },
};

/// The age of what the archive lacks.
pub const LAG: Figure = Figure {
    name: "archive-lag",
    how: "32 connections put 2,000 new items of 1 KB a second, by a schedule, and packs are uploaded to a folder every \
          second. The admin API, which causes no upload, is asked every 20 ms for the latest moment that the archive \
          has. For each millisecond of the load, the figure is the time until an answer includes it.",
    run: lag,
};

/// The speed of a restore.
pub const RESTORE: Figure = Figure {
    name: "restore",
    how: "8 connections fill a table with items of 1 KB by BatchWriteItem. Then it is archived to a folder, and restored. \
          The ratio is that of items in a second: from the request until the new table is ACTIVE / while it was filled.",
    run: restore,
};

const FILLERS: usize = 8;
const PAUSE: Duration = Duration::from_millis(20);
const LIMIT: Duration = Duration::from_secs(600);

fn lag(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("lag"))?;
    let mut admin = Admin::open(node.admin_address()?)?;
    let folder = std::path::absolute(bench.fresh("objects")).map_err(io("name a folder"))?;
    let spec =
        json!({"uri": format!("file://{}", folder.display()), "limits": {"uploadEvery": "1s"}});
    admin.ask("PUT /v1/object-stores/default", &json!({"spec": spec}).to_string())?;
    let mut session = Session::open(node.address())?;
    session.create_table(TABLE)?;
    enable_recovery(&mut session, TABLE)?;
    until_archived(&node, &mut session)?;
    let length = Duration::from_secs(bench.scale.choose(3, 15, 60));
    let mut fleet = Fleet::open(node.address(), CONNECTIONS, 0)?;
    let mut seconds = Vec::new();
    std::thread::scope(|scope| {
        let (mut moment, end) = (clock::wall(), clock::wall() + length);
        // The archive ends with the last write, so the load goes on for longer than is measured.
        let longer = length + Duration::from_secs(1);
        let load = scope.spawn(move || fleet.scheduled(WRITES_PER_SECOND, longer, &NewItems));
        until("the archive to catch up", || {
            let tables = admin.ask("GET /v1/tables", "")?;
            let latest = tables.pointer("/tables/0/recovery/window/to").and_then(Value::as_u64);
            let (latest, now) = (Duration::from_millis(latest.unwrap_or(0)), clock::wall());
            while moment < latest.min(end) {
                seconds.push(now.saturating_sub(moment).as_secs_f64());
                moment += Duration::from_millis(1);
            }
            Ok(moment >= end)
        })?;
        load.join().expect("a load does not panic")
    })?;
    node.stop()?;
    seconds.sort_by(f64::total_cmp);
    let [p50, p99] = [0.5, 0.99].map(|share| quantile(&seconds, share));
    say(&format!("p50 {p50:.2}, p99 {p99:.2} s"));
    Ok(vec![
        Row::single("until the archive has a change, p99", "s", Basis::Wall, p99)
            .held_to(Goal::at_most(2.0, 5.0)),
        Row::single("until the archive has a change, p50", "s", Basis::Wall, p50),
    ])
}

fn restore(bench: &Bench) -> Result<Vec<Row>> {
    let items = bench.scale.choose(10_000, 50_000, 500_000);
    let (mut ratios, mut rates, mut note) = (Vec::new(), Vec::new(), String::new());
    for round in 1..=bench.scale.choose(2, 5, 7) {
        let node = bench.node(&bench.fresh("restore"))?;
        let mut session = Session::open(node.address())?;
        session.create_table(TABLE)?;
        let (mut fleet, begin) = (Fleet::open(node.address(), FILLERS, 0)?, clock::now());
        fill(&mut fleet, items)?;
        let filled = clock::now() - begin;
        enable_recovery(&mut session, TABLE)?;
        until_archived(&node, &mut session)?;

        let (before, begin) = (node.usage()?, clock::now());
        let request = format!(
            r#""SourceTableName":"{TABLE}","TargetTableName":"restored","UseLatestRestorableTime":true"#
        );
        ask(&mut session, "RestoreTableToPointInTime", &request)?;
        until("a restore of all items", || {
            let table = ask(&mut session, "DescribeTable", r#""TableName":"restored""#)?;
            let is = |pointer, value| table.pointer(pointer) == Some(&value);
            Ok(is("/Table/TableStatus", json!("ACTIVE")) && is("/Table/ItemCount", json!(items)))
        })?;
        let (spent, restored) = (node.usage()?.since(&before), clock::now() - begin);
        node.stop()?;
        say(&format!("round {round}: filled in {filled:.2?}, restored in {restored:.2?}"));
        ratios.push(filled.as_secs_f64() / restored.as_secs_f64());
        rates.push(items as f64 / restored.as_secs_f64());
        note = format!("for an item, {}", spent.describe(items));
    }
    Ok(vec![
        Row::sampled("rate of a restore / of BatchWriteItem", "x", Basis::Wall, ratios)
            .held_to(Goal::at_least(0.7, 0.4)),
        Row::sampled("items that are restored in a second", "/s", Basis::Wall, rates).noted(note),
    ])
}

pub(crate) fn enable_recovery(session: &mut Session, table: &str) -> Result<()> {
    let request = format!(
        r#""TableName":"{table}","PointInTimeRecoverySpecification":{{"PointInTimeRecoveryEnabled":true}}"#
    );
    ask(session, "UpdateContinuousBackups", &request).map(drop)
}

/// Waits until the archive has all that was written, and the node is idle.
fn until_archived(node: &Server, session: &mut Session) -> Result<()> {
    // Each question causes an upload: none is asked before the second has begun.
    let second = Duration::from_secs(clock::wall().as_secs() + 1);
    clock::wait_until(clock::now() + second.saturating_sub(clock::wall()) + PAUSE);
    until("the archive to catch up", || {
        let found =
            ask(session, "DescribeContinuousBackups", &format!(r#""TableName":"{TABLE}""#))?;
        let latest =
            "/ContinuousBackupsDescription/PointInTimeRecoveryDescription/LatestRestorableDateTime";
        Ok(found.pointer(latest).and_then(Value::as_f64) >= Some(second.as_secs_f64()))
    })?;
    settle(node.pid())
}

pub(super) fn until(what: &'static str, mut is_so: impl FnMut() -> Result<bool>) -> Result<()> {
    let deadline = clock::now() + LIMIT;
    while !is_so()? {
        if clock::now() > deadline {
            return Err(Error::TooLong { what, seconds: LIMIT.as_secs() });
        }
        clock::wait_until(clock::now() + PAUSE);
    }
    Ok(())
}

/// A connection to the admin port.
pub(super) struct Admin {
    address: SocketAddr,
    connection: Connection,
}

impl Admin {
    pub(super) fn open(address: SocketAddr) -> Result<Self> {
        Ok(Self { address, connection: Connection::open(address)? })
    }

    /// Waits until the task of this kind on the only node has done so much, and no more is to do.
    pub(super) fn until_done(&mut self, kind: &'static str, total: u64) -> Result<()> {
        self.until_task(kind, |task| task["done"] == total && task["total"] == total)
    }

    /// Waits until the status of that task is as wanted.
    pub(super) fn until_task(
        &mut self,
        kind: &'static str,
        is_wanted: impl Fn(&Value) -> bool,
    ) -> Result<()> {
        let (seconds, began) = (1800, clock::now());
        while (clock::now() - began).as_secs() < seconds {
            let answer = self.ask("GET /v1/tasks", "")?;
            let mut tasks =
                answer.pointer("/nodes/0/tasks").and_then(Value::as_array).into_iter().flatten();
            if tasks.any(|task| task["kind"] == kind && is_wanted(task)) {
                return Ok(());
            }
            clock::wait_until(clock::now() + Duration::from_millis(100));
        }
        Err(Error::TooLong { what: kind, seconds })
    }

    pub(super) fn ask(&mut self, method_and_path: &str, body: &str) -> Result<Value> {
        let (host, length) = (self.address, body.len());
        let request = format!(
            "{method_and_path} HTTP/1.1\r\nhost: {host}\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        let reply = self.connection.call(request.as_bytes())?;
        must_be_ok("the admin API", &reply)?;
        Ok(serde_json::from_slice(reply.body)?)
    }
}
