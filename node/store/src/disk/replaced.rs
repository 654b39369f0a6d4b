//! Frees the tables that compactions have replaced, and the memtables that were flushed.
//!
//! Old versions of a keyspace refer to both, and fjall lets these go only when it seals the next memtable. After a bulk load that may
//! be never: a fifth of the store's space stayed in use.

use std::sync::atomic::{AtomicU64, Ordering};

use fjall::AbstractTree as _;

use super::FjallEngine;
use super::reclaim::{bury, retire};
use crate::{Engine as _, KEYSPACES, Result};

/// The version of each keyspace at the last call of [`free`].
pub(super) type SeenVersions = [AtomicU64; KEYSPACES as usize];

/// See [`crate::Engine::free_replaced`].
pub(super) fn free(engine: &FjallEngine) -> Result<()> {
    engine.check_poison()?;
    engine.held_versions.release_unused();
    // This may write a marker, and a commit to a keyspace that is behind holds up all others.
    if (0..KEYSPACES).any(|id| engine.pressure(id).should_skip()) {
        return Ok(());
    }
    super::damaged::drop_unused(engine)?;
    for (id, seen) in (0..KEYSPACES).zip(&engine.seen_versions) {
        // Not at once: `deleted` has to find the files first, to free them in steps.
        let version = engine.keyspace(id)?.tree.current_version().id();
        if seen.swap(version, Ordering::Relaxed) == version {
            retire(engine, id)?;
        }
    }
    bury(engine).map(drop)
}
