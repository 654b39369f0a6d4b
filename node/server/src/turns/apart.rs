//! Work that is known to take long: it has threads of its own, which give way to those that answer small requests.
//!
//! A turn on them ends after [`SLICE`] if another client waits. Work that cannot return by then is [paused](pause): it keeps its
//! thread, the others get a new one, and it goes on when its client is next.

use std::cell::Cell;
use std::future::Future;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::Context;
use std::thread;
use std::time::Duration;

use stator_model::pause;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::task::block_in_place;

use super::{Turn, Turns};
use crate::clock;
use crate::priority::Yielding;

/// How long a turn lasts while other clients wait.
const SLICE: Duration = Duration::from_millis(5);
/// How many more may be paused than there are turns. Each keeps what it has made so far, up to 150 MiB.
const MORE_PAUSED: usize = 3;

/// An access key, or another node.
type Client = Arc<str>;

/// One core is left to small requests: the scheduler lets a thread go on for milliseconds before others get their turn, even one
/// that gives way.
fn turns() -> usize {
    thread::available_parallelism().map_or(1, |cores| cores.get() - 1).max(1)
}

/// The threads that [`Apart`] needs. One has no turn, and queues the work that comes.
pub(crate) fn threads_apart() -> usize {
    turns() + 1
}

/// See the module. Clones share their turns.
#[derive(Clone)]
pub struct Apart {
    turns: Arc<Turns<Client>>,
    may_pause: Arc<Semaphore>,
    threads: Handle,
}

impl Apart {
    /// On the threads of this runtime, which has several.
    pub fn new(threads: Handle) -> Self {
        Self::with_turns(threads, turns())
    }

    fn with_turns(threads: Handle, count: usize) -> Self {
        let may_pause = Arc::new(Semaphore::new(count + MORE_PAUSED));
        Self { turns: Turns::new(count), may_pause, threads }
    }

    /// Does this work for a client; `None` if it could not begin within `patience`.
    pub(crate) async fn work<T: Send + 'static>(
        &self,
        client: &Client,
        patience: Duration,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Option<T> {
        let (apart, client) = (self.clone(), Arc::clone(client));
        let work = async move {
            let mut work = pin!(work);
            let go_on = |turn, cx: &mut Context<'_>| {
                let slice = Slice::new(apart.clone(), Arc::clone(&client), turn);
                pause::allow(Rc::new(move || slice.pause_if_over()), || work.as_mut().poll(cx))
            };
            apart.turns.in_turns(&client, patience, go_on).await
        };
        match self.threads.spawn(work).await {
            Ok(done) => done,
            // The process ends. IMPORTANT: work that was cut off may be done, and no answer may say that it never began.
            Err(_cut_off) => std::future::pending().await,
        }
    }
}

/// A turn, and since when its work has it.
struct Slice {
    apart: Apart,
    client: Client,
    turn: Cell<Option<Turn<Client>>>,
    since: Cell<Duration>,
    yielding: Yielding,
}

impl Slice {
    fn new(apart: Apart, client: Client, turn: Option<Turn<Client>>) -> Self {
        let (turn, since) = (Cell::new(turn), Cell::new(clock::running()));
        Self { apart, client, turn, since, yielding: Yielding::begin() }
    }

    fn pause_if_over(&self) {
        if self.yielding.yield_if_due()
            && clock::running() >= self.since.get() + SLICE
            && let Ok(_paused) = self.apart.may_pause.try_acquire()
            && let Some(next) = self.apart.turns.queue_again(&self.client)
        {
            drop(self.turn.take());
            self.turn.set(block_in_place(|| next.blocking_recv()).ok());
            self.since.set(clock::running());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use tokio::sync::oneshot;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(30);

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn long_work_is_paused_for_other_clients_and_not_for_its_own() {
        let apart = Apart::with_turns(Handle::current(), 1);
        let [long_has_ended, other_is_done] = [(); 2].map(|()| Arc::new(AtomicBool::new(false)));
        let (began, has_begun) = oneshot::channel();
        let (ends, is_done) = (Arc::clone(&long_has_ended), Arc::clone(&other_is_done));
        let long = async move {
            began.send(()).expect("it is waited for");
            let until = clock::running() + PATIENCE;
            while !is_done.load(Ordering::SeqCst) && clock::running() < until {
                pause::point();
            }
            ends.store(true, Ordering::SeqCst);
            is_done.load(Ordering::SeqCst)
        };
        let (one, other) = (Client::from("one"), Client::from("other"));
        let behind = async {
            has_begun.await.expect("it begins");
            let own = async move { long_has_ended.load(Ordering::SeqCst) };
            let of_other = async move { other_is_done.store(true, Ordering::SeqCst) };
            tokio::join!(apart.work(&one, PATIENCE, own), apart.work(&other, PATIENCE, of_other))
        };
        let all = tokio::join!(apart.work(&one, PATIENCE, long), behind);
        assert_eq!(all, (Some(true), (Some(true), Some(()))));
    }
}
