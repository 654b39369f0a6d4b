//! The queues between the threads under the edge: many may send, one thread or task receives.
//!
//! Like [`std::sync::mpsc`], whose errors they share, but made for threads that hand work on at once and sleep in
//! between. There the receiver is woken while the sender still holds the lock that the receiver needs next: on a busy
//! core they trade places twice more for every message, which made a third of a replicated write's calls of `futex`. Here
//! the lock is free before the receiver is woken, it is woken only if it sleeps, and it takes all that waits at once.
//!
//! Unbounded: see [`super::threads`] for what bounds them. What is not received any more is dropped.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::mem;
use std::sync::mpsc::{RecvTimeoutError, SendError};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};
use std::time::Duration;

use crate::clock;
use crate::slow::Steps;

/// A new queue: its two ends. Long waits in it are noted among the `steps` of the thread that receives.
pub(in crate::node) fn mailbox<T>(steps: Steps) -> (Sender<T>, Receiver<T>) {
    let (waiting, since) = (VecDeque::new(), Duration::ZERO);
    let queue = Queue { waiting, since, senders: 1, asleep: false, task: None, closed: false };
    let shared = Arc::new(Shared { queue: Mutex::new(queue), woken: Condvar::new() });
    (Sender(Arc::clone(&shared)), Receiver { taken: VecDeque::new(), shared, steps })
}

struct Shared<T> {
    queue: Mutex<Queue<T>>,
    /// Notified when a receiver that is asleep has something to do.
    woken: Condvar,
}

struct Queue<T> {
    waiting: VecDeque<T>,
    /// When the first of them came.
    since: Duration,
    senders: usize,
    /// The receiver waits to be woken, as a thread or as a task.
    asleep: bool,
    task: Option<Waker>,
    /// There is no receiver any more.
    closed: bool,
}

impl<T> Shared<T> {
    fn lock(&self) -> MutexGuard<'_, Queue<T>> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets the lock go, then wakes the receiver if it sleeps.
    fn wake(&self, mut queue: MutexGuard<'_, Queue<T>>) {
        let (asleep, task) = (mem::take(&mut queue.asleep), queue.task.take());
        drop(queue);
        if asleep {
            self.woken.notify_one();
        }
        task.into_iter().for_each(Waker::wake);
    }
}

/// The end that sends. Clones send into the same queue.
pub(in crate::node) struct Sender<T>(Arc<Shared<T>>);

impl<T> Sender<T> {
    /// Puts something into the queue; never waits.
    ///
    /// # Errors
    /// If there is no receiver any more.
    pub(in crate::node) fn send(&self, it: T) -> Result<(), SendError<T>> {
        let mut queue = self.0.lock();
        if queue.closed {
            return Err(SendError(it));
        }
        if queue.waiting.is_empty() {
            queue.since = clock::running();
        }
        queue.waiting.push_back(it);
        self.0.wake(queue);
        Ok(())
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        self.0.lock().senders += 1;
        Self(Arc::clone(&self.0))
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        let mut queue = self.0.lock();
        queue.senders -= 1;
        if queue.senders == 0 {
            self.0.wake(queue);
        }
    }
}

/// The end that receives.
pub(in crate::node) struct Receiver<T> {
    /// Taken from the queue, and not yet asked for.
    taken: VecDeque<T>,
    shared: Arc<Shared<T>>,
    steps: Steps,
}

impl<T> Receiver<T> {
    /// The next one; waits for it, for at most so long.
    ///
    /// # Errors
    /// If there is none in time, or never will be.
    pub(in crate::node) fn recv_timeout(&mut self, limit: Duration) -> Result<T, RecvTimeoutError> {
        if let Some(next) = self.taken.pop_front() {
            return Ok(next);
        }
        let mut queue = self.shared.lock();
        if queue.waiting.is_empty() && queue.senders > 0 {
            queue.asleep = true;
            let is_asleep = |queue: &mut Queue<T>| queue.asleep;
            let woken = self.shared.woken.wait_timeout_while(queue, limit, is_asleep);
            queue = woken.unwrap_or_else(PoisonError::into_inner).0;
            queue.asleep = false;
        }
        let is_over = queue.senders == 0;
        take(queue, &mut self.taken, &self.steps);
        self.taken.pop_front().ok_or(none(is_over))
    }

