//! Decides what a thread of the executor does next, and when another one is woken. It reads no clock and wakes no thread itself.

use std::collections::VecDeque;
use std::task::Waker;
use std::thread::{Thread, ThreadId};
use std::time::Duration;

/// Another thread is woken if the tasks that wait would keep those at work for longer. A wake-up costs as much as a small request.
const BACKLOG: Duration = Duration::from_micros(200);
/// How long sockets and vital tasks wait behind requests.
const ROUND: Duration = Duration::from_micros(500);
/// If no task has begun for so long, the threads at work count as blocked.
const STALL: Duration = Duration::from_millis(1);
/// How often the watchdog looks after it has found a blocked thread, and how seldom while it finds none.
pub(super) const WATCH_OFTEN: Duration = Duration::from_millis(5);
const WATCH_SELDOM: Duration = Duration::from_millis(20);
/// For so long after that it looks often.
const ALERT_TIME: Duration = Duration::from_millis(200);
/// The typical time of a task is an average of about so many.
const SAMPLES: u32 = 32;

/// What a task is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// Only so many run at one time.
    Request,
    /// There is a thread for each.
    Vital,
}

/// A thread to wake.
#[derive(Debug)]
pub(super) enum Help {
    Poller(Waker),
    Spare(Thread),
}

/// What a thread does next.
#[derive(Debug)]
pub(super) enum Step<T> {
    /// Then [`Schedule::ran`].
    Run {
        task: T,
        class: Class,
        help: Option<Help>,
        wakes_watchdog: bool,
    },
    /// Until there is work; then [`Schedule::polled`].
    Poll,
    /// From [`Schedule::sleeps`] until [`Schedule::take_call`].
    Sleep,
    End,
}

/// How many tasks there are to do.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TaskCounts {
    pub(crate) queued: usize,
    pub(crate) running: u32,
}

enum Poller {
    /// Since then.
    Absent(Duration),
    /// It will look for tasks before it waits.
    Awake,
    Waiting(Waker),
}

/// See the module.
pub(super) struct Schedule<T> {
    /// Tasks that can run, each since when.
    requests: VecDeque<(Duration, T)>,
    vital: VecDeque<(Duration, T)>,
    /// Threads in a task; those in a request; how many those may be.
    working: u32,
    in_requests: usize,
    most_requests: usize,
    poller: Poller,
    /// Threads that sleep. The last one is called first: its stack and its allocator are still in the caches.
    spare: Vec<Thread>,
    /// One that was called, and has not come yet.
    called: Option<ThreadId>,
    typical: Duration,
    /// When a task last began.
    began: Duration,
    is_watched: bool,
    /// When the watchdog last looked.
    watched: Duration,
    alert_until: Duration,
    has_ended: bool,
}

impl<T> Schedule<T> {
    pub(super) const fn new(most_requests: usize) -> Self {
        Self {
            requests: VecDeque::new(),
            vital: VecDeque::new(),
            working: 0,
            in_requests: 0,
            most_requests,
            poller: Poller::Absent(Duration::ZERO),
            spare: Vec::new(),
            called: None,
            typical: Duration::ZERO,
            began: Duration::ZERO,
            is_watched: false,
            watched: Duration::ZERO,
            alert_until: Duration::ZERO,
            has_ended: false,
        }
    }

    /// A task can run.
    pub(super) fn push(&mut self, class: Class, task: T, now: Duration) -> Option<Help> {
        match class {
            Class::Request => self.requests.push_back((now, task)),
            Class::Vital => self.vital.push_back((now, task)),
        }
        self.wake_poller()
    }

