//! The follower that no commit waits for gets its entries in batches.

use std::time::Duration;

use stator_replica::Event;

use crate::rig::is_done;
use crate::trio::{Frame, Trio};

const STEP: Duration = Duration::from_millis(1);

/// One follower answers at once, and the other one a [`STEP`] later.
struct Uneven {
    trio: Trio,
    leader: usize,
    near: usize,
    far: usize,
    writes: u64,
}

impl Uneven {
    fn of(trio: Trio, far: usize) -> Self {
        let (leader, _) = trio.roles();
        let mut uneven = Self { trio, leader, near: 3 - leader - far, far, writes: 0 };
        uneven.messages_for(200, "");
        uneven
    }

    fn new() -> Self {
        let mut trio = Trio::with_table();
        trio.tick();
        let (_, [_, far]) = trio.roles();
        Self::of(trio, far)
    }

    /// Each write must be done at once. Returns how many messages the far follower gets for them.
    fn messages_for(&mut self, writes: usize, padding: &str) -> usize {
        let mut write = || {
            self.writes += 1;
            self.trio.members[self.far].is_stopped = true;
            let answer =
                self.trio.members[self.leader].put("k", &format!("{}{padding}", self.writes));
            self.trio.run();
            assert!(is_done(&answer));
            self.trio.time += STEP;
            self.resume(self.far)
        };
        (0..writes).map(|_| write()).sum()
    }

    fn resume(&mut self, at: usize) -> usize {
        self.trio.members[at].is_stopped = false;
        let missed: Vec<Frame> = std::mem::take(&mut self.trio.members[at].missed);
        let count = missed.len();
        self.trio.wire.extend(missed);
        self.trio.run();
        count
    }

    fn write_until_a_batch_leaves(&mut self) {
        assert!((0..100).any(|_| self.messages_for(1, "") > 0));
    }

    /// Lets the time pass that the leader asks for, and returns it.
    fn wait(&mut self) -> Duration {
        let wait = self.trio.members[self.leader].core.defers_until().unwrap() - self.trio.time;
        self.trio.time += wait;
        self.trio.run();
        wait
    }
}

#[test]
fn the_slower_follower_gets_a_batch_every_15_ms_and_the_rest_without_a_tick() {
    let mut uneven = Uneven::new();
    assert_eq!(uneven.messages_for(150, ""), 10);
    uneven.write_until_a_batch_leaves();
    assert_eq!(uneven.messages_for(4, ""), 0);
    assert_eq!(uneven.wait(), 20 * STEP);
    // Each append carries the commit of the one before.
    assert_eq!(uneven.trio.members[uneven.far].stored("k"), Some((uneven.writes - 1).to_string()));
    assert_eq!(uneven.trio.members[uneven.leader].core.defers_until(), None);
}

#[test]
fn rare_writes_and_large_ones_go_to_both_at_once() {
    let mut uneven = Uneven::new();
    assert_eq!(uneven.messages_for(3, &"x".repeat(300_000)), 3);
    uneven.trio.time += 15 * STEP;
    assert_eq!(uneven.messages_for(1, ""), 1);
}

#[test]
fn a_faster_follower_that_stalls_costs_one_write_2_ms_and_the_roles_change() {
    let mut uneven = Uneven::new();
    uneven.write_until_a_batch_leaves();
    uneven.trio.members[uneven.near].is_stopped = true;
    let answer = uneven.trio.members[uneven.leader].put("k", "late");
    uneven.trio.run();
    assert!(!is_done(&answer));
    assert_eq!(uneven.wait(), 2 * STEP);
    assert!(is_done(&answer));

    uneven.trio.time += 10 * STEP;
    (uneven.near, uneven.far) = (uneven.far, uneven.near);
    assert!(uneven.messages_for(150, "") < 15);
}

#[test]
fn leadership_returns_to_the_first_replica_though_that_is_always_behind() {
    let mut trio = Trio::with_table();
    let (first, [other, _]) = trio.roles();
    let (partition, to) = (trio.members[first].handle("tab").partition(), trio.members[other].id);
    trio.members[first].core.step(Event::Transfer { partition, to });
    trio.until("another leads", |trio| trio.members[other].leads("tab"));
    trio.tick();
    let mut uneven = Uneven::of(trio, first);
    let has_returned = (0..600).any(|_| {
        uneven.write_until_a_batch_leaves();
        assert_eq!(uneven.messages_for(2, ""), 0);
        uneven.trio.tick();
        uneven.trio.members[first].leads("tab")
    });
    assert!(has_returned);
}
