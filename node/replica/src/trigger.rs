//! What a partition has for a trigger: its records, how far it is, and what it has lost or given up.
//!
//! Without a noted position a trigger is at its start. One that starts at the latest gets its first note in the entry by which the
//! partition learns of it. The child of a split has no note, and so begins with its first record.

mod load;
mod outcomes;

use std::ops::Bound;

use bytes::Bytes;
use stator_model::trigger::{Load, Start, Subscription};
use stator_model::{DescriptionVersion, PartitionId, Shard, TableDescription, Timestamp};
use stator_operation::read::LoggedChange;
use stator_store::keys::{self, KeyKind};
use stator_store::{ChangeRecord, Engine, Pass, ReadView, Result, cursor};

pub use self::outcomes::{LastError, Outcomes};
use crate::changes::{ended_shards, logged, read_state, unique_ids_after};
use crate::entry::Effect;
use crate::readers::set_cursor;
use crate::{ReplicaHandle, Upkeep};

/// Bytes that a record has in JSON besides its images, about.
const ENVELOPE_BYTES: usize = 512;

/// The names of its records begin so. A version follows, and then one of the letters.
const NAME: &[u8] = b"trigger/";
/// These two have the version with which it began, or began its last replay.
const POSITION: &[u8] = b"/p";
/// That cursor has a number in the place of a timestamp.
const LOST: &[u8] = b"/l";
/// These two have its origin, and so outlast a replay.
const OUTCOMES: &[u8] = b"/o";
/// That is the state of a job, which the child of a split inherits.
const LOAD: &[u8] = b"/i";

/// How far a trigger is in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Position {
    /// So far in its initial load.
    Items(Pass),
    /// It has all changes up to then, or does not want them.
    Changes(Timestamp),
}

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
    /// There are no others up to there.
    pub until: Position,
    /// Whether more may follow.
    pub is_cut: bool,
}

/// What a partition has stored about a trigger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// It has all changes up to then, or does not want them.
    pub position: Timestamp,
    /// Whether that is noted.
    pub is_noted: bool,
    /// The partition that has older changes of the same items, and up to when. Those have to be delivered first.
    pub parent: Option<(PartitionId, Timestamp)>,
    /// Records that were deleted before it had them.
    pub lost: u64,
    /// How far its initial load is, while that runs in any partition.
    pub load: Option<Pass>,
    /// What became of its records.
    pub outcomes: Outcomes,
    /// Whether the table is deleted, and the partition gets no further records.
    pub is_closed: bool,
}

impl Progress {
    /// Where the trigger goes on.
    pub fn next(&self) -> Position {
        self.load.clone().map_or(Position::Changes(self.position), Position::Items)
    }

    /// Whether this position is noted, or a later one among the changes.
    pub fn has_noted(&self, position: &Position) -> bool {
        match position {
            Position::Items(pass) => self.load.as_ref() == Some(pass),
            Position::Changes(at) => self.is_noted && self.position >= *at,
        }
    }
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
    let mut outcomes = outcomes::get(&*view, handle, trigger.origin)?;
    let mut load = None;
    if let Some(Load::Running(version)) = trigger.load {
        let noted = load::get(&*view, handle, trigger.origin)?.filter(|it| it.version == version);
        outcomes.loaded = noted.as_ref().map_or(0, |_| outcomes.loaded);
        load = noted.or(Some(Pass { version, next: Some(Bytes::new()) }));
    }
    let progress = Progress {
        position: noted.unwrap_or(start(trigger)),
        is_noted: noted.is_some(),
        parent: origin.map(|origin| (origin.parent, origin.at)),
        lost: lost(&*view, handle, trigger.since)?,
        load,
        outcomes,
        is_closed: state.description_version == DescriptionVersion::LAST,
    };
    Ok((state.description_version >= trigger.since).then_some(progress))
}

/// The records after a position, up to so many and about so many bytes.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn read(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    after: &Position,
    limits: (usize, usize),
) -> Result<Read> {
    let view = engine.snapshot()?;
    match after {
        Position::Items(pass) => load::read(&*view, handle, pass, limits),
        Position::Changes(at) => read_changes(&*view, handle, *at, limits),
    }
}

/// When the first change after a moment was made.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn first_after(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    at: Timestamp,
) -> Result<Option<Timestamp>> {
    let read = read_changes(&*engine.snapshot()?, handle, at, (1, usize::MAX))?;
    Ok(read.changes.first().map(|change| change.logged.at))
}

fn read_changes(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    after: Timestamp,
    (most, room): (usize, usize),
) -> Result<Read> {
    let (partition, tablet) = (handle.partition(), handle.tablet());
    let state = read_state(view, partition, tablet)?;
    if state.highest <= after {
        return Ok(Read { changes: Vec::new(), until: Position::Changes(after), is_cut: false });
    }
    let unique_ids = unique_ids_after(view, handle)?;
    let open = state.shard.map(|open| open.shard);
    let mut shards = match open {
        Some(open) if open.started <= after => Vec::new(),
        Some(_) | None => ended_shards(view, partition, tablet)?,
    };
    shards.extend(open);
    let (from, end) =
        (keys::change_key(partition, after), keys::change_key(partition, state.highest));
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for record in view.scan(tablet, Bound::Excluded(&from), Bound::Included(&end)) {
        let (key, value) = record?;
        let (at, record) = (keys::timestamp_in(&key)?, ChangeRecord::decode(&value)?);
        if !record.regions.is_unchanged {
            let has =
                |shard: &&Shard| at > shard.started && shard.ended.is_none_or(|end| at <= end);
            let shard = shards.iter().find(has).copied();
            changes.push(Change { logged: logged(at, record, unique_ids), shard });
        }
        bytes += value.len() + ENVELOPE_BYTES;
        if changes.len() >= most || bytes >= room {
            return Ok(Read { changes, until: Position::Changes(at), is_cut: true });
        }
    }
    Ok(Read { changes, until: Position::Changes(state.highest), is_cut: false })
}

/// Notes a position, and the outcomes if the cluster may store them.
pub fn note(
    (handle, table): (&ReplicaHandle, &TableDescription),
    trigger: Subscription,
    position: &Position,
    outcomes: Option<&Outcomes>,
) -> Upkeep {
    let partition = handle.partition();
    let mut effects = vec![match position {
        Position::Items(pass) => load::set(partition, trigger.origin, pass),
        Position::Changes(at) => set_position(partition, trigger.since, *at),
    }];
    effects.extend(outcomes.map(|outcomes| outcomes::set(partition, trigger.origin, outcomes)));
    Upkeep::new(partition, table.target_version(), handle.applied(), effects)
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
    let mut found = Vec::new();
    for key_of in [keys::cursor_key, keys::job_key] {
        let key = |version, kind| key_of(handle.partition(), &name(version, kind));
        let is_used = |stored: &[u8], it: Subscription| {
            let own =
                [(it.since, POSITION), (it.since, LOST), (it.origin, OUTCOMES), (it.origin, LOAD)];
            own.into_iter().any(|(version, kind)| stored == key(version, kind))
        };
        // This node's catalog may not know those that came later.
        let (from, end) = (key(DescriptionVersion::FIRST, &[]), key(table.version, &[]));
        for record in view.scan(handle.tablet(), Bound::Included(&from), Bound::Excluded(&end)) {
            let (stored, _) = record?;
            if !table.triggers.subscriptions().any(|it| is_used(&stored, it)) {
                found.push(stored);
            }
        }
    }
    Ok(found)
}
