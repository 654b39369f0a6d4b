//! An engine that compresses the items of some tablets, each with a dictionary that is trained on them (ADR 45, 49).
//!
//! ```text
//! key 255                  the tablet's `State`
//! key 255 │ 0, 4 bytes     the id of its last dictionary. It stays when that is deleted
//! key 255 │ id, 4 bytes    a dictionary of zstd
//! a compressed value       a frame of zstd, which names its dictionary. A plain item begins with another byte
//! ```
//!
//! Ids are big endian, and count from 1. A frame has the checksum of its plain value. Before feature level 15 there may be frames without
//! one, and ids that zstd has made of the content, from 32,768 on.
//!
//! What survives a crash is a prefix of a keyspace's writes. So a dictionary is there before its first value, and after its last.

mod cache;
mod codec;
mod convert;
mod state;
mod train;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock};

use bytes::Bytes;
use stator_model::{TableClass, TabletId};

use self::cache::DictionaryCache;
use self::codec::{Dictionary, DictionaryId, Encoder, dictionary_of};
use self::state::State;
use crate::{
    Batch, Conversion, Engine, Entries, FileSpan, Ingestion, KeyspaceUsage, Pressure, ReadView,
    Result, TableFile, Urgency, Value, keys,
};

/// The key of a tablet's state, and the start of those of its dictionaries.
const OWN: &[u8] = &[255];

/// How large things get. The simulator makes them tiny.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    /// Bytes of the dictionaries that are kept ready.
    pub cache: u64,
    /// Bytes of items that a tablet needs for a dictionary. Fewer say too little about those to come.
    pub least_items: usize,
    /// Bytes of a dictionary, at most.
    pub dictionary: usize,
    /// Values of one step of a conversion. Other commits wait while these are written.
    pub step: u64,
}

impl Sizes {
    /// Those of a node that has so many bytes for dictionaries.
    pub const fn with_cache(cache: u64) -> Self {
        Self { cache, least_items: 1 << 20, dictionary: 64 << 10, step: 256 }
    }
}

/// See the module.
pub struct CompressedEngine {
    inner: Arc<dyn Engine>,
    sizes: Sizes,
    cache: Arc<DictionaryCache>,
    /// Shared by commits. A conversion has it alone, so that it never writes over a newer value.
    writing: RwLock<()>,
    /// For each tablet that was written, the dictionary of its new values. Only a conversion changes that, and it updates this
    /// while no commit runs.
    current: Mutex<BTreeMap<TabletId, Option<DictionaryId>>>,
}

impl CompressedEngine {
    /// It compresses nothing until a tablet is [converted](Engine::convert).
    pub fn new(inner: Arc<dyn Engine>, sizes: Sizes) -> Self {
        Self {
            inner,
            sizes,
            cache: Arc::new(DictionaryCache::new(sizes.cache)),
            writing: RwLock::default(),
            current: Mutex::default(),
        }
    }

    fn current(&self) -> MutexGuard<'_, BTreeMap<TabletId, Option<DictionaryId>>> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A plain value is always right, so a state or a dictionary that cannot be read fails no commit.
    fn encoder(&self, tablet: TabletId) -> Option<Arc<Encoder>> {
        let read = || State::read(&*self.inner, tablet).ok()??.for_new_values();
        let id = (*self.current().entry(tablet).or_insert_with(read))?;
        self.cache.encoder_for_commit(Dictionary { tablet, id }, |key| self.inner.get(tablet, key))
    }
}

impl Engine for CompressedEngine {
    fn get(&self, tablet: TabletId, key: &[u8]) -> Result<Option<Value>> {
        let Some(stored) = self.inner.get(tablet, key)? else { return Ok(None) };
        let plain = self.cache.plain(tablet, key, stored, |key| self.inner.get(tablet, key));
        // The dictionary may have been deleted since. A view has both, or neither.
        plain.map(Some).or_else(|_| self.snapshot()?.get(tablet, key))
    }

    fn commit(&self, mut batch: Batch) -> Result<()> {
        let _shared = self.writing.read().unwrap_or_else(PoisonError::into_inner);
        let mut last = None;
        for write in batch.writes_mut() {
            let (tablet, is_item) = (write.tablet(), keys::holds_item(write.key_in_tablet()));
            let Some(value) = write.value.as_mut().filter(|_| is_item) else { continue };
            last.take_if(|(of, _)| *of != tablet);
            let (_, encoder) = last.get_or_insert_with(|| (tablet, self.encoder(tablet)));
            if let Some(smaller) = encoder.as_ref().and_then(|it| it.compress(value)) {
                *value = smaller;
            }
        }
        self.inner.commit(batch)
    }

