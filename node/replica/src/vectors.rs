//! What a replica of a vector index keeps in memory to search it (ADR 47). None of it is the truth, or on disk.
//!
//! The applier only notes which entries it has changed. A [`Builder`] takes them into the spaces, and until then a search reads them from the
//! store. So a search considers all that is applied.

mod builder;
mod search;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard};

use stator_model::KeyHash;
use stator_store::keys;
use stator_vector::Space;

pub use self::builder::Builder;
pub(crate) use self::search::search;
use crate::WriteSet;

/// With more changes than this waiting, the spaces are built anew.
const MOST_CHANGES: usize = 1 << 16;

/// The location of an entry.
pub(crate) type Key = Arc<[u8]>;

/// One space for each value of the HASH attribute, or one for all.
struct Spaces {
    has_hash: bool,
    by_hash: RwLock<BTreeMap<u64, Space>>,
}

impl Spaces {
    fn id(&self, location: &[u8]) -> u64 {
        if self.has_hash { KeyHash::at(location).0 } else { 0 }
    }

    fn read(&self) -> RwLockReadGuard<'_, BTreeMap<u64, Space>> {
        self.by_hash.read().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What applier, builder and searches share.
#[derive(Default)]
pub(crate) struct Vectors {
    has_builder: AtomicBool,
    tracking: Mutex<Option<Tracking>>,
}

/// There is none once a change was missed.
#[derive(Default)]
struct Tracking {
    /// The entries that the spaces may have otherwise than the store, each with the number of its last change.
    changed: BTreeMap<Key, u64>,
    changes: u64,
    /// Once they have all other entries.
    spaces: Option<Arc<Spaces>>,
}

impl Vectors {
    /// The entries that these writes change; `None` if nothing wants to know.
    pub(crate) fn keys<'a>(&self, writes: impl Iterator<Item = &'a WriteSet>) -> Option<Vec<Key>> {
        let locations =
            writes.flat_map(|it| &it.effects).filter_map(|it| keys::item_location(&it.key));
        self.has_builder.load(Ordering::SeqCst).then(|| locations.map(Key::from).collect())
    }

    /// IMPORTANT: after the store has them. If a builder has begun since [`keys`](Self::keys), it may have missed them.
    pub(crate) fn applied(&self, keys: Option<Vec<Key>>) {
        if !self.has_builder.load(Ordering::SeqCst) {
            return;
        }
        let mut tracking = self.lock();
        match (&mut *tracking, keys) {
            (Some(Tracking { changed, changes, .. }), Some(keys))
                if changed.len() < MOST_CHANGES =>
            {
                *changes += 1;
                changed.extend(keys.into_iter().map(|key| (key, *changes)));
            }
            _ => *tracking = None,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<Tracking>> {
        self.tracking.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
