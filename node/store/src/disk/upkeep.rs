//! The thread that wakes merges and sets their [pace](super::pace), and frees [deleted](super::deleted) files and flushed
//! [memtables](super::memtables).

use std::thread;
use std::time::Duration;

use fjall::AbstractTree as _;

use super::deleted::Deleted;
use super::memtables::Memtables;
use super::{Store, reclaim};
use crate::Result;

/// How often it looks at the store.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Into how many parts it cuts that time while it has files to free. After each it takes a step.
const STEPS: u32 = 50;
/// Merges are woken at least after so many looks: one may wait for room on the disk.
const LOOKS_TO_WAKE: u64 = 20;

/// Runs until the store is closed.
pub(super) fn run(store: &Store, mut deleted: Deleted) -> Result<()> {
    let (mut seqno, mut memtables) = (store.db.seqno(), Memtables::default());
    let mut nameless = 0;
    for look in (0..).take_while(|_| store.is_open()) {
        // Flushes and merges take sequence numbers, too.
        let has_changed = std::mem::replace(&mut seqno, store.db.seqno()) != seqno;
        let runs = store.keyspaces.iter().map(|keyspace| keyspace.tree.l0_run_count()).max();
        store.pace.set(runs.filter(|_| has_changed));
        nameless = store.graveyard.count_nameless(nameless, || {
            let has_new_files = deleted.look(&store.keyspaces);
            if has_new_files || look % LOOKS_TO_WAKE == 0 {
                store.merges.wake();
            }
            deleted.nameless_bytes()
        });
        memtables.look(&store.keyspaces);
        // While writes wait for memory, no commit does this.
        store.relieve_memory()?;
        reclaim::bury(store)?;
        let mut steps_left = STEPS;
        while steps_left > 0 && deleted.step() && store.is_open() {
            thread::park_timeout(LOOK_EVERY / STEPS);
            steps_left -= 1;
        }
        if store.is_open() {
            thread::park_timeout(LOOK_EVERY / STEPS * steps_left);
        }
    }
    Ok(())
}
