//! **The change log explains the items.** Of each key the records follow one another: each begins with the item that the one
//! before left, changes it, and the last one left the item that there is. So no change is missing, none is there twice, and none is out of
//! order, whichever node led, and whatever was replayed, moved or cut. Only changes that are too old may be missing.
//!
//! Where a stream shows less than whole items, records hold no more once all indexes have applied them: then only whether there was an item is
//! compared.
//!
//! In a global table a write that changes nothing has a record for other regions, and the same item from another region has none.
//!
//! Shards follow each other without a gap, and each says which one it follows.
//!
//! The change log of a partition that was split off begins in that of its parent.
//!
//! Reference: stator-replica (`machine/changes.rs`).

use std::collections::BTreeMap;

use stator_model::binary::BinaryItem;
use stator_model::{
    AttributeValue, KeyRange, Location, PartitionId, RegionId, Shard, Stream, StreamView,
    TableDescription, TableStatus, Timestamp, UnixMillis, is_same_item, to_item,
};
use stator_replica::Published;
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{ChangeRecord, Engine, StoredItem, own_entries, shard};

use super::agreement::Site;
use super::regions::NUMBER;
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "change_log";

/// What a tablet holds of a partition.
#[derive(Default)]
struct Content {
    items: BTreeMap<Location, StoredItem>,
    changes: BTreeMap<Location, Vec<(Timestamp, ChangeRecord)>>,
    shards: Vec<Shard>,
    /// Streams that show whole items, before and after.
    whole: Vec<UnixMillis>,
    /// What is from then or before may be missing.
    horizon: Timestamp,
    /// What is later may be missing too: the replica has not applied it.
    highest: Timestamp,
}

