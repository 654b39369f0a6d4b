//! Items that cannot be decoded (ADR 49). Their replica is damaged, and is rebuilt from another. If none is healthy, clients can replace them.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{
    IndexLocation, ItemSize, LocalIndexId, Location, LogIndex, SharedItem, TableDescription,
};
use stator_operation::{EntryWrite, ItemCommand};
use stator_store::{Engine, Error, Result, StoredItem, Value, keys, own_items};

use crate::read::collection_bytes;
use crate::{Damage, Prefetched, ReplicaHandle};

type Entry = Result<(Bytes, Value)>;

/// An entry of a scan, unless it is to be an item and is none. Then the replica is marked.
pub(crate) fn checked(handle: &ReplicaHandle, entry: Entry) -> Entry {
    let check = |(key, value): (Bytes, Value)| {
        if keys::holds_item(&key) {
            StoredItem::decode(handle.tablet(), &key, value.clone())?;
        }
        Ok((key, value))
    };
    entry.and_then(check).inspect_err(|error| {
        if matches!(error, Error::Undecodable { .. }) {
            handle.mark_damaged(Damage::Undecodable);
        }
    })
}

/// The key of an entry of a scan, whether or not its value can be decoded.
pub(crate) fn key_of(entry: Entry) -> Result<Vec<u8>> {
    match entry {
        Err(Error::Undecodable { key, .. }) => Ok(key.to_vec()),
        entry => Ok(entry?.0.to_vec()),
    }
}

/// Decodes about so many bytes of a replica's items, from a key on. Returns the key of the first that it could not decode, or did not
/// come to; `None` if there is no more.
///
/// # Errors
/// If the store fails.
pub fn decode_from(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    from: &[u8],
    mut bytes: usize,
) -> Result<Option<Vec<u8>>> {
    let (view, range) = (engine.snapshot()?, handle.range());
    for entry in own_items(&*view, handle.tablet(), (handle.partition(), &range), from) {
        match checked(handle, entry) {
            Ok((key, value)) if bytes > 0 => bytes = bytes.saturating_sub(key.len() + value.len()),
            last => return key_of(last).map(Some),
        }
    }
    Ok(None)
}

/// Reads ahead for a command that [replaces](ItemCommand::replaces_item) an item which cannot be decoded. A put finds no item, and a delete one
/// with only its key: so either is a change, and no change record has an attribute that the item did not have.
///
/// `applied` is the replica's index from before the item was read.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn prefetch(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    command: &ItemCommand,
    applied: LogIndex,
) -> Result<Prefetched> {
    let key = command.description().key_schema.key_at(command.location());
    let item = key.filter(|_| !command.adds_data()).map(|key| Arc::new(key) as SharedItem);
    Ok(Prefetched {
        applied,
        item,
        last_write: None,
        preview: None,
        collection_bytes: collection_bytes(engine, handle, command)?,
        undecodable: Some(local_entries(engine, handle, command)?.into()),
    })
}

/// The deletions of the item's entries in local indexes. Without its attributes they are found only among all of its collection.
fn local_entries(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    command: &ItemCommand,
) -> Result<Vec<EntryWrite>> {
    let Some(collection) = command.collection() else { return Ok(Vec::new()) };
    let start = keys::entry_bound(collection);
    let end = [&*start, &[u8::MAX]].concat();
    let (view, mut found) = (engine.snapshot()?, Vec::new());
    for entry in view.scan(handle.tablet(), Bound::Included(&start), Bound::Excluded(&end)) {
        let key = key_of(entry)?;
        let entry = keys::entry_location(&key).unwrap_or_default();
        let (index, item) = item_of_entry(command.description(), entry).ok_or(Error::IndexEntry)?;
        if item == *command.location() {
            let location = Location::from_bytes(Bytes::copy_from_slice(entry));
            found.push(EntryWrite { index, location, before: Some(ItemSize(0)), after: None });
        }
    }
    Ok(found)
}

fn item_of_entry(table: &TableDescription, entry: &[u8]) -> Option<(LocalIndexId, Location)> {
    let apart = IndexLocation::parse(entry, table.key_schema.partition.key_type)?;
    let index = table.local_indexes.iter().find(|index| index.id == apart.index)?;
    Some((index.id, apart.item(index.sort.key_type)?))
}

/// Where the item lies that has this key in the store, or whose entry of a local index has it.
pub fn location(table: &TableDescription, key: &[u8]) -> Option<Location> {
    match keys::item_location(key) {
        Some(location) => Some(Location::from_bytes(Bytes::copy_from_slice(location))),
        None => Some(item_of_entry(table, keys::entry_location(key)?)?.1),
    }
}
