//! Steady time: the [agreed time](super::clocks), less its steps (ADR 54).
//!
//! It follows the agreed time while that stays near the steady time of any node. Otherwise it goes on by the running clock, and the
//! difference is a **step** that is held until it ends or the catalog accepts it. All times here are leads over the running clock.

use std::collections::BTreeMap;
use std::time::Duration;

use stator_model::clock::LEAST_STEP_MILLIS;
use stator_model::{NodeId, planted};

/// For how long the steady time of another node counts.
const MEMORY: Duration = Duration::from_secs(10);
/// Messages that waited during a pause show times of the past. So a node tells others of a way back only after this.
const CONFIRMED_AFTER: Duration = Duration::from_secs(3);

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Steady {
    /// What this node sends. `None` on a node that joins, until it has got that of another: its own clock would confirm any step.
    own: Option<i64>,
    received: BTreeMap<NodeId, (i64, Duration)>,
    /// Since when the time that counts is far behind it.
    is_ahead_since: Option<Duration>,
}

pub(super) const fn is_near(one: i64, other: i64) -> bool {
    one.abs_diff(other) <= LEAST_STEP_MILLIS
}

impl Steady {
    pub(super) fn resuming(own: Option<i64>) -> Self {
        Self { own, ..Self::default() }
    }

    pub(super) const fn own(&self) -> Option<i64> {
        self.own
    }

    pub(super) fn note(&mut self, node: NodeId, lead: i64, at: Duration) {
        self.received.insert(node, (lead, at));
    }

    /// Takes the agreed time as it is.
    pub(super) const fn follow(&mut self, agreed: i64) -> i64 {
        (self.own, self.is_ahead_since) = (Some(agreed), None);
        agreed
    }

    /// The steady time.
    pub(super) fn look(&mut self, agreed: i64, now: Duration) -> i64 {
        let fresh = self.received.values().filter(|(_, at)| now < *at + MEMORY);
        let all = self.own.into_iter().chain(fresh.map(|(lead, _)| *lead));
        let is_confirmed = all.clone().any(|lead| is_near(lead, agreed)) || planted!(StepBelieved);
        // A node that was off or paused is behind, and none is ahead.
        let Some(steady) = is_confirmed.then_some(agreed).or_else(|| all.max()) else {
            return agreed;
        };
        let goes_back = self.own.is_some_and(|own| steady < own && !is_near(steady, own));
        if !goes_back || now >= *self.is_ahead_since.get_or_insert(now) + CONFIRMED_AFTER {
            self.follow(steady);
        }
        steady
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000;

    fn with_others(own: Option<i64>, others: [i64; 2], now: Duration) -> Steady {
        let mut steady = Steady::resuming(own);
        (2..).zip(others).for_each(|(id, lead)| steady.note(NodeId::new(id), lead, now));
        steady
    }

    fn look(own: Option<i64>, others: [i64; 2], agreed: i64) -> i64 {
        with_others(own, others, Duration::ZERO).look(agreed, Duration::ZERO)
    }

    #[test]
    fn a_small_difference_is_followed_and_a_step_is_not() {
        assert_eq!(look(Some(0), [0, 0], 5_000), 5_000);
        assert_eq!([5_001, HOUR, -HOUR].map(|agreed| look(Some(0), [0, 0], agreed)), [0; 3]);
    }

    #[test]
    fn nodes_that_were_off_follow_one_that_was_not_and_a_new_one_confirms_nothing() {
        assert_eq!(look(Some(-HOUR), [0, 0], 0), 0);
        assert_eq!(look(Some(-HOUR), [-HOUR, 0], 0), 0);
        assert_eq!(look(Some(-HOUR), [-HOUR, 0], HOUR), 0);
        assert_eq!(look(None, [0, 0], HOUR), 0);
        let mut new = Steady::resuming(None);
        assert_eq!((new.look(HOUR, Duration::ZERO), new.own()), (HOUR, None));
    }

    #[test]
    fn old_messages_do_not_take_back_what_a_node_sends() {
        let mut steady = with_others(Some(0), [-HOUR, -HOUR], Duration::ZERO);
        assert_eq!((steady.look(-HOUR, Duration::ZERO), steady.own()), (-HOUR, Some(0)));
        assert_eq!((steady.look(-HOUR, CONFIRMED_AFTER), steady.own()), (-HOUR, Some(-HOUR)));
    }
}
