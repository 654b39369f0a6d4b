//! Splits that some nodes miss, and which node leads after a split.

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::{Command, SplitCommand};
use stator_model::{Epoch, KeyRange, PartitionId};
use stator_replica::message::Body;
use stator_replica::split::{Distribution, prepare};
use stator_replica::{Event, read_item};
use stator_store::Engine;

use crate::rig::is_done;
use crate::trio::{Member, Trio};

const PARENT: PartitionId = PartitionId::new(1);
const CHILD: PartitionId = PartitionId::new(2);
const ITEMS: usize = 16;

fn with_items() -> Trio {
    let mut trio = Trio::with_table();
    let (leader, _) = trio.roles();
    for n in 0..ITEMS {
        let answer = trio.members[leader].put(&format!("k{n}"), "1");
        trio.run();
        assert!(is_done(&answer));
    }
    trio
}

fn plan() -> Command {
    let border = KeyRange::ALL.middle().unwrap();
    Command::Split(SplitCommand::Begin { partition: PARENT, epoch: Epoch::new(1), border })
}

/// Has the leader propose the split, whether its catalog has the plan or not.
fn cut(leader: &mut Member) {
    let border = KeyRange::ALL.middle().unwrap();
    let handle = leader.handle("tab");
    let share = Distribution::read(&*leader.engine, &handle).unwrap().share_from(&border);
    let table = Arc::clone(leader.picture.as_ref().unwrap().catalog.table_by_name("tab").unwrap());
    let planned = stator_catalog::PlannedSplit { border, child: CHILD };
    let request = prepare(&*leader.engine, &handle, &table, (planned, share)).unwrap();
    leader.core.step(Event::Split(Box::new(request)));
}

fn sync_stores(trio: &mut Trio) {
    for member in trio.members.iter_mut().filter(|member| !member.is_stopped) {
        let applied = member.picture.as_ref().map(|it| it.applied()).unwrap_or_default();
        member.engine.persist().unwrap();
        member.core.step(Event::Durable(applied));
    }
}

/// Lets time pass and stores be synced, until a node has both halves, led, and all items.
fn until_whole(trio: &mut Trio, at: usize) {
    let is_whole = |member: &Member| {
        let Some(picture) = &member.picture else { return false };
        let has = |n| {
            let command = member.put_command(&format!("k{n}"), "");
            let partition = picture.catalog.locate(command.table(), command.location())?;
            let handle =
                picture.replicas.get(&partition.id).filter(|it| it.range() == partition.range)?;
            handle.leader().and(read_item(&*member.engine, handle, command.location()).unwrap())
        };
        picture.catalog.partition(CHILD).is_some() && (0..ITEMS).all(|n| has(n).is_some())
    };
    for _ in 0..2_000 {
        trio.tick();
        sync_stores(trio);
        if is_whole(&trio.members[at]) {
            return;
        }
    }
    panic!("node {at} does not get both halves");
}

/// Writes more to the parent than is kept for a slow follower.
fn outrun(trio: &mut Trio, leader: usize) {
    for n in 0..400 {
        let command = trio.members[leader].put_command(&format!("more{n}"), &"x".repeat(2_000));
        if trio.members[leader].handle("tab").contains(command.location()) {
            let answer = trio.members[leader].submit(command);
            trio.run();
            if let Some(due) = trio.members[leader].core.defers_until() {
                trio.time = due;
                trio.run();
            }
            assert!(is_done(&answer));
        }
    }
}

/// Splits after so many ticks; `tick` lets time pass while the child elects. Another node has to lead it soon.
fn assert_child_is_handed_over(ticks: usize, tick: fn(&mut Trio)) {
    let mut trio = with_items();
    let (leader, others) = trio.roles();
    (0..ticks).for_each(|_| trio.tick());
    trio.decide(plan());
    trio.run();
    cut(&mut trio.members[leader]);
    trio.run();
    sync_stores(&mut trio);
    (0..15).for_each(|_| tick(&mut trio));
    let leads_child = |member: &Member| {
        member.picture.as_ref().unwrap().replicas.get(&CHILD).is_some_and(|it| it.is_serving())
    };
    assert!(leads_child(&trio.members[leader]));
    trio.decide(Command::Split(SplitCommand::Done { partition: PARENT, epoch: Epoch::new(1) }));
    until_whole(&mut trio, leader);
    let since = trio.time;
    let is_handed_over = |trio: &Trio| others.iter().any(|at| leads_child(&trio.members[*at]));
    while !is_handed_over(&trio) {
        assert!(trio.time < since + Duration::from_secs(5), "a split after {ticks} ticks");
        trio.tick();
    }
    assert!(trio.members[leader].leads("tab"));
}

