//! Makes room on a full disk by rewriting keyspaces in which much is deleted or replaced.
//!
//! Only flushes start compactions, and only new data leads to flushes. So a node that refuses new data would keep what is deleted,
//! and go on refusing for ever. fjall lets us merge all tables of a keyspace, but not choose some. Hence this is for small keyspaces,
//! and only if what stays of one fits the disk a second time.

use fjall::{AbstractTree as _, Keyspace};

use super::FjallEngine;
use super::backlog::is_compacting;
use super::open::TABLE_BYTES;
use super::reclaim::{bury, flush, mark, pass, retire, settle};
use crate::{Engine as _, Error, KEYSPACES, Result};

/// Bytes of the largest keyspace that is rewritten. Its other compactions wait meanwhile.
const LARGEST: u64 = 2 << 30;
/// What an entry takes in a table beside its key and its value, generously.
const ENTRY_BYTES: u64 = 32;

/// See [`crate::Engine::make_room`].
pub(super) fn make_room(engine: &FjallEngine, spare: u64) -> Result<()> {
    engine.check_poison()?;
    for id in 0..KEYSPACES {
        // Compactions need the free space themselves, and may bring enough back.
        if engine.keyspaces.iter().any(is_compacting) || engine.pressure(id).should_skip() {
            break;
        }
        rewrite(engine, id, spare)?;
        retire(engine, id)?;
        // Old files that a read still needs take the room of the next one.
        if !bury(engine)? {
            break;
        }
    }
    Ok(())
}

/// See [`crate::Engine::compact`].
pub(super) fn compact(engine: &FjallEngine, id: u8, spare: u64) -> Result<bool> {
    engine.check_poison()?;
    if is_compacting(engine.keyspace(id)?) || engine.pressure(id).should_skip() {
        return Ok(false);
    }
    let is_done = rewrite(engine, id, spare)?;
    retire(engine, id)?;
    bury(engine).map(|_| is_done)
}

/// Rewrites a keyspace if that frees a quarter of it, and writes no more than `spare` bytes. `false` if an old read is in the way.
fn rewrite(engine: &FjallEngine, id: u8, spare: u64) -> Result<bool> {
    if engine.held_versions.holds(id) {
        return Ok(false);
    }
    let keyspace = engine.keyspace(id)?;
    let bytes = keyspace.disk_space();
    let Some(spare) = spare.checked_sub(keyspace.tree.active_memtable().size()) else {
        return Ok(true);
    };
    if !(TABLE_BYTES..=LARGEST).contains(&bytes) || holds_more(keyspace, spare.min(bytes / 4 * 3))?
    {
        return Ok(true);
    }
    let tracker = &engine.db.supervisor.snapshot_tracker;
    let counted = tracker.get().saturating_sub(1);
    // IMPORTANT: deletions leave the tables, and the newest sequence number in them must not go down: see `reclaim`.
    mark(engine, keyspace)?;
    pass(engine, id, counted)?;
    let unneeded = tracker.get_seqno_safe_to_gc();
    // IMPORTANT: what an older read may need would be written too, and was not counted.
    if unneeded <= counted {
        return Ok(false);
    }
    flush(engine, keyspace)?;
    settle(engine, keyspace)?;
    log::info!("rewriting keyspace {id} ({} MiB) to make room on the disk", bytes >> 20);
    let merged = engine.pace.hurry(|| keyspace.tree.major_compact(TABLE_BYTES, unneeded));
    engine.written(merged.map_err(fjall::Error::from)).map(|()| true)
}

/// Whether what is neither deleted nor replaced has more than so many bytes.
fn holds_more(keyspace: &Keyspace, most: u64) -> Result<bool> {
    let mut bytes = 0;
    for entry in keyspace.iter() {
        let (key, value) = entry.into_inner().map_err(Error::read)?;
        bytes += (key.len() + value.len()) as u64 + ENTRY_BYTES;
        if bytes > most {
            return Ok(true);
        }
    }
    Ok(false)
}
