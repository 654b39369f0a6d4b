//! What global indexes are fed: it counts once, however often it comes, and is not forgotten before they have applied it.

use std::sync::Arc;

use stator_catalog::Command;
use stator_model::{GlobalIndex, IndexUpdate, TableUpdate, Timestamp};
use stator_operation::feed::Feed;
use stator_protocol::ErrorCode;
use stator_replica::feed::{self, FeedRequest, IndexProgress};
use stator_replica::{Answer, Event, LagLimits, NotDone, ReplicaHandle, Upkeep, outdated};

use crate::rig::{Rig, Slot, is_done, slot};

/// Table `tab` with an index by `v`.
fn with_index() -> Rig {
    let mut rig = Rig::blank();
    rig.settle();
    rig.create(
        r#"{"TableName":"tab","BillingMode":"PAY_PER_REQUEST",
            "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"v","AttributeType":"S"}],
            "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
            "GlobalSecondaryIndexes":[{"IndexName":"by-v","KeySchema":[{"AttributeName":"v","KeyType":"HASH"}],
            "Projection":{"ProjectionType":"KEYS_ONLY"}}]}"#,
    );
    rig
}

fn index(rig: &Rig) -> GlobalIndex {
    rig.table("tab").global_indexes.first().expect("an index").clone()
}

fn index_handle(rig: &Rig) -> Arc<ReplicaHandle> {
    let partition = rig.catalog().partitions_of(index(rig).id)[0].id;
    Arc::clone(&rig.picture.as_ref().unwrap().replicas[&partition])
}

const fn portion(most: usize) -> feed::Portion {
    feed::Portion { most, is_small: false }
}

/// What the index is to be fed after `after`.
fn next(rig: &Rig, after: Timestamp) -> Option<Feed> {
    let (table, index) = (rig.table("tab"), index(rig));
    let progress = IndexProgress { until: after, next: None };
    let next =
        feed::next(&*rig.engine, &rig.handle("tab"), (&table, &index), &progress, portion(100));
    next.unwrap().map(|(feed, _)| feed)
}

fn note(rig: &mut Rig, progress: &IndexProgress) {
    let (table, index) = (rig.table("tab"), index(rig));
    let noted = feed::note(&rig.handle("tab"), table.version, (&index, progress));
    rig.core.step(Event::Upkeep(noted));
    rig.settle();
}

fn send(rig: &mut Rig, feed: Feed) -> Slot<Result<(), NotDone>> {
    let handle = index_handle(rig);
    let found = feed::prefetch_feed(&*rig.engine, &handle, &feed).unwrap();
    let (slot, responder) = slot();
    let partition = handle.partition();
    rig.core.step(Event::Feed(FeedRequest { partition, feed, found, responder }));
    slot
}

fn is_taken(slot: &Slot<Result<(), NotDone>>) -> bool {
    *slot.lock().unwrap() == Some(Ok(()))
}

fn entries(rig: &Rig) -> usize {
    rig.count(&index_handle(rig), 1)
}

#[test]
fn what_is_fed_again_or_late_changes_nothing_whatever_was_lost() {
    let mut rig = with_index();
    rig.put("a", "1");
    rig.settle();
    let first = next(&rig, Timestamp::ZERO).expect("one change");
    rig.put("a", "2");
    rig.put("b", "3");
    rig.delete("b");
    rig.settle();
    let all = next(&rig, Timestamp::ZERO).expect("all changes");
    assert!(all.until > first.until);

    // Not yet in the log: so it is not taken yet.
    let taken = send(&mut rig, all.clone());
    rig.flush();
    assert!(taken.lock().unwrap().is_none());
    rig.settle();
    assert!(is_taken(&taken));
    assert_eq!(entries(&rig), 1, "one that moved, and none of what is gone");

    let mut rig = rig.power_loss(5);
    let at = |rig: &Rig| next(rig, Timestamp::ZERO).expect("still there").changes;
    assert_eq!(at(&rig), all.changes);
    for feed in [first, all.clone()] {
        // Both are taken before either is applied, and by the present leader.
        let taken = [send(&mut rig, feed.clone()), send(&mut rig, feed)];
        rig.settle();
        assert!(taken.iter().all(is_taken));
        assert_eq!(entries(&rig), 1);
    }
    assert_eq!(next(&rig, all.until), None);
}

