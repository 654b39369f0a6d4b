//! Whether no node answers. Then reads do not wait for one if the cache has anything for them.

use std::time::Duration;

use crate::send::LIMIT;

/// For so long a read waits for a node although the cache has an old answer.
pub(crate) const PATIENCE: Duration = Duration::from_secs(1);

/// The time in which requests were sent and none was answered.
#[derive(Default)]
pub(crate) struct Silence(Option<std::ops::Range<Duration>>);

impl Silence {
    pub(crate) fn asked(&mut self, now: Duration) {
        self.0 = Some(self.since(now).unwrap_or(now)..now + LIMIT + PATIENCE);
    }

    pub(crate) const fn answered(&mut self) {
        self.0 = None;
    }

    /// How long it is still worth to wait for a request that was sent then.
    pub(crate) fn patience(&self, sent: Duration, now: Duration) -> Duration {
        (self.since(now).map_or(sent, |since| since.min(sent)) + PATIENCE).saturating_sub(now)
    }

    /// A silence says nothing any more once its last request is over.
    fn since(&self, now: Duration) -> Option<Duration> {
        self.0.as_ref().filter(|silence| now < silence.end).map(|silence| silence.start)
    }
}
