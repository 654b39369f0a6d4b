//! Reads that may be cached, where the cache has no fresh answer.
//!
//! Each request to a node is a flight of its own, which equal reads share. It goes on when they have stopped waiting for it.

use std::sync::Arc;
use std::time::Duration;

use stator_model::planted;
use stator_protocol::ApiError;
use stator_protocol::sidecar::{Mode, UNWATCHED};
use tokio::sync::watch;

use crate::cache::{Entry, Found, Watch};
use crate::changes::Moment;
use crate::digest::Digest;
use crate::environment::within;
use crate::footprint::Footprint;
use crate::send::{Reached, Want};
use crate::{Answer, Call, ENTRY_BYTES, Environment, Served, Sidecar, Source, State};

/// So many entries are renewed at a time, if their watches have ended or no node answers. Else a new leader would get all reads at once.
const RENEWALS: usize = 16;

/// A read that is under way.
#[derive(Clone)]
pub(crate) struct Flight {
    sent: Moment,
    answer: watch::Receiver<Option<Arc<Answer>>>,
}

/// What a flight is for.
struct Purpose {
    key: Digest,
    sent: Moment,
    want: Want,
    /// Whether its answer is to be kept.
    fills: bool,
    renews: bool,
    /// A key that changed a moment ago may do so again and again. It is not watched until it has been quiet until then.
    hot_until: Option<Duration>,
    answer: watch::Sender<Option<Arc<Answer>>>,
}

/// What a read does.
enum Plan {
    Answer(Served),
    /// It waits for a flight, which it starts if it has its purpose. After its patience it takes an old answer.
    Wait {
        flight: Flight,
        purpose: Option<Purpose>,
        patience: Option<Duration>,
    },
}

impl<E: Environment> Sidecar<E> {
    pub(crate) async fn read_for_cache(
        self: &Arc<Self>,
        call: Call,
        key: Digest,
        footprint: Footprint,
    ) -> Served {
        let environment = &self.environment;
        let shared_for = UNWATCHED.min(self.settings.max_age);
        let plan = self.lock().plan(key, &footprint, shared_for, environment.now());
        let (flight, purpose, patience) = match plan {
            Plan::Answer(served) => return served,
            Plan::Wait { flight, purpose, patience } => (flight, purpose, patience),
        };
        let source = if purpose.is_some() { Source::Miss } else { Source::Shared };
        if let Some(purpose) = purpose {
            environment.spawn(Arc::clone(self).fly(call, footprint, purpose));
        }
        if let Some(patience) = patience {
            let answer = within(environment, patience, flight.clone().answer()).await;
            if answer.is_none_or(|answer| answer.is_server_error())
                && let Some(served) = self.lock().stale(key, environment.now())
            {
                return served;
            }
        }
        Served { answer: flight.answer().await, source }
    }

    async fn fly(self: Arc<Self>, call: Call, footprint: Footprint, purpose: Purpose) {
        let reached = self.read(&call, &footprint, purpose.want).await;
        let (mut state, now) = (self.lock(), self.environment.now());
        state.renewals -= usize::from(purpose.renews);
        if state.flights.get(&purpose.key).is_some_and(|flight| flight.sent == purpose.sent) {
            state.flights.remove(&purpose.key);
        }
        let (answer, entry) =
            state.entry(reached, (&footprint, &purpose), (self.settings.max_age, now));
        match entry {
            Some(entry) => {
                if footprint.is_batch_get {
                    self.keep_items(&mut state, &call, &entry);
                }
                if answer.body.len() <= ENTRY_BYTES {
                    state.cache.keep(purpose.key, entry);
                }
            }
            None if answer.is_server_error() => {}
            None => state.cache.remove(purpose.key),
        }
        drop(state);
        purpose.answer.send_replace(Some(answer));
    }
}

impl Flight {
    async fn answer(mut self) -> Arc<Answer> {
        let answer = self.answer.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
        // The process ends.
        answer.unwrap_or_else(|| Arc::new(ApiError::unavailable().into()))
    }
}

impl State {
    /// How fresh a read must be to see own writes.
    pub(crate) fn want_uncached(&self, footprint: &Footprint, now: Duration) -> Want {
        let recent = self.changes.recent_until(&footprint.read_topics(), self.map.staleness(), now);
        let transactions: Vec<_> = footprint.transaction_topics().collect();
        let recent = recent
            .or_else(|| self.changes.recent_until(&transactions, self.map.transaction_lag()?, now));
        if recent.is_some() { Want::Latest } else { Want::Any }
    }