// Rule: index.online
#[test]
fn an_index_that_comes_later_gets_all_items_under_any_leader_and_with_writes_meanwhile() {
    let mut rig = with_index();
    let made = index(&rig);
    let delete = IndexUpdate::Delete { name: made.name.clone() };
    let create = IndexUpdate::Create(made.clone());
    for key in ["a", "b", "c", "d"] {
        rig.put(key, "1");
    }
    rig.settle();
    for update in [delete, create] {
        let update = TableUpdate { indexes: vec![update], ..TableUpdate::default() };
        rig.decide(Command::update_table("tab", update));
        rig.settle();
    }
    assert!(index(&rig).id != made.id && index(&rig).filling.is_some());
    assert_eq!(entries(&rig), 0);

    let base = rig.handle("tab");
    assert_eq!(feed::index_progress(&*rig.engine, &base, &index(&rig)).unwrap(), None);
    let begin =
        feed::begin(&*rig.engine, &base, &index(&rig)).unwrap().expect("it knows the index");
    note(&mut rig, &begin);
    // Two items at a time. Each time one is written that was fed, one that was not, and the process dies.
    let mut rounds = 0;
    while index(&rig).filling.is_some() {
        let base = rig.handle("tab");
        let progress =
            feed::index_progress(&*rig.engine, &base, &index(&rig)).unwrap().expect("noted");
        let (table, index) = (rig.table("tab"), index(&rig));
        let next =
            feed::next(&*rig.engine, &base, (&table, &index), &progress, portion(2)).unwrap();
        let after = match next {
            Some((feed, after)) => {
                let taken = send(&mut rig, feed);
                rig.settle();
                assert!(is_taken(&taken));
                after
            }
            None => progress,
        };
        note(&mut rig, &after);
        if feed::is_filled(&base, &index, &after) {
            let partition = base.partition();
            rig.core.step(Event::IndexFilled { partition, index: index.id });
        }
        if rounds < 3 {
            rig.put("a", &rounds.to_string());
            rig.delete("d");
        }
        rig.settle();
        rig = rig.power_loss(rounds);
        rounds += 1;
        assert!(rounds < 20, "it is filled at some time");
    }
    let rest =
        feed::index_progress(&*rig.engine, &rig.handle("tab"), &index(&rig)).unwrap().unwrap();
    if let Some(feed) = next(&rig, rest.until) {
        send(&mut rig, feed);
        rig.settle();
    }
    assert_eq!(entries(&rig), 3);
}

#[test]
fn changes_go_once_all_indexes_have_applied_them_and_not_before() {
    let mut rig = with_index();
    rig.put("a", "1");
    rig.settle();
    let (table, base) = (rig.table("tab"), rig.handle("tab"));
    let far = (Timestamp::from_bits(u64::MAX), rig.now);
    assert_eq!(rig.count(&base, 5), 1);
    assert!(
        outdated(&*rig.engine, &base, &table, far, 10).unwrap().is_none(),
        "the index has not applied it"
    );

    let feed = next(&rig, Timestamp::ZERO).expect("one change");
    let until = feed.until;
    let taken = send(&mut rig, feed);
    rig.settle();
    assert!(is_taken(&taken));
    let progress = IndexProgress { until, next: None };
    note(&mut rig, &progress);
    assert_eq!(feed::index_progress(&*rig.engine, &base, &index(&rig)).unwrap(), Some(progress));
    let upkeep = outdated(&*rig.engine, &base, &table, far, 10).unwrap().expect("it may go");
    rig.core.step(Event::Upkeep(upkeep));
    rig.settle();
    assert_eq!(rig.count(&base, 5), 0);
}

