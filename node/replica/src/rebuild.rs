//! Global indexes that are to be made anew, because writes were lost that they, or their table, had.
//!
//! A table and its indexes [recover](crate::recover) to different ends, and it is unknown what of one is missing in the other. So each
//! partition that was recovered holds a record for each index that it has to do with. Its leader has the catalog put another index in
//! the place of that one, again and again until it is so. The same follows if an [undecodable](crate::undecodable) item is replaced.

use std::ops::Bound;

use bytes::Bytes;
use stator_model::{PartitionId, TableDescription, TableId};
use stator_store::{Engine, Error, Pass, keys};

use crate::ReplicaHandle;

/// The name of the record, before the id of the index.
const NAME: &[u8] = b"rebuild ";

/// The records with which a partition asks for that.
pub(crate) fn records(
    partition: PartitionId,
    table: &TableDescription,
) -> impl Iterator<Item = (Vec<u8>, Bytes)> {
    let itself = table.index_of.map(|_| table.id);
    let indexes = table.global_indexes.iter().map(|index| index.id).chain(itself);
    let value = Pass { version: table.version, next: None }.encode();
    indexes.map(move |index| {
        let name = [NAME, index.as_bytes()].concat();
        (keys::job_key(partition, &name), value.clone())
    })
}

/// The index that a record of this name is about.
pub(crate) fn index_in(name: &[u8]) -> Option<TableId> {
    let id = name.strip_prefix(NAME)?.try_into().ok()?;
    Some(TableId::from_bytes(id))
}

/// The indexes that are to be made anew, as this partition of their table, or of one of them, says.
///
/// # Errors
/// If the store fails.
pub fn wanted(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
) -> Result<Vec<TableId>, Error> {
    let is_there =
        |id: &TableId| *id == table.id || table.global_indexes.iter().any(|index| index.id == *id);
    let from = keys::job_key(handle.partition(), NAME);
    let end = [&from, [u8::MAX; 17].as_slice()].concat();
    let view = engine.snapshot()?;
    let mut found = Vec::new();
    for record in view.scan(handle.tablet(), Bound::Included(&from), Bound::Excluded(&end)) {
        let (key, _) = record?;
        let name = key.get(from.len() - NAME.len()..).unwrap_or_default();
        found.extend(index_in(name).filter(is_there));
    }
    Ok(found)
}
