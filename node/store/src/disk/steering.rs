//! Keeps fjall from merging tables and from sealing memtables, which the store does itself (ADR 51).
//!
//! fjall stores the limits for both in its keyspace 0, and reads them only when it opens. So limits that are never reached are written
//! before that, and ordinary ones right after: an older program finds a store that it can merge.

use std::path::Path;
use std::sync::Arc;

use fjall::compaction::Leveled;
use fjall::{AbstractTree as _, KeyspaceCreateOptions};
use lsm_tree::{AnyTree, Config, SeqNo, SequenceNumberCounter};

use super::format::{Format, META_KEYSPACE};

/// Each start adds two tables to keyspace 0. So many are merged.
const MOST_TABLES: usize = 8;

/// When fjall merges and seals by itself.
#[derive(Clone, Copy)]
struct Limits {
    level0_tables: u8,
    table_bytes: u64,
    memtable_bytes: u64,
}

const NEVER: Limits =
    Limits { level0_tables: u8::MAX, table_bytes: 1 << 50, memtable_bytes: 1 << 50 };

/// Those of a keyspace that fjall is about to make, steered from the beginning.
pub(super) fn new_keyspace_options() -> KeyspaceCreateOptions {
    let strategy = Leveled::default()
        .with_l0_threshold(NEVER.level0_tables)
        .with_table_target_size(NEVER.table_bytes);
    KeyspaceCreateOptions::default()
        .max_memtable_size(NEVER.memtable_bytes)
        .compaction_strategy(Arc::new(strategy))
}

/// IMPORTANT: under the lock of the directory, before fjall opens it.
pub(super) fn take_over(path: &Path, format: &Format) -> lsm_tree::Result<()> {
    let tree = write(path, format, NEVER)?;
    if tree.table_count() >= MOST_TABLES {
        tree.major_compact(u64::MAX, SeqNo::MAX)?;
    }
    Ok(())
}

/// After fjall has opened the store. It only adds a table, for fjall goes on reading those that it has found.
pub(super) fn restore(path: &Path, format: &Format, memtable_bytes: u64) -> lsm_tree::Result<()> {
    let ordinary = Limits { level0_tables: 8, table_bytes: 16 << 20, memtable_bytes };
    write(path, format, ordinary).map(drop)
}

fn write(path: &Path, format: &Format, limits: Limits) -> lsm_tree::Result<AnyTree> {
    let folder = path.join("keyspaces").join(META_KEYSPACE.to_string());
    let seqno = SequenceNumberCounter::default();
    let tree = Config::new(folder, seqno.clone(), SequenceNumberCounter::default()).open()?;
    seqno.set(tree.get_highest_seqno().map_or(0, |highest| highest + 1));
    let options: [(&str, &[u8]); 3] = [
        ("leveled_l0_threshold", &limits.level0_tables.to_le_bytes()),
        ("leveled_target_size", &limits.table_bytes.to_le_bytes()),
        ("max_memtable_size", &limits.memtable_bytes.to_le_bytes()),
    ];
    for keyspace in &format.keyspaces {
        for (name, value) in options {
            let key = [b"c".as_slice(), &keyspace.to_be_bytes(), name.as_bytes()].concat();
            tree.insert(key, value, seqno.next());
        }
    }
    tree.flush_active_memtable(0)?;
    Ok(tree)
}

#[cfg(test)]
mod tests {
    use fjall::{Database, Keyspace};

    use super::*;
    use crate::{FjallEngine, Options};

    /// What fjall goes by, as it would store it.
    fn level0_limit(keyspace: &Keyspace) -> u8 {
        let options = keyspace.config.compaction_strategy.get_config();
        options.iter().find(|(name, _)| &**name == b"leveled_l0_threshold").unwrap().1[0]
    }

    #[test]
    fn fjall_is_steered_in_this_program_and_merges_again_in_another() {
        let folder = tempfile::tempdir().unwrap();
        for _ in 0..2 * MOST_TABLES {
            let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
            assert!(engine.store.keyspaces.iter().all(|it| level0_limit(it) == u8::MAX));
            drop(engine);
            let db = Database::builder(folder.path()).open().unwrap();
            let keyspace = db.keyspace("t15", KeyspaceCreateOptions::default).unwrap();
            assert_eq!(level0_limit(&keyspace), 8);
        }
        let tables = folder.path().join("keyspaces/0/tables").read_dir().unwrap().count();
        assert!(tables <= MOST_TABLES + 1, "{tables} tables");
    }
}
