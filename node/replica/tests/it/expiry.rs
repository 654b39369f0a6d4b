//! The order of expiry: entries beside the items, the pass that makes them up, and deletes that look again.

use std::iter::successors;

use stator_catalog::Command;
use stator_model::{
    DescriptionVersion, Expiry, KeyRange, Location, TableDescription, TableUpdate, TimeToLive,
    TimeToLiveUpdate,
};
use stator_operation::expire_item::ExpireItem;
use stator_operation::{ItemCommand, Operation};
use stator_replica::expiry::{self, Due, Position};
use stator_replica::{Answer, Event};
use stator_store::{Batch, Engine as _, keys};

use crate::rig::{Rig, Slot, is_done};

/// Long before the time of these tests, which is 1,000 seconds after 1970.
const PAST: u64 = 10;
const FUTURE: u64 = 10_000;

fn declare(rig: &mut Rig, attribute: Option<&str>) {
    let update = TimeToLiveUpdate::Declared(attribute.map(ToOwned::to_owned));
    let update = TableUpdate { time_to_live: Some(update), ..TableUpdate::default() };
    rig.decide(Command::update_table("tab", update));
    rig.settle();
}

fn put(rig: &mut Rig, key: &str, until: u64) -> Slot<Answer> {
    let body = format!(
        r#"{{"TableName":"tab","Item":{{"pk":{{"S":"{key}"}},"until":{{"N":"{until}"}}}}}}"#
    );
    let command = rig.command(Operation::PutItem, &body);
    let prefetched = rig.prefetch(&command);
    rig.submit(command, prefetched)
}

/// Records of a kind in the tablet: items (1), entries of the order of expiry (6).
fn count(rig: &Rig, kind: u8) -> usize {
    rig.count(&rig.handle("tab"), kind)
}

/// Takes a step of the pass over two items; returns whether there was one.
fn step(rig: &mut Rig) -> bool {
    let found = expiry::next_step(&*rig.engine, &rig.handle("tab"), &rig.table("tab"), 2).unwrap();
    let is_step = found.is_some();
    found.into_iter().for_each(|step| rig.core.step(Event::Upkeep(step.upkeep)));
    rig.settle();
    is_step
}

/// Looks at what seems to be due. Answers come when the rig settles.
fn expire(rig: &mut Rig) -> Vec<Slot<Answer>> {
    let table = rig.table("tab");
    let due = search(rig, &[KeyRange::ALL], Position::default(), 100);
    let look = |(expiry, location)| {
        let command = ItemCommand::Expire(ExpireItem::new(&table, location, expiry));
        let prefetched = rig.prefetch(&command);
        rig.submit(command, prefetched)
    };
    due.entries.into_iter().map(look).collect()
}

fn search(rig: &Rig, ranges: &[KeyRange], from: Position, most: usize) -> Due {
    expiry::due(&*rig.engine, rig.handle("tab").tablet(), ranges, from, rig.now, most).unwrap()
}

/// Writes entries without items, past the partition's log.
fn plant(rig: &Rig, entries: &[(Expiry, Location)]) {
    let mut batch = Batch::new();
    for (expiry, location) in entries {
        batch.put(rig.handle("tab").tablet(), &keys::expiry_key(*expiry, location), vec![1]);
    }
    rig.engine.commit(batch).unwrap();
}

/// An entry of an item whose hash begins with this byte.
fn entry(second: u64, hash: u8, number: u64) -> (Expiry, Location) {
    (Expiry(second), Location::from_bytes([[hash; 8], number.to_be_bytes()].concat().into()))
}

#[test]
fn searches_find_each_due_entry_of_their_ranges_once_behind_any_number_of_others() {
    let rig = Rig::with_table();
    let of_sibling: Vec<_> = (0..10_000).map(|number| entry(PAST - 1, 0x80, number)).collect();
    let own = [0x10, 0xf0].map(|hash| [0, 1, 2].map(|number| entry(PAST, hash, number))).concat();
    plant(&rig, &[&of_sibling[..], &own, &[entry(FUTURE, 0x10, 9)]].concat());
    let ranges = [0, 2].map(|segment| KeyRange::of_segment(segment, 3));
    let from = |position| search(&rig, &ranges, position, 4);
    let searches = successors(Some(from(Position::default())), |due| due.next.clone().map(from));
    let found: Vec<_> = searches.take(9).map(|due| due.entries).collect();
    assert_eq!(found, [&[], &[], &own[..4], &own[4..]]);
}

