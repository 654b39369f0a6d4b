//! The pauses between attempts.

use std::time::Duration;

use crate::Environment;

/// Pauses that double with each failure in a row.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backoff {
    first: Duration,
    longest: Duration,
    last: Duration,
}

/// That of background work with an object store.
impl Default for Backoff {
    fn default() -> Self {
        Self::between(Duration::from_millis(200), Duration::from_secs(5))
    }
}

impl Backoff {
    pub(crate) const fn between(first: Duration, longest: Duration) -> Self {
        Self { first, longest, last: Duration::ZERO }
    }

    pub(crate) fn next_pause(&mut self) -> Duration {
        self.last = (self.last * 2).max(self.first).min(self.longest);
        self.last
    }

    pub(crate) const fn reset(&mut self) {
        self.last = Duration::ZERO;
    }

    pub(crate) async fn wait(&mut self, env: &impl Environment) {
        env.sleep(self.next_pause()).await;
    }

    /// Waits for a random part of the pause, so that two that were in each other's way do not meet again.
    pub(crate) async fn wait_randomly(&mut self, env: &impl Environment) {
        let micros = u64::try_from(self.next_pause().as_micros()).unwrap_or(u64::MAX);
        let [a, b, c, d, ..] = env.secret();
        let drawn = u64::from(u32::from_le_bytes([a, b, c, d]));
        env.sleep(Duration::from_micros(drawn % micros.max(1))).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_the_longest_and_begin_anew() {
        let mut backoff = Backoff::between(Duration::from_secs(2), Duration::from_secs(7));
        assert_eq!([(); 4].map(|()| backoff.next_pause().as_secs()), [2, 4, 7, 7]);
        backoff.reset();
        assert_eq!(backoff.next_pause().as_secs(), 2);
    }
}
