//! However much waits for a partition, no entry of its log is longer than its members take.

use std::sync::Arc;

use stator_model::{AttributeValue, Item, PartitionId, Timestamp};
use stator_operation::feed::{EntryChange, Feed};
use stator_replica::feed::{self, FeedRequest};
use stator_replica::{Effect, Event, Fault, LONGEST_ENTRY, NotDone, ReplicaHandle, Upkeep};

use crate::rig::{Slot, is_done, slot};
use crate::trio::Trio;

pub(crate) const INDEXED: &str = r#"{"TableName":"indexed","BillingMode":"PAY_PER_REQUEST",
    "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"},{"AttributeName":"v","AttributeType":"S"}],
    "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
    "GlobalSecondaryIndexes":[{"IndexName":"by-v","KeySchema":[{"AttributeName":"v","KeyType":"HASH"}],
    "Projection":{"ProjectionType":"ALL"}}]}"#;

/// The place of the node that leads the only partition of the index, and its replica.
fn leader(trio: &Trio) -> (usize, Arc<ReplicaHandle>) {
    let found = trio.members.iter().enumerate().find_map(|(at, member)| {
        let picture = member.picture.as_ref()?;
        let index = picture.catalog.table_by_name("indexed")?.global_indexes.first()?.id;
        let partition = picture.catalog.partitions_of(index).first()?.id;
        let handle = picture.replicas.get(&partition).filter(|it| it.is_serving())?;
        Some((at, Arc::clone(handle)))
    });
    found.expect("the index has a leader")
}

/// What a partition feeds that has changed so many items of 9 KB.
fn backlog(trio: &Trio, source: u64, count: u64) -> Feed {
    let picture = trio.members[0].picture.as_ref().unwrap();
    let table = picture.catalog.table_by_name("indexed").unwrap();
    let index = &table.global_indexes[0];
    let change = |number: u64| {
        let text = |text: String| AttributeValue::S(text);
        let (key, value) = (text(format!("{source}/{number}")), text("x".repeat(9_000)));
        let pairs = [("pk", key.clone()), ("v", key), ("value", value)];
        let item = Item::from_pairs(pairs.map(|(name, it)| (name.to_owned(), it)).into()).unwrap();
        let location = index.location(table, &item).expect("it is in the index");
        let at = Some(Timestamp::from_bits(number));
        EntryChange { at, location, entry: Some(Arc::new(item)) }
    };
    let (source, until) = (PartitionId::new(source), Timestamp::from_bits(count));
    Feed { index: index.id, source, until, changes: (1..=count).map(change).collect(), range: None }
}

#[test]
fn an_index_takes_a_backlog_of_many_partitions_at_once() {
    let mut trio = Trio::with_table();
    trio.create_table_of("indexed", INDEXED);
    trio.until("the index is led", |trio| {
        trio.members.iter().any(|it| it.leads("indexed"))
            && trio.members.iter().all(|it| it.knows("indexed"))
    });
    let (at, handle) = leader(&trio);
    let mut sources: Vec<u64> = (100..110).collect();
    // Those that have waited behind more than the leader remembers read the store again.
    for _ in 0..2 {
        let mut slots: Vec<Slot<Result<(), NotDone>>> = Vec::new();
        for &source in &sources {
            let feed = backlog(&trio, source, 115);
            let found = feed::prefetch_feed(&*trio.members[at].engine, &handle, &feed).unwrap();
            let (slot, responder) = slot();
            let partition = handle.partition();
            let request = FeedRequest { partition, feed, found, responder };
            trio.members[at].core.step(Event::Feed(request));
            slots.push(slot);
        }
        trio.run();
        let mut answers = slots.iter().map(|slot| slot.lock().unwrap().expect("it is answered"));
        sources.retain(|_| answers.next() == Some(Err(NotDone::PrefetchTooOld)));
    }
    let entries = handle.statistics().0;
    assert_eq!(entries, 10 * 115);
}

#[test]
fn what_no_member_would_take_is_not_proposed_and_holds_up_nothing() {
    let mut trio = Trio::with_table();
    let (at, _) = trio.roles();
    let handle = trio.members[at].handle("tab");
    let version =
        trio.members[at].picture.as_ref().unwrap().catalog.table_by_name("tab").unwrap().version;
    let value = vec![0; LONGEST_ENTRY];
    let key = stator_store::keys::job_key(handle.partition(), b"long").into();
    let effects = vec![Effect { key, value: Some(value.into()) }];
    let partition = handle.partition();
    let (found, not_before) = (handle.applied(), stator_model::UnixMillis::default());
    let upkeep = Upkeep { not_before, ..Upkeep::new(partition, version, found, effects) };
    trio.members[at].core.step(Event::Upkeep(upkeep));
    trio.run();
    let after = trio.members[at].put("k", "1");
    trio.run();
    assert!(is_done(&after));
    let faults = &trio.members[at].faults;
    assert!(
        matches!(faults[..], [Fault::TooLong { bytes }] if bytes > LONGEST_ENTRY),
        "{faults:?}"
    );
}
