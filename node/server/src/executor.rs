//! Runs requests, the core and the applier on as few threads as keep up with them (ADR 41).
//!
//! A thread without a task becomes the **poller**: it drives a tokio runtime of one thread, which has all sockets and timers, and the
//! tasks of the peer transport. When that has woken tasks of the executor, the same thread leaves the runtime and runs them. So a
//! message is read, handled and answered without a hand-over. `schedule` decides when another thread is woken.
//!
//! IMPORTANT: what may block, as on the store, is started with [`Executor::spawn`]. A task of `tokio::spawn` runs in the poller, and
//! no socket is read until it returns.

mod pauses;
mod schedule;

use std::cell::OnceCell;
use std::future::poll_fn;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak, mpsc};
use std::task::Poll;
use std::time::Duration;
use std::{io, thread};

use async_task::Runnable;
pub use async_task::Task;
use tokio::runtime::{Builder, Handle, Runtime};

use self::pauses::{BEAT_EVERY, Pauses};
use self::schedule::{Class, Help, Schedule, Step, TaskCounts};
use crate::clock;

/// How long a task may take to return once the executor ends.
const END_TIME: Duration = Duration::from_secs(1);
/// The core and the applier.
const VITAL_TASKS: usize = 2;

thread_local! {
    static CURRENT: OnceCell<Executor> = const { OnceCell::new() };
}

/// See the module. Clones are the same executor.
#[derive(Clone)]
pub struct Executor(Arc<Shared>);

struct Shared {
    schedule: Mutex<Schedule<Runnable>>,
    watchdog: Condvar,
    tokio: Handle,
    pauses: Pauses,
}

/// The threads of an [`Executor`]. When this is dropped, they end, and so do its tasks.
pub struct ExecutorThreads {
    executor: Executor,
    runtime: Option<Arc<Runtime>>,
    /// Closed when all have ended.
    running: Mutex<mpsc::Receiver<()>>,
}

impl ExecutorThreads {
    /// For so many nodes, each of which may have so many requests that block at one time.
    ///
    /// # Errors
    /// If a thread cannot be started.
    pub fn start(nodes: usize, requests: usize) -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().thread_name("edge").build()?;
        let executor = Executor(Arc::new(Shared {
            schedule: Mutex::new(Schedule::new(nodes * requests)),
            watchdog: Condvar::new(),
            tokio: runtime.handle().clone(),
            pauses: Pauses::new(clock::running()),
        }));
        runtime.spawn(beat(Arc::downgrade(&executor.0)));
        let (runtime, (runs, running)) = (Arc::new(runtime), mpsc::channel());
        let threads =
            Self { executor, runtime: Some(Arc::clone(&runtime)), running: running.into() };
        // One is left to poll if all tasks block.
        for _ in 0..=nodes * (requests + VITAL_TASKS) {
            let (executor, runtime, runs) =
                (threads.executor.clone(), Arc::clone(&runtime), runs.clone());
            thread::Builder::new().name("edge".to_owned()).spawn(move || {
                CURRENT.with(|current| current.get_or_init(|| executor).0.work(&runtime));
                drop((runtime, runs));
            })?;
        }
        let executor = threads.executor.clone();
        thread::Builder::new().name("watchdog".to_owned()).spawn(move || executor.0.watch())?;
        Ok(threads)
    }
}

impl std::ops::Deref for ExecutorThreads {
    type Target = Executor;

    fn deref(&self) -> &Executor {
        &self.executor
    }
}

impl Drop for ExecutorThreads {
    fn drop(&mut self) {
        let shared = &self.executor.0;
        let sleeping = shared.lock().end();
        wake(sleeping);
        shared.watchdog.notify_one();
        let _ = self.running.get_mut().map(|running| running.recv_timeout(END_TIME));
        // A task that still blocks keeps the runtime: its timers would panic without.
        if let Some(runtime) = self.runtime.take().and_then(Arc::into_inner) {
            runtime.shutdown_timeout(END_TIME);
        }
        // Not under the lock: a task that is dropped wakes others.
        let _inside = shared.tokio.enter();
        std::iter::from_fn(|| shared.lock().discard()).for_each(drop);
    }
}

impl Executor {
    /// Starts a task that may block. It is cancelled when the result is dropped.
    pub fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Task<T> {
        self.spawn_as(Class::Request, work)
    }