/// Checks the change log of every partition. What is from `horizon` or before may be deleted.
///
/// # Errors
/// The first violation.
pub fn hold(sites: &[Site<'_>], horizon: Timestamp) -> Verdict {
    let Some((_, picture, _)) = sites.first() else { return Ok(()) };
    for partition in picture.catalog.partitions() {
        let Some(table) = picture.catalog.table(&partition.table) else { continue };
        let content = Content::read(sites, table, (partition.id, None), horizon)?;
        let horizon = content.horizon;
        let open = content.shards.last().filter(|shard| shard.ended.is_none());
        let seen = |what: String| format!("{} of {}: {what}", partition.id, table.name);
        content.shards_follow(horizon).map_err(|what| Violation::new(NAME, seen(what)))?;
        for changes in content.changes.values() {
            content.changes_follow(changes).map_err(|what| Violation::new(NAME, seen(what)))?;
        }
        let Some(open) = open else { continue };
        // Only what was written since is recorded, and what was cut need not be there.
        let mine = content.shards.iter().filter(|shard| shard.stream == open.stream);
        let began = mine.map(|shard| shard.started).min().unwrap_or(open.started).max(horizon);
        for (key, item) in &content.items {
            let last = content.changes.get(key).and_then(|changes| changes.last());
            let last = last.filter(|(at, _)| *at > began);
            let is_explained = match last.map(|(_, record)| &record.new) {
                Some(Some(new)) => is_same_item(new, item) || !content.whole.contains(&open.stream),
                Some(None) => false,
                None => item.header().timestamp <= began || may_be_written_again(item),
            };
            ensure(is_explained, NAME, || seen(format!("{item:?} is not what {last:?} left")))?;
        }
        for (key, changes) in &content.changes {
            let last = changes.last().filter(|(at, _)| *at > began);
            let is_there = last.is_some_and(|(_, record)| record.new.is_some());
            ensure(!is_there || content.items.contains_key(key), NAME, || {
                seen(format!("{last:?} left an item, and there is none"))
            })?;
        }
    }
    Ok(())
}

/// Whether the same item may have been written once more, which moves its stamp and need not leave a record.
fn may_be_written_again(item: &StoredItem) -> bool {
    let is_zero =
        |it: &AttributeValue| matches!(it, AttributeValue::N(it) if it.to_string() == "0");
    item.header().origin != RegionId::HERE || item.to_item().get(NUMBER).is_some_and(is_zero)
}

fn broken(error: &dyn std::fmt::Display) -> Violation {
    Violation::new(NAME, error.to_string())
}

/// A table is ACTIVE only if all its partitions record its stream, a planned child too.
///
/// # Errors
/// If one here does not.
pub fn children_record(picture: &Published, engine: &dyn Engine) -> Verdict {
    let catalog = &picture.catalog;
    for child in catalog.unfinished_splits().filter_map(|id| catalog.partition(id)?.child()) {
        let table = catalog.table(&child.table).filter(|it| it.status == TableStatus::Active);
        let Some((table, handle)) = table.zip(picture.replicas.get(&child.id)) else { continue };
        let Ok(Some(state)) = engine.get(handle.tablet(), &keys::state_key(child.id)) else {
            continue;
        };
        let state = PartitionState::decode(&state).map_err(|error| broken(&error))?;
        let records = state.shard.map(|it| it.shard.stream) == table.stream().map(|it| it.enabled);
        ensure(records || state.description_version > table.version, NAME, || {
            format!("{} is ACTIVE, and {} does not record its stream", table.name, child.id)
        })?;
    }
    Ok(())
}

impl Content {
    /// What a partition holds, with the changes in a range, or in its own, that it and its ancestors on these nodes have recorded.
    fn read(
        sites: &[Site<'_>],
        table: &TableDescription,
        (id, range): (PartitionId, Option<&KeyRange>),
        horizon: Timestamp,
    ) -> Result<Self, Violation> {
        let mut content = Self { horizon, ..Self::default() };
        let site = sites
            .iter()
            .find_map(|(_, picture, engine)| Some((picture.replicas.get(&id)?.tablet(), engine)));
        let Some((tablet, engine)) = site else { return Ok(content) };
        let view = engine.snapshot().map_err(|error| broken(&error))?;
        let state = view.get(tablet, &keys::state_key(id)).map_err(|error| broken(&error))?;
        let Some(state) = state else { return Ok(content) };
        let state = PartitionState::decode(&state).map_err(|error| broken(&error))?;
        let range = range.unwrap_or(&state.range);
        if let Some(origin) = state.origin {
            content = Self::read(sites, table, (origin.parent, Some(range)), horizon)?;
            if content.highest < origin.at {
                content.horizon = horizon.max(origin.at);
            }
            let horizon = content.horizon;
            let is_inherited = |at: Timestamp| horizon < at && at <= origin.at;
            content.items.clear();
            content.shards.retain(|shard| shard.ended.is_some_and(is_inherited));
            content
                .changes
                .values_mut()
                .for_each(|changes| changes.retain(|(at, _)| *at > horizon));
        }
        let is_whole = |stream: &&Stream| stream.view == StreamView::NewAndOldImages;
        content.whole =
            table.streams.iter().filter(is_whole).map(|stream| stream.enabled).collect();
        for entry in own_entries(&*view, tablet, (id, &state.range), &[]) {
            let (key, value) = entry.map_err(|error| broken(&error))?;
            content.take(&key, value, table).map_err(|error| broken(&error))?;
        }
        content.changes.retain(|location, _| range.contains(location));
        content.shards.extend(state.shard.map(|open| open.shard));
        content.highest = state.highest;
        Ok(content)
    }

    fn take(
        &mut self,
        key: &[u8],
        value: stator_store::Value,
        table: &TableDescription,
    ) -> Result<(), stator_store::Malformed> {
        match Key::parse(key)? {
            Key::Item(location) => _ = self.items.insert(location, StoredItem::parse(value)?),
            Key::ChangeRecord(_, at) => {
                let mut record = ChangeRecord::decode(&value)?;
                let image: Option<&BinaryItem> = record.new.as_ref().or(record.old.as_ref());
                let key = image.and_then(|image| table.key_schema.item_key(&to_item(image)).ok());
                let key = key.expect("a record has the key of its item");
                // The delete of a missing item has its key for an old image.
                record.old.take_if(|_| record.regions.is_unchanged && record.new.is_none());
                self.changes
                    .entry(key.location(&table.hash_secret))
                    .or_default()
                    .push((at, record));
            }
            Key::Shard(_, started) => self.shards.push(shard::decode(started, &value)?),
            Key::State(_)
            | Key::Counter(..)
            | Key::LocalIndexEntry(_)
            | Key::CollectionSize(_)
            | Key::ExpiryEntry(..)
            | Key::Cursor(..)
            | Key::JobState(..)
            | Key::Tombstone(_)
            | Key::Intent(..)
            | Key::CatalogRecord(_) => {}
        }
        Ok(())
    }

    /// The stream that a change belongs to; `None` if its shard is deleted.
    fn stream_at(&self, at: Timestamp) -> Option<UnixMillis> {
        let is_in = |shard: &&Shard| at > shard.started && shard.ended.is_none_or(|it| at <= it);
        self.shards.iter().find(is_in).map(|shard| shard.stream)
    }

    /// Whether the changes of one key do. Between two streams there may be some that were not recorded.
    fn changes_follow(&self, changes: &[(Timestamp, ChangeRecord)]) -> Result<(), String> {
        let is_none = |(_, record): &&(Timestamp, ChangeRecord)| match (&record.old, &record.new) {
            (Some(old), Some(new)) => is_same_item(old, new),
            (old, new) => old.is_none() && new.is_none(),
        };
        // What is in no shard is, or was, for global indexes alone, and shows no more than they need.
        let is_shown = |(at, _): &&(Timestamp, ChangeRecord)| {
            self.stream_at(*at).is_some_and(|stream| self.whole.contains(&stream))
        };
        let is_wrong =
            |change: &&(_, ChangeRecord)| is_none(change) != change.1.regions.is_unchanged;
        if let Some((at, record)) = changes.iter().filter(is_shown).find(is_wrong) {
            return Err(format!("{record:?} at {at} is wrong about whether it changed anything"));
        }
        for [(before, left), (at, record)] in changes.array_windows() {
            let is_same = match (&left.new, &record.old) {
                (Some(left), Some(found)) => {
                    is_same_item(left, found)
                        || self.stream_at(*at).is_some_and(|it| !self.whole.contains(&it))
                }
                (left, found) => left.is_none() && found.is_none(),
            };
            let stream = self.stream_at(*at);
            if !is_same && stream.is_some() && self.stream_at(*before) == stream {
                return Err(format!("{left:?} at {before} is not what {record:?} at {at} found"));
            }
        }
        Ok(())
    }

    fn shards_follow(&self, horizon: Timestamp) -> Result<(), String> {
        let is_orphan = |shard: &&Shard| shard.parent.is_some() && shard.started > horizon;
        if let Some(shard) = self.shards.first().filter(is_orphan) {
            return Err(format!("{shard:?} has lost its parent"));
        }
        for [before, shard] in self.shards.array_windows() {
            let parent = (before.stream == shard.stream).then_some(before.started);
            let is_next = before.ended.is_some_and(|ended| ended <= shard.started);
            let is_after = parent.is_none() || before.ended == Some(shard.started);
            if shard.parent != parent || !is_next || !is_after {
                return Err(format!("{shard:?} does not follow {before:?}"));
            }
        }
        Ok(())
    }
}
