//! What goes of the change log, and what stays for readers of streams.

use std::sync::Arc;

use stator_catalog::{ArchiveCommand, Command};
use stator_model::{RecoveryDays, Timestamp};
use stator_operation::read::{ChangeWalk, Changes, PartContent, Place, Room};
use stator_replica::archive::Source;
use stator_replica::feed::{self, IndexProgress};
use stator_replica::{Event, ReplicaHandle, deleted, outdated, read, relieve, unshown};
use stator_store::Engine as _;

use crate::rig::Rig;

/// Table `tab` with a stream that shows keys only, and an index of whole items.
fn with_stream_and_index() -> Rig {
    let mut rig = Rig::blank();
    rig.settle();
    rig.create(
        r#"{"TableName":"tab","BillingMode":"PAY_PER_REQUEST",
            "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"v","AttributeType":"S"}],
            "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
            "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"KEYS_ONLY"},
            "GlobalSecondaryIndexes":[{"IndexName":"by-v","KeySchema":[{"AttributeName":"v","KeyType":"HASH"}],
            "Projection":{"ProjectionType":"ALL"}}]}"#,
    );
    rig
}

/// The records of the open shard after this timestamp, or all that there are.
fn records(rig: &Rig, after: Option<Timestamp>) -> Changes {
    let handle = rig.handle("tab");
    let (partition, room) = (handle.partition(), Room::new(1_000, 1 << 20));
    let PartContent::Shards(shards) = found(rig, &handle, Place::Shards(partition)) else {
        panic!()
    };
    let shard = shards.shards.last().expect("one is open").started;
    let walk = ChangeWalk { partition, shard, after: after.unwrap_or(shard), room };
    let PartContent::Changes(Some(changes)) = found(rig, &handle, Place::Changes(walk)) else {
        panic!("the shard is there")
    };
    changes
}

fn found(rig: &Rig, handle: &Arc<ReplicaHandle>, place: Place) -> PartContent {
    read(&*rig.engine, handle, &place).unwrap()
}

/// Bytes of all images.
fn bytes(changes: &Changes) -> u32 {
    let images = changes.changes.iter().flat_map(|change| [&change.old, &change.new]);
    images.flatten().map(|image| image.size().0).sum()
}

/// Notes that the index has applied all there is.
fn note_all_applied(rig: &mut Rig) {
    let (table, handle) = (rig.table("tab"), rig.handle("tab"));
    let until = crate::rig::highest(&*rig.engine, &handle);
    let index = table.global_indexes.first().expect("an index");
    let note = feed::note(&handle, table.version, (index, &IndexProgress { until, next: None }));
    rig.core.step(Event::Upkeep(note));
    rig.settle();
}

#[test]
fn a_stream_keeps_what_it_shows_once_indexes_have_the_rest() {
    let mut rig = with_stream_and_index();
    let value = "x".repeat(1_000);
    for (key, first) in [("a", "1"), ("b", "1"), ("a", "2")] {
        rig.put(key, &format!("{first}{value}"));
        rig.settle();
    }
    rig.delete("b");
    rig.settle();
    let (table, handle) = (rig.table("tab"), rig.handle("tab"));
    let whole = records(&rig, None);
    assert!(bytes(&whole) > 2_000);
    assert!(unshown(&*rig.engine, &handle, &table, 10).unwrap().is_none(), "the index needs it");

    note_all_applied(&mut rig);
    let upkeep = unshown(&*rig.engine, &handle, &table, 10).unwrap().expect("there is something");
    rig.core.step(Event::Upkeep(upkeep));
    rig.settle();
    let kept = records(&rig, None);
    let shape = |changes: &Changes| {
        let changes = changes.changes.iter();
        changes.map(|it| (it.at, it.old.is_some(), it.new.is_some())).collect::<Vec<_>>()
    };
    assert_eq!(shape(&kept), shape(&whole));
    assert_eq!(bytes(&kept), 5 * 3, "five images of a key");
    assert!(unshown(&*rig.engine, &handle, &table, 10).unwrap().is_none(), "that was all");
}