    fn snapshot(&self) -> Result<Box<dyn ReadView>> {
        Ok(Box::new(View { inner: self.inner.snapshot()?, cache: Arc::clone(&self.cache) }))
    }

    fn long_view(&self, tablet: TabletId) -> Result<Box<dyn ReadView>> {
        Ok(Box::new(View { inner: self.inner.long_view(tablet)?, cache: Arc::clone(&self.cache) }))
    }

    fn convert(
        &self,
        tablet: TabletId,
        class: TableClass,
        is_live: &dyn Fn() -> bool,
    ) -> Result<Conversion> {
        convert::Step { engine: self, tablet, is_live }.take(class)
    }

    fn drop_tablets(&self, tablets: &[TabletId]) -> Result<()> {
        // Waits for a conversion that has found one of them live.
        drop(self.writing.read());
        tablets.iter().for_each(|tablet| _ = self.current().remove(tablet));
        self.cache.forget(|dictionary| tablets.contains(&dictionary.tablet));
        self.inner.drop_tablets(tablets)
    }

    fn ingest(self: Arc<Self>, tablet: TabletId) -> Result<Box<dyn Ingestion>> {
        Arc::clone(&self.inner).ingest(tablet)
    }

    fn persist(&self) -> Result<()> {
        self.inner.persist()
    }

    fn reclaim(&self) -> Result<usize> {
        self.inner.reclaim()
    }

    fn drop_deleted(&self, tablet: TabletId, range: (&[u8], &[u8])) -> Result<()> {
        self.inner.drop_deleted(tablet, range)
    }

    fn free_replaced(&self) -> Result<()> {
        self.inner.free_replaced()
    }

    fn compact(&self, keyspace: u8, urgency: Urgency) {
        self.inner.compact(keyspace, urgency);
    }

    fn keyspace_usage(&self) -> Vec<KeyspaceUsage> {
        self.inner.keyspace_usage()
    }

    fn tablets(&self) -> Result<Vec<TabletId>> {
        self.inner.tablets()
    }

    fn needed_room(&self) -> u64 {
        self.inner.needed_room()
    }

    fn claimed_room(&self) -> u64 {
        self.inner.claimed_room()
    }

    fn reclaimable(&self) -> u64 {
        self.inner.reclaimable()
    }

    fn files(&self, tablet: TabletId) -> Vec<FileSpan> {
        self.inner.files(tablet)
    }

    fn table_files(&self) -> Vec<TableFile> {
        self.inner.table_files()
    }

    fn is_sound(&self, file: &TableFile) -> Result<bool> {
        self.inner.is_sound(file)
    }

    fn damaged_files(&self) -> Vec<TableFile> {
        self.inner.damaged_files()
    }

    fn pressure(&self, keyspace: u8) -> Pressure {
        self.inner.pressure(keyspace)
    }
}

struct View {
    inner: Box<dyn ReadView>,
    cache: Arc<DictionaryCache>,
}

impl View {
    fn plain(&self, tablet: TabletId, key: &[u8], stored: Value) -> Result<Value> {
        self.cache.plain(tablet, key, stored, |key| self.inner.get(tablet, key))
    }
}

impl ReadView for View {
    fn get(&self, tablet: TabletId, key: &[u8]) -> Result<Option<Value>> {
        self.inner.get(tablet, key)?.map(|stored| self.plain(tablet, key, stored)).transpose()
    }

    fn scan(&self, tablet: TabletId, start: Bound<&[u8]>, end: Bound<&[u8]>) -> Entries<'_> {
        let end = match end {
            Bound::Included(key) | Bound::Excluded(key) if key < OWN => end,
            Bound::Included(_) | Bound::Excluded(_) | Bound::Unbounded => Bound::Excluded(OWN),
        };
        let plain = move |entry: Result<(Bytes, Value)>| match entry {
            Ok((key, stored)) if dictionary_of(&key, &stored).is_some() => {
                self.plain(tablet, &key, stored).map(|value| (key, value))
            }
            Ok(_) | Err(_) => entry,
        };
        Box::new(self.inner.scan(tablet, start, end).map(plain))
    }
}