    /// The same for a task. It always yields once: a task that is never idle must not keep its thread from others.
    pub(in crate::node) async fn recv(&mut self, limit: Duration) -> Result<T, RecvTimeoutError> {
        let mut has_yielded = false;
        let next = poll_fn(|cx| {
            let is_first = !mem::replace(&mut has_yielded, true);
            let mut queue = self.shared.lock();
            let is_over = queue.senders == 0;
            if self.taken.is_empty() && queue.waiting.is_empty() && !is_over && !limit.is_zero() {
                queue.task = Some(cx.waker().clone());
                return Poll::Pending;
            }
            drop(queue);
            if is_first {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            Poll::Ready(self.next_waiting().ok_or(none(is_over)))
        });
        match limit {
            Duration::ZERO | Duration::MAX => next.await,
            _ => tokio::time::timeout(limit, next)
                .await
                .unwrap_or_else(|_| self.next_waiting().ok_or(none(false))),
        }
    }

    /// The next one, if there is one now.
    pub(in crate::node) fn next_waiting(&mut self) -> Option<T> {
        if self.taken.is_empty() {
            take(self.shared.lock(), &mut self.taken, &self.steps);
        }
        self.taken.pop_front()
    }
}

const fn none(is_over: bool) -> RecvTimeoutError {
    if is_over { RecvTimeoutError::Disconnected } else { RecvTimeoutError::Timeout }
}

/// Moves all that waits to `taken`, which is empty.
fn take<T>(mut queue: MutexGuard<'_, Queue<T>>, taken: &mut VecDeque<T>, steps: &Steps) {
    mem::swap(&mut queue.waiting, taken);
    let since = queue.since;
    drop(queue);
    if !taken.is_empty() {
        steps.ended("queue", since);
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        let mut queue = self.shared.lock();
        queue.closed = true;
        let unread = mem::take(&mut queue.waiting);
        drop(queue);
        // Not under the lock: what is dropped may send.
        drop(unread);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::RecvTimeoutError::{Disconnected, Timeout};
    use std::time::Duration;

    use super::{Arc, Receiver, Sender};
    use crate::slow::Slow;

    const LONG: Duration = Duration::from_secs(60);

    fn mailbox<T>() -> (Sender<T>, Receiver<T>) {
        super::mailbox(Arc::new(Slow::default()).steps("test"))
    }

    #[test]
    fn everything_arrives_once_and_in_the_order_of_its_sender() {
        const EACH: usize = 20_000;
        let (sender, mut receiver) = mailbox();
        let senders = [0, 1, 2].map(|thread| {
            let sender = sender.clone();
            std::thread::spawn(move || {
                (0..EACH).for_each(|at| sender.send((thread, at)).expect("it is received"));
            })
        });
        drop(sender);
        let mut next = [0; 3];
        loop {
            match receiver.recv_timeout(LONG) {
                Ok((thread, at)) => {
                    assert_eq!(at, next[thread]);
                    next[thread] += 1;
                }
                Err(error) => break assert_eq!(error, Disconnected),
            }
            while let Some((thread, at)) = receiver.next_waiting() {
                assert_eq!(at, next[thread]);
                next[thread] += 1;
            }
        }
        assert_eq!(next, [EACH; 3]);
        senders.into_iter().for_each(|thread| thread.join().expect("it sends all"));
    }

    #[test]
    fn nothing_in_time_is_not_the_end() {
        let (sender, mut receiver) = mailbox();
        assert_eq!(receiver.recv_timeout(Duration::ZERO), Err(Timeout));
        assert_eq!(receiver.next_waiting(), None);
        sender.send(1).expect("it is received");
        assert_eq!(receiver.recv_timeout(Duration::ZERO), Ok(1));
    }

    #[test]
    fn the_end_wakes_a_receiver_that_sleeps() {
        let (sender, mut receiver) = mailbox::<u8>();
        let waits = std::thread::spawn(move || receiver.recv_timeout(LONG));
        drop(sender);
        assert_eq!(waits.join().expect("it ends"), Err(Disconnected));
    }

    #[test]
    fn what_will_not_be_received_comes_back() {
        let (sender, receiver) = mailbox();
        drop(receiver);
        assert_eq!(sender.send(7).expect_err("there is no receiver").0, 7);
    }
}
