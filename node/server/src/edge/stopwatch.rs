//! How long the task of a connection runs, and how long it waits for a thread once it could run.

use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use crate::clock;

/// See the module. Times are nanoseconds of [`clock::running`].
#[derive(Debug)]
pub(super) struct Stopwatch {
    task: Waker,
    /// When the task was woken; 0 if it was not since it last began to run.
    woken: AtomicU64,
    /// When it last began to run, and how long it had waited for that.
    began: AtomicU64,
    waited: AtomicU64,
    /// The sums of the times before.
    all_worked: AtomicU64,
    all_waited: AtomicU64,
}

/// What a [`Stopwatch`] shows.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub(super) at: Duration,
    pub(super) worked: Duration,
    pub(super) waited: Duration,
}

impl Stopwatch {
    /// One for the calling task.
    pub(super) async fn new() -> Arc<Self> {
        let task = poll_fn(|cx| Poll::Ready(cx.waker().clone())).await;
        let [woken, began, waited, all_worked, all_waited] = Default::default();
        Arc::new(Self { task, woken, began, waited, all_worked, all_waited })
    }

    /// Measures work of that task.
    pub(super) async fn measure<F: Future>(self: &Arc<Self>, mut work: Pin<&mut F>) -> F::Output {
        let waker = Waker::from(Arc::clone(self));
        poll_fn(|_| {
            let (woken, began) = (self.woken.swap(0, Relaxed), now());
            let waited = if woken == 0 { 0 } else { began.saturating_sub(woken) };
            self.began.store(began, Relaxed);
            self.waited.store(waited, Relaxed);
            add(&self.all_waited, waited);
            let done = work.as_mut().poll(&mut Context::from_waker(&waker));
            add(&self.all_worked, now().saturating_sub(began));
            done
        })
        .await
    }

    /// What it shows to the task itself.
    pub(super) fn read(&self) -> Reading {
        let at = now();
        let worked = self.all_worked.load(Relaxed) + at.saturating_sub(self.began.load(Relaxed));
        let [at, worked, waited] =
            [at, worked, self.all_waited.load(Relaxed)].map(Duration::from_nanos);
        Reading { at, worked, waited }
    }

    /// How long the task has waited before it began to run this time; zero for all but the first call.
    pub(super) fn take_wait(&self) -> Duration {
        Duration::from_nanos(self.waited.swap(0, Relaxed))
    }
}

impl Wake for Stopwatch {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if self.woken.load(Relaxed) == 0 {
            self.woken.store(now(), Relaxed);
        }
        self.task.wake_by_ref();
    }
}

/// Only the task writes its sums.
fn add(sum: &AtomicU64, more: u64) {
    sum.store(sum.load(Relaxed) + more, Relaxed);
}

fn now() -> u64 {
    u64::try_from(clock::running().as_nanos()).unwrap_or(u64::MAX)
}
