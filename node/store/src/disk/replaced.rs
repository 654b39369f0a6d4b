//! Frees the memtables that were flushed, the versions of long views, and damaged files.
//!
//! Old versions of a keyspace refer to its memtables, and fjall lets these go only when the next one is sealed. That may be never.

use std::sync::atomic::{AtomicU64, Ordering};

use fjall::AbstractTree as _;

use super::Store;
use super::reclaim::{bury, retire};
use crate::{KEYSPACES, Pressure, Result};

/// The version of each keyspace at the last call of [`free`].
pub(super) type SeenVersions = [AtomicU64; KEYSPACES as usize];

/// See [`crate::Engine::free_replaced`].
pub(super) fn free(store: &Store) -> Result<()> {
    store.check_poison()?;
    store.held_versions.release_unused();
    // This may write a marker, and a commit to a keyspace that is behind holds up all others.
    if (0..KEYSPACES).all(|id| store.pressure(id).sealed_memtables < Pressure::SKIP_SEALED) {
        super::damaged::drop_unused(store)?;
    }
    for (id, seen) in (0..KEYSPACES).zip(&store.seen_versions) {
        // While a keyspace changes, fjall lets them go.
        let version = store.keyspace(id)?.tree.current_version().id();
        if seen.swap(version, Ordering::Relaxed) == version {
            retire(store, id)?;
        }
    }
    bury(store)
}
