//! What a partition gives to the archive: its changes, in sections that end where it was split, and its items.
//!
//! How far that is stands in the partition's own records ([`notes`]), so that the next leader goes on there.

use std::ops::Bound;

use bytes::Bytes;
use stator_model::binary::BinaryItem;
use stator_model::{
    DescriptionVersion, ItemView, KeyRange, Location, LogIndex, TableDescription, Timestamp,
    UnixMillis, to_item_of,
};
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{ChangeRecord, Engine, Error, Pass, ReadView, StoredItem};

use self::notes::Notes;
use crate::ReplicaHandle;
use crate::changes::read_state;
use crate::entry::Effect;
use crate::event::Upkeep;

pub(crate) mod notes;

pub use self::notes::{BaseNote, Progress};

/// The name of the pass that fills a partition of a restored table.
const RESTORE: &[u8] = b"restore";

/// Takes the changes of a partition. Those of one item come in their order.
pub trait Sections {
    /// A change, when it counts, and the item before and after. Returns whether there is room for more; a few may come all the same.
    fn change(
        &mut self,
        location: Location,
        at: Timestamp,
        images: (Option<BinaryItem>, Option<BinaryItem>),
    ) -> bool;
    /// Those since the last call are all of this range after one timestamp and up to the other.
    fn end(&mut self, range: KeyRange, after: Timestamp, until: Timestamp);
}

/// A partition of an archived table at one moment. It pins memory and files of the store: not to be kept while anything is waited for.
pub struct Source<'a> {
    view: Box<dyn ReadView>,
    handle: &'a ReplicaHandle,
    table: &'a TableDescription,
    notes: Notes,
    /// What was applied before the view was taken.
    found: LogIndex,
    state: PartitionState,
    /// The view has every write that counts by then. That of a transaction counts at its commit, and is recorded later.
    pub closed: Timestamp,
    /// How far its changes are archived; `None` if that has not begun.
    pub progress: Option<Progress>,
    /// Its last base, if the log has no gap since.
    pub base: Option<BaseNote>,
    /// Records up to this one are deleted or shortened.
    pub lost: Timestamp,
}