#[test]
fn the_removal_of_entries_repeats_a_lost_step_and_never_starts_at_the_front_again() {
    let mut rig = Rig::with_table();
    declare(&mut rig, Some("until"));
    plant(&rig, &[0, 1, 2, 3, 4].map(|number| entry(PAST, 0x10, number)));
    declare(&mut rig, None);
    let lost = expiry::next_step(&*rig.engine, &rig.handle("tab"), &rig.table("tab"), 2).unwrap();
    assert!(lost.is_some());
    plant(&rig, &[entry(PAST - 1, 0x10, 0)]);
    while step(&mut rig) {}
    assert_eq!(count(&rig, 6), 1, "only a step from the front finds the last one");

    declare(&mut rig, Some("until"));
    declare(&mut rig, None);
    while step(&mut rig) {}
    assert_eq!(count(&rig, 6), 0);
}

#[test]
fn items_that_were_there_before_get_their_entries_step_by_step_whatever_dies() {
    let mut rig = Rig::with_table();
    for number in 0..5 {
        put(&mut rig, &format!("k{number}"), PAST);
    }
    rig.settle();
    assert!(!step(&mut rig), "nothing expires");
    declare(&mut rig, Some("until"));
    assert!(step(&mut rig));
    assert_eq!(count(&rig, 6), 2);
    let mut rig = rig.power_loss(3);
    assert!(step(&mut rig) && step(&mut rig));
    assert_eq!(count(&rig, 6), 5);
    assert!(!step(&mut rig), "that was all");

    let deleted = expire(&mut rig);
    rig.settle();
    assert!(deleted.len() == 5 && deleted.iter().all(is_done));
    assert_eq!((count(&rig, 1), count(&rig, 6)), (0, 0));
}

#[test]
fn an_entry_that_a_delete_has_left_goes_with_the_next_look() {
    let mut rig = Rig::with_table();
    declare(&mut rig, Some("until"));
    put(&mut rig, "k", PAST);
    rig.settle();
    let (expiry, location) =
        search(&rig, &[KeyRange::ALL], Position::default(), 1).entries.remove(0);
    let delete = ExpireItem::new(&rig.table("tab"), location, expiry).without_entry();
    let command = ItemCommand::Expire(delete);
    let prefetched = rig.prefetch(&command);
    rig.submit(command, prefetched);
    rig.settle();
    assert_eq!((count(&rig, 1), count(&rig, 6)), (0, 1));
    expire(&mut rig);
    rig.settle();
    assert_eq!(count(&rig, 6), 0);
}

#[test]
fn a_partition_under_an_older_version_takes_no_step() {
    let mut rig = Rig::with_table();
    put(&mut rig, "k", PAST);
    rig.settle();
    let mut table = (*rig.table("tab")).clone();
    let time_to_live = |since: DescriptionVersion| TimeToLive {
        attribute: "until".to_owned(),
        is_enabled: true,
        changed: rig.now,
        since,
    };
    let next = |table: &TableDescription| {
        expiry::next_step(&*rig.engine, &rig.handle("tab"), table, 2).unwrap()
    };
    table.time_to_live = Some(time_to_live(table.version.next()));
    assert!(next(&table).is_none(), "writes make no entry yet");
    table.time_to_live = Some(time_to_live(table.version));
    let found = next(&table).expect("a step");
    // It was found under a version under which it is not wrong; under the next it may be.
    declare(&mut rig, Some("other"));
    rig.core.step(Event::Upkeep(found.upkeep));
    rig.settle();
    assert_eq!(count(&rig, 6), 0);
}

// Rule: table.expiry-moved
#[test]
fn an_item_stays_if_it_gets_a_later_moment_before_it_is_looked_at() {
    let mut rig = Rig::with_table();
    declare(&mut rig, Some("until"));
    for key in ["moved", "gone"] {
        put(&mut rig, key, PAST);
    }
    rig.settle();
    put(&mut rig, "moved", FUTURE);
    let looks = expire(&mut rig);
    rig.settle();
    assert!(looks.len() == 2 && looks.iter().all(is_done));
    assert_eq!((count(&rig, 1), count(&rig, 6)), (1, 1));
    assert!(expire(&mut rig).is_empty(), "no entry is left that is due");
}

#[test]
fn an_entry_that_is_left_deletes_no_item_once_items_do_not_expire_any_more() {
    let mut rig = Rig::with_table();
    declare(&mut rig, Some("until"));
    put(&mut rig, "stays", PAST);
    rig.settle();
    declare(&mut rig, None);
    let looks = expire(&mut rig);
    rig.settle();
    assert!(looks.len() == 1 && looks.iter().all(is_done));
    assert_eq!(count(&rig, 1), 1);
}

#[test]
fn entries_go_once_items_do_not_expire_any_more() {
    let mut rig = Rig::with_table();
    declare(&mut rig, Some("until"));
    for number in 0..5 {
        put(&mut rig, &format!("k{number}"), PAST);
    }
    rig.settle();
    declare(&mut rig, None);
    while step(&mut rig) {}
    assert_eq!((count(&rig, 1), count(&rig, 6)), (5, 0));
}