    /// For a thread that has nothing to do.
    pub(super) fn next(&mut self, now: Duration) -> Step<T> {
        if self.has_ended {
            return Step::End;
        }
        if matches!(self.poller, Poller::Absent(since) if self.runnable() == 0 || now >= since + ROUND)
        {
            self.poller = Poller::Awake;
            return Step::Poll;
        }
        let Some((class, task)) = self.take(now) else { return Step::Sleep };
        self.working += 1;
        self.began = now;
        // With this one: if tasks wait for a disk as a rule, another thread has to watch the sockets.
        let tasks = u32::try_from(self.runnable() + 1).unwrap_or(u32::MAX);
        let help =
            if self.typical * tasks > BACKLOG * self.working { self.relieve() } else { None };
        Step::Run {
            task,
            class,
            help,
            wakes_watchdog: !std::mem::replace(&mut self.is_watched, true),
        }
    }

    /// In the order of their coming, so that the core finds the writes of all requests before it.
    fn take(&mut self, now: Duration) -> Option<(Class, T)> {
        let request = self.requests.front().filter(|_| self.has_room()).map(|(since, _)| *since);
        let is_due =
            |since: Duration| request.is_none_or(|other| since <= other || now >= since + ROUND);
        if let Some((_, task)) = self.vital.pop_front_if(|(since, _)| is_due(*since)) {
            return Some((Class::Vital, task));
        }
        let (_, task) = request.and_then(|_| self.requests.pop_front())?;
        self.in_requests += 1;
        Some((Class::Request, task))
    }

    pub(super) fn ran(&mut self, class: Class, took: Duration) {
        self.working -= 1;
        self.in_requests -= usize::from(class == Class::Request);
        // One task that lost its core must not count for many.
        self.typical = (self.typical * (SAMPLES - 1) + took.min(2 * BACKLOG)) / SAMPLES;
    }

    /// Whether the poller may wait. If so, it is woken when there is work.
    pub(super) fn poller_waits(&mut self, waker: &Waker) -> bool {
        let waits = self.runnable() == 0 && !self.has_ended;
        self.poller = if waits { Poller::Waiting(waker.clone()) } else { Poller::Awake };
        waits
    }

    pub(super) fn polled(&mut self, now: Duration) {
        self.poller = Poller::Absent(now);
    }

    pub(super) fn sleeps(&mut self, thread: Thread) {
        self.spare.push(thread);
    }

    /// Whether this spare thread is to wake up.
    pub(super) fn take_call(&mut self, thread: ThreadId) -> bool {
        self.called.take_if(|called| *called == thread).is_some() || self.has_ended
    }

    /// Another thread, if tasks or sockets are left without one.
    pub(super) fn relieve(&mut self) -> Option<Help> {
        match self.poller {
            Poller::Waiting(_) => self.wake_poller(),
            Poller::Awake if self.runnable() == 0 => None,
            Poller::Awake | Poller::Absent(_) => {
                let thread = self.spare.pop_if(|_| self.called.is_none())?;
                self.called = Some(thread.id());
                Some(Help::Spare(thread))
            }
        }
    }

    /// The watchdog looks. It may sleep once there was no task since the last time.
    pub(super) fn watch(&mut self, now: Duration) -> Option<Help> {
        self.is_watched = self.working > 0 || self.began >= self.watched;
        self.watched = now;
        if self.working == 0 || now < self.began + STALL {
            return None;
        }
        self.alert_until = now + ALERT_TIME;
        self.relieve()
    }

    /// How long the watchdog waits before it looks again.
    pub(super) fn watch_interval(&self) -> Duration {
        if self.watched < self.alert_until { WATCH_OFTEN } else { WATCH_SELDOM }
    }

    pub(super) fn counts(&self) -> TaskCounts {
        TaskCounts { queued: self.requests.len() + self.vital.len(), running: self.working }
    }

    pub(super) const fn is_watched(&self) -> bool {
        self.is_watched
    }

    pub(super) const fn suspend_requests(&mut self) {
        self.most_requests = 0;
    }

    pub(super) fn end(&mut self) -> Vec<Help> {
        self.has_ended = true;
        self.wake_poller().into_iter().chain(self.spare.drain(..).map(Help::Spare)).collect()
    }

    pub(super) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// A task that will not run.
    pub(super) fn discard(&mut self) -> Option<T> {
        self.requests.pop_front().or_else(|| self.vital.pop_front()).map(|(_, task)| task)
    }

