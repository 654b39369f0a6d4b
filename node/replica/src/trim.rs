//! What is deleted from a partition's change log, and when.
//!
//! A record is deleted once no stream shows it any more and all indexes have applied it, and the archive has it. If a stream still
//! shows it, the parts that only the others needed are deleted then. The archive is waited for as long as a stream shows a record. If a
//! disk is nearly full, the oldest records are deleted early: readers of the stream get an error that some are missing, the archive
//! has a gap, a trigger counts them as lost, and another region that lacks them gets a new copy.

use std::ops::{Bound, Range};

use bytes::Bytes;
use stator_model::{
    DescriptionVersion, LogIndex, PartitionId, Shard, StreamView, TableDescription, TabletId,
    Timestamp, UnixMillis, pause, planted,
};
use stator_operation::Recording;
use stator_store::keys::KeyKind;
use stator_store::state::PartitionState;
use stator_store::{ChangeRecord, Engine, Error, ReadView, change, cursor, keys};

use crate::archive::notes;
use crate::changes::{ended_shards, read_state};
use crate::entry::{Effect, STEP_BYTES};
use crate::event::Upkeep;
use crate::readers::Retention::{self, UntilExpired, UntilRead, UntilReadOrExpired};
use crate::readers::{self, DELETED, END};
use crate::{ReplicaHandle, feed, trigger};

/// Records that are deleted early at one time, at most: the deletions are one entry of the log.
const RELIEVED: usize = 25_000;
/// Bytes of records that one call reads, about.
const LOOKED_AT: usize = 4 << 20;
/// How long records wait for the archive although a disk is nearly full: so long it is not behind.
const ARCHIVE_WAIT_MILLIS: u64 = 60_000;
/// Bytes of records that wait for the archive, below which their room is not worth a gap.
const WORTH_A_GAP: usize = 4 << 20;
/// The name of the cursor up to which records hold only what streams show.
const SHOWN: &[u8] = b"shown";
/// The name of the cursor up to which records were deleted early.
const RELIEF: &[u8] = b"relief";

/// A partition at one moment.
struct Look<'a> {
    /// What was applied before the view was taken.
    found: LogIndex,
    view: Box<dyn ReadView + 'a>,
    state: PartitionState,
    handle: &'a ReplicaHandle,
    table: &'a TableDescription,
}

impl<'a> Look<'a> {
    fn at(
        engine: &'a dyn Engine,
        handle: &'a ReplicaHandle,
        table: &'a TableDescription,
    ) -> Result<Self, Error> {
        let (found, view) = (handle.applied(), engine.snapshot()?);
        let state = read_state(&*view, handle.partition(), handle.tablet())?;
        Ok(Self { found, view, state, handle, table })
    }

    fn place(&self) -> (PartitionId, TabletId) {
        (self.handle.partition(), self.handle.tablet())
    }

    /// All readers with this retention have all changes up to this moment, as far as that is noted.
    fn read_by(&self, retention: Retention) -> Result<Timestamp, Error> {
        let mut all = self.table.readers().filter(|it| readers::retention(*it) == retention);
        all.try_fold(END, |until, reader| {
            Ok(until.min(readers::position(reader, &*self.view, (self.handle, self.table))?))
        })
    }

