//! What a busy group gathers, and what never waits.

use std::time::Duration;

use crate::rig::is_done;
use crate::trio::Trio;

/// The leader gets so many writes at a time, and no answer of a follower. Returns whether it has proposed each time.
fn proposals(counts: &[usize], pause: Duration) -> Vec<bool> {
    let mut trio = Trio::with_table();
    let (leader, _) = trio.roles();
    let (mut answers, mut proposed) = (Vec::new(), Vec::new());
    for count in counts {
        answers
            .extend((0..*count).map(|key| {
                trio.members[leader].put(&key.to_string(), &proposed.len().to_string())
            }));
        trio.flush(leader);
        proposed.push(trio.sync(leader));
        trio.time += pause;
    }
    trio.run();
    assert!(answers.iter().all(is_done), "no write waits for a tick");
    proposed
}

#[test]
fn a_few_writes_are_proposed_at_once() {
    assert_eq!(proposals(&[5, 1, 1], Duration::ZERO), [true; 3]);
}

#[test]
fn a_busy_group_gathers_as_many_writes_as_are_uncommitted() {
    assert_eq!(proposals(&[10, 1, 8, 1, 19], Duration::ZERO), [true, false, false, true, false]);
}

#[test]
fn writes_do_not_wait_for_a_distant_follower() {
    assert_eq!(proposals(&[10, 1, 1], Duration::from_millis(3)), [true, false, true]);
}

#[test]
fn only_a_follower_may_apply_a_write_later() {
    let mut trio = Trio::with_table();
    let (leader, [follower, _]) = trio.roles();
    // Each append carries the commit of the one before.
    for value in 0..6 {
        trio.members[leader].put("k", &value.to_string());
        for at in 0..3 {
            trio.flush(at);
            trio.sync(at);
        }
        trio.deliver_all();
    }
    let can_wait = |at: usize| trio.members[at].apply_tasks.back().unwrap().can_wait();
    assert_eq!([leader, follower].map(can_wait), [false, true]);
}
