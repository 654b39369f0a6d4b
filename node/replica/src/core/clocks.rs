//! The time that the nodes of a cluster agree on.
//!
//! A write's timestamp outlives the leader that gave it: every later one of its partition is above it, under
//! any leader. So a clock that is an hour ahead would move a partition into the future, and keep it there for
//! an hour after its node is gone. Nodes send each other the time with every message, and a clock counts as
//! far as it agrees with the one in the middle. If most clocks jump, [steady time](super::steady) does not.
//!
//! Timestamps rise whatever this comes to (`machine::table`): nothing ever waits for a clock.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stator_catalog::{Catalog, FeatureLevel};
use stator_model::clock::{LEAST_STEP_MILLIS, STEP_HELD_FOR};
use stator_model::{NodeId, UnixMillis, planted};

use super::steady::{Steady, is_near};
use crate::event::Now;

/// How far the clock here may be from the one in the middle and be believed, in milliseconds. Messages take
/// their time, so that the clocks of others seem to be behind by that much.
const NEAR: i64 = 500;
/// What was received longer ago counts no more: the node may be gone, and clocks drift apart.
const MEMORY: Duration = Duration::from_secs(600);
/// So many clocks of other nodes count, at most: the middle is found for every batch of writes.
const COMPARED: usize = 16;

/// How a node begins its steady time.
#[derive(Clone, Copy, Debug, Default)]
pub enum Steps {
    /// It holds no step.
    #[default]
    Accepted,
    /// It holds them.
    Held {
        /// What its clock shows.
        wall: UnixMillis,
        /// Its steady time when it ran last.
        noted: Option<UnixMillis>,
    },
}

/// What the clocks of other nodes show. See the module.
#[derive(Debug, Default)]
pub(crate) struct Clocks {
    /// By how much each was ahead of [`Now::running`] here at its last message, and when that was.
    received: BTreeMap<NodeId, (i64, Duration)>,
    /// `None` if no step is held.
    steady: Option<Steady>,
    held: Option<HeldStep>,
    shared: Arc<SharedClock>,
}

/// A step of the agreed time that steady time has not made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HeldStep {
    /// The steady time when it was first seen.
    pub began: UnixMillis,
    /// By how many milliseconds it goes.
    size: i64,
    /// Since when it has had that size, by [`Now::running`].
    since: Duration,
}

impl HeldStep {
    /// For how long a step of this size has lasted. The clocks may have made another since the core looked.
    pub const fn lasted(&self, size: i64, now: Duration) -> Duration {
        if is_near(self.size, size) { now.saturating_sub(self.since) } else { Duration::ZERO }
    }
}

/// The time for threads beside the core, as that saw it last.
#[derive(Debug)]
pub struct SharedClock {
    /// By how many milliseconds the clock here is ahead of the agreed time.
    ahead: AtomicI64,
    /// The lead of steady time over the running clock, or [`FOLLOWS`].
    steady: AtomicI64,
    held: Mutex<Option<HeldStep>>,
    wrong: Mutex<Vec<(NodeId, i64)>>,
}

/// Steady time is the agreed time.
const FOLLOWS: i64 = i64::MIN;

impl Default for SharedClock {
    fn default() -> Self {
        let (ahead, held, wrong) = Default::default();
        Self { ahead, steady: AtomicI64::new(FOLLOWS), held, wrong }
    }
}

impl SharedClock {
    /// The time that nodes agree on, when the clock here shows `wall`.
    pub fn agreed(&self, wall: UnixMillis) -> UnixMillis {
        let ahead = if planted!(OwnClockBelieved) { 0 } else { self.own_offset() };
        UnixMillis(wall.0.saturating_add_signed(ahead.saturating_neg()))
    }

    /// The time by which timestamps are given. It makes no step that the core has not seen yet.
    pub fn steady(&self, now: Now) -> UnixMillis {
        let (agreed, steady) = (self.agreed(now.wall), self.steady.load(Ordering::Relaxed));
        match steady == FOLLOWS
            || is_near(steady, lead(agreed, now.running))
            || planted!(OwnClockBelieved)
        {
            true => agreed,
            false => time(steady, now.running),
        }
    }

    /// By how many milliseconds the clock here is ahead of the agreed time.
    pub fn own_offset(&self) -> i64 {
        self.ahead.load(Ordering::Relaxed)
    }

    /// The same for the other nodes whose clocks are far from it.
    pub fn wrong_clocks(&self) -> Vec<(NodeId, i64)> {
        lock(&self.wrong).clone()
    }

