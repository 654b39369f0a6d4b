//! What a busy node gathers, and what never waits.

use std::time::Duration;

use stator_replica::{ApplyTask, Gathered};

use crate::rig::is_done;
use crate::trio::Trio;

/// Of four tables on three nodes: a node, and two that it leads.
fn leader_of_two(trio: &mut Trio) -> (usize, [&'static str; 2]) {
    let names = ["tab", "second", "third", "fourth"];
    names[1..].iter().for_each(|name| trio.create_table(name));
    let led_by = |at: usize| {
        let mut led = names.into_iter().filter(|name| trio.members[at].leads(name));
        Some((at, [led.next()?, led.next()?]))
    };
    (0..3).find_map(led_by).unwrap()
}

/// A node gets so many writes at a time, for two groups in turn, and no answer of a follower. Returns whether it has proposed each time.
fn proposals(counts: &[usize], pause: Duration) -> Vec<bool> {
    let mut trio = Trio::with_table();
    let (leader, tables) = leader_of_two(&mut trio);
    let (mut answers, mut proposed) = (Vec::new(), Vec::new());
    for (count, table) in counts.iter().zip(tables.iter().cycle()) {
        let value = proposed.len().to_string();
        answers.extend(
            (0..*count).map(|key| trio.members[leader].put_on(table, &key.to_string(), &value)),
        );
        trio.flush(leader);
        let until = trio.members[leader].core.gathers_until();
        proposed.push(trio.sync(leader));
        assert_eq!(proposed.last(), Some(&until.is_none()), "each wait has an end");
        assert!(until.is_none_or(|until| until > trio.time));
        trio.time += pause;
    }
    trio.run();
    assert!(answers.iter().all(is_done), "no write waits for a tick");
    proposed
}

#[test]
fn a_few_writes_are_proposed_at_once() {
    assert_eq!(proposals(&[1, 2, 1, 1], Duration::ZERO), [true, true, true, false]);
}

#[test]
fn a_busy_node_gathers_until_its_groups_have_enough_together() {
    assert_eq!(proposals(&[10, 15, 16, 1, 19], Duration::ZERO), [true, false, false, true, false]);
}

#[test]
fn writes_do_not_wait_for_a_distant_follower() {
    assert_eq!(proposals(&[10, 1, 1, 1], Duration::from_millis(6)), [true, false, true, true]);
}

/// What the leader and a follower have to apply after some writes.
fn unapplied() -> [Vec<ApplyTask>; 2] {
    let mut trio = Trio::with_table();
    let (leader, [follower, _]) = trio.roles();
    // Each append carries the commit of the one before.
    for value in 0..10 {
        trio.members[leader].put("k", &value.to_string());
        for at in 0..3 {
            trio.flush(at);
            trio.sync(at);
        }
        trio.deliver_all();
    }
    [leader, follower].map(|at| {
        let tasks = &mut trio.members[at].apply_tasks;
        tasks.split_off(tasks.len() - 2).into()
    })
}

fn indexes(tasks: &[ApplyTask]) -> Vec<Vec<u64>> {
    let of_task = |task: &ApplyTask| match task {
        ApplyTask::Entries { entries, .. } => entries.iter().map(|it| it.index().get()).collect(),
        ApplyTask::Open { .. } | ApplyTask::Close { .. } => Vec::new(),
    };
    tasks.iter().map(of_task).collect()
}

#[test]
fn entries_of_a_follower_wait_as_one_task_and_those_of_a_leader_do_not() {
    let ([of_leader, of_follower], mut gathered) = (unapplied(), Gathered::default());
    let mut expected = vec![indexes(&of_follower).concat()];
    expected.extend(indexes(&of_leader));
    assert!(gathered.sift(of_follower).is_empty());
    assert_eq!(indexes(&gathered.sift(of_leader)), expected, "a partition keeps its order");
    assert!(gathered.is_empty());
}

#[test]
fn a_replica_is_closed_after_the_entries_that_wait() {
    let [_, mut tasks] = unapplied();
    let expected = [indexes(&tasks).concat(), Vec::new()];
    let ApplyTask::Entries { handle, .. } = &tasks[0] else { unreachable!() };
    tasks.push(ApplyTask::Close { partition: handle.partition(), tablet: handle.tablet() });
    assert_eq!(indexes(&Gathered::default().sift(tasks)), expected);
}
