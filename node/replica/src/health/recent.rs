//! The typical time of something that is measured again and again.

use std::collections::VecDeque;
use std::time::Duration;

const SECONDS: usize = 5;

/// The shortest time of each of the last seconds that had a sample. So a burst of late ones counts for nothing.
#[derive(Debug, Default)]
pub(super) struct Recent(VecDeque<(u64, Duration)>);

impl Recent {
    pub(super) fn add(&mut self, sample: Duration, now: Duration) {
        match self.0.back_mut() {
            Some((second, shortest)) if *second == now.as_secs() => {
                *shortest = sample.min(*shortest)
            }
            Some(_) | None => self.0.push_back((now.as_secs(), sample)),
        }
        if self.0.len() > SECONDS {
            self.0.pop_front();
        }
    }

    pub(super) fn median(&self) -> Option<Duration> {
        let mut samples: Vec<_> = self.0.iter().map(|(_, shortest)| *shortest).collect();
        samples.sort_unstable();
        samples.get(samples.len().checked_sub(1)? / 2).copied()
    }
}

pub(super) fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
