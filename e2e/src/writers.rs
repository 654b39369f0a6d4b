//! Clients that put items at a steady pace, and count what becomes of them.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use aws_sdk_dynamodb::operation::put_item::builders::PutItemFluentBuilder;
use aws_sdk_dynamodb::types::AttributeValue;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use crate::client::KeyAttribute;
use crate::wait::eventually;

/// The partition key of the tables that are written.
pub const PK: KeyAttribute = KeyAttribute::new("pk", 'N');
/// Their sort key.
pub const SK: KeyAttribute = KeyAttribute::new("sk", 'N');
const WRITERS: u32 = 8;

/// See the module. They end when this is dropped.
#[derive(Debug)]
pub struct Writers {
    tally: Arc<Mutex<Tally>>,
    _tasks: JoinSet<()>,
}

/// What became of writes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    /// Those that were acknowledged.
    pub written: u64,
    /// Those that were throttled.
    pub throttled: u64,
    /// Those that got another error.
    pub failed: u64,
    /// How long the slowest took.
    pub longest: Duration,
}

/// A number as an attribute.
pub fn number(number: u64) -> AttributeValue {
    AttributeValue::N(number.to_string())
}

/// The request that puts an item of so many write units.
pub fn put(
    client: &Client,
    table: &str,
    (pk, sk): (u64, u64),
    units: usize,
) -> PutItemFluentBuilder {
    let request = client.put_item().table_name(table).item(PK.name, number(pk));
    // Letters that the store cannot compress.
    let noise = std::iter::successors(Some(pk ^ sk), |it| {
        Some(it.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1))
    });
    let text = noise.map(|it| char::from(b'a' + it.to_be_bytes()[0] % 26)).take(units * 1024 - 64);
    request.item(SK.name, number(sk)).item("text", AttributeValue::S(text.collect()))
}

impl Writers {
    /// Sends so many requests a second, or fewer if the answers are slow. `request` makes the one of a number.
    pub fn begin(
        rate: u32,
        request: impl Fn(u64) -> PutItemFluentBuilder + Send + Sync + 'static,
    ) -> Self {
        let (tally, shared) =
            (Arc::<Mutex<Tally>>::default(), Arc::new((AtomicU64::new(0), request)));
        let apart = Duration::from_secs(1) / rate;
        let tasks = (0..WRITERS).map(|writer| {
            let (tally, shared) = (Arc::clone(&tally), Arc::clone(&shared));
            let mut turns = interval_at(Instant::now() + apart * writer, apart * WRITERS);
            turns.set_missed_tick_behavior(MissedTickBehavior::Skip);
            async move {
                let (next, request) = &*shared;
                loop {
                    turns.tick().await;
                    let (request, began) =
                        (request(next.fetch_add(1, Ordering::Relaxed)), Instant::now());
                    let answer = request.send().await;
                    let mut tally = tally.lock().unwrap_or_else(PoisonError::into_inner);
                    tally.longest = tally.longest.max(began.elapsed());
                    match answer.as_ref().map_err(ProvideErrorMetadata::code) {
                        Ok(_) => tally.written += 1,
                        Err(Some(
                            "ThrottlingException" | "ProvisionedThroughputExceededException",
                        )) => tally.throttled += 1,
                        Err(_) => tally.failed += 1,
                    }
                }
            }
        });
        Self { _tasks: tasks.collect(), tally }
    }

    /// Waits until at least so many were answered since the last call, and returns what became of them.
    ///
    /// # Panics
    /// If that takes too long.
    pub async fn next(&self, count: u64) -> Tally {
        eventually("writes to be answered", Duration::from_secs(120), async || {
            let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
            (tally.written + tally.throttled + tally.failed >= count)
                .then(|| std::mem::take(&mut *tally))
        })
        .await
    }
}
