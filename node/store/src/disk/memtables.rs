//! Frees flushed memtables outside of fjall's lock.
//!
//! To free one takes some 20 ms, and fjall does so while it holds a lock that each read and commit of the keyspace needs. So a
//! reference to each memtable is kept here until it is the last one.
//!
//! Nothing rests on this: a memtable that is missed is freed by fjall.

use std::sync::Arc;

use fjall::{AbstractTree as _, Keyspace};
use lsm_tree::Memtable;

/// See the module.
#[derive(Default)]
pub(super) struct Memtables {
    kept: Vec<Arc<Memtable>>,
}

impl Memtables {
    /// Keeps the active memtables, and frees those that fjall and all reads have let go.
    pub(super) fn look(&mut self, keyspaces: &[Keyspace]) {
        for active in keyspaces.iter().map(|keyspace| keyspace.tree.active_memtable()) {
            if !self.kept.iter().any(|kept| Arc::ptr_eq(kept, &active)) {
                self.kept.push(active);
            }
        }
        self.kept.retain(|kept| Arc::strong_count(kept) > 1);
    }
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::Duration;

    use super::*;
    use crate::{Engine as _, FjallEngine, Options};

    fn eventually(mut condition: impl FnMut() -> bool) -> bool {
        (0..6_000).any(|_| {
            thread::park_timeout(Duration::from_millis(10));
            condition()
        })
    }

    #[test]
    fn a_store_keeps_a_memtable_beside_fjall_but_not_for_ever() {
        let folder = tempfile::tempdir().unwrap();
        let engine = FjallEngine::open(folder.path(), Options::default()).unwrap();
        let keyspace = &engine.store.keyspaces[0];
        let memtable = Arc::downgrade(&keyspace.tree.active_memtable());
        assert!(eventually(|| memtable.strong_count() == 2), "it is not kept");
        keyspace.insert("key", "value").unwrap();
        keyspace.rotate_memtable_and_wait().unwrap();
        let is_freed = || engine.free_replaced().map(|()| memtable.strong_count() == 0).unwrap();
        assert!(eventually(is_freed), "it is not freed");
    }
}
