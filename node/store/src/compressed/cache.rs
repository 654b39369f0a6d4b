//! The dictionaries that were used last, in the forms that zstd works with, within a bound of bytes.
//!
//! An entry never becomes wrong: a stored dictionary never changes, and neither the id of a tablet nor that of a dictionary in it is used
//! twice. So it does not matter through which view an entry was read, or whether its dictionary is deleted since.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Once};

use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use stator_model::TabletId;

use super::codec::{Decoder, Dictionary, Encoder, dictionary_of};
use crate::{Error, Result, Value};

/// Bytes of an encoder, about.
const ENCODER_BYTES: u64 = 460 << 10;
/// One part in so many of the bytes goes to decoders, which are a fifth as large.
const DECODER_PART: u64 = 6;
/// Preparing an encoder costs as much as several writes, and all tables wait for it. So commits do that only once in so many.
const COMMITS_A_LOAD: u64 = 32;

/// See the module.
pub(super) struct DictionaryCache {
    encoders: Cache<Dictionary, Arc<Encoder>, Weight>,
    decoders: Cache<Dictionary, Arc<Decoder>, Weight>,
    /// Commits that no load has used up yet.
    credit: AtomicU64,
    /// Enough to fill the cache.
    most_credit: u64,
    warning: Once,
}

#[derive(Clone)]
struct Weight;

impl Weighter<Dictionary, Arc<Encoder>> for Weight {
    fn weight(&self, _: &Dictionary, encoder: &Arc<Encoder>) -> u64 {
        encoder.bytes() as u64
    }
}

impl Weighter<Dictionary, Arc<Decoder>> for Weight {
    fn weight(&self, _: &Dictionary, decoder: &Arc<Decoder>) -> u64 {
        decoder.bytes() as u64
    }
}

/// In one shard: entries are so large that an uneven spread would evict some while there is room.
fn of_bytes<T: Clone>(bytes: u64, entries: u64) -> Cache<Dictionary, T, Weight>
where
    Weight: Weighter<Dictionary, T>,
{
    let options = OptionsBuilder::new()
        .shards(1)
        .weight_capacity(bytes)
        .estimated_items_capacity(usize::try_from(entries).unwrap_or_default())
        .build()
        .expect("both capacities are given");
    Cache::with_options(options, Weight, DefaultHashBuilder::default(), DefaultLifecycle::default())
}

impl DictionaryCache {
    pub(super) fn new(bytes: u64) -> Self {
        let (for_decoders, entries) = (bytes / DECODER_PART, bytes.div_ceil(ENCODER_BYTES));
        let most_credit = entries * COMMITS_A_LOAD;
        Self {
            encoders: of_bytes(bytes - for_decoders, entries),
            decoders: of_bytes(for_decoders, entries),
            credit: AtomicU64::new(most_credit),
            most_credit,
            warning: Once::new(),
        }
    }

    /// `None` if the dictionary cannot be read. `read` gets the value of a key in its tablet.
    pub(super) fn encoder(
        &self,
        dictionary: Dictionary,
        read: impl FnOnce(&[u8]) -> Result<Option<Value>>,
    ) -> Option<Arc<Encoder>> {
        let load = || Encoder::new(&read(&dictionary.key()).ok()??);
        self.encoders.get_or_insert_with(&dictionary, || load().map(Arc::new).ok_or(())).ok()
    }

    /// The same, but also `None` if commits have loaded too many of late. Their values stay plain then.
    pub(super) fn encoder_for_commit(
        &self,
        dictionary: Dictionary,
        read: impl FnOnce(&[u8]) -> Result<Option<Value>>,
    ) -> Option<Arc<Encoder>> {
        let change = |to: &dyn Fn(u64) -> Option<u64>| {
            self.credit.fetch_update(Ordering::Relaxed, Ordering::Relaxed, to).is_ok()
        };
        change(&|credit| (credit < self.most_credit).then_some(credit + 1));
        if let Some(encoder) = self.encoders.get(&dictionary) {
            return Some(encoder);
        }
        if change(&|credit| credit.checked_sub(COMMITS_A_LOAD)) {
            return self.encoder(dictionary, read);
        }
        self.warning.call_once(|| {
            log::warn!(
                "some items are stored uncompressed, because the dictionaries of the tables that are written do not fit into memory: \
                 raise memory.dictionariesMib"
            );
        });
        None
    }

    /// The plain form of a stored value. `read` gets the value of another key in the tablet.
    #[inline]
    pub(super) fn plain(
        &self,
        tablet: TabletId,
        key: &[u8],
        stored: Value,
        read: impl FnOnce(&[u8]) -> Result<Option<Value>>,
    ) -> Result<Value> {
        let Some(id) = dictionary_of(key, &stored) else { return Ok(stored) };
        let (dictionary, undecodable) =
            (Dictionary { tablet, id }, || Error::undecodable(tablet, key));
        let decoder = self.decoders.get_or_insert_with(&dictionary, || {
            let bytes = read(&dictionary.key())?;
            bytes.and_then(|bytes| Decoder::new(&bytes)).map(Arc::new).ok_or_else(undecodable)
        })?;
        decoder.decompress(&stored).ok_or_else(undecodable)
    }

    /// Frees those that are deleted: they hold fragments of items.
    pub(super) fn forget(&self, is_deleted: impl Fn(&Dictionary) -> bool) {
        self.encoders.retain(|dictionary, _| !is_deleted(dictionary));
        self.decoders.retain(|dictionary, _| !is_deleted(dictionary));
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::super::codec::DictionaryId;
    use super::*;

    const MIB: u64 = 1 << 20;

    /// How many of 4,000 commits to so many tablets in turn load a dictionary, and how many get none.
    fn loads_and_refusals(cache: &DictionaryCache, tablets: u64) -> (u64, usize) {
        let loads = Cell::new(0);
        let commit = |number: &u64| {
            let tablet = TabletId { keyspace: 0, prefix: number % tablets };
            let read = |_: &[u8]| {
                loads.set(loads.get() + 1);
                Ok(Some(vec![7; 64 << 10].into()))
            };
            cache.encoder_for_commit(Dictionary { tablet, id: DictionaryId::MIN }, read)
        };
        let refusals = (0..4_000).filter(|number| commit(number).is_none()).count();
        (loads.get(), refusals)
    }

    #[test]
    fn the_dictionaries_of_130_tablets_are_loaded_once_by_default() {
        let cache = DictionaryCache::new(crate::Options::default().dictionaries);
        assert_eq!(loads_and_refusals(&cache, 130), (130, 0));
    }

    #[test]
    fn with_too_many_tablets_memory_stays_bounded_and_few_commits_load() {
        let cache = DictionaryCache::new(4 * MIB);
        let (loads, refusals) = loads_and_refusals(&cache, 130);
        assert!(loads <= 4_000 / COMMITS_A_LOAD + 9 && refusals > 0, "{loads} {refusals}");
        assert!((2 * MIB..4 * MIB).contains(&cache.encoders.weight()));
    }
}
