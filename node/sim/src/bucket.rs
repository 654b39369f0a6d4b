//! The one bucket of the world, as nodes reach it: slow, failing, hanging or gone.
//!
//! A request is carried out at one moment and answered at a later one. Once it is sent it does not need its process: a put may be
//! stored after that has died, and after its answer said that it failed.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::FutureExt as _;
use stator_archive::{Bucket, BucketError, Listed, MemoryBucket, Pending};
use tokio::sync::oneshot;

use crate::clock::Clock;
use crate::plan::Faults;
use crate::random::Random;

/// How long a request hangs at most, in milliseconds.
const LONGEST: u64 = 6_000;

/// See the module.
pub struct RemoteBucket {
    objects: Arc<MemoryBucket>,
    /// True milliseconds since the run began.
    time: Arc<AtomicU64>,
    /// Milliseconds that all clocks have skipped.
    skipped: Arc<AtomicU64>,
    state: Mutex<State>,
}

struct State {
    random: Random,
    faults: Faults,
    /// All requests fail before then.
    gone_until: u64,
    /// What is still to happen, by its time and a number.
    due: BTreeMap<(u64, u64), Box<dyn FnOnce() + Send>>,
    numbers: u64,
}

/// What becomes of a request, in milliseconds from now.
struct Fate {
    carried_out: Option<u64>,
    answered: u64,
    fails: bool,
}

impl State {
    fn fate(&mut self, time: u64) -> Fate {
        let Self { random, faults, .. } = self;
        let most = if random.chance(faults.hung, 1_000) { LONGEST } else { faults.slowest };
        let answered = random.below(most + 1);
        if time < self.gone_until {
            return Fate { carried_out: None, answered, fails: true };
        }
        let fails = random.chance(faults.failed, 1_000);
        let carried_out = match random.below(3) {
            0 if fails => None,
            1 if fails => Some(random.below(LONGEST)),
            _ => Some(random.below(answered + 1)),
        };
        Fate { carried_out, answered, fails }
    }
}

impl RemoteBucket {
    /// An empty one, without faults. Its clock is true.
    pub fn new(random: Random) -> Self {
        let [time, skipped] = [(); 2].map(|()| Arc::new(AtomicU64::new(0)));
        let shown = [&time, &skipped].map(Arc::clone);
        let clock = move || {
            Clock::exact().now(shown.iter().map(|it| it.load(Ordering::Relaxed)).sum()).wall
        };
        let (faults, due) = Default::default();
        let state = Mutex::new(State { random, faults, gone_until: 0, due, numbers: 0 });
        Self { objects: Arc::new(MemoryBucket::new(clock)), time, skipped, state }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What it holds, without delays and faults.
    pub fn objects(&self) -> Arc<dyn Bucket> {
        Arc::<MemoryBucket>::clone(&self.objects)
    }

    /// It has these faults from now on, and an outage is over.
    pub fn set_faults(&self, faults: Faults) {
        let mut state = self.lock();
        (state.faults, state.gone_until) = (faults, 0);
    }

    /// All requests fail until then.
    pub fn go_away(&self, until: u64) {
        self.lock().gone_until = until;
    }

    /// It is so late: all that is due happens.
    pub fn set_time(&self, time: u64) {
        self.time.store(time, Ordering::Relaxed);
        let due: Vec<_> = self.lock().due.extract_if(..=(time, u64::MAX), |_, _| true).collect();
        due.into_iter().for_each(|(_, happen)| happen());
    }

    /// Sets its clock forward.
    pub fn skip(&self, millis: u64) {
        self.skipped.fetch_add(millis, Ordering::Relaxed);
    }

    /// When the next thing happens, if anything is under way.
    pub fn wakes_at(&self) -> Option<u64> {
        self.lock().due.first_key_value().map(|((at, _), _)| *at)
    }

    fn after(&self, millis: u64, happen: impl FnOnce() + Send + 'static) {
        if millis == 0 {
            return happen();
        }
        let mut state = self.lock();
        state.numbers += 1;
        let at = (self.time.load(Ordering::Relaxed) + millis, state.numbers);
        state.due.insert(at, Box::new(happen));
    }

    fn request<T: Send + 'static>(
        &self,
        work: impl FnOnce(&MemoryBucket) -> Option<Result<T, BucketError>> + Send + 'static,
    ) -> Pending<'_, T> {
        let fate = self.lock().fate(self.time.load(Ordering::Relaxed));
        let ((done, outcome), (answer, answered)) = (oneshot::channel(), oneshot::channel());
        if let Some(millis) = fate.carried_out {
            let objects = Arc::clone(&self.objects);
            self.after(millis, move || drop(done.send(work(&objects))));
        }
        self.after(fate.answered, move || _ = answer.send(()));
        Box::pin(async move {
            let _ = answered.await;
            let outcome = if fate.fails { None } else { outcome.await.ok().flatten() };
            outcome
                .unwrap_or_else(|| Err(BucketError::Failed("503 Service Unavailable".to_owned())))
        })
    }
}

impl Bucket for RemoteBucket {
    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> Pending<'a, ()> {
        let name = name.to_owned();
        self.request(move |objects| objects.put(&name, bytes).now_or_never())
    }

    fn get<'a>(&'a self, name: &'a str, range: Range<u64>) -> Pending<'a, Bytes> {
        let name = name.to_owned();
        self.request(move |objects| objects.get(&name, range).now_or_never())
    }

    fn list<'a>(&'a self, folder: &'a str) -> Pending<'a, Vec<Listed>> {
        let folder = folder.to_owned();
        self.request(move |objects| objects.list(&folder).now_or_never())
    }

    fn folders<'a>(&'a self, folder: &'a str) -> Pending<'a, Vec<String>> {
        let folder = folder.to_owned();
        self.request(move |objects| objects.folders(&folder).now_or_never())
    }

    fn delete<'a>(&'a self, name: &'a str) -> Pending<'a, ()> {
        let name = name.to_owned();
        self.request(move |objects| objects.delete(&name).now_or_never())
    }
}
