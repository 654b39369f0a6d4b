//! Fills and empties a table whose items a figure makes itself.

use std::sync::atomic::AtomicU64;

use fastrand::Rng;

use crate::clock;
use crate::dynamo::{Session, TABLE, ask, contains, is_throttled, must_be_ok};
use crate::error::Result;
use crate::load::{Outcome, Pace, Until, drive};
use crate::process::Server;

pub(super) const CLIENTS: usize = 8;
const BATCH: usize = 25;

/// Sends requests with these members, each until it is wholly done.
pub(super) fn send(
    node: &Server,
    operation: &'static str,
    until: Until,
    members: impl Fn(usize) -> String + Sync,
) -> Result<Outcome> {
    let sessions =
        (0..CLIENTS).map(|_| Session::open(node.address())).collect::<Result<Vec<_>>>()?;
    let members = &members;
    let callers = sessions.into_iter().map(|mut session| {
        move |number, _| loop {
            let members = members(usize::try_from(number).unwrap_or(0));
            let reply = session
                .connection
                .call(session.requests.make(operation, |it| it.extend(members.as_bytes())))?;
            let is_partial = operation == "BatchWriteItem" && contains(reply.body, b"Request");
            if !is_throttled(&reply) && !is_partial {
                return must_be_ok(operation, &reply).map(|()| clock::now());
            }
        }
    });
    drive(callers, &AtomicU64::new(0), Pace::Closed(until))
}

/// Puts so many items, whose keys are their numbers.
pub(super) fn fill(
    node: &Server,
    items: usize,
    attributes: impl Fn(usize) -> String + Sync,
) -> Result<()> {
    fill_table(node, TABLE, items, attributes)
}

/// The same for any table.
pub(super) fn fill_table(
    node: &Server,
    table: &str,
    items: usize,
    attributes: impl Fn(usize) -> String + Sync,
) -> Result<()> {
    write(node, table, items, |at| {
        format!(r#"{{"PutRequest":{{"Item":{{"pk":{{"S":"{at}"}},{}}}}}}}"#, attributes(at))
    })
}

/// Deletes the first so many.
pub(super) fn delete(node: &Server, items: usize) -> Result<()> {
    let request = |at| format!(r#"{{"DeleteRequest":{{"Key":{{"pk":{{"S":"{at}"}}}}}}}}"#);
    write(node, TABLE, items, request)
}

/// Sends so many requests of BatchWriteItem, given by their numbers.
pub(super) fn write(
    node: &Server,
    table: &str,
    items: usize,
    request: impl Fn(usize) -> String + Sync,
) -> Result<()> {
    let batch = |number| {
        let requests: Vec<_> = (number * BATCH..items).take(BATCH).map(&request).collect();
        format!(r#""RequestItems":{{"{table}":[{}]}}"#, requests.join(","))
    };
    send(node, "BatchWriteItem", Until::Requests(items.div_ceil(BATCH) as u64), batch).map(drop)
}

/// An attribute of so many random letters and digits.
pub(super) fn token(seed: usize, length: usize) -> String {
    let mut random = Rng::with_seed(seed as u64);
    let token: String = (0..length).map(|_| random.alphanumeric()).collect();
    format!(r#""token":{{"S":"{token}"}}"#)
}

/// Has the items of a table expire by their attribute `expires`.
pub(super) fn enable_expiry(node: &Server, table: &str) -> Result<()> {
    let specification = r#"{"Enabled":true,"AttributeName":"expires"}"#;
    let members = format!(r#""TableName":"{table}","TimeToLiveSpecification":{specification}"#);
    ask(&mut Session::open(node.address())?, "UpdateTimeToLive", &members).map(drop)
}
