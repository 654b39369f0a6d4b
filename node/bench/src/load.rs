//! Load: many connections, each driven by a thread that waits for its reply.
//!
//! A **closed loop** sends the next request when the reply is there: it finds the peak rate, and lies
//! about latency, because a slow server is asked less often. An **open loop** sends by a schedule and
//! counts from the moment at which a request was due, so that waiting behind a slow one is seen. All
//! connections draw from one sequence of numbers, and are opened before the measurement begins.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Barrier, OnceLock};
use std::time::{Duration, Instant};

use hdrhistogram::Histogram;

use crate::clock;
use crate::dynamo::Requests;
use crate::error::Result;
use crate::http::{Connection, Response};

/// Up to a minute in nanoseconds, with three digits.
const LONGEST_NANOS: u64 = 60_000_000_000;

/// What is asked, and what the replies must be.
pub trait Work: Sync {
    /// The request with this number.
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8];

    /// Checks the reply to it.
    ///
    /// # Errors
    /// If it is not the right one.
    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()>;
}

/// When to stop asking.
#[derive(Clone, Copy, Debug)]
pub enum Until {
    /// After this many requests.
    Requests(u64),
    /// After this long.
    Elapsed(Duration),
}

/// What came of it.
#[derive(Debug)]
pub struct Outcome {
    /// Requests answered, all of them rightly.
    pub requests: u64,
    /// From the first request to the last reply.
    pub elapsed: Duration,
    /// Nanoseconds from when a request was sent, or was due, until its reply was there.
    pub latency: Histogram<u64>,
}

impl Outcome {
    /// Requests a second.
    pub fn rate(&self) -> f64 {
        self.requests as f64 / self.elapsed.as_secs_f64()
    }

    /// A quantile of the latency, in microseconds.
    pub fn micros(&self, quantile: f64) -> f64 {
        self.latency.value_at_quantile(quantile) as f64 / 1_000.0
    }
}

/// Open connections to one server.
#[derive(Debug)]
pub struct Fleet {
    address: SocketAddr,
    connections: Vec<Connection>,
    /// The number of the next request; it goes on from one run to the next.
    next: AtomicU64,
}

impl Fleet {
    /// Opens so many connections. The first request will have number `first`.
    ///
    /// # Errors
    /// If one cannot be opened.
    pub fn open(address: SocketAddr, connections: usize, first: u64) -> Result<Self> {
        let connections = (0..connections).map(|_| Connection::open(address));
        let connections = connections.collect::<Result<_>>()?;
        Ok(Self { address, connections, next: AtomicU64::new(first) })
    }

    /// The number that the next request would have.
    pub fn next(&self) -> u64 {
        self.next.load(Ordering::Relaxed)
    }

    /// Asks as fast as replies come.
    ///
    /// # Errors
    /// If a connection fails or a reply is wrong; the others then stop.
    pub fn closed(&mut self, until: Until, work: &impl Work) -> Result<Outcome> {
        self.run(work, Pace::Closed(until))
    }

    /// The same for `length`, by one thread that goes round the connections. With hundreds of threads the client would be what
    /// is measured.
    ///
    /// # Errors
    /// If a connection fails or a reply is wrong.
    pub fn round_robin(&mut self, length: Duration, work: &impl Work) -> Result<Outcome> {
        let (mut requests, mut scratch) = (Requests::to(self.address), Vec::new());
        let (start, mut latency) = (clock::now(), histogram());
        let mut in_flight = vec![None; self.connections.len()];
        loop {
            for (connection, in_flight) in self.connections.iter_mut().zip(&mut in_flight) {
                if let Some((number, sent)) = in_flight.take() {
                    work.check(number, &connection.receive()?, &mut scratch)?;
                    record(&mut latency, clock::now().saturating_duration_since(sent));
                }
                let now = clock::now();
                if now < start + length {
                    let number = self.next.fetch_add(1, Ordering::Relaxed);
                    connection.send(work.request(number, &mut requests))?;
                    *in_flight = Some((number, now));
                }
            }
            if in_flight.iter().all(Option::is_none) {
                let elapsed = clock::now().saturating_duration_since(start);
                return Ok(Outcome { requests: latency.len(), elapsed, latency });
            }
        }
    }

