//! What the leader of a partition reads before it splits it: the core never reads the store.
//!
//! No item is copied. The child inherits a few records: how far passes over the items have come and, in an index, how far each source is
//! applied.

use std::collections::BTreeMap;
use std::ops::Bound;

use bytes::Bytes;
use stator_catalog::PlannedSplit;
use stator_model::{
    DescriptionVersion, LogIndex, PartitionId, TableDescription, Timestamp, planted,
};
use stator_store::{Engine, Result, cursor, keys};

use crate::archive::notes::Inheritance;
use crate::changes::{UNIQUE_IDS, read_state};
use crate::{ReplicaHandle, readers};

mod distribution;

pub use self::distribution::{Distribution, Share};

/// A split, with what was read for it. The core ignores one that is out of date: to be sent again until the partition is split.
pub struct SplitRequest {
    pub(crate) partition: PartitionId,
    pub(crate) planned: PlannedSplit,
    /// The version of the table's description that it was read for.
    pub(crate) version: DescriptionVersion,
    /// What was applied before it was read.
    pub(crate) found: LogIndex,
    /// What part of the partition's totals counts as the child's.
    pub(crate) share: Share,
    /// What the child begins with, by their keys.
    pub(crate) records: BTreeMap<Vec<u8>, Bytes>,
    /// How far the parent is archived, if its table is.
    pub(crate) archive: Option<Inheritance>,
}

impl SplitRequest {
    /// Whether the table is archived, and the partition has not begun with that. Its child would then begin by itself, perhaps after an
    /// instant that the parent has promised to a backup.
    pub fn precedes_archive(&self) -> bool {
        self.archive.as_ref().is_some_and(|it| !it.has_begun())
    }
}

/// Reads what the child of a planned split inherits.
///
/// # Errors
/// If the store fails.
pub fn prepare(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
    (planned, share): (PlannedSplit, Share),
) -> Result<SplitRequest> {
    let (found, view) = (handle.applied(), engine.snapshot()?);
    let (partition, child) = (handle.partition(), planned.child);
    let (version, records) = (table.version, BTreeMap::new());
    let mut split =
        SplitRequest { partition, planned, version, found, share, records, archive: None };
    for reader in table.readers() {
        readers::inherit(reader, &*view, handle, &mut split)?;
    }
    // The split is made only under this version, so the parent has begun with them by then.
    if table.unique_ids.is_some() {
        let from_the_start = Bytes::copy_from_slice(&cursor::encode(Timestamp::ZERO));
        split.records.insert(keys::cursor_key(child, UNIQUE_IDS), from_the_start);
    }
    let mut copy = |key_of: fn(PartitionId, &[u8]) -> Vec<u8>| -> Result<()> {
        let (start, end) = (key_of(partition, &[]), key_of(partition.next(), &[]));
        for record in view.scan(handle.tablet(), Bound::Included(&start), Bound::Excluded(&end)) {
            let (key, value) = record?;
            let name = key.get(start.len()..).unwrap_or_default();
            split.records.insert(key_of(child, name), Bytes::copy_from_slice(&value));
        }
        Ok(())
    };
    // A pass may go further until the split. The child repeats that part, which does no harm.
    copy(keys::job_key)?;
    if table.index_of.is_some() && !planted!(SourcesNotCopied) {
        copy(keys::cursor_key)?;
    }
    Ok(split)
}

/// The timestamp of the split that made this child; `None` if that is not the last one that this replica has applied.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn made_at(
    engine: &dyn Engine,
    parent: &ReplicaHandle,
    child: PartitionId,
) -> Result<Option<Timestamp>> {
    let state = read_state(&*engine.snapshot()?, parent.partition(), parent.tablet())?;
    Ok(state.last_split.filter(|_| state.next == Some(child)).map(|split| split.at))
}