    const fn has_room(&self) -> bool {
        self.in_requests < self.most_requests
    }

    fn runnable(&self) -> usize {
        self.vital.len() + if self.has_room() { self.requests.len() } else { 0 }
    }

    fn wake_poller(&mut self) -> Option<Help> {
        match std::mem::replace(&mut self.poller, Poller::Awake) {
            Poller::Waiting(waker) if self.runnable() > 0 || self.has_ended => {
                Some(Help::Poller(waker))
            }
            other @ (Poller::Waiting(_) | Poller::Awake | Poller::Absent(_)) => {
                self.poller = other;
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::thread::current;

    use super::Class::{Request, Vital};
    use super::*;

    const START: Duration = Duration::ZERO;
    const SHORT: Duration = Duration::from_micros(20);

    /// Tasks have taken `typical` so far, and these wait. A capital letter is a vital one.
    fn waiting(tasks: &str, typical: Duration) -> Schedule<char> {
        let mut schedule = Schedule::new(2);
        for _ in 0..10 * SAMPLES {
            schedule.push(Request, '-', START);
            schedule.next(START);
            schedule.ran(Request, typical);
        }
        schedule.sleeps(current());
        for (task, at) in tasks.chars().zip(0..) {
            schedule.push(
                if task.is_uppercase() { Vital } else { Request },
                task,
                Duration::from_nanos(at),
            );
        }
        schedule
    }

    /// What one thread does until no task is left, if each takes so long. A poll is a dot, and a call for help a plus.
    fn steps(mut schedule: Schedule<char>, each: Duration) -> String {
        let (mut now, mut steps) = (SHORT, String::new());
        while schedule.runnable() > 0 {
            if let Step::Run { task, class, help, .. } = schedule.next(now) {
                steps.extend(help.map(|_| '+').into_iter().chain([task]));
                now += each;
                schedule.ran(class, each);
            } else {
                steps.push('.');
                schedule.polled(now);
            }
        }
        steps
    }

    #[test]
    fn a_few_short_tasks_run_in_their_order_on_one_thread() {
        assert_eq!(steps(waiting("abCdE", SHORT), SHORT), "abCdE");
    }

    #[test]
    fn another_thread_is_called_for_many_tasks_or_for_slow_ones() {
        assert_eq!(steps(waiting("abcdefghijkl", SHORT), SHORT), "+abcdefghijkl");
        assert_eq!(steps(waiting("a", STALL), STALL), "+a");
    }

    #[test]
    fn sockets_and_vital_tasks_wait_for_one_round_at_most() {
        assert_eq!(steps(waiting("abcdE", SHORT), ROUND / 2), "ab.Ec.d");
    }

    #[test]
    fn the_watchdog_calls_a_thread_only_for_a_blocked_one_and_sleeps_without_work() {
        let mut schedule = waiting("a", SHORT);
        schedule.next(SHORT);
        assert!(schedule.watch(2 * SHORT).is_none());
        assert!(matches!(schedule.watch(2 * STALL), Some(Help::Spare(_))));
        assert!(schedule.is_watched() && schedule.take_call(current().id()));
        schedule.ran(Request, 2 * STALL);
        assert!(schedule.watch(3 * STALL).is_none());
        assert!(!schedule.is_watched());
    }

    #[test]
    fn the_watchdog_looks_often_only_after_a_thread_was_blocked() {
        let mut schedule = waiting("a", SHORT);
        schedule.next(SHORT);
        schedule.watch(2 * SHORT);
        assert_eq!(schedule.watch_interval(), WATCH_SELDOM);
        schedule.watch(2 * STALL);
        schedule.ran(Request, 2 * STALL);
        schedule.watch(ALERT_TIME);
        assert_eq!(schedule.watch_interval(), WATCH_OFTEN);
        schedule.watch(2 * STALL + ALERT_TIME);
        assert_eq!(schedule.watch_interval(), WATCH_SELDOM);
    }
}