    /// Whether the records after a moment have more than so many bytes.
    fn has_more_than(&self, most: usize, after: Timestamp) -> Result<bool, Error> {
        let (partition, tablet) = self.place();
        let from = keys::change_key(partition, after.min(self.state.highest));
        let (end, mut bytes) = (keys::change_key(partition, END), 0);
        for record in self.view.scan(tablet, Bound::Excluded(&from), Bound::Included(&end)) {
            bytes += record?.1.len();
            if bytes > most {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The keys of the first records up to a moment, so many at most. Does not read again through what was deleted before.
    fn first(&self, until: Timestamp, most: usize) -> Result<Vec<Bytes>, Error> {
        let (partition, tablet) = self.place();
        let from = keys::change_key(partition, self.handle.trimmed());
        let end = keys::change_key(partition, until);
        let records = self.view.scan(tablet, Bound::Included(&from), Bound::Included(&end));
        let records = records.take(most).inspect(|_| pause::point());
        let keys = records.map(|record| record.map(|(key, _)| key));
        let found: Vec<Bytes> = keys.collect::<Result<_, _>>()?;
        self.handle.set_trimmed(match found.first() {
            Some(first) => keys::timestamp_in(first)?,
            // Whatever is written after this view has a later timestamp than all that is in it.
            None => until.min(self.state.highest),
        });
        Ok(found)
    }

    /// Deletes these keys. Which records are needed depends on the version of the table: a partition with another version is left alone.
    fn delete(&self, keys: Vec<Bytes>, not_before: UnixMillis) -> Result<Upkeep, Error> {
        // IMPORTANT: in the same entry. The archive and other regions must not take what is left for all that there was.
        let is_record = |key: &Bytes| key.first() == Some(&(KeyKind::ChangeRecord as u8));
        let readers =
            keys.iter().any(is_record).then(|| self.table.readers()).into_iter().flatten();
        let gaps = readers.map(|reader| readers::gap(reader, &*self.view, self.handle, &keys));
        let gaps: Vec<_> = gaps.collect::<Result<_, _>>()?;
        let effects = keys.into_iter().map(|key| Effect { key, value: None });
        Ok(self.upkeep(effects.chain(gaps.into_iter().flatten()).collect(), not_before))
    }

    fn upkeep(&self, effects: Vec<Effect>, not_before: UnixMillis) -> Upkeep {
        let (partition, version) = (self.handle.partition(), self.table.target_version());
        Upkeep { not_before, ..Upkeep::new(partition, version, self.found, effects) }
    }

    /// The effect that sets a cursor.
    fn set(&self, name: &[u8], at: Timestamp) -> Effect {
        readers::set_cursor(self.handle.partition(), name, at)
    }
}

/// Deletes what nothing needs any more in a partition's change log: records that all indexes have applied and that, if there are streams, are
/// from `until` or before; and shards that had ended by then and are empty. `None` if there is nothing to delete. `at` is now.
/// Of the records, only the first `most` go.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn outdated(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
    (until, at): (Timestamp, UnixMillis),
    most: usize,
) -> Result<Option<Upkeep>, Error> {
    // It never had a stream or a global index, and was never archived.
    if table.version == DescriptionVersion::FIRST {
        return Ok(None);
    }
    let look = Look::at(engine, handle, table)?;
    let applied = if planted!(ForgottenUnapplied) { END } else { look.read_by(UntilRead)? };
    let until = until.min(readers::loaded_by(&*look.view, (handle, table), until)?);
    let passed = look.read_by(UntilReadOrExpired)?.max(until);
    let until = applied.min(passed).min(if has(table, UntilExpired) { until } else { END });
    let until = if planted!(ForgottenTooEarly) { END } else { until };
    let mut found = look.first(until, most)?;
    forget_up_to(handle, &found)?;
    found.extend(feed::leftovers(&*look.view, handle, table)?);
    found.extend(trigger::leftovers(&*look.view, handle, table)?);
    found.extend(notes::leftovers(&*look.view, look.place(), table.archiving)?);
    if found.len() < most {
        let (partition, tablet) = look.place();
        let ended = ended_shards(&*look.view, partition, tablet)?.into_iter();
        let gone = ended.filter(|shard| shard.ended.is_some_and(|ended| ended <= until));
        found.extend(
            gone.map(|shard| Bytes::copy_from_slice(&keys::shard_key(partition, shard.started))),
        );
    }
    (!found.is_empty()).then(|| look.delete(found, at)).transpose()
}

/// Deletes the oldest records early, because a disk is nearly full: one `part`th of the time that they cover, as far as all
/// indexes have applied them. `None` if there is nothing to delete.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn relieve(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
    part: u64,
) -> Result<Option<Upkeep>, Error> {
    if !has(table, UntilExpired) && !has(table, UntilReadOrExpired) {
        return Ok(None);
    }
    let look = Look::at(engine, handle, table)?;
    let mut archived = look.read_by(UntilReadOrExpired)?;
    if look.has_more_than(WORTH_A_GAP, archived)? {
        let recent = UnixMillis(look.state.highest.millis().0.saturating_sub(ARCHIVE_WAIT_MILLIS));
        archived = archived.max(Timestamp::before(recent));
    }
    let applied = look.read_by(UntilRead)?.min(archived).min(look.state.highest);
    let Some(first) = look.first(applied, 1)?.pop() else { return Ok(None) };
    let first = keys::timestamp_in(&first)?.bits();
    let until = Timestamp::from_bits(first + applied.bits().saturating_sub(first) / part.max(1));
    let found = look.first(until, RELIEVED)?;
    let last = forget_up_to(handle, &found)?;
    let mut upkeep = look.delete(found, UnixMillis::default())?;
    upkeep.effects.extend(last.map(|last| look.set(RELIEF, last)));
    Ok(Some(upkeep))
}

/// Whether a table has a reader with this retention.
fn has(table: &TableDescription, retention: Retention) -> bool {
    table.readers().any(|reader| readers::retention(reader) == retention)
}

/// Up to when records of a partition were deleted early.
pub(crate) fn relieved(view: &dyn ReadView, handle: &ReplicaHandle) -> Result<Timestamp, Error> {
    cursor_at(view, handle, RELIEF)
}

/// Up to when they were deleted while its table was global.
pub(crate) fn deleted_until(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
) -> Result<Timestamp, Error> {
    cursor_at(view, handle, DELETED)
}

/// Up to when its records hold only what streams show.
pub(crate) fn shortened(view: &dyn ReadView, handle: &ReplicaHandle) -> Result<Timestamp, Error> {
    cursor_at(view, handle, SHOWN)
}

fn cursor_at(view: &dyn ReadView, handle: &ReplicaHandle, name: &[u8]) -> Result<Timestamp, Error> {
    let key = keys::cursor_key(handle.partition(), name);
    let value = view.get(handle.tablet(), &key)?;
    Ok(value.map(|value| cursor::decode(&value)).transpose()?.unwrap_or_default())
}

/// The range of keys at the start of a partition's change log in which everything is deleted: see [`Engine::drop_deleted`]. `None` if
/// there is none. Works on any replica.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn deleted(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> Result<Option<Range<Bytes>>, Error> {
    if table.version == DescriptionVersion::FIRST {
        return Ok(None);
    }
    let look = Look::at(engine, handle, table)?;
    look.first(look.state.highest, 1)?;
    let until = if planted!(DroppedTooMuch) { look.state.highest } else { handle.trimmed() };
    let key = |at| Bytes::copy_from_slice(&keys::change_key(handle.partition(), at));
    Ok((until > Timestamp::ZERO).then(|| key(Timestamp::ZERO)..key(until)))
}

