//! A data directory with many items: made once a run, and used by every figure that needs one.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::bench::{Bench, say};
use crate::clock;
use crate::dynamo::{Requests, Session, TABLE, is_throttled, must_be_ok};
use crate::error::{Error, Result};
use crate::http::Response;
use crate::load::{Fleet, Until, Work};
use crate::proc::{Usage, resident};

/// The most items of a BatchWriteItem.
const BATCH: u64 = 25;
/// Connections that fill it.
const CONNECTIONS: usize = 8;
/// How long a connection waits after it was throttled.
const BACK_OFF: Duration = Duration::from_millis(100);
/// How long the store may take until flushes and compactions are through.
const SETTLE_LIMIT: Duration = Duration::from_secs(60);
/// A process that uses less of a core than this has nothing left to do.
const SETTLED_SHARE: f64 = 0.02;

/// See the module.
#[derive(Debug)]
pub struct Stock {
    /// Where it lies. The node that made it was stopped in order.
    pub data: PathBuf,
    /// Items 0 to this.
    pub items: u64,
    /// Resident memory of the node before the first item, in bytes.
    pub resident_empty: u64,
    /// Resident memory of the node after the last, with nothing left to do.
    pub resident_full: u64,
}

impl Stock {
    /// Fills a data directory.
    ///
    /// # Errors
    /// If the node refuses.
    pub fn make(bench: &Bench) -> Result<Self> {
        let (data, items) = (bench.fresh("stock"), bench.scale.items());
        say(&format!("filling a table with {items} items"));
        let node = bench.node_on_both(&data)?;
        Session::open(node.address())?.create_table(TABLE)?;
        let resident_empty = resident(node.pid())?;
        fill(&mut Fleet::open(node.address(), CONNECTIONS, 0)?, items)?;
        settle(node.pid())?;
        let resident_full = resident(node.pid())?;
        node.stop()?;
        Ok(Self { data, items, resident_empty, resident_full })
    }
}

/// Writes items 0 to `items`, which should be a multiple of 25. Batches that are throttled are sent again at the end: with
/// gigabytes in one table, compactions take in less than a client can send.
///
/// # Errors
/// If the server refuses for another reason, or takes no batch for too long.
pub fn fill(fleet: &mut Fleet, items: u64) -> Result<()> {
    fill_table(fleet, TABLE, items)
}

/// Like [`fill`], for any table.
///
/// # Errors
/// As there.
pub fn fill_table(fleet: &mut Fleet, table: &str, items: u64) -> Result<()> {
    let mut batches: Vec<u64> = (0..items / BATCH).collect();
    let mut progressed = clock::now();
    while !batches.is_empty() {
        let fill = Fill { table, first: fleet.next(), batches, throttled: Mutex::default() };
        fleet.closed(Until::Requests(fill.batches.len() as u64), &fill)?;
        batches = fill.throttled.into_inner().unwrap_or_else(PoisonError::into_inner);
        if batches.len() < fill.batches.len() {
            progressed = clock::now();
        } else if clock::now() > progressed + SETTLE_LIMIT {
            let seconds = SETTLE_LIMIT.as_secs();
            return Err(Error::TooLong { what: "the end of throttling", seconds });
        }
        if !batches.is_empty() {
            say(&format!("{} batches were throttled, and are sent again", batches.len()));
        }
    }
    Ok(())
}

/// Writes batches, given by their numbers.
struct Fill<'t> {
    table: &'t str,
    /// The number of the request for the first of them.
    first: u64,
    batches: Vec<u64>,
    throttled: Mutex<Vec<u64>>,
}

impl Fill<'_> {
    fn batch(&self, request: u64) -> u64 {
        let at = usize::try_from(request - self.first).ok();
        *at.and_then(|at| self.batches.get(at)).expect("there is a request for each batch")
    }
}

impl Work for Fill<'_> {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        let batch = self.batch(number);
        requests.put_batch(self.table, batch * BATCH..(batch + 1) * BATCH)
    }

    fn check(&self, number: u64, reply: &Response<'_>, _scratch: &mut Vec<u8>) -> Result<()> {
        if !is_throttled(reply) {
            must_be_ok("BatchWriteItem", reply)?;
        }
        if !reply.body.starts_with(b"{\"UnprocessedItems\":{}") {
            self.throttled.lock().unwrap_or_else(PoisonError::into_inner).push(self.batch(number));
            clock::wait_until(clock::now() + BACK_OFF);
        }
        Ok(())
    }
}

/// Waits until a process has nothing left to do, or long enough.
///
/// # Errors
/// If it is gone.
pub fn settle(pid: u32) -> Result<()> {
    settle_within(pid, SETTLE_LIMIT)
}

/// Like [`settle`], with another limit.
///
/// # Errors
/// As there.
pub fn settle_within(pid: u32, limit: Duration) -> Result<()> {
    let step = Duration::from_millis(500);
    let deadline = clock::now() + limit;
    let mut before = Usage::of(pid)?;
    while clock::now() < deadline {
        clock::wait_until(clock::now() + step);
        let now = Usage::of(pid)?;
        if now.since(&before).cpu.as_secs_f64() < SETTLED_SHARE * step.as_secs_f64() {
            return Ok(());
        }
        before = now;
    }
    Ok(())
}
