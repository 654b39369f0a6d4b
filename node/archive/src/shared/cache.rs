//! The directories of shared packs that were read, so that work on many tables reads each once.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::object::Object;

/// Beyond so much memory, further packs are read for each table again.
const MOST_BYTES: usize = 32 << 20;

/// Packs by their names, with their first frames. No name is used twice, and only a repair changes an object. So an entry goes when its
/// pack is not listed any more, is found damaged, or gets another try.
#[derive(Default)]
pub(crate) struct Cache {
    packs: BTreeMap<String, Arc<Object>>,
    bytes: usize,
}

impl Cache {
    pub(super) fn get(&self, name: &str) -> Option<Arc<Object>> {
        self.packs.get(name).cloned()
    }

    pub(super) fn insert(&mut self, pack: &Arc<Object>) {
        if self.bytes + pack.memory() <= MOST_BYTES {
            self.bytes += pack.memory();
            self.packs.insert(pack.name.clone(), Arc::clone(pack));
        }
    }

    pub(crate) fn retain(&mut self, stays: impl Fn(&str) -> bool) {
        self.packs.retain(|name, _| stays(name));
        self.bytes = self.packs.values().map(|pack| pack.memory()).sum();
    }
}
