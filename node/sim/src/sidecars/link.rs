//! The links between pods and nodes, and the time of the pods: requests and answers come late or not at all, and streams break.

use std::collections::BTreeMap;
use std::future::pending;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{Either, select};
use futures_util::stream::{self, BoxStream, StreamExt as _};
use stator_protocol::sidecar::{Mode, SubscriberId};
use stator_sidecar::{Answer, Call, Destination, Environment, Failure, Noted};
use tokio::sync::{mpsc, oneshot, watch};

use super::nodes;
use crate::environment::Surroundings;
use crate::flight::{OwnTask, Purpose};
use crate::invariants::sidecars::Model;
use crate::plan::{SidecarsPlan, Weather};
use crate::random::Random;
use crate::task::Task;
use crate::violation::Verdict;

/// What a node does for a pod. If the node does not run, it is dropped.
type Request = Box<dyn FnOnce(Arc<Surroundings>) -> OwnTask + Send>;
/// Tasks that pods have begun, requests that reach nodes, and lines for the trace.
type Outgoing = (Vec<(usize, Task<Verdict>)>, Vec<(usize, Request)>, Vec<String>);

/// What all pods have in common.
pub(super) struct Wire {
    inner: Mutex<Inner>,
    model: Mutex<Model>,
    is_healed: watch::Sender<bool>,
}

struct Inner {
    time: u64,
    nodes: usize,
    weather: Weather,
    random: Random,
    /// By when they are due, and by number.
    timers: BTreeMap<(u64, u64), oneshot::Sender<()>>,
    waits: u64,
    /// Pods and nodes between which nothing passes until then.
    cuts: BTreeMap<(usize, usize), u64>,
    /// A stream breaks when its sender is dropped.
    streams: Vec<((usize, usize), oneshot::Sender<()>)>,
    outgoing: Outgoing,
}

/// What the sidecar of one pod runs in.
pub(super) struct Link {
    pub(super) pod: usize,
    pub(super) wire: Arc<Wire>,
}

impl Wire {
    pub(super) fn new(plan: &SidecarsPlan, random: Random) -> Arc<Self> {
        let (timers, cuts, streams, outgoing) = Default::default();
        let (nodes, weather) = (plan.cluster.nodes, plan.weather);
        let inner =
            Inner { time: 0, nodes, weather, random, timers, waits: 0, cuts, streams, outgoing };
        let model = Mutex::new(Model::new(plan.max_age));
        Arc::new(Self { inner: Mutex::new(inner), model, is_healed: watch::Sender::default() })
    }

    pub(super) fn model(&self) -> MutexGuard<'_, Model> {
        self.model.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn time(&self) -> u64 {
        self.lock().time
    }

    pub(super) fn trace(&self, line: String) {
        self.lock().outgoing.2.push(line);
    }

    /// It is so late.
    pub(super) fn advance(&self, time: u64) -> Outgoing {
        let mut inner = self.lock();
        inner.time = time;
        while inner
            .timers
            .first_entry()
            .filter(|first| first.key().0 <= time)
            .map(|it| it.remove())
            .is_some()
        {}
        std::mem::take(&mut inner.outgoing)
    }

    pub(super) fn wakes_at(&self) -> u64 {
        let timers = &mut self.lock().timers;
        while timers
            .first_entry()
            .filter(|first| first.get().is_closed())
            .map(|it| it.remove())
            .is_some()
        {}
        timers.keys().next().map_or(u64::MAX, |(due, _)| *due)
    }

    pub(super) async fn sleep(&self, millis: u64) {
        let (timer, due) = oneshot::channel();
        {
            let mut inner = self.lock();
            inner.waits += 1;
            let key = (inner.time + millis, inner.waits);
            inner.timers.insert(key, timer);
        }
        // It is dropped when it is due.
        let _ = due.await;
    }

    /// Cuts a link, which breaks its streams.
    pub(super) fn cut(&self, pod: usize, node: usize, until: u64) {
        let mut inner = self.lock();
        inner.cuts.insert((pod, node), until);
        inner.streams.retain(|(way, _)| *way != (pod, node));
    }

    /// Everything passes again, and pods notice which streams are broken.
    pub(super) fn heal(&self) {
        let mut inner = self.lock();
        inner.weather = Weather::CALM;
        inner.cuts.clear();
        self.is_healed.send_replace(true);
    }

    pub(super) fn is_healed(&self) -> bool {
        *self.is_healed.borrow()
    }

    /// Waits until something has gone one way. Returns whether it has arrived.
    async fn carry(&self, way: (usize, usize)) -> bool {
        self.delay().await;
        let Inner { cuts, time, random, weather, .. } = &mut *self.lock();
        cuts.get(&way).is_none_or(|until| *time >= *until) && !random.chance(weather.lost, 4_000)
    }

