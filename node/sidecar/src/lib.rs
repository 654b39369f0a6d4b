//! What a sidecar decides: where a request goes, what is tried again, and what is answered from memory.
//!
//! ```text
//! Call ─► digest ─► cache ─miss─► footprint ─► reads ─► send ─► map, nodes ─► Environment ─► a node
//!                     ▲                                                                        │
//!                     └──────────────── changes ◄──── streams ◄────────────────────────────────┘
//! ```
//!
//! A sidecar is a client of the cluster: it judges no request, and passes on the bytes of requests and answers as they are.
//!
//! Everything here runs in an [`Environment`]: the process with its sockets and clocks, or the simulator.

mod batch;
mod cache;
mod changes;
mod digest;
mod environment;
mod footprint;
mod hit_rate;
mod keys;
mod map;
mod nodes;
mod reads;
mod send;
mod silence;
mod streams;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use self::cache::{Cache, Found};
use self::changes::Changes;
use self::digest::{Digest, Digester};
pub use self::environment::{Answer, Call, Environment, Failure, Noted};
use self::footprint::{Effect, Footprint};
use self::hit_rate::HitRates;
use self::map::Map;
use self::nodes::Nodes;
pub use self::nodes::{Destination, Node};
use self::reads::Flight;
use self::send::Hedges;
use self::silence::Silence;
use self::streams::Streams;

/// The longest answer that is cached.
pub const ENTRY_BYTES: usize = 256 << 10;

/// How a sidecar is set.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Bytes of the cache; 0: there is none.
    pub cache_bytes: u64,
    /// Nothing older is returned, whatever becomes of the cluster.
    pub max_age: Duration,
    /// The zone that it runs in.
    pub zone: Option<String>,
}

/// An answer, and where it comes from.
#[derive(Clone, Debug)]
pub struct Served {
    /// The answer.
    pub answer: Arc<Answer>,
    /// Where it comes from.
    pub source: Source,
}

/// Where an answer comes from. Those of the cache have their age.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// From a node, for a request that is never cached.
    Passed,
    /// From a node, since the cache did not have it.
    Miss,
    /// Likewise, by the request of another read.
    Shared,
    /// From the cache.
    Hit(Duration),
    /// From the cache, although its watch has ended: other reads renew it.
    Doubtful(Duration),
    /// From the cache, although it needs to be renewed: no node answers.
    Stale(Duration),
}

impl Source {
    /// The time since a node was asked, if the answer comes from the cache.
    pub const fn age(self) -> Option<Duration> {
        match self {
            Self::Passed | Self::Miss | Self::Shared => None,
            Self::Hit(age) | Self::Doubtful(age) | Self::Stale(age) => Some(age),
        }
    }
}

/// What a sidecar has, for metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Usage {
    /// Answers in the cache, including those that do not count any more.
    pub entries: usize,
    /// What they weigh.
    pub bytes: u64,
    /// Open streams of invalidations.
    pub streams: usize,
}

/// See the crate.
pub struct Sidecar<E> {
    environment: E,
    settings: Settings,
    digester: Digester,
    state: Mutex<State>,
}

/// All that changes. It is never locked across a wait.
struct State {
    cache: Cache,
    changes: Changes,
    hit_rates: HitRates,
    /// The reads that are under way for the cache.
    flights: BTreeMap<Digest, Flight>,
    /// How many of them renew an entry.
    renewals: usize,
    map: Map,
    nodes: Nodes,
    streams: Streams,
    silence: Silence,
    hedges: Hedges,
}

impl<E: Environment> Sidecar<E> {
    /// One that knows nothing yet. It sends nothing before its first request.
    pub fn new(environment: E, settings: Settings) -> Arc<Self> {
        let state = State {
            cache: Cache::new(settings.cache_bytes),
            changes: Changes::new(),
            hit_rates: HitRates::new(),
            flights: BTreeMap::new(),
            renewals: 0,
            map: Map::default(),
            nodes: Nodes::new(settings.zone.clone(), environment.random()),
            streams: Streams::default(),
            silence: Silence::default(),
            hedges: Hedges::default(),
        };
        let digester = Digester::new(environment.random());
        Arc::new(Self { environment, settings, digester, state: Mutex::new(state) })
    }

    /// What it runs in.
    pub const fn environment(&self) -> &E {
        &self.environment
    }

    /// The answer to a request, if the cache has one that counts. It is the quick way of [`answer`](Self::answer).
    pub fn hit(&self, target: &str, region: &str, body: &[u8]) -> Option<Served> {
        let key = self.key(target, region, body)?;
        self.lock().hit(key, self.environment.now())
    }

    /// Answers a request.
    pub async fn answer(self: &Arc<Self>, call: Call) -> Served {
        let footprint = Footprint::of(&call, &self.lock().map);
        let answer = match footprint.effect {
            Effect::EventualRead => match self.key(&call.target, &call.region, &call.body) {
                Some(key) if footprint.is_batch_get => {
                    return self.read_batch(call, key, footprint).await;
                }
                Some(key) => return self.read_for_cache(call, key, footprint).await,
                None => {
                    let want = self.lock().want_uncached(&footprint, self.environment.now());
                    self.read(&call, &footprint, want).await.answer
                }
            },
            Effect::OtherRead => self.read(&call, &footprint, send::Want::Any).await.answer,
            Effect::Write | Effect::Unknown => self.write(&call, &footprint).await,
        };
        Served { answer: Arc::new(answer), source: Source::Passed }
    }

    /// What it has now.
    pub fn usage(&self) -> Usage {
        let state = self.lock();
        let (entries, bytes) = state.cache.size();
        Usage { entries, bytes, streams: state.streams.open() }
    }

    /// What the cache knows a request by; `None` if it is never cached.
    fn key(&self, target: &str, region: &str, body: &[u8]) -> Option<Digest> {
        let has_cache = self.settings.cache_bytes > 0 && !self.settings.max_age.is_zero();
        let operation = footprint::cached_operation(target).filter(|_| has_cache)?;
        self.digester.of_request(operation, region, body)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn find(&self, key: Digest, now: Duration) -> Option<Found<'_>> {
        self.cache.find(key, (&self.changes, &self.streams), now)
    }

    fn hit(&mut self, key: Digest, now: Duration) -> Option<Served> {
        let Found::Fresh(entry) = self.find(key, now)? else { return None };
        let (served, table) = (entry.serve(Source::Hit, now), entry.table);
        self.hit_rates.count(table, true, now);
        Some(served)
    }

    /// Changes the map. If keys may get other hashes, all answers end: a write would not find those that it concerns.
    fn change_map<T>(&mut self, now: Duration, change: impl FnOnce(&mut Map) -> T) -> T {
        let generation = self.map.generation();
        let outcome = change(&mut self.map);
        if self.map.generation() != generation {
            self.forget_all(now);
        }
        outcome
    }

    /// No answer counts any more, not even one that is on its way.
    fn forget_all(&mut self, now: Duration) {
        self.changes.note_all(now);
        self.cache.clear();
    }
}
