//! What a partition feeds the global indexes of its table, from its change log: see [`stator_operation::feed`].
//!
//! How far an index is fed is noted now and then, in the partition's own records. The next leader begins there. It may send changes
//! again: the index knows which it has applied.
//!
//! If an index is created when there are items already, it is fed these as well, step by step: each as it is after all changes that the
//! index was fed before. So it does not matter which of them are written in the meantime.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{
    DescriptionVersion, Filling, GlobalIndex, Item, ItemSize, ItemView, Location, LogIndex,
    PartitionId, SharedItem, TableDescription, TableId, Timestamp, is_same_item, planted, to_item,
};
use stator_operation::CapacityUnits;
use stator_operation::feed::{EntryChange, Feed};
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{ChangeRecord, Engine, Error, Pass, ReadView, StoredItem, cursor};

use crate::changes::read_state;
use crate::entry::Effect;
use crate::event::Upkeep;
use crate::lag::IndexStatus;
use crate::read::read_item;
use crate::{Damage, NotDone, ReplicaHandle, rebuild};

/// Bytes of one feed, about: it may exceed them by one change or item. An entry of its log has room for that.
const BYTES: usize = 1 << 20;

/// Changes for a partition of an index, with the entries that it has now.
pub struct FeedRequest {
    /// The partition of the index.
    pub partition: PartitionId,
    /// What it is fed.
    pub feed: Feed,
    /// What was read on the way here.
    pub found: PrefetchedEntries,
    /// Where the answer goes: once it is in the index for good, or why it is not.
    pub responder: FeedResponder,
}

/// Gives a feed its answer.
pub type FeedResponder = Box<dyn FnOnce(Result<(), NotDone>) + Send>;

/// What was read ahead for a feed.
pub struct PrefetchedEntries {
    pub(crate) applied: LogIndex,
    /// The source's changes are applied up to then.
    pub(crate) applied_until: Timestamp,
    /// The entries that there are, in the order of the changes.
    pub(crate) entries: Vec<Option<SharedItem>>,
}

impl PrefetchedEntries {
    /// The write units of the changes in a feed, with their locations. Items that were there before the index cost nothing, and neither does an
    /// entry that stays as it is.
    pub fn units(&self, feed: &Feed) -> Vec<(Location, CapacityUnits)> {
        let size = |entry: Option<&dyn ItemView>| entry.map_or(ItemSize(0), ItemView::size);
        let units = feed.changes.iter().zip(&self.entries).filter_map(|(change, before)| {
            change.at.filter(|at| *at > self.applied_until)?;
            let before = before.as_deref().map(|entry| entry as &dyn ItemView);
            let after = change.entry.as_deref().map(|entry| entry as &dyn ItemView);
            let is_same =
                before.zip(after).is_some_and(|(before, after)| is_same_item(before, after));
            (!is_same).then(|| {
                (change.location.clone(), CapacityUnits::of_write(size(before), size(after)))
            })
        });
        units.collect()
    }
}

/// How far an index is fed from a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexProgress {
    /// All changes up to then.
    pub until: Timestamp,
    /// And the items that were there before it, up to this location; `None`: all of them.
    pub next: Option<Bytes>,
}

/// How much one feed has at most.
#[derive(Clone, Copy, Debug)]
pub struct Portion {
    /// So many changes, and as many of the items that were there before the index.
    pub most: usize,
    /// The node is busy, so it has fewer of those items.
    pub is_small: bool,
}

impl Portion {
    /// The items of a feed with so many changes. Even a small portion grows with the changes, or else a table that grows quickly
    /// would outrun its index.
    fn items(self, changes: usize) -> usize {
        if self.is_small { (changes / 2).max(self.most / 32).max(1) } else { self.most }
    }
}

