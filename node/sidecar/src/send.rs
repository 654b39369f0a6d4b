//! Sends requests to nodes, and again to others where that is safe.
//!
//! | what happens | read | write |
//! |---|---|---|
//! | nothing was sent | another node | another node |
//! | the connection is lost after sending | another node | InternalServerError |
//! | an error of the node | another node, twice | that error |
//! | no answer for a while | another node too | wait |
//!
//! A destination at which a request takes long is probed, and left if it hangs.
//!
//! IMPORTANT: a write that may have been done is never sent again, not even a PutItem: it could overwrite that of another client.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::{Either, select};
use stator_model::planted;
use stator_protocol::ErrorCode;
use stator_protocol::sidecar::{DESCRIBE_ROUTES, Mode, Routes, RoutesInput};

use crate::environment::{with_jitter, within};
use crate::footprint::{Effect, Footprint};
use crate::nodes::Preferred;
use crate::{Answer, Call, Destination, Environment, Failure, Noted, Sidecar};

/// A request is given up after this long: a moment after a node gives it up, which can say more.
pub(crate) const LIMIT: Duration = Duration::from_secs(11);
/// A write begins no attempt after this long. One that was still connecting at the [`LIMIT`] would count as perhaps done.
const LAST_ATTEMPT: Duration = Duration::from_secs(9);
/// How long to wait once all destinations have failed, at first. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LAST_PAUSE: Duration = Duration::from_millis(500);
/// After so long an eventually consistent read of one partition goes to another replica too.
const HEDGE_AFTER: Duration = Duration::from_millis(200);
/// After so long any read of one partition does, and any other read: the first node may hang.
const DIRECT_PATIENCE: Duration = Duration::from_secs(2);
const PATIENCE: Duration = Duration::from_secs(5);
/// After so long without an answer its destination is probed. The result is there within the [`PATIENCE`] of the request.
const DOUBT_AFTER: Duration = Duration::from_secs(1);
/// So many errors of nodes end a read.
const ERRORS: usize = 3;
/// The least time between two fetches of one map, and that after a refusal.
const FETCH_PAUSE: Duration = Duration::from_secs(1);
const REFUSED_PAUSE: Duration = Duration::from_secs(30);

/// How fresh an eventually consistent read is to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Want {
    /// As the API promises.
    Any,
    /// It has every write that was acknowledged.
    Latest,
    /// Likewise, and it is watched.
    Watched,
}

/// An answer, and how it was got.
pub(crate) struct Reached {
    pub(crate) answer: Answer,
    pub(crate) from: Destination,
    pub(crate) mode: Mode,
}

/// One read in ten may be hedged, and ten at once.
#[derive(Default)]
pub(crate) struct Hedges(u8);

/// One request on its way.
struct Sending<'a, E> {
    sidecar: &'a Arc<Sidecar<E>>,
    call: &'a Call,
    footprint: &'a Footprint,
    began: Duration,
    /// Where it waits for an answer.
    pending: Mutex<Vec<Destination>>,
}

impl Hedges {
    fn earn(&mut self) {
        self.0 = (self.0 + 1).min(100);
    }

    fn spend(&mut self) -> bool {
        self.0.checked_sub(10).inspect(|left| self.0 = *left).is_some()
    }
}

impl Reached {
    fn nowhere(answer: Answer) -> Self {
        Self { answer, from: Destination::Endpoint, mode: Mode::Any }
    }
}

impl<E: Environment> Sidecar<E> {
    /// Sends a read until a node answers it.
    pub(crate) async fn read(
        self: &Arc<Self>,
        call: &Call,
        footprint: &Footprint,
        want: Want,
    ) -> Reached {
        let sending = Sending::begin(self, call, footprint);
        self.lock().hedges.earn();
        let (first, second) = (pin!(sending.until_answered(want)), pin!(sending.later(want)));
        match within(&self.environment, LIMIT, select(first, second)).await {
            Some(Either::Left((reached, _))) => reached,
            Some(Either::Right(((reached, is_hedge), _))) => {
                if !is_hedge {
                    sending.give_up();
                }
                reached
            }
            None => {
                sending.give_up();
                Reached::nowhere(unreachable())
            }
        }
    }