impl<'a> Source<'a> {
    /// `None` unless the partition records for the archive as this description says.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn of(
        engine: &dyn Engine,
        handle: &'a ReplicaHandle,
        table: &'a TableDescription,
    ) -> Result<Option<Self>, Error> {
        let Some(archiving) = table.archiving else { return Ok(None) };
        let (found, closed) = (handle.applied(), handle.closed());
        let view = engine.snapshot()?;
        let state = read_state(&*view, handle.partition(), handle.tablet())?;
        // IMPORTANT: under a version that this node does not know yet, it may have stopped.
        if !(archiving.since..=table.version).contains(&state.description_version) {
            return Ok(None);
        }
        let notes = Notes::new(handle.partition(), archiving);
        let progress = notes.progress(&*view, handle.tablet())?;
        let base = notes.base(&*view, handle.tablet(), progress.as_ref())?;
        let lost =
            notes.lost(&*view, handle.tablet())?.max(crate::trim::shortened(&*view, handle)?);
        Ok(Some(Self { view, handle, table, notes, found, state, closed, progress, base, lost }))
    }

    /// No later write has this timestamp, or an earlier one.
    pub const fn highest(&self) -> Timestamp {
        self.state.highest
    }

    /// What the partition holds.
    pub const fn range(&self) -> &KeyRange {
        &self.state.range
    }

    /// The progress with which it has to begin, if it has none that holds: for the first time, in another `place`, or after writes
    /// were lost with a majority. The archive may have those, so a gap up to `now` keeps them apart from all that follows.
    pub fn beginning(&self, place: u64, now: UnixMillis) -> Option<Progress> {
        let line = crate::recover::leaps(self.state.applied);
        let is_first = self.progress.is_none() && line == 0;
        // A partition that never had a write has no timestamp.
        let last = self.highest().max(Timestamp::before(self.table.created.min(now)));
        let at = if is_first { last } else { self.highest().after(now) };
        let gap = self.progress.map(|before| before.until);
        let holds = self.progress.is_some_and(|it| (it.line, it.place) == (line, place));
        (!holds).then_some(Progress { until: at, opened: at, gap, bytes: 0, line, place })
    }

    /// Gives `sections` what comes after this progress, as far as they have room. Returns the progress after that.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn changes(
        &self,
        progress: Progress,
        sections: &mut impl Sections,
    ) -> Result<Progress, Error> {
        let mut progress = progress.despite(self.lost);
        let splits = self.notes.splits(&*self.view, self.handle.tablet())?.into_iter();
        for (until, end) in splits.chain([(self.highest(), self.range().end.clone())]) {
            let until = until.min(self.closed);
            if until <= progress.until {
                continue;
            }
            let after = progress.until;
            let has_room = self.changes_until(&mut progress, until, sections)?;
            sections.end(
                KeyRange { start: self.range().start.clone(), end },
                after,
                progress.until,
            );
            if !has_room {
                break;
            }
        }
        Ok(progress)
    }

    /// Gives `sections` the changes that count up to `until`, or up to where they have no more room. Returns whether they have.
    fn changes_until(
        &self,
        progress: &mut Progress,
        mut until: Timestamp,
        sections: &mut impl Sections,
    ) -> Result<bool, Error> {
        let key = |at| keys::change_key(self.handle.partition(), at);
        let (from, end) = (key(progress.until), key(self.highest()));
        let mut has_room = true;
        for record in
            self.view.scan(self.handle.tablet(), Bound::Excluded(&from), Bound::Included(&end))
        {
            let (key, value) = record?;
            let ChangeRecord { old, new, transactions, regions, .. } =
                ChangeRecord::decode(&value)?;
            let position = keys::timestamp_in(&key)?;
            let at = transactions.commit.map_or(position, |commit| commit.at);
            if progress.until < at && at <= until && !regions.is_unchanged {
                progress.bytes = progress.bytes.saturating_add(value.len() as u64);
                let location =
                    new.as_ref().or(old.as_ref()).and_then(|item| location(self.table, item));
                let location = location.ok_or_else(|| ChangeRecord::without_key(&value))?;
                if !sections.change(location, at, (old, new)) {
                    (until, has_room) = (until.min(position), false);
                }
            }
            // No later record counts before this one, or before an intent that was open then.
            if position >= until && transactions.oldest_intent.is_none_or(|oldest| oldest > until) {
                break;
            }
        }
        progress.until = until;
        Ok(has_room)
    }

    /// Shows the items from a location on, in their binary form, while `take` has room. Returns where the next is, if there is one.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn items(
        &self,
        from: &[u8],
        mut take: impl FnMut(&Location, Bytes) -> bool,
    ) -> Result<Option<Bytes>, Error> {
        let (start, (_, end)) = (keys::item_bound(from), keys::item_bounds(self.range()));
        let mut has_room = true;
        for item in
            self.view.scan(self.handle.tablet(), Bound::Included(&start), Bound::Excluded(&end))
        {
            let (key, value) = item?;
            let Key::Item(location) = Key::parse(&key)? else { continue };
            if !has_room {
                return Ok(Some(Bytes::copy_from_slice(location.as_bytes())));
            }
            let mut bytes = Vec::with_capacity(value.len());
            StoredItem::decode(self.handle.tablet(), &key, value)?.put_binary(&mut bytes);
            has_room = take(&location, bytes.into());
        }
        Ok(None)
    }

    /// Notes progress, and closes the partition up to there.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn note(&self, progress: &Progress) -> Result<Upkeep, Error> {
        let splits = self.notes.splits(&*self.view, self.handle.tablet())?.into_iter();
        let passed = splits.filter(|(at, _)| *at <= progress.until);
        let passed = passed.map(|(at, _)| self.notes.forget_split(at));
        let effects = passed.chain([self.notes.set_progress(progress)]).collect();
        Ok(Upkeep { closes: progress.until, ..self.upkeep(effects) })
    }

    /// Notes a base.
    pub fn note_base(&self, base: &BaseNote) -> Upkeep {
        self.upkeep(vec![self.notes.set_base(base)])
    }

    /// Has all later writes get timestamps after this one.
    pub fn close(&self, at: Timestamp) -> Upkeep {
        Upkeep { closes: at, ..self.upkeep(Vec::new()) }
    }

    fn upkeep(&self, effects: Vec<Effect>) -> Upkeep {
        Upkeep::new(self.handle.partition(), self.table.version, self.found, effects)
    }
}

/// Where an item of a table lies.
pub fn location(table: &TableDescription, item: &dyn ItemView) -> Option<Location> {
    let key = to_item_of(item, &|name| table.key_schema.attributes().any(|it| it.name == name));
    Some(table.key_schema.item_key(&key).ok()?.location(&table.hash_secret))
}

/// The first location of a restored partition that may lack its item.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn restored_until(engine: &dyn Engine, handle: &ReplicaHandle) -> Result<Bytes, Error> {
    let pass = engine.get(handle.tablet(), &keys::job_key(handle.partition(), RESTORE))?;
    Ok(pass.map(|it| Pass::decode(&it)).transpose()?.and_then(|it| it.next).unwrap_or_default())
}

/// Notes that; `None` deletes the note.
pub fn note_restored(
    handle: &ReplicaHandle,
    version: DescriptionVersion,
    next: Option<Bytes>,
) -> Upkeep {
    let key = keys::job_key(handle.partition(), RESTORE).into();
    let value = next.map(|next| Pass { version, next: Some(next) }.encode());
    Upkeep::new(handle.partition(), version, handle.applied(), vec![Effect { key, value }])
}