#[test]
fn records_are_shortened_and_deleted_in_steps_from_the_oldest_on() {
    let mut rig = with_stream_and_index();
    for key in ["a", "b", "c", "d", "e"] {
        rig.put(key, "value");
        rig.settle();
    }
    note_all_applied(&mut rig);
    let (table, handle) = (rig.table("tab"), rig.handle("tab"));
    let all: Vec<_> = records(&rig, None).changes.iter().map(|it| it.at).collect();
    for done in [2, 4, 5] {
        let upkeep = unshown(&*rig.engine, &handle, &table, 2).unwrap().expect("some are whole");
        rig.core.step(Event::Upkeep(upkeep));
        rig.settle();
        let changes = records(&rig, None).changes;
        let keys = changes.iter().take_while(|it| it.new.as_ref().unwrap().size().0 == 3);
        assert_eq!(keys.count(), done);
    }
    for done in [2, 4, 5] {
        let upkeep = outdated(&*rig.engine, &handle, &table, (all[4], rig.now), 2).unwrap();
        rig.core.step(Event::Upkeep(upkeep.expect("some are left")));
        rig.settle();
        let left: Vec<_> = records(&rig, None).changes.iter().map(|it| it.at).collect();
        assert_eq!(left, all[done..]);
    }
}

#[test]
fn where_a_disk_is_nearly_full_the_oldest_records_go_and_readers_see_that() {
    let mut rig = with_stream_and_index();
    for n in 0..100 {
        rig.now.0 += 1_000;
        rig.put(&n.to_string(), "1");
        rig.settle();
    }
    let (table, handle) = (rig.table("tab"), rig.handle("tab"));
    let all = records(&rig, None).changes;
    assert!(
        relieve(&*rig.engine, &handle, &table, 25).unwrap().is_none(),
        "the index has not applied them"
    );
    note_all_applied(&mut rig);
    let upkeep = relieve(&*rig.engine, &handle, &table, 25).unwrap().expect("some go");
    rig.core.step(Event::Upkeep(upkeep));
    rig.settle();
    let left = records(&rig, None);
    let gone = all.len() - left.changes.len();
    assert!((1..=5).contains(&gone) && !left.is_trimmed, "{gone} are gone");
    // What is given back of the log is what is deleted of it, and nothing else.
    let gone_keys = deleted(&*rig.engine, &handle, &table).unwrap().expect("some is deleted");
    rig.engine.drop_deleted(handle.tablet(), (&gone_keys.start, &gone_keys.end)).unwrap();
    let times = |of: &Changes| of.changes.iter().map(|it| it.at).collect::<Vec<_>>();
    assert_eq!(times(&records(&rig, None)), times(&left));
    let (seen, last) = (all[0].at, all[gone - 1].at);
    assert!(
        records(&rig, Some(seen)).is_trimmed == (gone > 1),
        "a reader that goes on would miss some"
    );
    let next = records(&rig, Some(last));
    assert!(!next.is_trimmed && next.changes.len() == left.changes.len());
}

#[test]
fn a_nearly_full_disk_makes_a_gap_in_the_archive_only_for_megabytes() {
    let mut rig = Rig::with_table();
    let (table, days) = ("tab".to_owned(), Some(RecoveryDays::MOST));
    rig.decide(Command::Archive(ArchiveCommand::SetRecovery { table, days }));
    rig.settle();
    let (table, handle) = (rig.table("tab"), rig.handle("tab"));
    let lost_after = |rig: &mut Rig, value: &str| {
        for n in 0..20 {
            rig.now.0 += 10_000;
            rig.put(&n.to_string(), value);
            rig.settle();
        }
        if let Some(upkeep) = relieve(&*rig.engine, &handle, &table, 2).unwrap() {
            rig.core.step(Event::Upkeep(upkeep));
            rig.settle();
        }
        Source::of(&*rig.engine, &handle, &table).unwrap().expect("it is archived").lost
    };
    assert_eq!(lost_after(&mut rig, "small"), Timestamp::ZERO);
    assert!(lost_after(&mut rig, &"x".repeat(300_000)) > Timestamp::ZERO);
}