/// Raft checks its quorum once a second, and so does placement look: they may stay in step.
#[test]
fn another_node_leads_the_child_within_seconds_whenever_the_split_is() {
    (0..10).for_each(|ticks| assert_child_is_handed_over(ticks, Trio::tick));
}

#[test]
fn another_node_leads_the_child_within_seconds_although_votes_are_slow() {
    assert_child_is_handed_over(0, Trio::tick_one_hop);
}

#[test]
fn a_replica_that_acknowledged_a_split_keeps_the_child_although_it_gets_a_snapshot() {
    let mut trio = with_items();
    let (leader, [near, far]) = trio.roles();
    trio.decide(plan());
    trio.run();
    trio.members[far].is_stopped = true;
    outrun(&mut trio, leader);
    // One follower has the split in its log, and never learns that it is committed.
    cut(&mut trio.members[leader]);
    for at in [leader, near] {
        trio.flush(at);
        while trio.sync(at) {}
        trio.deliver_all();
    }
    let is_cut = |trio: &Trio, at: usize| trio.members[at].handle("tab").range() != KeyRange::ALL;
    trio.members[near].is_stopped = true;
    trio.run();
    assert!(is_cut(&trio, leader) && !is_cut(&trio, near));
    // Both followers are sent the parent without the child.
    trio.members[far].is_stopped = false;
    trio.until("the other one has a snapshot", |trio| is_cut(trio, far));
    outrun(&mut trio, leader);
    trio.members[near].is_stopped = false;
    trio.until("the first one knows of the split", |trio| is_cut(trio, near));
    trio.members[leader].is_stopped = true;
    until_whole(&mut trio, far);
}

/// The leader proposes a split and is paused until another node leads. Then it reads all that it missed in one batch.
/// Returns its place; what it sends is on the wire.
fn depose_during_split(trio: &mut Trio, is_split_sent: bool) -> usize {
    let (leader, others) = trio.roles();
    trio.decide(plan());
    trio.run();
    cut(&mut trio.members[leader]);
    trio.flush(leader);
    while trio.sync(leader) {}
    trio.wire.retain(|_| is_split_sent);
    trio.members[leader].is_stopped = true;
    trio.until("another node leads", |trio| others.iter().any(|at| trio.members[*at].leads("tab")));
    trio.members[leader].is_stopped = false;
    for mut frame in std::mem::take(&mut trio.members[leader].missed) {
        for message in &mut frame.message.raft {
            // As if it were sent again now that its entries are committed.
            if let Some(Body::Append(append)) = &mut message.body {
                append.commit = append.index + append.entries.len() as u64;
            }
        }
        trio.deliver(frame);
    }
    trio.flush(leader);
    while trio.sync(leader) {}
    leader
}

#[test]
fn a_leader_that_is_deposed_as_its_split_commits_sends_no_entries_in_the_new_term() {
    let mut trio = with_items();
    depose_during_split(&mut trio, true);
    let sent = trio.wire.iter().flat_map(|frame| &frame.message.raft);
    let sent: Vec<_> = sent.filter(|it| it.group == PARENT.get()).collect();
    assert!(sent.iter().any(|it| matches!(it.body, Some(Body::AppendAnswer(_)))), "{sent:?}");
    let new_term = sent.iter().map(|it| it.term).max();
    let mut appends = sent.iter().filter(|it| matches!(it.body, Some(Body::Append(_))));
    assert!(appends.all(|it| Some(it.term) < new_term), "{sent:?}");
}

#[test]
fn a_deposed_leader_keeps_its_range_if_another_entry_commits_in_the_place_of_its_split() {
    let mut trio = with_items();
    let deposed = depose_during_split(&mut trio, false);
    assert_eq!(trio.members[deposed].handle("tab").range(), KeyRange::ALL);
}

#[test]
fn one_that_is_left_has_both_halves_whatever_it_knows_of_a_split() {
    let done = Command::Split(SplitCommand::Done { partition: PARENT, epoch: Epoch::new(1) });
    for (decided, is_cut) in [(0, true), (1, true), (2, true), (2, false)] {
        let mut trio = with_items();
        let (leader, [left, _]) = trio.roles();
        for command in [plan(), done.clone()].into_iter().take(decided) {
            trio.decide(command);
            trio.run();
        }
        if is_cut {
            cut(&mut trio.members[leader]);
            trio.run();
        }
        println!("the catalog has {decided} decisions, and the replica is cut: {is_cut}");
        trio.survivor(left).go_on_without(&crate::recover::others(left)).unwrap();
        trio.power_loss(left, 1);
        until_whole(&mut trio, left);
    }
}