/// The next feed for an index, and how far the index is fed after it. `None` if there is nothing new. A feed without changes need not
/// be sent. Shows on the handle how far the index is.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn next(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    (table, index): (&TableDescription, &GlobalIndex),
    progress: &IndexProgress,
    portion: Portion,
) -> Result<Option<(Feed, IndexProgress)>, Error> {
    let view = engine.snapshot()?;
    let (partition, tablet) = (handle.partition(), handle.tablet());
    let state = read_state(&*view, partition, tablet)?;
    let show = |waits_since| {
        handle.show_index_status(
            table,
            IndexStatus { index: index.id, until: progress.until, waits_since },
        );
    };
    if state.highest <= progress.until && progress.next.is_none() {
        show(None);
        return Ok(None);
    }
    let until = state.highest.max(progress.until);
    let (from, end) =
        (keys::change_key(partition, progress.until), keys::change_key(partition, until));
    let mut feed =
        Feed { index: index.id, source: partition, until, changes: Vec::new(), range: None };
    let (mut count, mut bytes) = (0, 0);
    let mut waits_since = None;
    for record in view.scan(tablet, Bound::Excluded(&from), Bound::Included(&end)) {
        let (key, value) = record?;
        let at = keys::timestamp_in(&key)?;
        waits_since.get_or_insert(at.millis());
        let before = feed.changes.len();
        add(&mut feed.changes, (table, index), at, &ChangeRecord::decode(&value)?);
        let added: usize = feed.changes.iter().skip(before).map(EntryChange::bytes).sum();
        (count, bytes) = (count + 1, bytes + added.max(value.len()));
        if count >= portion.most || bytes >= BYTES {
            feed.until = at;
            show(waits_since);
            return Ok(Some((feed, IndexProgress { until: at, ..progress.clone() })));
        }
    }
    show(waits_since);
    // IMPORTANT: an item is fed as it is after all that was fed of it, in one view of the store.
    let next = match &progress.next {
        Some(from) => {
            let room = (portion.items(count), BYTES - bytes);
            add_items(&mut feed.changes, (table, index), (&*view, handle, &state), from, room)?
        }
        None => None,
    };
    let after = IndexProgress { until, next };
    Ok((after != *progress).then_some((feed, after)))
}

/// Adds the entries of so many items, and about so many bytes, from a location on. Returns how far that goes.
///
/// It stops at an item that cannot be decoded, and changes go on: else the index would hold up the write that replaces the item.
fn add_items(
    changes: &mut Vec<EntryChange>,
    (table, index): (&TableDescription, &GlobalIndex),
    (view, handle, state): (&dyn ReadView, &ReplicaHandle, &PartitionState),
    from: &[u8],
    (most, room): (usize, usize),
) -> Result<Option<Bytes>, Error> {
    // A pass that a parent began may not have come to this range yet.
    let (start, end) = keys::item_bounds(&state.range);
    let start = start.max(keys::item_bound(from));
    let tablet = handle.tablet();
    let items = view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end));
    let mut bytes = 0;
    for (count, entry) in items.enumerate() {
        let decode = |(key, value): (Bytes, _)| Ok((StoredItem::decode(tablet, &key, value)?, key));
        let (item, key) = match entry.and_then(decode) {
            Err(Error::Undecodable { key, .. }) => {
                handle.mark_damaged(Damage::Undecodable);
                return Ok(Some(Bytes::copy_from_slice(keys::item_location(&key).unwrap_or(from))));
            }
            decoded => decoded?,
        };
        let Key::Item(location) = Key::parse(&key)? else { continue };
        if count >= most || bytes >= room {
            return Ok(Some(Bytes::copy_from_slice(location.as_bytes())));
        }
        bytes += item.value().len() + location.as_bytes().len();
        // An item that cannot be in the index is skipped, as in the service.
        let entry = index.entry(&table.key_schema, &item);
        let entry = entry.and_then(|entry| Some((index.location(table, &entry)?, entry)));
        changes.extend(entry.map(|(location, entry)| EntryChange {
            at: None,
            location,
            entry: Some(Arc::new(entry)),
        }));
    }
    Ok(None)
}