    /// Asks `rate` times a second for `length`, whatever the replies do.
    ///
    /// # Errors
    /// If a connection fails or a reply is wrong; the others then stop.
    pub fn scheduled(&mut self, rate: f64, length: Duration, work: &impl Work) -> Result<Outcome> {
        self.run(work, Pace::Scheduled { rate, length })
    }

    fn run(&mut self, work: &impl Work, pace: Pace) -> Result<Outcome> {
        let callers = self.connections.iter_mut().map(|connection| {
            let (mut requests, mut scratch) = (Requests::to(self.address), Vec::new());
            move |number, due| {
                let request = work.request(number, &mut requests);
                clock::wait_until(due);
                let (reply, answered) = (connection.call(request)?, clock::now());
                work.check(number, &reply, &mut scratch).map(|()| answered)
            }
        });
        drive(callers, &self.next, pace)
    }
}

/// When requests are sent.
#[derive(Clone, Copy, Debug)]
pub enum Pace {
    /// A closed loop.
    Closed(Until),
    /// An open loop.
    Scheduled {
        /// Requests a second.
        rate: f64,
        /// For so long.
        length: Duration,
    },
}

impl Pace {
    /// When a request is due that has so many before it; `None` at the end.
    fn due(self, start: Instant, before: u64) -> Option<Instant> {
        match self {
            Self::Closed(Until::Requests(count)) => (before < count).then(clock::now),
            Self::Closed(Until::Elapsed(limit)) => {
                Some(clock::now()).filter(|now| *now < start + limit)
            }
            Self::Scheduled { rate, length } => {
                let due = Duration::from_secs_f64(before as f64 / rate);
                (due < length).then(|| start + due)
            }
        }
    }
}

/// Gives each caller a thread. It gets the number of a request and when that is due, and returns when it was answered.
///
/// # Errors
/// The first of a caller.
pub fn drive(
    callers: impl ExactSizeIterator<Item = impl FnMut(u64, Instant) -> Result<Instant> + Send>,
    next: &AtomicU64,
    pace: Pace,
) -> Result<Outcome> {
    let (first, ready) = (next.load(Ordering::Relaxed), &Barrier::new(callers.len()));
    // The moment at which the first caller begins; all count from it.
    let origin = OnceLock::new();
    let start = || *origin.get_or_init(clock::now);
    let results = std::thread::scope(|scope| {
        let spawn = |caller| {
            scope.spawn(move || {
                // Before the clock starts: allocating all histograms takes milliseconds.
                let mut latency = histogram();
                ready.wait();
                let result = drive_one(
                    caller,
                    next,
                    |number| pace.due(start(), number - first),
                    &mut latency,
                );
                // The others must not go on for a measurement that is lost.
                result
                    .map(|()| latency)
                    .inspect_err(|_| next.store(u64::MAX / 2, Ordering::Relaxed))
            })
        };
        let threads: Vec<_> = callers.map(spawn).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().expect("a caller does not panic"))
            .collect::<Vec<_>>()
    });
    let (elapsed, mut latency) = (clock::now().saturating_duration_since(start()), histogram());
    for part in results {
        latency.add(part?).expect("all histograms have the same bounds");
    }
    Ok(Outcome { requests: latency.len(), elapsed, latency })
}

fn drive_one(
    mut call: impl FnMut(u64, Instant) -> Result<Instant>,
    next: &AtomicU64,
    due: impl Fn(u64) -> Option<Instant>,
    latency: &mut Histogram<u64>,
) -> Result<()> {
    loop {
        let number = next.load(Ordering::Relaxed);
        let Some(moment) = due(number) else { return Ok(()) };
        // Drawn only if it is used: numbers have no holes.
        if next.compare_exchange(number, number + 1, Ordering::Relaxed, Ordering::Relaxed).is_ok() {
            record(latency, call(number, moment)?.saturating_duration_since(moment));
        }
    }
}

/// An empty histogram of nanoseconds.
pub fn histogram() -> Histogram<u64> {
    Histogram::new_with_bounds(1, LONGEST_NANOS, 3).expect("the bounds are in order")
}

fn record(latency: &mut Histogram<u64>, took: Duration) {
    latency.saturating_record(u64::try_from(took.as_nanos()).unwrap_or(LONGEST_NANOS).max(1));
}