// Rule: index.throttled
#[test]
fn an_index_that_is_too_far_behind_holds_up_the_writes_that_it_would_have_to_hear_of() {
    let is_refused = |slot: &Slot<Answer>| match slot.lock().unwrap().as_ref() {
        Some(Answer::Done(Err(error))) => {
            assert_eq!(error.code(), ErrorCode::ThrottlingException);
            assert!(error.message().unwrap().contains("capacity of your table or index"));
            assert_eq!(error.throttling_reason().unwrap().resource, "table/tab/index/by-v");
            true
        }
        Some(Answer::Done(Ok(_)) | Answer::NotDone(..) | Answer::Held(..)) | None => false,
    };
    let mut rig = with_index();
    rig.put("a", "1");
    rig.settle();
    let feed = next(&rig, Timestamp::ZERO).expect("one change");
    let limit = LagLimits::default().time.as_millis();
    rig.now.0 += u64::try_from(limit).unwrap();
    let in_time = rig.put("b", "1");
    rig.settle();
    assert!(is_done(&in_time));

    rig.now.0 += 1;
    let writes = [rig.put("a", "2"), rig.put("c", "1"), rig.delete("b")];
    let not_fed = [rig.put("a", "1"), rig.delete("nothing")];
    rig.settle();
    assert!(writes.iter().all(is_refused));
    assert!(not_fed.iter().all(is_done), "the index need not apply them");
    assert_eq!((rig.stored("a").as_deref(), rig.stored("c")), (Some("1"), None));

    // Once it has applied the oldest change, the next one counts.
    let until = feed.until;
    send(&mut rig, feed);
    rig.settle();
    next(&rig, until).expect("that of b");
    let again = rig.put("c", "1");
    rig.settle();
    assert!(is_done(&again));
}

#[test]
fn the_progress_of_an_index_is_noted_until_the_store_has_it() {
    let mut rig = with_index();
    rig.put("a", "1");
    rig.settle();
    let until = next(&rig, Timestamp::ZERO).expect("one change").until;
    let progress = IndexProgress { until, next: None };
    let missing = |rig: &Rig| {
        let (table, handle, index) = (rig.table("tab"), rig.handle("tab"), index(rig));
        let noted = feed::index_progress(&*rig.engine, &handle, &index).unwrap();
        let note = || feed::note(&handle, table.version, (&index, &progress));
        (noted.as_ref() != Some(&progress)).then(note)
    };
    // The core drops what was found under another version, and what is too much at one time.
    let note = missing(&rig).expect("nothing is noted");
    rig.core.step(Event::Upkeep(Upkeep { version: note.version.next(), ..note }));
    rig.settle();
    let note = missing(&rig).expect("it was dropped");
    rig.core.step(Event::Upkeep(note));
    rig.settle();
    assert!(missing(&rig).is_none());
}

#[test]
fn what_was_trimmed_is_not_looked_through_again() {
    let mut rig = with_index();
    let (table, base) = (rig.table("tab"), rig.handle("tab"));
    for round in 1..=3 {
        for key in ["a", "b"] {
            rig.put(key, &round.to_string());
        }
        rig.settle();
        let until = next(&rig, Timestamp::ZERO).expect("two changes").until;
        note(&mut rig, &IndexProgress { until, next: None });
        let trim = |rig: &Rig| outdated(&*rig.engine, &base, &table, (until, rig.now), 10).unwrap();
        // It is found again until it is done.
        assert_eq!(trim(&rig).expect("they may go").effects.len(), 2);
        let upkeep = trim(&rig).expect("they are there");
        assert_eq!(upkeep.effects.len(), 2);
        rig.core.step(Event::Upkeep(upkeep));
        rig.settle();
        assert!(trim(&rig).is_none());
        assert_eq!(rig.count(&base, 5), 0);
    }
}
