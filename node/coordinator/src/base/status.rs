//! Which tasks run on this node, how far they are, and why they fail.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use stator_model::UnixMillis;
use stator_model::trigger::Trigger;

use crate::{Environment, Observation, Task};

/// Different messages of one run of failures that are logged, at most.
const LOGGED: usize = 64;

/// The tasks that run.
#[derive(Debug, Default)]
pub(crate) struct Running(Mutex<BTreeMap<Task, Status>>);

/// How a task is. It begins anew when the task does.
#[derive(Clone, Debug, Default)]
pub(crate) struct Status {
    pub(crate) done: u64,
    /// `None` if it is not known, or the task has no end.
    pub(crate) total: Option<u64>,
    /// When the oldest change was made that waits for it.
    pub(crate) behind_since: Option<UnixMillis>,
    pub(crate) failures: Failures,
    /// The declared trigger that it works for, as it has read that.
    pub(crate) trigger: Option<Arc<Trigger>>,
}

/// The failures since the last success.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failures {
    pub(crate) count: u64,
    pub(crate) last: Option<String>,
    logged: BTreeSet<String>,
}

impl Failures {
    /// Returns whether the message is new. Words with digits do not count: they say how long a request took, or which object it was for.
    fn add(&mut self, why: &str) -> bool {
        (self.count, self.last) = (self.count + 1, Some(why.to_owned()));
        let words = why.split(|it: char| !it.is_alphanumeric());
        let words = words.filter(|word| word.chars().all(char::is_alphabetic));
        self.logged.len() < LOGGED && self.logged.insert(words.collect())
    }
}

impl Running {
    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<Task, Status>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Task {
    /// Changes its status. `None` if it does not run.
    pub(crate) fn update<T>(
        self,
        env: &impl Environment,
        change: impl FnOnce(&mut Status) -> T,
    ) -> Option<T> {
        env.shared().state::<Running>().lock().get_mut(&self).map(change)
    }

    /// Records a failure. Returns whether it is the first of its kind since the last success, and so is to be logged.
    #[must_use]
    pub(crate) fn failed(self, env: &impl Environment, why: &str) -> bool {
        self.update(env, |status| status.failures.add(why)).unwrap_or(true)
    }

    /// Records a failure for which no other observation is made.
    pub(crate) fn retries(self, env: &impl Environment, why: String) {
        if self.failed(env, &why) {
            env.note(Observation::TaskFailed { task: self.name(env), why });
        }
    }

    /// Records a success.
    pub(crate) fn succeeded(self, env: &impl Environment) {
        let failures = self.update(env, |status| std::mem::take(&mut status.failures).count);
        if let Some(failures @ 1..) = failures {
            env.note(Observation::TaskRecovered { task: self.name(env), failures });
        }
    }

    /// Does a round of work that goes on after failures. It is a success if it has none.
    pub(crate) async fn round<F: Future>(self, env: &impl Environment, work: F) -> F::Output {
        let failures = || self.update(env, |status| status.failures.count);
        let (before, output) = (failures(), work.await);
        if failures() == before {
            self.succeeded(env);
        }
        output
    }

    fn name(self, env: &impl Environment) -> String {
        let subject = env.view(|view| self.subject(&view.catalog));
        format!("{} {subject}", self.kind()).trim_end().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_that_repeats_is_new_once_and_counted_each_time() {
        let mut failures = Failures::default();
        let messages = ["0a.pack after 3 ms", "denied", "f7.pack after 70 ms", "denied"];
        assert_eq!(messages.map(|why| failures.add(why)), [true, true, false, false]);
        assert_eq!((failures.count, failures.last.as_deref()), (4, Some("denied")));
    }
}