    /// Starts one that is cancelled only when the executor ends.
    pub fn spawn_for_ever(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.0.tokio.spawn(self.spawn(work));
    }

    /// Starts the core or the applier of a node. Requests cannot keep it from a thread, however many wait or block.
    pub(crate) fn spawn_vital(&self, work: impl Future<Output = ()> + Send + 'static) -> Task<()> {
        self.spawn_as(Class::Vital, work)
    }

    fn spawn_as<T: Send + 'static>(
        &self,
        class: Class,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Task<T> {
        let shared = Arc::clone(&self.0);
        let (runnable, task) = async_task::spawn(work, move |runnable| {
            let now = clock::running();
            shared.change(|schedule| schedule.push(class, runnable, now));
        });
        runnable.schedule();
        task
    }

    /// The runtime of the poller, for tasks that never block.
    pub fn poller(&self) -> &Handle {
        &self.0.tokio
    }

    /// For how long the tasks of the poller have run.
    pub(crate) fn poller_time(&self) -> Duration {
        self.0.tokio.metrics().worker_total_busy_duration(0)
    }

    pub(crate) fn tasks(&self) -> TaskCounts {
        self.0.lock().counts()
    }

    /// Runs work on the calling thread, with the sockets and timers of the executor.
    pub fn block_on<F: Future>(&self, work: F) -> F::Output {
        self.0.tokio.block_on(work)
    }

    /// From now on only vital tasks run.
    pub(crate) fn suspend_requests(&self) {
        self.0.lock().suspend_requests();
    }
}

/// The calling task will keep its thread for long: another thread takes over the sockets and the tasks that wait.
pub(crate) fn relieve() {
    CURRENT.with(|current| current.get().map(|executor| executor.0.change(Schedule::relieve)));
}

/// The earliest time at which something has arrived that the calling task reads from a socket `now`. That is before `now` only during
/// the `backlog` after a pause.
pub(crate) fn earliest_arrival(now: Duration, backlog: Duration) -> Duration {
    CURRENT
        .with(|current| current.get().map_or(now, |it| it.0.pauses.earliest_arrival(now, backlog)))
}

async fn beat(shared: Weak<Shared>) {
    while shared.upgrade().inspect(|shared| shared.pauses.beat(clock::running())).is_some() {
        tokio::time::sleep(BEAT_EVERY).await;
    }
}

