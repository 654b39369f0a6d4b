//! What the partition of a deleted table keeps for its stream.

use std::sync::Arc;

use stator_catalog::Command;
use stator_model::{AttemptId, Commit, Intent, IntentKind, RowKey};
use stator_operation::ItemCommand;
use stator_operation::read::Place;
use stator_operation::transaction::Finish;
use stator_replica::{Effect, Event, ReplicaHandle, Upkeep, prefetch};
use stator_store::keys::KeyKind;
use stator_store::{intent, keys};

use crate::rig::{Rig, highest, is_done};

/// Table `tab` with a stream and two items.
fn with_stream() -> Rig {
    let mut rig = Rig::blank();
    rig.settle();
    rig.create(
        r#"{"TableName":"tab","BillingMode":"PAY_PER_REQUEST",
            "AttributeDefinitions":[{"AttributeName":"pk","AttributeType":"S"}],
            "KeySchema":[{"AttributeName":"pk","KeyType":"HASH"}],
            "StreamSpecification":{"StreamEnabled":true,"StreamViewType":"KEYS_ONLY"}}"#,
    );
    rig.put("a", "1");
    rig.put("b", "1");
    rig.settle();
    rig
}

fn delete(rig: &mut Rig) {
    rig.decide(Command::DeleteTable { name: "tab".to_owned() });
    rig.settle();
}

/// Whether the partition takes this command.
fn takes(rig: &mut Rig, handle: &ReplicaHandle, command: ItemCommand) -> bool {
    let prefetched = prefetch(&*rig.engine, handle, &command).unwrap();
    let answer = rig.submit_to(handle.partition(), command, prefetched);
    rig.settle();
    is_done(&answer)
}

/// Items, records and ended shards, once all that the core has asked for is cleared.
fn left(rig: &mut Rig, handle: &ReplicaHandle) -> [usize; 3] {
    while let Some(clearing) = rig.clearings.pop() {
        rig.clearings.extend(clearing.step(&*rig.engine).unwrap());
    }
    [KeyKind::Item, KeyKind::ChangeRecord, KeyKind::Shard].map(|kind| rig.count(handle, kind as u8))
}

#[test]
fn items_are_neither_read_nor_written_and_go_also_after_a_crash() {
    let mut rig = with_stream();
    let (handle, late) = (rig.handle("tab"), rig.put_command("a", "2"));
    delete(&mut rig);
    assert!(!handle.vouches_for(&Place::Item(late.location().clone())));
    assert!(handle.vouches_for(&Place::Shards(handle.partition())));
    assert!(!takes(&mut rig, &handle, late));
    rig.persist();
    assert_eq!(left(&mut rig.power_loss(1), &handle), [0, 2, 1]);
}

#[test]
fn the_last_shard_waits_for_the_record_of_a_transaction() {
    let mut rig = with_stream();
    let (table, handle) = (rig.table("tab"), rig.handle("tab"));
    let location = rig.delete_command("a").location().clone();
    let (attempt, prepared) = (AttemptId([1; 16]), highest(&*rig.engine, &handle));
    let held = Intent { attempt, row: RowKey([2; 16]), prepared, kind: IntentKind::Delete };
    let key = keys::intent_key(&location, attempt).into();
    let effects = vec![Effect { key, value: Some(intent::encode(&held).into()) }];
    let upkeep = Upkeep::new(handle.partition(), table.version, handle.applied(), effects);
    rig.core.step(Event::Upkeep(upkeep));
    rig.settle();
    // A new leader reads the intent from the store.
    let mut rig = rig.power_loss(1);
    let handle = rig.handle("tab");
    delete(&mut rig);
    assert_eq!(left(&mut rig, &handle), [2, 2, 0]);

    let remains = Arc::clone(rig.catalog().table(&table.id).unwrap());
    let commit = Commit { attempt, at: prepared, writes: 1 };
    let finish = Finish::new(&remains, location, attempt, Some(commit));
    assert!(takes(&mut rig, &handle, ItemCommand::Finish(finish)));
    assert_eq!(left(&mut rig, &handle), [0, 3, 1]);
}
