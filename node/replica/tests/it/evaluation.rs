//! When a write is answered, and what it is evaluated against.

use stator_model::{LogIndex, Timestamp};
use stator_operation::Operation;
use stator_replica::{Answer, NotDone, Prefetched, REMEMBER};

use crate::rig::{Rig, Slot, highest, is_done, is_open};

fn old_value(slot: &Slot<Answer>) -> Option<String> {
    match slot.lock().unwrap().as_ref() {
        Some(Answer::Done(Ok(written))) => {
            let mut writer = stator_protocol::JsonWriter::new();
            written.write_json(&mut writer);
            let json = String::from_utf8(writer.into_bytes()).unwrap();
            let at = json.find(r#""v":{"S":""#)? + 10;
            json[at..].split('"').next().map(str::to_owned)
        }
        other => panic!("{other:?}"),
    }
}

fn refused(slot: &Slot<Answer>) -> NotDone {
    match slot.lock().unwrap().as_ref() {
        Some(Answer::NotDone(reason, Some(_command))) => *reason,
        other => panic!("{other:?}"),
    }
}

#[test]
fn nothing_is_answered_before_its_batch_is_synced_and_applied() {
    let mut rig = Rig::with_table();
    let answer = rig.put("k", "1");
    rig.flush();
    assert!(is_open(&answer), "proposed");
    assert!(rig.apply_tasks.is_empty(), "nothing is applied that is not synced");
    rig.sync_one();
    rig.flush();
    assert!(is_open(&answer), "synced, committed");
    rig.apply_all();
    assert!(is_done(&answer));
    assert_eq!(rig.stored("k").as_deref(), Some("1"));
}

#[test]
fn commands_that_wait_together_become_one_entry_and_see_each_other() {
    let mut rig = Rig::with_table();
    let before = rig.handle("tab").applied();
    let answers = ["1", "2", "3"].map(|value| rig.put("hot", value));
    rig.settle();
    assert_eq!(rig.handle("tab").applied(), before.next(), "one entry");
    let old = answers.each_ref().map(old_value);
    assert_eq!(old, [None, Some("1".to_owned()), Some("2".to_owned())]);
    assert_eq!(rig.stored("hot").as_deref(), Some("3"));
}

#[test]
fn a_command_sees_writes_that_are_proposed_and_not_applied() {
    let mut rig = Rig::with_table();
    let first = rig.put("k", "1");
    rig.flush();
    let second = rig.put("k", "2");
    rig.settle();
    assert!(is_done(&first));
    assert_eq!(old_value(&second).as_deref(), Some("1"));
}

#[test]
fn an_item_read_before_an_applied_write_is_not_believed() {
    let mut rig = Rig::with_table();
    let command = rig.put_command("k", "late");
    let stale = rig.prefetch(&command);
    let written = rig.put("k", "1");
    rig.settle();
    assert!(is_done(&written));
    // The overlay remembers the write although it is applied.
    let answer = rig.submit(command, stale);
    rig.settle();
    assert_eq!(old_value(&answer).as_deref(), Some("1"));
}

#[test]
fn an_item_read_before_the_overlays_memory_is_to_be_read_again() {
    let mut rig = Rig::with_table();
    let command = rig.put_command("k", "late");
    let stale = Prefetched {
        last_write: None,
        applied: LogIndex::new(0),
        item: None,
        preview: None,
        collection_bytes: 0,
        undecodable: None,
    };
    let answer = rig.submit(command, stale);
    rig.settle();
    assert_eq!(refused(&answer), NotDone::PrefetchTooOld);
    assert_eq!(rig.stored("k"), None);
}

#[test]
fn an_idle_partition_forgets_its_writes_once_others_have_written_much() {
    let mut rig = Rig::with_table();
    rig.create_table("busy");
    let [early, late] = ["early", "late"].map(|key| {
        let command = rig.put_command(key, "2");
        (rig.prefetch(&command), command)
    });
    rig.put("early", "1");
    rig.put("late", "1");
    let large = "x".repeat(256 << 10);
    let mut submit_after = |bytes: usize, (stale, command)| {
        for _ in 0..bytes / large.len() {
            rig.put_on("busy", "k", &large);
            rig.settle();
        }
        let answer = rig.submit(command, stale);
        rig.settle();
        answer
    };
    assert_eq!(old_value(&submit_after(REMEMBER / 2, early)).as_deref(), Some("1"));
    assert_eq!(refused(&submit_after(REMEMBER / 2, late)), NotDone::PrefetchTooOld);
}

#[test]
fn more_than_two_log_tasks_are_never_under_way_and_the_rest_becomes_one_batch() {
    let mut rig = Rig::with_table();
    let answers: Vec<_> = (0..10)
        .map(|n| {
            let answer = rig.put(&format!("k{n}"), "v");
            rig.flush();
            answer
        })
        .collect();
    assert_eq!(rig.log_tasks.len(), 2);
    let before = rig.handle("tab").applied();
    rig.settle();
    assert!(answers.iter().all(is_done));
    assert_eq!(rig.handle("tab").applied().get(), before.get() + 3);
}

#[test]
fn a_delete_removes_the_item_and_returns_it_once() {
    let mut rig = Rig::with_table();
    rig.put("k", "1");
    rig.settle();
    let (first, second) = (rig.delete("k"), rig.delete("k"));
    rig.settle();
    assert_eq!((old_value(&first).as_deref(), old_value(&second)), (Some("1"), None));
    assert_eq!(rig.stored("k"), None);
    assert_eq!(rig.handle("tab").statistics(), (0, 0));
}

/// The second delete writes nothing. What it looked at is the first one's doing, and is lost with it.
#[test]
fn an_answer_that_writes_nothing_waits_for_what_it_looked_at() {
    let mut rig = Rig::with_table();
    rig.put("k", "1");
    rig.settle();
    let first = rig.delete("k");
    rig.flush();
    let second = rig.delete("k");
    rig.flush();
    assert!(is_open(&first) && is_open(&second), "neither is synced");
    rig.settle();
    assert!(is_done(&first) && is_done(&second));
}

/// A client that got the answer that an item is gone must not find it by an eventually consistent read,
/// which looks only at what is applied.
#[test]
fn an_answer_that_writes_nothing_waits_until_what_it_looked_at_is_applied() {
    let mut rig = Rig::with_table();
    rig.put("k", "1");
    rig.settle();
    let first = rig.delete("k");
    rig.flush();
    rig.sync_one();
    rig.flush();
    let second = rig.delete("k");
    rig.flush();
    assert!(is_open(&first) && is_open(&second), "committed, and not applied");
    assert_eq!(rig.stored("k").as_deref(), Some("1"));
    rig.settle();
    assert!(is_done(&first) && is_done(&second));
    assert_eq!(rig.stored("k"), None);
}

#[test]
fn an_answer_that_looked_at_nothing_pending_is_given_at_once() {
    let mut rig = Rig::with_table();
    let before = rig.handle("tab").applied();
    let answer = rig.delete("k");
    rig.flush();
    assert!(is_done(&answer) && rig.log_tasks.is_empty());
    assert_eq!(rig.handle("tab").applied(), before);
}

#[test]
fn counters_are_those_of_what_is_stored() {
    let mut rig = Rig::with_table();
    for (key, value) in [("a", "1"), ("b", "22"), ("a", "333")] {
        rig.put(key, value);
        rig.settle();
    }
    // pk + its value + v + its value: 2+1+1+3 and 2+1+1+2.
    assert_eq!(rig.handle("tab").statistics(), (2, 13));
}

#[test]
fn writes_go_on_and_their_timestamps_rise_though_the_clock_went_back() {
    let mut rig = Rig::with_table();
    let mut last = Timestamp::ZERO;
    for (value, back) in [("1", 0), ("2", 900_000), ("3", 0), ("4", 10_000)] {
        rig.now.0 -= back;
        let answer = rig.put("k", value);
        rig.settle();
        assert!(is_done(&answer));
        let timestamp = highest(rig.engine.as_ref(), &rig.handle("tab"));
        assert!(timestamp > last, "{timestamp} follows {last}");
        last = timestamp;
    }
}

/// What several write at once cannot be evaluated ahead, and all other groups wait for the thread that does it.
#[test]
fn commands_that_look_at_much_are_evaluated_in_several_turns() {
    let mut rig = Rig::with_table();
    rig.put("k", "before");
    rig.settle();
    let refused = r#"{"TableName":"tab","Key":{"pk":{"S":"k"}},"ConditionExpression":"attribute_not_exists(v)"}"#;
    let commands = [(); 10].map(|()| rig.command(Operation::DeleteItem, refused));
    let early = commands.each_ref().map(|command| rig.prefetch(command));
    rig.put("k", &"x".repeat(300_000));
    rig.settle();
    let commands = commands.into_iter().zip(early);
    let answers: Vec<_> = commands.map(|(command, early)| rig.submit(command, early)).collect();
    let mut turns = 1;
    rig.flush();
    while rig.core.has_more() {
        turns += 1;
        rig.flush();
    }
    assert_eq!(turns, 3);
    rig.settle();
    assert!(answers.iter().all(|answer| !is_open(answer)));
}

/// A write that comes next would wait until all of it is synced.
#[test]
fn large_writes_of_one_table_leave_room_in_the_log_to_another() {
    let mut rig = Rig::blank();
    rig.settle();
    // The one with the lower id is busy, whichever it is.
    rig.create_table("one");
    rig.create_table("two");
    let (busy, other) = match rig.handle("one").partition() < rig.handle("two").partition() {
        true => ("one", "two"),
        false => ("two", "one"),
    };
    let large = "x".repeat(390_000);
    let answers: Vec<_> = (0..10).map(|at| rig.put_on(busy, &at.to_string(), &large)).collect();
    let small = rig.put_on(other, "k", "small");
    rig.flush();
    assert!(rig.core.has_more());
    rig.flush();
    assert_eq!(rig.log_tasks.len(), 2);
    while rig.sync_one() {}
    rig.flush();
    rig.apply_all();
    assert!(is_done(&small), "it was in the second log task");
    assert!(answers.iter().any(is_open));
    rig.settle();
    assert!(answers.iter().all(is_done));
}

/// Else the thread would flush again and again, and nothing could come of it.
#[test]
fn commands_that_are_left_wait_for_the_log_while_it_is_busy() {
    let mut rig = Rig::with_table();
    let large = "x".repeat(300_000);
    let commands = [(); 10].map(|()| rig.put_command("k", &large));
    let early = commands.each_ref().map(|command| rig.prefetch(command));
    rig.put("k", &large);
    rig.settle();
    rig.put("other", "1");
    rig.flush();
    let commands = commands.into_iter().zip(early);
    let answers: Vec<_> = commands.map(|(command, early)| rig.submit(command, early)).collect();
    rig.flush();
    assert_eq!((rig.log_tasks.len(), rig.core.has_more()), (2, false));
    rig.settle();
    assert!(answers.iter().all(is_done));
}