    async fn delay(&self) {
        let delay = {
            let Inner { weather, random, .. } = &mut *self.lock();
            weather.delay(random)
        };
        self.sleep(delay).await;
    }

    fn chance(&self, times: u64, of: u64) -> bool {
        self.lock().random.chance(times, of)
    }

    /// Has a node do work. Returns whether it has begun.
    async fn deliver<F>(
        &self,
        node: usize,
        work: impl FnOnce(Arc<Surroundings>) -> F + Send + 'static,
    ) -> bool
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let (begins, begun) = oneshot::channel();
        let request = move |here| {
            let _ = begins.send(());
            let work = work(here);
            OwnTask::new(Purpose::Client, async move {
                work.await;
                false
            })
        };
        self.lock().outgoing.1.push((node, Box::new(request)));
        begun.await.is_ok()
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Link {
    /// This pod and the place of a node. Behind the endpoint is any.
    fn way(&self, to: &Destination) -> (usize, usize) {
        let Inner { random, nodes, .. } = &mut *self.wire.lock();
        let node = match to {
            Destination::Endpoint => random.place(*nodes),
            Destination::Node(node) => usize::try_from(node.id.get() - 1).unwrap_or_default(),
        };
        (self.pod, node)
    }

    /// A connection that ends, or that stays silent.
    async fn lost<T>(&self) -> Result<T, Failure> {
        if self.wire.chance(1, 4) { pending().await } else { Err(Failure::Lost) }
    }
}

impl Environment for Link {
    fn now(&self) -> Duration {
        Duration::from_millis(self.wire.time())
    }

    fn random(&self) -> u128 {
        u128::from_le_bytes(self.wire.lock().random.secret())
    }

    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send {
        self.wire.sleep(u64::try_from(length.as_micros().div_ceil(1_000)).unwrap_or_default())
    }

    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        let task = Task::new(async move {
            work.await;
            Ok(())
        });
        self.wire.lock().outgoing.0.push((self.pod, task));
    }

    async fn probe(&self, to: &Destination) -> bool {
        let way = self.way(to);
        self.wire.carry(way).await && self.wire.deliver(way.1, |_| async {}).await
    }

    async fn send(&self, to: &Destination, call: &Call, mode: Mode) -> Result<Answer, Failure> {
        let (way, call, count) = (self.way(to), call.clone(), self.wire.lock().nodes);
        if !self.wire.carry(way).await {
            return if self.wire.chance(2, 3) { Err(Failure::NotSent) } else { self.lost().await };
        }
        let (reply, answer) = oneshot::channel();
        let work = move |here| async move {
            drop(reply.send(nodes::answer(here, call, mode, count).await))
        };
        if !self.wire.deliver(way.1, work).await {
            return Err(Failure::NotSent);
        }
        match answer.await {
            Ok(answer) if self.wire.carry(way).await => Ok(answer),
            Ok(_) | Err(_) => self.lost().await,
        }
    }

    async fn watch(
        &self,
        to: &Destination,
        subscriber: SubscriberId,
        _region: &str,
    ) -> Option<BoxStream<'static, Bytes>> {
        let (way, (sender, frames)) = (self.way(to), mpsc::unbounded_channel());
        let work = move |here| nodes::watch(here, subscriber, sender);
        if !(self.wire.carry(way).await && self.wire.deliver(way.1, work).await) {
            return None;
        }
        let (breaks, broken) = oneshot::channel();
        self.wire.lock().streams.push((way, breaks));
        let state = (Arc::clone(&self.wire), frames, broken);
        let mut pieces = stream::unfold(state, |(wire, mut frames, mut broken)| async move {
            let piece = match select(&mut broken, pin!(frames.recv())).await {
                Either::Right((piece, _)) => piece,
                Either::Left(_) => None,
            };
            if piece.is_none() && wire.chance(1, 3) {
                // The pod does not notice it.
                let _ = wire.is_healed.subscribe().wait_for(|is_healed| *is_healed).await;
            }
            wire.delay().await;
            Some((piece?, (wire, frames, broken)))
        })
        .boxed();
        // The head of the answer comes with the first frame.
        let first = pieces.next().await?;
        Some(stream::iter([first]).chain(pieces).boxed())
    }

    fn note(&self, what: Noted) {
        let figures = &mut self.wire.model().figures;
        match what {
            Noted::Hedged => figures.hedged += 1,
            Noted::WriteUnknown => figures.unknown += 1,
            Noted::Invalidated(count) => figures.invalidations += count as u64,
            Noted::Unanswered(_) | Noted::Left(_) => {}
        }
    }
}
