//! Turns on threads, for work that may keep one for long.
//!
//! There are fewer turns than threads that answer requests, so that small ones always find one. Work takes a turn each time that it
//! goes on and gives it back when it waits, for another node or a partition without a leader: what waits holds up nothing.
//! Clients come one after the other, however much each of them wants: one with a thousand Scans waits behind itself.
//! What could not begin for long is given up, so that nothing is done for clients that have gone meanwhile.
//!
//! What is known to take long is done [`Apart`].

mod apart;

use std::cell::Cell;
use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};
use std::thread;
use std::time::Duration;

use stator_model::pause;
use tokio::sync::oneshot::{Receiver, Sender, channel};
use tokio::time::timeout;

pub use self::apart::Apart;
pub(crate) use self::apart::threads_apart;
use crate::executor;
use crate::priority::Yielding;

/// How many threads may answer requests at one time, for each node of the process.
pub(crate) fn threads() -> usize {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    (4 * cores).max(8)
}

/// A body of more bytes keeps a thread for milliseconds.
pub(crate) const LARGE: usize = 128 << 10;

/// The turns that there are, and the clients that wait for one, each named by a `C`.
pub(crate) struct Turns<C: Clone + Eq>(Mutex<Waiting<C>>);

struct Waiting<C: Clone + Eq> {
    free: usize,
    /// Clients that wait, the next first, each with its work in order.
    waiting: VecDeque<(C, VecDeque<Sender<Turn<C>>>)>,
}

/// A turn, passed on when dropped.
struct Turn<C: Clone + Eq>(Arc<Turns<C>>);

impl<C: Clone + Eq> Turns<C> {
    /// So many turns at one time, but one at least.
    pub(crate) fn new(count: usize) -> Arc<Self> {
        Arc::new(Self(Mutex::new(Waiting { free: count.max(1), waiting: VecDeque::new() })))
    }

    /// Does this work for a client; `None` if it could not begin within `patience`, for then its client may have gone.
    pub(crate) async fn work<T>(
        self: &Arc<Self>,
        client: &C,
        patience: Duration,
        work: impl Future<Output = T>,
    ) -> Option<T> {
        let mut work = pin!(work);
        let go_on = |_turn, cx: &mut Context<'_>| {
            let (yielding, is_alone) = (Yielding::begin(), Cell::new(true));
            let pause = move || {
                if yielding.yield_if_due() && is_alone.take() {
                    executor::relieve();
                }
            };
            pause::allow(Rc::new(pause), || work.as_mut().poll(cx))
        };
        self.in_turns(client, patience, go_on).await
    }

    /// Waits for a turn, and returns while that is still kept for `length`; `false` if there was none within `patience`.
    pub(crate) async fn keep(
        self: &Arc<Self>,
        client: &C,
        patience: Duration,
        length: Duration,
    ) -> bool
    where
        C: Send + 'static,
    {
        let Ok(turn) = timeout(patience, self.queue(client)).await else { return false };
        tokio::spawn(async move {
            tokio::time::sleep(length).await;
            drop(turn);
        });
        true
    }

    /// Like [`Self::work`], for work that gets a turn each time that it goes on, and drops it.
    async fn in_turns<T>(
        self: &Arc<Self>,
        client: &C,
        patience: Duration,
        mut go_on: impl FnMut(Option<Turn<C>>, &mut Context<'_>) -> Poll<T>,
    ) -> Option<T> {
        let mut first = Some(timeout(patience, self.queue(client)).await.ok()?);
        let mut waits = None;
        let done = poll_fn(|cx| {
            let turn = match first.take() {
                Some(turn) => turn,
                None => {
                    let wait = waits.get_or_insert_with(|| self.queue(client));
                    ready!(Pin::new(wait).poll(cx))
                }
            };
            waits = None;
            go_on(turn.ok(), cx)
        });
        Some(done.await)
    }

    fn queue(self: &Arc<Self>, client: &C) -> Receiver<Turn<C>> {
        let (sender, receiver) = channel();
        self.state().queue(client, sender);
        self.hand_out();
        receiver
    }

    /// Has work that has a turn wait for another one, behind the other clients and before the rest of its own. `None` if no other
    /// client waits.
    fn queue_again(&self, client: &C) -> Option<Receiver<Turn<C>>> {
        let waiting = &mut self.state().waiting;
        if waiting.iter().all(|(waits, _)| waits == client) {
            return None;
        }
        let own = waiting.iter().position(|(waits, _)| waits == client);
        let mut work =
            own.and_then(|at| waiting.remove(at)).map(|(_, work)| work).unwrap_or_default();
        let (sender, receiver) = channel();
        work.push_front(sender);
        waiting.push_back((client.clone(), work));
        Some(receiver)
    }

    fn hand_out(self: &Arc<Self>) {
        loop {
            let next = self.state().next();
            let Some(next) = next else { return };
            // If it has gone in this moment, the turn is dropped here, and passed on.
            drop(next.send(Turn(Arc::clone(self))));
        }
    }

    fn state(&self) -> MutexGuard<'_, Waiting<C>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<C: Clone + Eq> Waiting<C> {
    fn queue(&mut self, client: &C, sender: Sender<Turn<C>>) {
        match self.waiting.iter_mut().find(|(waits, _)| waits == client) {
            Some((_, work)) => work.push_back(sender),
            None => self.waiting.push_back((client.clone(), VecDeque::from([sender]))),
        }
    }

    /// Takes a free turn for the next that still waits.
    fn next(&mut self) -> Option<Sender<Turn<C>>> {
        while self.free > 0 {
            let (client, mut work) = self.waiting.pop_front()?;
            let next = work.pop_front().filter(|next| !next.is_closed());
            if !work.is_empty() {
                self.waiting.push_back((client, work));
            }
            if next.is_some() {
                self.free -= 1;
                return next;
            }
        }
        None
    }
}

impl<C: Clone + Eq> Drop for Turn<C> {
    fn drop(&mut self) {
        self.0.state().free += 1;
        self.0.hand_out();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In which order those get turns that wait, each for one.
    fn order(turns: &Arc<Turns<char>>, clients: &str) -> String {
        let mut waits: Vec<_> = clients.chars().map(|c| (c, turns.queue(&c))).collect();
        let mut order = String::new();
        while let Some((client, turn)) =
            waits.iter_mut().find_map(|(client, wait)| Some((*client, wait.try_recv().ok()?)))
        {
            order.push(client);
            drop(turn);
        }
        order
    }

    #[test]
    fn clients_come_one_after_the_other() {
        assert_eq!(order(&Turns::new(1), "aaaaabbc"), "aabcabaa");
    }

    #[test]
    fn a_turn_of_work_that_was_given_up_goes_to_the_next() {
        let turns = Turns::new(1);
        let (first, gone) = (turns.queue(&'a'), turns.queue(&'b'));
        let mut next = turns.queue(&'c');
        drop(gone);
        assert!(next.try_recv().is_err());
        drop(first);
        assert!(next.try_recv().is_ok());
    }

    #[tokio::test]
    async fn work_that_cannot_begin_in_time_is_not_done() {
        let turns = Turns::new(1);
        let taken = turns.queue(&'a').await;
        assert_eq!(turns.work(&'b', Duration::ZERO, async { 1 }).await, None);
        drop(taken);
        // What has begun may wait for longer.
        let work = async {
            tokio::task::yield_now().await;
            2
        };
        assert_eq!(turns.work(&'b', Duration::ZERO, work).await, Some(2));
    }
}