/// Not under the lock, which a woken thread needs first.
fn wake(threads: impl IntoIterator<Item = Help>) {
    for help in threads {
        match help {
            Help::Poller(waker) => waker.wake(),
            Help::Spare(thread) => thread.unpark(),
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Schedule<Runnable>> {
        self.schedule.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut Schedule<Runnable>) -> Option<Help>) {
        let help = change(&mut self.lock());
        wake(help);
    }

    /// The life of a thread.
    fn work(&self, runtime: &Runtime) {
        let (mut now, mut schedule) = (clock::running(), self.lock());
        loop {
            match schedule.next(now) {
                Step::Run { task, class, help, wakes_watchdog } => {
                    drop(schedule);
                    wake(help);
                    if wakes_watchdog {
                        self.watchdog.notify_one();
                    }
                    // This gives it tokio's budget: a task whose socket is always ready has to yield.
                    self.tokio.block_on(async { task.run() });
                    let began = std::mem::replace(&mut now, clock::running());
                    schedule = self.lock();
                    schedule.ran(class, now.saturating_sub(began));
                }
                Step::Poll => {
                    drop(schedule);
                    runtime.block_on(self.until_there_is_work());
                    (now, schedule) = (clock::running(), self.lock());
                    schedule.polled(now);
                }
                Step::Sleep => {
                    schedule.sleeps(thread::current());
                    while !schedule.take_call(thread::current().id()) {
                        drop(schedule);
                        thread::park();
                        schedule = self.lock();
                    }
                    now = clock::running();
                }
                Step::End => return,
            }
        }
    }

    /// Pending at least once, for only then does the runtime look at its sockets.
    fn until_there_is_work(&self) -> impl Future<Output = ()> {
        let mut is_first = true;
        poll_fn(move |cx| {
            let waits = self.lock().poller_waits(cx.waker());
            match (waits, std::mem::take(&mut is_first)) {
                (false, false) => return Poll::Ready(()),
                (false, true) => cx.waker().wake_by_ref(),
                (true, _) => {}
            }
            Poll::Pending
        })
    }

    /// The life of the watchdog.
    fn watch(&self) {
        loop {
            let woken =
                self.watchdog.wait_while(self.lock(), |it| !it.is_watched() && !it.has_ended());
            let schedule = woken.unwrap_or_else(PoisonError::into_inner);
            if schedule.has_ended() {
                return;
            }
            let interval = schedule.watch_interval();
            drop(schedule);
            thread::park_timeout(interval);
            let now = clock::running();
            self.change(|schedule| schedule.watch(now));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::RwLock;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tokio::sync::{Notify, oneshot};
    use tokio::time::sleep;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(60);

    #[test]
    fn timers_and_vital_tasks_go_on_while_all_requests_block() {
        let executor = ExecutorThreads::start(1, 3).unwrap();
        let (disk, (report, reports)) = (Arc::new(RwLock::new(())), mpsc::channel());
        let hanging = disk.write().unwrap();
        let block = || {
            let (disk, report) = (Arc::clone(&disk), report.clone());
            async move {
                report.send("blocks").unwrap();
                drop(disk.read());
            }
        };
        let mut tasks: Vec<_> = (0..20).map(|_| executor.spawn(block())).collect();
        tasks.push(executor.spawn_vital(block()));
        (0..4).for_each(|_| assert_eq!(reports.recv_timeout(PATIENCE), Ok("blocks")));
        tasks.push(executor.spawn_vital(async move {
            sleep(4 * schedule::WATCH_OFTEN).await;
            report.send("ticks").unwrap();
        }));
        assert_eq!(reports.recv_timeout(PATIENCE), Ok("ticks"));
        drop(hanging);
        tasks.into_iter().for_each(|task| executor.block_on(task));
    }

    #[test]
    fn a_task_that_always_has_input_keeps_no_other_from_the_only_thread() {
        let executor = ExecutorThreads::start(1, 1).unwrap();
        let _greedy = executor.spawn(async {
            let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
            while sender.send(()).is_ok() {
                receiver.recv().await;
            }
        });
        let (report, reports) = mpsc::channel();
        let _other = executor.spawn(async move {
            sleep(schedule::WATCH_OFTEN).await;
            report.send(())
        });
        assert_eq!(reports.recv_timeout(PATIENCE), Ok(()));
    }

    #[test]
    fn no_wake_from_another_thread_is_lost() {
        let (executor, done) = (ExecutorThreads::start(1, 4).unwrap(), AtomicUsize::new(0));
        let client = || {
            for _ in 0..5_000 {
                let ((ask, asked), (answer, answered)) = (oneshot::channel(), mpsc::channel());
                executor.spawn(async move { answer.send(asked.await) }).detach();
                ask.send(1).unwrap();
                done.fetch_add(
                    answered.recv_timeout(PATIENCE).unwrap().unwrap(),
                    Ordering::Relaxed,
                );
            }
        };
        thread::scope(|scope| (0..3).for_each(|_| drop(scope.spawn(client))));
        assert_eq!(done.into_inner(), 15_000);
    }

    #[test]
    fn the_time_of_the_poller_has_its_own_tasks_but_no_requests_and_no_waits() {
        let executor = ExecutorThreads::start(1, 1).unwrap();
        let (short, long) = (Duration::from_millis(50), Duration::from_secs(3));
        let hold = |time| async move {
            let (_open, never) = mpsc::channel::<()>();
            never.recv_timeout(time)
        };
        executor.block_on(executor.poller().spawn(hold(short))).unwrap().unwrap_err();
        executor.block_on(executor.spawn(hold(long))).unwrap_err();
        assert!((short..long).contains(&executor.poller_time()), "{:?}", executor.poller_time());
    }

    #[test]
    fn what_tasks_hold_is_dropped_with_the_threads() {
        let (executor, never) = (ExecutorThreads::start(1, 1).unwrap(), Arc::new(Notify::new()));
        let held = Arc::clone(&never);
        executor.spawn_for_ever(async move { held.notified().await });
        executor.block_on(executor.spawn(async {}));
        drop(executor);
        assert_eq!(Arc::strong_count(&never), 1);
    }
}
