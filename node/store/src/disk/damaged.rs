//! Table files as the scrub and the repair see them, and how a damaged one leaves the disk (ADR 34).
//!
//! fjall drops tables by a range of keys, and with a table all others that lie in its range. So a damaged file goes when no tablet is
//! left in its range. Until then its level is not merged.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::{Mutex, PoisonError, RwLock};

use fjall::AbstractTree as _;
use lsm_tree::Table;
use stator_model::TabletId;

use super::Store;
use super::reclaim::{drop_ranges, mark};
use crate::{Error, KEYSPACES, Result, TableFile};

/// The tablets that may hold keys, and are not dropped.
#[derive(Default)]
pub(super) struct Live {
    tablets: RwLock<BTreeSet<TabletId>>,
    /// Whether those are among them that the store had when it was opened. No tablet is added while this is locked.
    is_complete: Mutex<bool>,
}

impl Live {
    /// IMPORTANT: before anything is written to the tablet.
    pub(super) fn add(&self, tablet: TabletId) {
        if !self.tablets.read().unwrap_or_else(PoisonError::into_inner).contains(&tablet) {
            let _adding = self.is_complete.lock().unwrap_or_else(PoisonError::into_inner);
            self.tablets.write().unwrap_or_else(PoisonError::into_inner).insert(tablet);
        }
    }

    /// Adds all that the store has.
    pub(super) fn complete(&self, found: &[TabletId]) {
        let mut is_complete = self.is_complete.lock().unwrap_or_else(PoisonError::into_inner);
        self.tablets.write().unwrap_or_else(PoisonError::into_inner).extend(found);
        *is_complete = true;
    }

    pub(super) fn remove(&self, dropped: &[TabletId]) {
        let mut tablets = self.tablets.write().unwrap_or_else(PoisonError::into_inner);
        dropped.iter().for_each(|tablet| _ = tablets.remove(tablet));
    }

    fn any_in(&self, file: &TableFile) -> bool {
        let tablets = self.tablets.read().unwrap_or_else(PoisonError::into_inner);
        tablets.iter().any(|tablet| file.may_hold(*tablet))
    }
}

fn describe(keyspace: u8, table: &Table) -> TableFile {
    let prefix = |key: &[u8]| key.first_chunk().copied().map_or(0, u64::from_be_bytes);
    let range = &table.metadata.key_range;
    TableFile {
        path: table.path.to_path_buf(),
        id: table.id(),
        bytes: table.metadata.file_size,
        keyspace,
        prefixes: prefix(range.min())..=prefix(range.max()),
    }
}

/// See [`crate::Engine::table_files`].
pub(super) fn all(store: &Store) -> Vec<TableFile> {
    let mut files = Vec::new();
    for (id, keyspace) in (0..KEYSPACES).zip(store.keyspaces.iter()) {
        files.extend(keyspace.tree.current_version().iter_tables().map(|it| describe(id, it)));
    }
    files
}

/// See [`crate::Engine::damaged_files`].
pub(super) fn known(store: &Store) -> Vec<TableFile> {
    let mut files = if store.search.has_found() { all(store) } else { Vec::new() };
    files.retain(|file| store.search.is_damaged(&file.path));
    files
}

/// See [`crate::Engine::is_sound`].
pub(super) fn is_sound(store: &Store, file: &TableFile) -> Result<bool> {
    // It keeps the file on the disk.
    let version = store.keyspace(file.keyspace)?.tree.current_version();
    if version.iter_tables().all(|table| table.id() != file.id) {
        return Ok(true);
    }
    let damage = store.search.check(&file.path);
    Ok(damage.map_err(|error| Error::io("reading", &file.path, error))?.is_none())
}

/// Drops the damaged files that no tablet needs.
pub(super) fn drop_unused(store: &Store) -> Result<()> {
    let damaged = known(store);
    store.search.retain(|path| path.exists() || damaged.iter().any(|file| file.path == path));
    for file in damaged {
        let is_complete = store.live.is_complete.lock().unwrap_or_else(PoisonError::into_inner);
        if !*is_complete || store.live.any_in(&file) {
            continue;
        }
        let keyspace = store.keyspace(file.keyspace)?;
        drop_ranges(store, file.keyspace, |keyspace| {
            let version = keyspace.tree.current_version();
            let table = version.iter_tables().filter(|table| table.id() == file.id);
            let bound = |key: &[u8]| Bound::Included(key.to_vec());
            let ranges = table.map(|table| &table.metadata.key_range);
            ranges.map(|range| (bound(range.min()), bound(range.max()))).collect()
        })?;
        // The newest table may be gone: see `reclaim`.
        mark(store, keyspace)?;
    }
    Ok(())
}