    /// Sends a write until a node has got it. The next read sees it.
    pub(crate) async fn write(self: &Arc<Self>, call: &Call, footprint: &Footprint) -> Answer {
        let sending = Sending::begin(self, call, footprint);
        let answer = match within(&self.environment, LIMIT, sending.until_answered(Want::Any)).await
        {
            Some(reached) => reached.answer,
            None if sending.give_up() => sending.unknown(),
            None => unreachable(),
        };
        let (mut state, now) = (self.lock(), self.environment.now());
        // Also after a condition has failed: the application will want to read what it met.
        state.changes.note(footprint.written_topics(), now);
        if call.target.contains("Transact") {
            state.changes.note(footprint.transaction_topics(), now);
        }
        let has_any_effect =
            footprint.effect == Effect::Unknown && !(400..500).contains(&answer.status);
        if has_any_effect || footprint.generation != state.map.generation() {
            state.forget_all(now);
        }
        answer
    }

    /// Fetches the map of a table, from the node that has just answered.
    async fn fetch_map(self: Arc<Self>, table: String, (from, region): (Destination, String)) {
        let input = RoutesInput { table_name: table.clone() };
        let body = serde_json::to_vec(&input).unwrap_or_default().into();
        let call = Call { target: DESCRIBE_ROUTES.to_owned(), region, headers: Vec::new(), body };
        let environment = &self.environment;
        let answer = within(environment, PATIENCE, environment.send(&from, &call, Mode::Any)).await;
        let answer = answer.and_then(Result::ok).filter(|answer| !answer.is_server_error());
        let routes = answer.as_ref().map(|it| serde_json::from_slice::<Routes>(&it.body).ok());
        let pause = if matches!(routes, Some(None)) { REFUSED_PAUSE } else { FETCH_PAUSE };
        let (mut state, now, routes) = (self.lock(), environment.now(), routes.flatten());
        routes.iter().for_each(|routes| state.nodes.set(routes));
        state.change_map(now, |map| map.set(&table, routes, now, with_jitter(environment, pause)));
    }

    async fn probe(self: Arc<Self>, to: Destination) {
        let is_up = within(&self.environment, PATIENCE, self.environment.probe(&to)).await;
        let is_left = self.lock().nodes.probed(&to, is_up == Some(true), self.environment.now());
        if is_left {
            self.environment.note(Noted::Left(to));
        }
    }
}

impl<'a, E: Environment> Sending<'a, E> {
    fn begin(sidecar: &'a Arc<Sidecar<E>>, call: &'a Call, footprint: &'a Footprint) -> Self {
        let began = sidecar.environment.now();
        sidecar.lock().silence.asked(began);
        Self { sidecar, call, footprint, began, pending: Mutex::default() }
    }

    /// Tries one destination after the other, and all of them again after a pause.
    async fn until_answered(&self, want: Want) -> Reached {
        let environment = &self.sidecar.environment;
        let is_read = matches!(self.footprint.effect, Effect::EventualRead | Effect::OtherRead);
        let (mut tried, mut pause, mut errors) = (Vec::new(), FIRST_PAUSE, 0);
        loop {
            if !is_read && environment.now() > self.began + LAST_ATTEMPT {
                return Reached::nowhere(unreachable());
            }
            let Some(to) = self.choose(want, &tried) else {
                tried.clear();
                environment.sleep(with_jitter(environment, pause)).await;
                pause = LAST_PAUSE.min(2 * pause);
                continue;
            };
            let mode = match want {
                Want::Any => Mode::Any,
                Want::Latest => Mode::Leader,
                Want::Watched => self
                    .sidecar
                    .subscriber(&to, &self.call.region)
                    .map_or(Mode::Leader, Mode::Watch),
            };
            match self.send(&to, mode).await {
                Ok(answer) if is_read && answer.is_server_error() && errors + 1 < ERRORS => {
                    errors += 1
                }
                Ok(answer) => return Reached { answer, from: to, mode },
                Err(Failure::Lost) if !is_read && !planted!(UnknownWriteRepeated) => {
                    return Reached::nowhere(self.unknown());
                }
                Err(Failure::Lost | Failure::NotSent) => {}
            }
            tried.push(to);
        }
    }

    /// Sends a read a second time if the first takes long. Returns whether that was as early as a hedge.
    async fn later(&self, want: Want) -> (Reached, bool) {
        let Self { sidecar, footprint, .. } = self;
        sidecar.environment.sleep(HEDGE_AFTER).await;
        let is_hedge = footprint.is_direct && footprint.effect == Effect::EventualRead && {
            let mut state = sidecar.lock();
            state.want_uncached(footprint, sidecar.environment.now()) == Want::Any
                && state.hedges.spend()
        };
        if !is_hedge {
            let patience = if footprint.is_direct { DIRECT_PATIENCE } else { PATIENCE };
            sidecar.environment.sleep(patience - HEDGE_AFTER).await;
        }
        sidecar.environment.note(Noted::Hedged);
        (self.until_answered(if is_hedge { Want::Any } else { want }).await, is_hedge)
    }