/// Adds what a change of an item means for the entries of an index.
fn add(
    changes: &mut Vec<EntryChange>,
    (table, index): (&TableDescription, &GlobalIndex),
    at: Timestamp,
    record: &ChangeRecord,
) {
    if record.regions.is_unchanged {
        return;
    }
    let before = record.old.as_ref().map(|old| to_item(old));
    let before = before.and_then(|old| index.location(table, &old));
    let entry = record.new.as_ref().and_then(|new| index.entry(&table.key_schema, new));
    let after = entry.and_then(|entry| Some((index.location(table, &entry)?, entry)));
    let moved = before.filter(|old| after.as_ref().is_none_or(|(new, _)| new != old));
    if !planted!(EntryLeftBehind) {
        changes.extend(moved.map(|location| EntryChange { at: Some(at), location, entry: None }));
    }
    changes.extend(after.map(|(location, entry)| EntryChange {
        at: Some(at),
        location,
        entry: Some(Arc::new(entry)),
    }));
}

/// How far an index is fed from a partition, as last noted. `None` if the index was created when there were items, and the partition has
/// not [begun](begin) to feed it.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn index_progress(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    index: &GlobalIndex,
) -> Result<Option<IndexProgress>, Error> {
    let view = engine.snapshot()?;
    let (partition, tablet) = (handle.partition(), handle.tablet());
    let until = noted_in(&*view, handle, index.id)?;
    if filling(index, partition).is_none() {
        return Ok(Some(IndexProgress { until: until.unwrap_or_default(), next: None }));
    }
    let pass = view.get(tablet, &keys::job_key(partition, index.id.as_bytes()))?;
    let pass = pass.map(|value| Pass::decode(&value)).transpose()?;
    Ok(until.zip(pass).map(|(until, pass)| IndexProgress { until, next: pass.next }))
}

/// When the last change was made that a partition has applied.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn last_change(engine: &dyn Engine, handle: &ReplicaHandle) -> Result<Timestamp, Error> {
    let view = engine.snapshot()?;
    Ok(read_state(&*view, handle.partition(), handle.tablet())?.highest)
}

/// Whether an index has applied all changes of a partition up to then, as far as the partition's leader knows.
pub fn has_applied(handle: &ReplicaHandle, index: TableId, until: Timestamp) -> bool {
    handle.index_statuses().iter().any(|it| it.index == index && it.until >= until)
}

/// Where a partition begins to feed an index that was created when there were items; `None` if the partition does not know the index yet.
/// To be [noted](note) before anything is fed: the next leader must not begin later.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn begin(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    index: &GlobalIndex,
) -> Result<Option<IndexProgress>, Error> {
    let state = read_state(&*engine.snapshot()?, handle.partition(), handle.tablet())?;
    let filling = filling(index, handle.partition());
    // IMPORTANT: every write of an item after this was read is fed to the index.
    let has_applied = filling.is_some_and(|it| state.description_version >= it.since);
    Ok(has_applied.then(|| IndexProgress { until: state.highest, next: Some(state.range.start) }))
}

/// Whether an index has applied all items that a partition had when it came, and the catalog does not know.
pub fn is_filled(handle: &ReplicaHandle, index: &GlobalIndex, progress: &IndexProgress) -> bool {
    progress.next.is_none() && filling(index, handle.partition()).is_some()
}

fn filling(index: &GlobalIndex, partition: PartitionId) -> Option<&Filling> {
    index.filling.as_ref().filter(|filling| filling.left.contains(&partition))
}

pub(crate) fn noted_in(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    index: TableId,
) -> Result<Option<Timestamp>, Error> {
    let key = keys::cursor_key(handle.partition(), index.as_bytes());
    let value = view.get(handle.tablet(), &key)?;
    Ok(value.map(|value| cursor::decode(&value)).transpose()?)
}

