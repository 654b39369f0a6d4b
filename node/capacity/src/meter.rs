//! Counts the units that one replica serves, and samples where they go.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use stator_model::Access;

use crate::bucket::{Bucket, SECOND};

/// Samples that are taken of a load of 1 in a second.
const SAMPLES_A_SECOND: u64 = 50;
/// The newest samples that are kept.
const SAMPLES: usize = 256;

/// See the module.
#[derive(Debug, Default)]
pub struct Meter {
    /// Half units in this window.
    read: AtomicU64,
    written: AtomicU64,
    sampled: Mutex<Sampled>,
    /// What is left of a partition's units in DynamoDB, for reads and for writes.
    left: Mutex<(Bucket, Bucket)>,
}

#[derive(Debug, Default)]
struct Sampled {
    locations: VecDeque<Option<Bytes>>,
    last: Load,
}

/// Units a second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    /// Of reads.
    pub read: u64,
    /// Of writes.
    pub write: u64,
}

/// What a replica served in some seconds.
#[derive(Clone, Debug)]
pub struct Window {
    pub(crate) load: Load,
    /// Each stands for the same part of the load. `None` is load without one place, that of a Scan.
    pub(crate) samples: Vec<Option<Bytes>>,
}

impl Load {
    /// How many partitions of DynamoDB it would keep busy.
    pub fn partitions(self) -> f64 {
        let part = |units: u64, access: Access| units as f64 / access.partition_units() as f64;
        part(self.read, Access::Read) + part(self.write, Access::Write)
    }
}

impl Meter {
    /// Counts half units. `location` is asked only if a sample is taken: that of an item, or the hash of an item collection.
    pub fn count(&self, access: Access, halves: u32, location: impl FnOnce() -> Option<Bytes>) {
        let halves = u64::from(halves);
        let before = access.pick(&self.read, &self.written).fetch_add(halves, Ordering::Relaxed);
        let apart = 2 * access.partition_units() / SAMPLES_A_SECOND;
        // Not at equal distances: of clients that take turns, always the same one could be sampled.
        let drawn = (before ^ before >> 7).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        let samples = (halves + drawn % apart) / apart;
        if samples > 0 {
            let (location, locations) = (location(), &mut self.sampled().locations);
            (0..samples).take(SAMPLES).for_each(|_| locations.push_front(location.clone()));
            locations.truncate(SAMPLES);
        }
    }

    /// Whether a partition of DynamoDB would let a request in, which takes so many half units.
    pub fn admit(&self, access: Access, halves: u32, now: Duration) -> bool {
        self.with_bucket(access, |bucket| {
            bucket.fill(access.partition_units(), SECOND, now);
            bucket.take(halves)
        })
    }

    /// So many half units were taken for a request that has cost so many.
    pub fn correct(&self, access: Access, taken: u32, cost: u32) {
        self.with_bucket(access, |bucket| bucket.correct(taken, cost));
    }

    fn with_bucket<T>(&self, access: Access, work: impl FnOnce(&mut Bucket) -> T) -> T {
        let (read, write) = &mut *self.left.lock().unwrap_or_else(PoisonError::into_inner);
        work(access.pick(read, write))
    }

    /// Ends a window of this length, and begins the next.
    pub fn close(&self, length: Duration) -> Window {
        let millis = u64::try_from(length.as_millis()).unwrap_or(u64::MAX).max(1);
        let rate = |halves: &AtomicU64| (halves.swap(0, Ordering::Relaxed) * 500).div_ceil(millis);
        let mut sampled = self.sampled();
        sampled.last = Load { read: rate(&self.read), write: rate(&self.written) };
        Window { load: sampled.last, samples: std::mem::take(&mut sampled.locations).into() }
    }

    /// The load of the last window.
    pub fn load(&self) -> Load {
        self.sampled().last
    }

    fn sampled(&self) -> MutexGuard<'_, Sampled> {
        self.sampled.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