/// Shortens up to `most` records to what streams show, once all indexes and the archive have them. `None` if there is nothing to do.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn unshown(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
    most: usize,
) -> Result<Option<Upkeep>, Error> {
    let is_part = |view| view != StreamView::NewAndOldImages;
    // Otherwise records hold nothing that streams do not show.
    let has_others = has(table, UntilRead) || has(table, UntilReadOrExpired);
    if !has_others
        || table.readers().any(readers::reads_again)
        || !table.streams.iter().any(|it| is_part(it.view))
    {
        return Ok(None);
    }
    let look = Look::at(engine, handle, table)?;
    let (partition, tablet) = look.place();
    let done = shortened(&*look.view, handle)?;
    // IMPORTANT: a record that is being deleted must not be written again.
    let from = done.max(handle.forgotten());
    let applied = if planted!(ShownUnapplied) { END } else { look.read_by(UntilRead)? };
    let archived = if planted!(ShownUnarchived) { END } else { look.read_by(UntilReadOrExpired)? };
    let until = applied.min(archived).min(look.state.highest);
    if until <= from {
        return Ok(None);
    }
    let mut shards = ended_shards(&*look.view, partition, tablet)?;
    shards.extend(look.state.shard.map(|open| open.shard));
    let view_at = |at: Timestamp| {
        let is_in = |shard: &&Shard| at > shard.started && shard.ended.is_none_or(|it| at <= it);
        let stream = shards.iter().find(is_in)?.stream;
        table.streams.iter().find(|it| it.enabled == stream).map(|stream| stream.view)
    };
    let (mut effects, mut last, mut looked_at, mut written) = (Vec::new(), None, 0, 0);
    let (first, end) = (keys::change_key(partition, from), keys::change_key(partition, until));
    for record in look.view.scan(tablet, Bound::Excluded(&first), Bound::Included(&end)) {
        pause::point();
        let (key, value) = record?;
        let at = keys::timestamp_in(&key)?;
        let shown = match view_at(at) {
            Some(view) if is_part(view) => Some(shown(&ChangeRecord::decode(&value)?, table, view)),
            // All of it is shown.
            Some(_) => None,
            // Only indexes needed it.
            None => Some(None),
        };
        let shorter = shown.filter(|it| it.as_ref().is_none_or(|it| it.len() < value.len()));
        if let Some(value) = shorter {
            let effect = Effect { key, value };
            written += effect.bytes();
            effects.push(effect);
        }
        (last, looked_at) = (Some(at), looked_at + value.len());
        if looked_at >= LOOKED_AT || written >= STEP_BYTES || effects.len() >= most {
            break;
        }
    }
    let Some(last) = last else { return Ok(None) };
    effects.push(look.set(SHOWN, last));
    Ok(Some(look.upkeep(effects, UnixMillis::default())))
}

/// A record with only what a stream needs.
fn shown(record: &ChangeRecord, table: &TableDescription, view: StreamView) -> Option<Bytes> {
    let recording = Recording::for_stream(table, view, record.by_service);
    let old = record.old.as_ref().map(|item| recording.before(item));
    let new = record.new.as_ref().map(|item| recording.after(item));
    let (old, new) = (old.as_ref().map(|it| it.view()), new.as_ref().map(|it| it.view()));
    Some(change::encode(record.by_service, (record.transactions, record.regions), old, new).into())
}

/// Notes that these records are being deleted; returns the timestamp of the last one.
fn forget_up_to(handle: &ReplicaHandle, records: &[Bytes]) -> Result<Option<Timestamp>, Error> {
    let last = records.last().map(|key| keys::timestamp_in(key)).transpose()?;
    last.into_iter().for_each(|last| handle.forget_up_to(last));
    Ok(last)
}