/// Notes how far an index is fed from a partition, under this version of the table's description.
pub fn note(
    handle: &ReplicaHandle,
    version: DescriptionVersion,
    (index, progress): (&GlobalIndex, &IndexProgress),
) -> Upkeep {
    let (partition, name) = (handle.partition(), index.id.as_bytes());
    let cursor = Bytes::copy_from_slice(&cursor::encode(progress.until));
    let mut effects =
        vec![Effect { key: keys::cursor_key(partition, name).into(), value: Some(cursor) }];
    if let Some(filling) = filling(index, partition) {
        let pass = Pass { version: filling.since, next: progress.next.clone() }.encode();
        effects.push(Effect { key: keys::job_key(partition, name).into(), value: Some(pass) });
    }
    Upkeep::new(partition, version, handle.applied(), effects)
}

/// Whether a partition has ever begun to feed an index the items that were there before it.
///
/// # Errors
/// If the store fails.
pub fn has_sent_items(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    index: TableId,
) -> Result<bool, Error> {
    let key = keys::job_key(handle.partition(), index.as_bytes());
    Ok(engine.get(handle.tablet(), &key)?.is_some())
}

/// The records with which a child begins to feed an index that lacks some of its items: with all of its own change log, because the parent
/// may have sent any item, and with its first item.
pub(crate) fn first_notes(
    index: &GlobalIndex,
    child: PartitionId,
) -> Option<[(Vec<u8>, Bytes); 2]> {
    let pass = Pass { version: filling(index, child)?.since, next: Some(Bytes::new()) };
    let (name, cursor) = (index.id.as_bytes(), cursor::encode(Timestamp::ZERO));
    Some([
        (keys::cursor_key(child, name), Bytes::copy_from_slice(&cursor)),
        (keys::job_key(child, name), pass.encode()),
    ])
}

/// What a partition had noted about indexes that are deleted.
pub(crate) fn leftovers(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> Result<Vec<Bytes>, Error> {
    let partition = handle.partition();
    let is_left = |name: &[u8]| {
        let id = name.try_into().ok().map(TableId::from_bytes).or_else(|| rebuild::index_in(name));
        id.is_some_and(|id| table.global_indexes.iter().all(|index| index.id != id))
    };
    let mut found = Vec::new();
    for of_name in [keys::cursor_key, keys::job_key] {
        let (from, end) = (of_name(partition, &[]), of_name(partition, &[u8::MAX; 17]));
        for record in view.scan(handle.tablet(), Bound::Included(&from), Bound::Included(&end)) {
            let (key, _) = record?;
            if key.get(from.len()..).is_some_and(is_left) {
                found.push(key);
            }
        }
    }
    Ok(found)
}

/// Reads ahead what a feed needs of a partition of its index.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn prefetch_feed(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    feed: &Feed,
) -> Result<PrefetchedEntries, Error> {
    // The applied index is read first: what is read then is at least as new.
    let applied = handle.applied();
    let key = source_key(handle.partition(), feed);
    let until = engine.get(handle.tablet(), &key)?;
    let until = until.map_or(Ok(Timestamp::ZERO), |value| cursor::decode(&value))?;
    let entry = |change: &EntryChange| match read_item(engine, handle, &change.location) {
        // Only its size is needed, and an index that takes nothing holds up the writes of its table.
        Err(Error::Undecodable { .. }) if handle.is_last_copy() => {
            Ok(Some(Arc::new(Item::new()) as SharedItem))
        }
        entry => entry,
    };
    let entries = feed.changes.iter().map(entry).collect::<Result<_, _>>()?;
    Ok(PrefetchedEntries { applied, applied_until: until, entries })
}

/// Where a partition of an index notes up to when it has applied the source of a feed.
pub(crate) fn source_key(partition: PartitionId, feed: &Feed) -> Vec<u8> {
    keys::cursor_key(partition, &feed.source.get().to_be_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_portion_has_some_items_and_more_with_more_changes() {
        let items = |most, is_small, changes| Portion { most, is_small }.items(changes);
        assert_eq!([0, 17, 100].map(|changes| items(256, true, changes)), [8, 8, 50]);
        assert_eq!(items(3, true, 0), 1);
        assert_eq!(items(256, false, 100), 256);
    }
}