    fn choose(&self, want: Want, tried: &[Destination]) -> Option<Destination> {
        let Self { sidecar, footprint, .. } = self;
        let (mut guard, pending) = (sidecar.lock(), self.pending());
        let state = &mut *guard;
        let part = footprint.parts.first().filter(|_| footprint.is_direct);
        let preferred = match part.and_then(|part| state.map.replicas(part)) {
            None => Preferred::Any,
            Some(replicas) if footprint.effect == Effect::EventualRead && want == Want::Any => {
                Preferred::Replica(replicas)
            }
            Some(replicas) => Preferred::Leader(replicas),
        };
        // Behind the endpoint may be another node the next time. But first its probe has to show that it does not hang as a whole.
        let now = sidecar.environment.now();
        let takes_two =
            |to: &Destination| *to == Destination::Endpoint && now >= self.began + PATIENCE;
        let is_excluded =
            |to: &Destination| tried.contains(to) || (pending.contains(to) && !takes_two(to));
        let (chosen, probes) = state.nodes.choose(preferred, is_excluded, now);
        drop((guard, pending));
        probes.into_iter().for_each(|to| sidecar.environment.spawn(Arc::clone(sidecar).probe(to)));
        chosen
    }

    /// Sends it once, and learns from what comes of it.
    async fn send(&self, to: &Destination, mode: Mode) -> Result<Answer, Failure> {
        let Self { sidecar, call, footprint, .. } = self;
        self.pending().push(to.clone());
        let mut sent = pin!(sidecar.environment.send(to, call, mode));
        let result = match within(&sidecar.environment, DOUBT_AFTER, sent.as_mut()).await {
            Some(result) => result,
            None => {
                if sidecar.lock().nodes.doubt(to) {
                    sidecar.environment.spawn(Arc::clone(sidecar).probe(to.clone()));
                }
                sent.await
            }
        };
        self.pending().retain(|pending| pending != to);
        let (mut state, now) = (sidecar.lock(), sidecar.environment.now());
        let answer = result.inspect_err(|_| state.nodes.failed(to, now))?;
        if answer.is_last {
            state.nodes.failed(to, now);
        }
        if !answer.is_server_error() {
            state.silence.answered();
        }
        if answer.rejects_credentials() {
            state.forget_all(now);
        }
        let learn = |leader| state.change_map(now, |map| map.learn(&footprint.parts, leader, now));
        let due = answer.hints.leader.map(learn);
        drop(state);
        for table in due.into_iter().flatten() {
            let from = (to.clone(), call.region.clone());
            sidecar.environment.spawn(Arc::clone(sidecar).fetch_map(table, from));
        }
        Ok(answer)
    }

    /// Avoids the nodes that have not answered. Returns whether there are any.
    fn give_up(&self) -> bool {
        let (environment, pending) = (&self.sidecar.environment, self.pending().clone());
        for to in &pending {
            self.sidecar.lock().nodes.failed(to, environment.now());
            environment.note(Noted::Unanswered(to.clone()));
        }
        !pending.is_empty()
    }

    fn unknown(&self) -> Answer {
        self.sidecar.environment.note(Noted::WriteUnknown);
        let text = "The node did not answer the sidecar: the request may have been carried out";
        Answer::error(ErrorCode::InternalServerError, text)
    }

    fn pending(&self) -> MutexGuard<'_, Vec<Destination>> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn unreachable() -> Answer {
    let text = "No node answers the sidecar, whose log says why. Nothing was changed; try again";
    Answer::error(ErrorCode::ServiceUnavailable, text)
}

#[cfg(test)]
mod tests {
    use std::future::{pending, poll_fn};
    use std::task::{Context, Poll, Waker};

    use bytes::Bytes;
    use futures_util::FutureExt as _;
    use futures_util::stream::BoxStream;
    use stator_model::{NodeId, PartitionId};
    use stator_protocol::sidecar::{Leader, SubscriberId};

    use super::*;
    use crate::Settings;
    use crate::map::TABLES;
    use crate::map::tests::routes;

