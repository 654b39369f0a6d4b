//! A cache of small values by key (ADR 44). With all blocks in memory, fjall still searches each memtable and an index for a key.
//!
//! Reads fill it. A commit replaces the values that are here, and adds none.
//!
//! No other change of the store concerns it. An ingestion fills a new tablet, and that a key is absent is never cached. The id of a
//! dropped tablet is never used again. Keys whose tables are dropped were deleted by commits before.

use std::sync::{Mutex, MutexGuard, PoisonError};

use ahash::RandomState;
use fjall::Slice;
use quick_cache::Weighter;
use quick_cache::unsync::{Cache, DefaultLifecycle};

use crate::Result;

/// Finding a larger value takes little of the time of its request.
const LARGEST: usize = 4096;
/// What an entry takes beside its key and value, about.
const ENTRY_BYTES: usize = 192;
/// A shard is locked while its hash table grows, so none is larger than this.
const SHARD_BYTES: u64 = 4 << 20;
const FEWEST_SHARDS: u64 = 32;

/// A keyspace, and a key in it.
pub(super) type Key = (u8, Slice);

/// See the module.
pub(super) struct ValueCache {
    shards: Vec<Mutex<Shard>>,
    hasher: RandomState,
}

struct Shard {
    values: Cache<Key, Slice, Weight, RandomState>,
    /// How many of its keys were written, in the cache or not.
    writes: u64,
}

struct Weight;

impl Weighter<Key, Slice> for Weight {
    fn weight(&self, (_, key): &Key, value: &Slice) -> u64 {
        (ENTRY_BYTES + key.len() + value.len()) as u64
    }
}

impl ValueCache {
    pub(super) fn new(bytes: u64) -> Self {
        let count = bytes.div_ceil(SHARD_BYTES).max(FEWEST_SHARDS);
        let typical_entries = usize::try_from(bytes / count / 1024).unwrap_or_default();
        let shard = |_| {
            let (hasher, lifecycle) = (RandomState::new(), DefaultLifecycle::default());
            let values = Cache::with(typical_entries, bytes / count, Weight, hasher, lifecycle);
            Mutex::new(Shard { values, writes: 0 })
        };
        Self { shards: (0..count).map(shard).collect(), hasher: RandomState::new() }
    }

    /// The value that is here, or else that which `read` finds in the store.
    pub(super) fn get(
        &self,
        key: Key,
        read: impl FnOnce() -> Result<Option<Slice>>,
    ) -> Result<Option<Slice>> {
        let shard = self.shard(&key);
        let writes = {
            let shard = lock(shard);
            match shard.values.get(&key) {
                Some(value) => return Ok(Some(value.clone())),
                None => shard.writes,
            }
        };
        let found = read()?;
        if let Some(value) = found.as_ref().filter(|value| value.len() <= LARGEST) {
            // A copy: what was read keeps its whole block in memory.
            let (copy, mut shard) = (Slice::from(&**value), lock(shard));
            // IMPORTANT: a commit may have replaced it since it was read.
            if shard.writes == writes {
                shard.values.insert(key, copy);
            }
        }
        Ok(found)
    }

    /// IMPORTANT: after the store has this write, and in the order of commits.
    pub(super) fn written(&self, key: Key, value: Option<Slice>) {
        let mut shard = lock(self.shard(&key));
        shard.writes += 1;
        match value.filter(|value| value.len() <= LARGEST) {
            Some(value) => drop(shard.values.replace(key, value, true)),
            None => drop(shard.values.remove(&key)),
        }
    }

    fn shard(&self, key: &Key) -> &Mutex<Shard> {
        let at = usize::try_from(self.hasher.hash_one(key) % self.shards.len() as u64).ok();
        at.and_then(|at| self.shards.get(at)).expect("a remainder is less than the length")
    }
}

fn lock(shard: &Mutex<Shard>) -> MutexGuard<'_, Shard> {
    shard.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_value_is_read_from_the_store_once() {
        let (cache, key) = (ValueCache::new(1 << 20), || (0, Slice::from("key")));
        cache.get(key(), || Ok(Some("old".into()))).unwrap();
        assert_eq!(cache.get(key(), || unreachable!()).unwrap(), Some("old".into()));
        cache.written(key(), Some("new".into()));
        assert_eq!(cache.get(key(), || unreachable!()).unwrap(), Some("new".into()));
    }

    #[test]
    fn it_keeps_no_more_than_its_bytes() {
        let cache = ValueCache::new(1 << 20);
        let key = |number: u32| (0, Slice::from(&number.to_be_bytes()[..]));
        for number in 0..10_000 {
            cache.get(key(number), || Ok(Some("small".into()))).unwrap();
            cache.written(key(number), Some(vec![0; 1024].into()));
        }
        let kept = (0..10_000).filter_map(|number| cache.get(key(number), || Ok(None)).unwrap());
        assert!((512..1024).contains(&kept.count()));
    }

    proptest! {
        /// A write comes between the read of the store and its return, if the read gets there.
        #[test]
        fn reads_find_the_last_write(
            bytes in 0..FEWEST_SHARDS * 3 * LARGEST as u64,
            steps in prop::collection::vec((0..2u8, 0..3u8, any::<bool>(), prop::option::of(0..2 * LARGEST)), 0..200),
        ) {
            let (cache, mut store) = (ValueCache::new(bytes), HashMap::new());
            for (keyspace, name, writes, length) in steps {
                let key = (keyspace, Slice::from(&[name][..]));
                let before: Option<Slice> = store.get(&key).cloned().flatten();
                let mut pending = writes.then(|| length.map(|length| Slice::from(vec![name; length])));
                let mut write = || {
                    if let Some(value) = pending.take() {
                        store.insert(key.clone(), value.clone());
                        cache.written(key.clone(), value);
                    }
                };
                let found = cache.get(key.clone(), || {
                    write();
                    Ok(before.clone())
                });
                write();
                prop_assert!(found.unwrap() == before);
            }
        }
    }
}
