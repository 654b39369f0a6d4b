//! Reads of a partition's change log, once its replica may answer.

use std::ops::Bound;
use std::sync::Arc;

use stator_model::binary::BinaryItem;
use stator_model::{PartitionId, Shard, SharedItem, TabletId, Timestamp};
use stator_operation::read::{ChangeWalk, Changes, LoggedChange, Shards};
use stator_store::state::PartitionState;
use stator_store::{ChangeRecord, Engine, Error, ReadView, cursor, keys, shard};

use crate::ReplicaHandle;
use crate::trim::relieved;

/// After every moment.
const END: Timestamp = Timestamp::from_bits(u64::MAX);
/// The name of the cursor after which records have ids that differ from those of other tables. It is set once.
pub(crate) const UNIQUE_IDS: &[u8] = b"ids";
/// Bytes of records that one read passes over, about: those that no stream shows.
const PASSED: usize = 1 << 20;

/// All shards of a partition, in the order in which they were written. Those that have ended did so with their last record, or with
/// their start if they have none.
pub(crate) fn read_shards(engine: &dyn Engine, handle: &ReplicaHandle) -> Result<Shards, Error> {
    let view = engine.snapshot()?;
    let (partition, tablet) = (handle.partition(), handle.tablet());
    let state = read_state(&*view, partition, tablet)?;
    let mut shards = ended_shards(&*view, partition, tablet)?;
    for shard in &mut shards {
        shard.ended = shard
            .ended
            .map(|ended| last_record(&*view, handle, shard.started, ended))
            .transpose()?;
    }
    shards.extend(state.shard.map(|open| open.shard));
    let origin = state.origin.map(|origin| (origin.parent, origin.at));
    let trimmed = relieved(&*view, handle)?;
    Ok(Shards { shards, highest: state.highest, trimmed, origin, next: state.next })
}

/// The last record after `start` and up to `end`, or `start` if there is none.
fn last_record(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    start: Timestamp,
    end: Timestamp,
) -> Result<Timestamp, Error> {
    let key = |at| keys::change_key(handle.partition(), at);
    let (from, to) = (key(start), key(end));
    let mut records = view.scan(handle.tablet(), Bound::Excluded(&from), Bound::Included(&to));
    records.next_back().map_or(Ok(start), |record| Ok(keys::timestamp_in(&record?.0)?))
}

/// Records of one shard, as far as there is room; `None` if there is no such shard.
pub(crate) fn read_changes(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    walk: &ChangeWalk,
) -> Result<Option<Changes>, Error> {
    let view = engine.snapshot()?;
    let (partition, tablet) = (handle.partition(), handle.tablet());
    let open = read_state(&*view, partition, tablet)?.shard.map(|open| open.shard);
    let shard = match open.filter(|open| open.started == walk.shard) {
        Some(open) => open,
        None => match view.get(tablet, &keys::shard_key(partition, walk.shard))? {
            Some(value) => shard::decode(walk.shard, &value)?,
            None => return Ok(None),
        },
    };
    let (after, last) = (walk.after.max(shard.started), shard.ended.unwrap_or(END));
    // A reader that begins at the start of the shard gets the oldest record that is there.
    let is_within = walk.after > shard.started && walk.after < last;
    let is_trimmed = is_within && walk.after < relieved(&*view, handle)?;
    let mut found =
        Changes { changes: Vec::new(), has_ended: false, is_trimmed, passed: Timestamp::ZERO };
    if is_trimmed {
        return Ok(Some(found));
    }
    if after >= last {
        // Nothing can follow, for any caller.
        found.has_ended = shard.ended.is_some();
        return Ok(Some(found));
    }
    let (from, end) = (keys::change_key(partition, after), keys::change_key(partition, last));
    let (mut room, mut passed) = (walk.room, 0);
    let unique_ids = unique_ids_after(&*view, handle)?;
    let mut records = view.scan(tablet, Bound::Excluded(&from), Bound::Included(&end));
    while !room.is_used_up() && passed < PASSED {
        let Some(record) = records.next() else {
            found.has_ended = shard.ended.is_some();
            break;
        };
        let (key, value) = record?;
        let record = ChangeRecord::decode(&value)?;
        let is_unchanged = record.regions.is_unchanged;
        let change = logged(keys::timestamp_in(&key)?, record, unique_ids);
        if is_unchanged {
            (found.passed, passed) = (change.at, passed + value.len());
            continue;
        }
        room.take_bytes(change.bytes());
        found.changes.push(change);
    }
    Ok(Some(found))
}

pub(crate) fn read_state(
    view: &dyn ReadView,
    partition: PartitionId,
    tablet: TabletId,
) -> Result<PartitionState, Error> {
    let state = view.get(tablet, &keys::state_key(partition))?;
    // Nothing was applied yet.
    Ok(state.map_or_else(|| Ok(PartitionState::blank()), |state| PartitionState::decode(&state))?)
}

pub(crate) fn ended_shards(
    view: &dyn ReadView,
    partition: PartitionId,
    tablet: TabletId,
) -> Result<Vec<Shard>, Error> {
    let (from, end) =
        (keys::shard_key(partition, Timestamp::ZERO), keys::shard_key(partition, END));
    let shards = view.scan(tablet, Bound::Included(&from), Bound::Included(&end));
    shards
        .map(|entry| {
            let (key, value) = entry?;
            Ok(shard::decode(keys::timestamp_in(&key)?, &value)?)
        })
        .collect()
}

/// See [`UNIQUE_IDS`].
pub(crate) fn unique_ids_after(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
) -> Result<Timestamp, Error> {
    let value = view.get(handle.tablet(), &keys::cursor_key(handle.partition(), UNIQUE_IDS))?;
    Ok(value.map_or(Ok(END), |value| cursor::decode(&value))?)
}

pub(crate) fn logged(at: Timestamp, record: ChangeRecord, unique_ids: Timestamp) -> LoggedChange {
    let image = |image: Option<BinaryItem>| image.map(|item| Arc::new(item) as SharedItem);
    let (old, new) = (image(record.old), image(record.new));
    LoggedChange { at, old, new, by_service: record.by_service, has_unique_id: at > unique_ids }
}
