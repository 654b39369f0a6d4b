//! The memory of all triggers on a node.
//!
//! The first half of [`BUDGET`] goes to the tasks that ask first. Of the rest each gets an equal part, so that targets which are away starve
//! no other. A task that holds nothing may always read one record.

use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use crate::Shared;

/// Bytes of records in JSON.
const BUDGET: usize = 128 << 20;
/// What one task holds at most.
const MOST: usize = BUDGET / 4;
/// The rest is divided by so many at least, for tasks that come later.
const PARTS: usize = 64;

#[derive(Default)]
struct Held {
    bytes: AtomicUsize,
    tasks: AtomicUsize,
}

/// Bytes of the records that triggers have read on this node, and not yet delivered.
pub fn held_bytes(shared: &Shared) -> usize {
    shared.state::<Held>().bytes.load(Relaxed)
}

/// What one task holds.
pub(super) struct Share<'a> {
    all: &'a Held,
    bytes: usize,
}

impl<'a> Share<'a> {
    pub(super) fn of(shared: &'a Shared) -> Self {
        Self::among(shared.state())
    }

    fn among(all: &'a Held) -> Self {
        all.tasks.fetch_add(1, Relaxed);
        Self { all, bytes: 0 }
    }

    pub(super) fn hold(&mut self, bytes: usize) {
        self.all.bytes.fetch_add(bytes, Relaxed);
        self.all.bytes.fetch_sub(std::mem::replace(&mut self.bytes, bytes), Relaxed);
    }

    /// The bytes that it may read on top.
    pub(super) fn room(&self) -> usize {
        let free = BUDGET.saturating_sub(self.all.bytes.load(Relaxed));
        let equal = (free / self.all.tasks.load(Relaxed).max(PARTS)).max(1);
        let of_first_half = free.saturating_sub(BUDGET / 2) / 4;
        equal.saturating_sub(self.bytes).max(of_first_half).min(MOST.saturating_sub(self.bytes))
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        self.hold(0);
        self.all.tasks.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tasks_that_take_all_they_may_stay_within_the_bound_and_starve_no_other() {
        for (count, come_one_by_one) in [(3, false), (1_000, false), (100, true), (10_000, true)] {
            let all = Held::default();
            let first = if come_one_by_one { 0 } else { count };
            let mut idle: Vec<_> = (0..first).map(|_| Share::among(&all)).collect();
            let fill = |_| {
                let mut share = idle.pop().unwrap_or_else(|| Share::among(&all));
                while share.room() > 0 {
                    share.hold(share.bytes + share.room());
                }
                share
            };
            let full: Vec<_> = (0..count).map(fill).collect();
            assert!(all.bytes.load(Relaxed) <= BUDGET);
            let least = if count > 1_000 { 1 } else { BUDGET / 16 / count.max(PARTS) };
            assert!(Share::among(&all).room() >= least, "{count}");
            drop(full);
            assert_eq!((all.bytes.load(Relaxed), all.tasks.load(Relaxed)), (0, 0));
        }
    }
}