    /// A flight is shared for `shared_for` after it was sent.
    fn plan(
        &mut self,
        key: Digest,
        footprint: &Footprint,
        shared_for: Duration,
        now: Duration,
    ) -> Plan {
        if let Some(hit) = self.hit(key, now) {
            return Plan::Answer(hit);
        }
        let changed = self.changes.last(&footprint.read_topics());
        let flight =
            self.flights.get(&key).filter(|it| it.sent > changed || planted!(JoinsEarlierRead));
        let patience = self.silence.patience(flight.map_or(now, |it| it.sent.time()), now);
        let is_busy = flight.is_some() || self.renewals >= RENEWALS;
        let old = self.find(key, now);
        match old {
            Some(Found::Doubtful(entry) | Found::Expired(entry))
                if is_busy && patience.is_zero() =>
            {
                return Plan::Answer(entry.serve(Source::Stale, now));
            }
            Some(Found::Doubtful(entry)) if is_busy => {
                return Plan::Answer(entry.serve(Source::Doubtful, now));
            }
            Some(_) | None => {}
        }
        let patience = old.map(|_| patience);
        if let Some(flight) = flight.filter(|it| now < it.sent.time() + shared_for).cloned() {
            return Plan::Wait { flight, purpose: None, patience };
        }
        let (flight, purpose) = self.new_flight(key, footprint, patience.is_some(), now);
        Plan::Wait { flight, purpose: Some(purpose), patience }
    }

    fn new_flight(
        &mut self,
        key: Digest,
        footprint: &Footprint,
        renews: bool,
        now: Duration,
    ) -> (Flight, Purpose) {
        let fills = self.hit_rates.count(footprint.table(), false, now);
        let has_hash = footprint.parts.iter().all(|part| part.hash.is_some());
        let hot_until = self
            .changes
            .recent_until(&footprint.read_topics(), UNWATCHED, now)
            .filter(|_| has_hash);
        let want = match fills && footprint.is_direct {
            true if has_hash && hot_until.is_none() => Want::Watched,
            true => Want::Latest,
            false => self.want_uncached(footprint, now),
        };
        let (sent, (answer, receiver)) = (self.changes.moment(now), watch::channel(None));
        let flight = Flight { sent, answer: receiver };
        self.flights.insert(key, flight.clone());
        self.renewals += usize::from(renews);
        (flight, Purpose { key, sent, want, fills, renews, hot_until, answer })
    }

    /// The answer of a flight, and its entry if it may have one.
    fn entry(
        &mut self,
        Reached { answer, from, mode }: Reached,
        (footprint, purpose): (&Footprint, &Purpose),
        (max_age, now): (Duration, Duration),
    ) -> (Arc<Answer>, Option<Entry>) {
        let answer = Arc::new(answer);
        let is_current = footprint.generation == self.map.generation();
        let keep =
            answer.hints.keep.filter(|_| purpose.fills && answer.status == 200 && is_current);
        let (Some(keep), Some(part)) = (keep, footprint.parts.first()) else {
            return (answer, None);
        };
        let watch = match (keep.watched, mode) {
            (Some((hash, partition)), Mode::Watch(subscriber)) if Some(hash) == part.hash => {
                Some(Watch { from, subscriber, partition })
            }
            (Some(_), _) => {
                // It is another table by now, of the same name.
                self.map.distrust(&part.table);
                None
            }
            (None, _) => None,
        };
        let sent = if planted!(LateAnswerKept) { self.changes.moment(now) } else { purpose.sent };
        let born = if planted!(AgeFromArrival) { now } else { purpose.sent.time() };
        let lifetime = if watch.is_some() { keep.lifetime } else { keep.lifetime.min(UNWATCHED) };
        let expires = born.saturating_add(lifetime).min(purpose.hot_until.unwrap_or(Duration::MAX));
        let lag = if mode == Mode::Any { self.map.staleness() } else { Duration::ZERO };
        let ends = born.saturating_add(max_age.saturating_sub(lag));
        let (topics, table) = (footprint.read_topics(), footprint.table());
        (Arc::clone(&answer), Some(Entry { answer, sent, topics, table, expires, ends, watch }))
    }

    fn stale(&self, key: Digest, now: Duration) -> Option<Served> {
        Some(match self.find(key, now)? {
            Found::Fresh(entry) => entry.serve(Source::Hit, now),
            Found::Doubtful(entry) | Found::Expired(entry) => entry.serve(Source::Stale, now),
        })
    }
}
