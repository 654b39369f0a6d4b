//! What a partition has for a trigger: its records from the change log, its position, and how many records it has lost.
//!
//! Without a noted position a trigger is at its start. One that starts at the latest gets its first note in the entry by which the
//! partition learns of it. The child of a split has no note, and so begins with its first record.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::trigger::{Start, Subscription};
use stator_model::{
    DescriptionVersion, PartitionId, Shard, SharedItem, TableDescription, Timestamp,
};
use stator_operation::read::LoggedChange;
use stator_store::keys::{self, KeyKind};
use stator_store::{ChangeRecord, Engine, ReadView, Result, cursor};

use crate::changes::{ended_shards, read_state};
use crate::entry::Effect;
use crate::readers::set_cursor;
use crate::{ReplicaHandle, Upkeep};

/// The names of its cursors begin so. The version follows with which the trigger began, and then one of the two letters.
const NAME: &[u8] = b"trigger/";
const POSITION: &[u8] = b"/p";
/// That cursor has a number in the place of a timestamp.
const LOST: &[u8] = b"/l";

/// A change for a trigger.
pub struct Change {
    /// The change.
    pub logged: LoggedChange,
    /// The shard that has it, if a stream was enabled.
    pub shard: Option<Shard>,
}

/// Some changes that follow each other.
pub struct Read {
    /// The changes.
    pub changes: Vec<Change>,
    /// There are no others up to then.
    pub until: Timestamp,
    /// Whether more may follow.
    pub is_cut: bool,
}

/// What a partition has stored about a trigger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// It has all changes up to then, or does not want them.
    pub position: Timestamp,
    /// Whether that is noted.
    pub is_noted: bool,
    /// The partition that has older changes of the same items, and up to when. Those have to be delivered first.
    pub parent: Option<(PartitionId, Timestamp)>,
    /// Records that were deleted before it had them.
    pub lost: u64,
}

fn name(since: DescriptionVersion, kind: &[u8]) -> Vec<u8> {
    [NAME, &since.get().to_be_bytes(), kind].concat()
}

fn get(view: &dyn ReadView, handle: &ReplicaHandle, name: &[u8]) -> Result<Option<Timestamp>> {
    let value = view.get(handle.tablet(), &keys::cursor_key(handle.partition(), name))?;
    Ok(value.map(|value| cursor::decode(&value)).transpose()?)
}

const fn start(trigger: Subscription) -> Timestamp {
    match trigger.start {
        Start::Latest => Timestamp::ZERO,
        Start::After(at) => at,
    }
}

pub(crate) fn position(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    trigger: Subscription,
) -> Result<Timestamp> {
    Ok(get(view, handle, &name(trigger.since, POSITION))?.unwrap_or(start(trigger)))
}

fn lost(view: &dyn ReadView, handle: &ReplicaHandle, since: DescriptionVersion) -> Result<u64> {
    Ok(get(view, handle, &name(since, LOST))?.map_or(0, Timestamp::bits))
}

/// How far a trigger is; `None` if the partition has not learned of it yet.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn progress(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    trigger: Subscription,
) -> Result<Option<Progress>> {
    let view = engine.snapshot()?;
    let state = read_state(&*view, handle.partition(), handle.tablet())?;
    let noted = get(&*view, handle, &name(trigger.since, POSITION))?;
    let origin = state.origin.filter(|origin| noted.is_none() && origin.at > start(trigger));
    let progress = Progress {
        position: noted.unwrap_or(start(trigger)),
        is_noted: noted.is_some(),
        parent: origin.map(|origin| (origin.parent, origin.at)),
        lost: lost(&*view, handle, trigger.since)?,
    };
    Ok((state.description_version >= trigger.since).then_some(progress))
}

/// The changes after a moment, up to so many and about so many bytes.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn read(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    after: Timestamp,
    (most, room): (usize, usize),
) -> Result<Read> {
    let (view, partition, tablet) = (engine.snapshot()?, handle.partition(), handle.tablet());
    let state = read_state(&*view, partition, tablet)?;
    if state.highest <= after {
        return Ok(Read { changes: Vec::new(), until: after, is_cut: false });
    }
    let open = state.shard.map(|open| open.shard);
    let mut shards = match open {
        Some(open) if open.started <= after => Vec::new(),
        Some(_) | None => ended_shards(&*view, partition, tablet)?,
    };
    shards.extend(open);
    let (from, end) =
        (keys::change_key(partition, after), keys::change_key(partition, state.highest));
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for record in view.scan(tablet, Bound::Excluded(&from), Bound::Included(&end)) {
        let (key, value) = record?;
        let (at, record) = (keys::timestamp_in(&key)?, ChangeRecord::decode(&value)?);
        if !record.regions.is_unchanged {
            let image = |image: Option<BinaryItem>| image.map(|item| Arc::new(item) as SharedItem);
            let (old, new, by_service) = (image(record.old), image(record.new), record.by_service);
            let has =
                |shard: &&Shard| at > shard.started && shard.ended.is_none_or(|end| at <= end);
            let shard = shards.iter().find(has).copied();
            changes.push(Change { logged: LoggedChange { at, old, new, by_service }, shard });
        }
        bytes += value.len();
        if changes.len() >= most || bytes >= room {
            return Ok(Read { changes, until: at, is_cut: true });
        }
    }
    Ok(Read { changes, until: state.highest, is_cut: false })
}

/// Notes a position.
pub fn note(
    handle: &ReplicaHandle,
    table: &TableDescription,
    since: DescriptionVersion,
    at: Timestamp,
) -> Upkeep {
    let effects = vec![set_position(handle.partition(), since, at)];
    Upkeep::new(handle.partition(), table.target_version(), handle.applied(), effects)
}

pub(crate) fn set_position(
    partition: PartitionId,
    since: DescriptionVersion,
    at: Timestamp,
) -> Effect {
    set_cursor(partition, &name(since, POSITION), at)
}

/// Counts the records among these keys that a trigger has not read, if there are any. They are about to be deleted.
pub(crate) fn count_lost(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    trigger: Subscription,
    deleted: &[Bytes],
) -> Result<Option<Effect>> {
    let (partition, since) = (handle.partition(), trigger.since);
    let read = keys::change_key(partition, position(view, handle, trigger)?);
    let is_unread = |key: &&Bytes| {
        key.first() == Some(&(KeyKind::ChangeRecord as u8)) && ***key > *read.as_slice()
    };
    let count = deleted.iter().filter(is_unread).count() as u64;
    let all = Timestamp::from_bits(lost(view, handle, since)? + count);
    Ok((count > 0).then(|| set_cursor(partition, &name(since, LOST), all)))
}

/// What a partition had stored about triggers that are gone.
pub(crate) fn leftovers(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> Result<Vec<Bytes>> {
    let key = |since: DescriptionVersion| keys::cursor_key(handle.partition(), &name(since, &[]));
    // This node's catalog may not know those that came later.
    let (from, end) = (key(DescriptionVersion::FIRST), key(table.version));
    let mut found = Vec::new();
    for record in view.scan(handle.tablet(), Bound::Included(&from), Bound::Excluded(&end)) {
        let (stored, _) = record?;
        if !table.triggers.subscriptions().any(|it| stored.starts_with(&key(it.since))) {
            found.push(stored);
        }
    }
    Ok(found)
}
