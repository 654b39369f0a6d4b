//! How late a table's writes reach its stream and its index.

use std::time::Duration;

use serde_json::Value;

use super::work::NewItems;
use crate::bench::{Bench, say};
use crate::clock;
use crate::dynamo::{Session, TABLE, must_be_ok, must_be_put, wrong};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::Fleet;
use crate::stats::quantile;

/// A stream.
pub const STREAM: Figure = Figure {
    name: "stream-lag",
    title: "From a write to its stream",
    how: "32 connections put 2,000 new items of 1 KB a second, by a schedule. Another client changes an item, and then reads \
          the stream until it finds that change. The figure is the time from the reply to the write until then.",
    run: |bench| measure(bench, Session::create_streamed_table, reader, Goal::at_most(50.0, 500.0)),
};

/// A global index.
pub const INDEX: Figure = Figure {
    name: "index-lag",
    title: "From a write to a global index",
    how: "As with a stream; the change is looked for in an index of whole items, by a name that only it has.",
    run: |bench| {
        let look = |_: &mut Session| Ok(Box::new(is_indexed) as Look);
        measure(bench, Session::create_indexed_table, look, Goal::at_most(100.0, 500.0))
    },
};

pub(super) const CONNECTIONS: usize = 32;
pub(super) const WRITES_PER_SECOND: f64 = 2_000.0;
/// A change that is not found by then never will be.
const LIMIT: Duration = Duration::from_secs(30);

/// Whether a change that has this name can be found.
type Look = Box<dyn FnMut(&mut Session, &str) -> Result<bool>>;

fn measure(
    bench: &Bench,
    make: impl FnOnce(&mut Session, &str) -> Result<()>,
    look: impl FnOnce(&mut Session) -> Result<Look>,
    goal: Option<Goal>,
) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("lag"))?;
    let mut session = Session::open(node.address())?;
    make(&mut session, TABLE)?;
    let length = Duration::from_secs(bench.scale.choose(3, 15, 60));
    let mut fleet = Fleet::open(node.address(), CONNECTIONS, 0)?;
    let mut look = look(&mut session)?;
    let mut millis = std::thread::scope(|scope| {
        let load = scope.spawn(|| fleet.scheduled(WRITES_PER_SECOND, length, &NewItems));
        let mut millis = Vec::new();
        while !load.is_finished() {
            let name = format!("marker-{}", millis.len());
            let marked = session.requests.make("PutItem", |body| put_marker(&name, body));
            must_be_put(&session.connection.call(marked)?)?;
            let begin = clock::now();
            while !look(&mut session, &name)? {
                if clock::now() > begin + LIMIT {
                    return Err(Error::TooLong {
                        what: "a change to be told",
                        seconds: LIMIT.as_secs(),
                    });
                }
            }
            millis.push((clock::now() - begin).as_secs_f64() * 1e3);
        }
        load.join().expect("a load does not panic")?;
        Ok(millis)
    })?;
    node.stop()?;
    millis.sort_by(f64::total_cmp);
    let [p50, p99] = [0.5, 0.99].map(|share| quantile(&millis, share));
    say(&format!("{} changes: p50 {p50:.1}, p99 {p99:.1} ms", millis.len()));
    let note = format!("of {} changes", millis.len());
    Ok(vec![
        Row::single("until a change is found, p99", "ms", Basis::Wall, p99)
            .held_to(goal)
            .noted(note),
        Row::single("until a change is found, p50", "ms", Basis::Wall, p50),
    ])
}

pub(super) fn put_marker(name: &str, body: &mut Vec<u8>) {
    let item = format!(
        r#""TableName":"{TABLE}","Item":{{"pk":{{"S":"marker"}},"name":{{"S":"{name}"}}}}"#
    );
    body.extend_from_slice(item.as_bytes());
}

fn is_indexed(session: &mut Session, name: &str) -> Result<bool> {
    let query = session.requests.make("Query", |body| {
        let query = format!(
            r##""TableName":"{TABLE}","IndexName":"by-name","KeyConditionExpression":"#n = :n","Select":"COUNT",
            "ExpressionAttributeNames":{{"#n":"name"}},"ExpressionAttributeValues":{{":n":{{"S":"{name}"}}}}"##
        );
        body.extend_from_slice(query.as_bytes());
    });
    let reply = session.connection.call(query)?;
    must_be_ok("Query", &reply)?;
    Ok(reply.body.starts_with(br#"{"Count":1"#))
}

/// Reads the table's stream: its first shard, and those that follow when the load has split the table.
fn reader(session: &mut Session) -> Result<Look> {
    let table = ask(session, "DescribeTable", &format!(r#""TableName":"{TABLE}""#))?;
    let stream = text(&table, "/Table/LatestStreamArn");
    let mut shards = open_shards(session, &stream, None)?;
    Ok(Box::new(move |session, name| {
        let mut is_found = false;
        for (shard, iterator) in std::mem::take(&mut shards) {
            let page = ask(session, "GetRecords", &format!(r#""ShardIterator":"{iterator}""#))?;
            let mut records = page.get("Records").and_then(Value::as_array).into_iter().flatten();
            is_found |= records
                .any(|it| it.pointer("/dynamodb/NewImage/name/S").is_some_and(|it| it == name));
            match page.get("NextShardIterator").and_then(Value::as_str) {
                Some(next) => shards.push((shard, next.to_owned())),
                None => shards.extend(open_shards(session, &stream, Some(&shard))?),
            }
        }
        Ok(is_found)
    }))
}

/// The shards with this parent, each with an iterator at its start.
fn open_shards(
    session: &mut Session,
    stream: &str,
    parent: Option<&str>,
) -> Result<Vec<(String, String)>> {
    let described = ask(session, "DescribeStream", &format!(r#""StreamArn":"{stream}""#))?;
    let shards = described
        .pointer("/StreamDescription/Shards")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let children = shards.filter(|it| it.get("ParentShardId").and_then(Value::as_str) == parent);
    let open = |shard: &Value| {
        let id = text(shard, "/ShardId");
        let from = format!(
            r#""StreamArn":"{stream}","ShardId":"{id}","ShardIteratorType":"TRIM_HORIZON""#
        );
        Ok((id, text(&ask(session, "GetShardIterator", &from)?, "/ShardIterator")))
    };
    children.map(open).collect()
}

pub(super) fn ask(session: &mut Session, operation: &'static str, members: &str) -> Result<Value> {
    let put = |body: &mut Vec<u8>| body.extend_from_slice(members.as_bytes());
    let request = match operation {
        "DescribeStream" | "GetShardIterator" | "GetRecords" => {
            session.requests.make_for_streams(operation, put)
        }
        _ => session.requests.make(operation, put),
    };
    let reply = session.connection.call(request)?;
    must_be_ok(operation, &reply)?;
    serde_json::from_slice(reply.body).map_err(|_| wrong(operation, &reply, "it should be JSON"))
}

fn text(value: &Value, pointer: &str) -> String {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()
}
