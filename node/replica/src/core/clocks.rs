//! The time that the nodes of a cluster agree on.
//!
//! A write's timestamp outlives the leader that gave it: every later one of its partition is above it, under
//! any leader. So a clock that is an hour ahead would move a partition into the future, and keep it there for
//! an hour after its node is gone. Nodes send each other the time with every message, and a clock counts as
//! far as it agrees with the one in the middle.
//!
//! Timestamps rise whatever this comes to (`machine::table`): nothing ever waits for a clock.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use stator_model::{NodeId, UnixMillis, planted};

use crate::event::Now;

/// How far the clock here may be from the one in the middle and be believed, in milliseconds. Messages take
/// their time, so that the clocks of others seem to be behind by that much.
const NEAR: i64 = 500;
/// What was received longer ago counts no more: the node may be gone, and clocks drift apart.
const MEMORY: Duration = Duration::from_secs(600);
/// So many clocks of other nodes count, at most: the middle is found for every batch of writes.
const COMPARED: usize = 16;

/// What the clocks of other nodes show. See the module.
#[derive(Debug, Default)]
pub(crate) struct Clocks {
    /// By how much each was ahead of [`Now::running`] here at its last message, and when that was.
    received: BTreeMap<NodeId, (i64, Duration)>,
    /// For threads beside the core.
    ahead: Arc<Ahead>,
}

/// By how many milliseconds the clock here is ahead of the time that nodes agree on, as the core saw it last.
#[derive(Debug, Default)]
pub struct Ahead(AtomicI64);

impl Ahead {
    /// The time by which timestamps are given, when the clock here shows `wall`.
    pub fn agreed(&self, wall: UnixMillis) -> UnixMillis {
        let ahead = if planted!(OwnClockBelieved) { 0 } else { self.0.load(Ordering::Relaxed) };
        UnixMillis(wall.0.saturating_add_signed(ahead.saturating_neg()))
    }
}

impl Clocks {
    /// Notes the time in a message of another node; 0 if there is none in it.
    pub(crate) fn note(&mut self, node: NodeId, wall: u64, at: Duration) {
        if wall > 0 {
            self.received.insert(node, (lead(UnixMillis(wall), at), at));
        }
    }

    /// How other threads get the time.
    pub(crate) fn ahead(&self) -> Arc<Ahead> {
        Arc::clone(&self.ahead)
    }

    /// The time. Of an even number of clocks the earlier of the two in the middle counts: timestamps of the
    /// past do no harm.
    pub(crate) fn agreed(&self, now: Now) -> UnixMillis {
        if self.received.is_empty() {
            return now.wall;
        }
        let own = lead(now.wall, now.running);
        let is_fresh = |(_, at): &&(i64, Duration)| now.running < *at + MEMORY;
        let others = self.received.values().filter(is_fresh).take(COMPARED).map(|(lead, _)| *lead);
        let mut leads: Vec<i64> = others.chain([own]).collect();
        leads.sort_unstable();
        let middle = leads.get((leads.len() - 1) / 2).copied().unwrap_or(own);
        let agreed = own.clamp(middle.saturating_sub(NEAR), middle.saturating_add(NEAR));
        self.ahead.0.store(own.saturating_sub(agreed), Ordering::Relaxed);
        UnixMillis(now.wall.0.saturating_add_signed(agreed.saturating_sub(own)))
    }
}

fn lead(wall: UnixMillis, running: Duration) -> i64 {
    let wall = i64::try_from(wall.0).unwrap_or(i64::MAX);
    wall.saturating_sub(i64::try_from(running.as_millis()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;
    const NOON: u64 = 1_700_000_000_000;

    /// What a node takes for the time whose clock shows `own`, and that has received these.
    fn agreed(own: u64, others: &[u64]) -> u64 {
        let mut clocks = Clocks::default();
        for (id, wall) in (2..).zip(others) {
            clocks.note(NodeId::new(id), *wall, Duration::from_secs(5));
        }
        // Ten seconds later.
        let running = Duration::from_secs(15);
        clocks.agreed(Now { wall: UnixMillis(own + 10_000), running }).0 - 10_000
    }

    #[test]
    fn a_clock_that_is_far_from_the_others_is_not_believed() {
        assert_eq!(agreed(NOON + HOUR, &[NOON, NOON + 20]), NOON + 20 + 500);
        assert_eq!(agreed(NOON - HOUR, &[NOON, NOON + 20]), NOON - 500);
        assert_eq!(agreed(NOON, &[NOON, NOON + HOUR]), NOON);
        assert_eq!(agreed(NOON, &[NOON - HOUR, NOON + HOUR, NOON, u64::MAX]), NOON);
    }

    #[test]
    fn a_clock_that_is_near_the_others_counts_as_it_is() {
        assert_eq!(agreed(NOON, &[NOON - 400, NOON + 300]), NOON);
        assert_eq!(agreed(NOON, &[]), NOON);
        assert_eq!(agreed(NOON, &[0]), NOON, "it does not say");
    }

    #[test]
    fn a_node_that_is_silent_for_long_is_forgotten() {
        let mut clocks = Clocks::default();
        clocks.note(NodeId::new(2), NOON - HOUR, Duration::ZERO);
        let now = |running| Now { wall: UnixMillis(NOON), running };
        assert!(clocks.agreed(now(MEMORY / 2)).0 < NOON);
        assert_eq!(clocks.agreed(now(MEMORY)).0, NOON);
    }

    #[test]
    fn of_two_clocks_the_earlier_counts() {
        assert_eq!(agreed(NOON + HOUR, &[NOON]), NOON + 500);
        assert_eq!(agreed(NOON, &[NOON + HOUR]), NOON);
    }
}