    /// The step that is held, if one is.
    pub fn held_step(&self) -> Option<HeldStep> {
        *lock(&self.held)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Clocks {
    pub(crate) fn new(steps: Steps, has_joined: bool, now: Duration) -> Self {
        let Steps::Held { wall, noted } = steps else { return Self::default() };
        let resumed = noted.map(|noted| {
            let was_off_briefly = noted.0 <= wall.0 + LEAST_STEP_MILLIS
                && Duration::from_millis(wall.0.saturating_sub(noted.0)) <= STEP_HELD_FOR;
            lead(if was_off_briefly { wall } else { noted }, now)
        });
        let resumed = resumed.or((!has_joined).then(|| lead(wall, now)));
        let clocks = Self { steady: Some(Steady::resuming(resumed)), ..Self::default() };
        clocks.shared.steady.store(resumed.unwrap_or(FOLLOWS), Ordering::Relaxed);
        clocks
    }

    /// Notes the times in a message of another node; 0 for one that is not in it.
    pub(crate) fn note(&mut self, node: NodeId, (wall, steady): (u64, u64), at: Duration) {
        if wall > 0 {
            self.received.insert(node, (lead(UnixMillis(wall), at), at));
        }
        if let Some(own) = self.steady.as_mut().filter(|_| steady > 0) {
            own.note(node, lead(UnixMillis(steady), at), at);
        }
    }

    /// How other threads get the time.
    pub(crate) fn shared(&self) -> Arc<SharedClock> {
        Arc::clone(&self.shared)
    }

    /// The steady time that this node sends; 0 for none.
    pub(crate) fn to_send(&self, now: Duration) -> u64 {
        self.steady.as_ref().and_then(Steady::own).map_or(0, |own| time(own, now).0)
    }

    /// The steady time. `catalog` says whether steps are held yet, and which are accepted.
    pub(crate) fn steady(&mut self, now: Now, catalog: Option<&Catalog>) -> UnixMillis {
        let agreed = self.agreed(now);
        let Some(own) = &mut self.steady else { return agreed };
        // Until its catalog has a level, a node may be one of a cluster that holds a step.
        let catalog = catalog.filter(|catalog| catalog.meta().is_some());
        let is_too_old = catalog.is_some_and(|it| !it.has_level(FeatureLevel::STEADY_TIME));
        let accepted = catalog.and_then(|catalog| catalog.clock_steps().last());
        let agreed_lead = lead(agreed, now.running);
        let steady = match is_too_old || accepted.is_some_and(|step| step.confirms(agreed)) {
            true => own.follow(agreed_lead),
            false => own.look(agreed_lead, now.running),
        };
        self.shared.steady.store(if is_too_old { FOLLOWS } else { steady }, Ordering::Relaxed);
        let (size, steady) = (agreed_lead.saturating_sub(steady), time(steady, now.running));
        let held = match self.held {
            _ if size == 0 => None,
            Some(step) if is_near(step.size, size) => Some(HeldStep { size, ..step }),
            Some(step) => Some(HeldStep { size, since: now.running, ..step }),
            None => Some(HeldStep { began: steady, size, since: now.running }),
        };
        if std::mem::replace(&mut self.held, held) != held {
            *lock(&self.shared.held) = held;
        }
        steady
    }

    /// Publishes which clocks of other nodes are wrong.
    pub(crate) fn find_wrong(&self, now: Now) {
        let agreed = lead(self.agreed(now), now.running);
        let fresh = self.received.iter().filter(|(_, (_, at))| now.running < *at + MEMORY);
        let wrong = fresh.filter(|(_, (lead, _))| !is_near(*lead, agreed));
        *lock(&self.shared.wrong) =
            wrong.map(|(node, (lead, _))| (*node, lead.saturating_sub(agreed))).collect();
    }

    /// The time. Of an even number of clocks the earlier of the two in the middle counts: timestamps of the
    /// past do no harm.
    fn agreed(&self, now: Now) -> UnixMillis {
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
        self.shared.ahead.store(own.saturating_sub(agreed), Ordering::Relaxed);
        UnixMillis(now.wall.0.saturating_add_signed(agreed.saturating_sub(own)))
    }
}

fn time(lead: i64, running: Duration) -> UnixMillis {
    UnixMillis(u64::try_from(running.as_millis()).unwrap_or(u64::MAX).saturating_add_signed(lead))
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
            clocks.note(NodeId::new(id), (*wall, 0), Duration::from_secs(5));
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
        clocks.note(NodeId::new(2), (NOON - HOUR, 0), Duration::ZERO);
        let now = |running| Now { wall: UnixMillis(NOON), running };
        assert!(clocks.agreed(now(MEMORY / 2)).0 < NOON);
        assert_eq!(clocks.agreed(now(MEMORY)).0, NOON);
    }

    #[test]
    fn a_start_after_more_than_ten_minutes_is_a_step() {
        let start = |off: u64| {
            let (wall, running) = (UnixMillis(NOON + off), Duration::ZERO);
            let mut clocks =
                Clocks::new(Steps::Held { wall, noted: Some(UnixMillis(NOON)) }, false, running);
            (
                clocks.steady(Now { wall, running }, None).0 - NOON,
                clocks.shared.held_step().is_some(),
            )
        };
        assert_eq!([600_000, 600_001].map(start), [(600_000, false), (0, true)]);
    }

    #[test]
    fn a_step_that_the_core_has_not_seen_has_not_lasted() {
        let mut clocks =
            Clocks::new(Steps::Held { wall: UnixMillis(NOON), noted: None }, false, Duration::ZERO);
        clocks.steady(Now { wall: UnixMillis(NOON + HOUR), running: Duration::ZERO }, None);
        let held = clocks.shared.held_step().unwrap();
        let lasted = [3_600_100, 7_200_000].map(|size| held.lasted(size, STEP_HELD_FOR));
        assert_eq!(lasted, [STEP_HELD_FOR, Duration::ZERO]);
    }

    #[test]
    fn of_two_clocks_the_earlier_counts() {
        assert_eq!(agreed(NOON + HOUR, &[NOON]), NOON + 500);
        assert_eq!(agreed(NOON, &[NOON + HOUR]), NOON);
    }
}