    /// Each attempt to connect takes its time, and fails.
    struct Unreachable {
        now: Mutex<Duration>,
        connecting: Duration,
    }

    impl Environment for Unreachable {
        fn now(&self) -> Duration {
            *self.now.lock().unwrap()
        }

        fn random(&self) -> u128 {
            7
        }

        fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send {
            let end = self.now() + length;
            poll_fn(move |_| if self.now() >= end { Poll::Ready(()) } else { Poll::Pending })
        }

        fn spawn(&self, _: impl Future<Output = ()> + Send + 'static) {}

        async fn probe(&self, _: &Destination) -> bool {
            false
        }

        async fn send(&self, _: &Destination, _: &Call, _: Mode) -> Result<Answer, Failure> {
            self.sleep(self.connecting).await;
            Err(Failure::NotSent)
        }

        async fn watch(
            &self,
            _: &Destination,
            _: SubscriberId,
            _: &str,
        ) -> Option<BoxStream<'static, Bytes>> {
            pending().await
        }

        fn note(&self, _: Noted) {}
    }

    #[test]
    fn a_write_that_was_never_sent_is_known_not_to_be_done() {
        for connecting in (1..=20).map(|tenths| Duration::from_millis(100 * tenths)) {
            let settings = Settings { cache_bytes: 0, max_age: Duration::ZERO, zone: None };
            let sidecar = Sidecar::new(Unreachable { now: Mutex::default(), connecting }, settings);
            let mut served = pin!(sidecar.answer(Call {
                target: "DynamoDB_20120810.PutItem".to_owned(),
                region: "us-east-1".to_owned(),
                headers: Vec::new(),
                body: Bytes::from_static(br#"{"TableName":"notes","Item":{"id":{"S":"1"}}}"#),
            }));
            let status = loop {
                match served.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                    Poll::Ready(served) => break served.answer.status,
                    Poll::Pending => *sidecar.environment.now.lock().unwrap() += FIRST_PAUSE,
                }
            };
            assert_eq!(status, 503, "when connecting takes {connecting:?}");
        }
    }

    /// Answers each request at once, with routes that have this secret, and names a leader.
    struct Answering(Mutex<[u8; 16]>);

    impl Environment for Answering {
        fn now(&self) -> Duration {
            Duration::ZERO
        }

        fn random(&self) -> u128 {
            7
        }

        fn sleep(&self, _: Duration) -> impl Future<Output = ()> + Send {
            pending()
        }

        fn spawn(&self, _: impl Future<Output = ()> + Send + 'static) {}

        async fn probe(&self, _: &Destination) -> bool {
            true
        }

        async fn send(&self, _: &Destination, _: &Call, _: Mode) -> Result<Answer, Failure> {
            let hash_secret = *self.0.lock().unwrap();
            let body = serde_json::to_vec(&Routes { hash_secret, ..routes("") }).unwrap();
            let mut answer = Answer::new(200, body.into());
            answer.hints.leader =
                Some(Leader { partition: PartitionId::new(2), node: NodeId::new(1) });
            Ok(answer)
        }

        async fn watch(
            &self,
            _: &Destination,
            _: SubscriberId,
            _: &str,
        ) -> Option<BoxStream<'static, Bytes>> {
            None
        }

        fn note(&self, _: Noted) {}
    }

    #[test]
    fn all_answers_end_when_a_table_has_other_hashes_or_the_maps_are_forgotten() {
        let settings = Settings { cache_bytes: 1 << 20, max_age: LIMIT, zone: None };
        let sidecar = Sidecar::new(Answering(Mutex::default()), settings);
        let all_ended = || sidecar.lock().changes.last(&[]);
        let [first, same, other] = [1_u8, 1, 2].map(|secret| {
            *sidecar.environment.0.lock().unwrap() = [secret; 16];
            let from = (Destination::Endpoint, "us-east-1".to_owned());
            Arc::clone(&sidecar).fetch_map("notes".to_owned(), from).now_or_never().unwrap();
            all_ended()
        });
        assert!(first == same && same < other);
        for table in 0..TABLES {
            assert_eq!(all_ended(), other);
            let call = Call {
                target: "DynamoDB_20120810.GetItem".to_owned(),
                region: "us-east-1".to_owned(),
                headers: Vec::new(),
                body: format!(r#"{{"TableName":"table-{table}","ConsistentRead":true}}"#).into(),
            };
            sidecar.answer(call).now_or_never().unwrap();
        }
        assert!(all_ended() > other);
    }
}
