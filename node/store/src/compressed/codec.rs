//! Compresses and decompresses single values.

use std::cell::RefCell;
use std::num::NonZeroU32;
use std::sync::Arc;

use quick_cache::sync::Cache;
use stator_model::TabletId;
use zstd::zstd_safe::{self, CCtx, CDict, DCtx, DDict};

use super::OWN;
use crate::keys::KeyKind;
use crate::{Engine, Error, Result, Value};

const LEVEL: i32 = 3;
/// The first byte of a frame.
const MAGIC: u8 = 0x28;
/// No stored item is larger.
const LARGEST: usize = 4 << 20;
/// Dictionaries that are kept ready to compress, at about 500 KB each.
const ENCODERS: usize = 64;
/// And to decompress, at about 100 KB each.
const DECODERS: usize = 256;

/// zstd makes it of a dictionary's content.
pub(super) type DictionaryId = NonZeroU32;

thread_local! {
    static COMPRESSOR: RefCell<CCtx<'static>> = RefCell::new(CCtx::create());
    static DECOMPRESSOR: RefCell<DCtx<'static>> = RefCell::new(DCtx::create());
}

/// Whether the value of this key is an item.
pub(super) fn is_compressible(key: &[u8]) -> bool {
    key.first()
        .is_some_and(|&kind| kind == KeyKind::Item as u8 || kind == KeyKind::LocalIndexEntry as u8)
}

/// The dictionary of a stored value; `None` if it is plain.
#[inline]
pub(super) fn dictionary_of(key: &[u8], stored: &[u8]) -> Option<DictionaryId> {
    let is_frame = stored.first() == Some(&MAGIC) && is_compressible(key);
    is_frame.then(|| zstd_safe::get_dict_id_from_frame(stored))?
}

pub(super) fn dictionary_key(id: DictionaryId) -> Vec<u8> {
    [OWN, &id.get().to_be_bytes()].concat()
}

/// The dictionaries that were used last, in the forms that zstd works with.
pub(super) struct Codecs {
    encoders: Cache<(TabletId, DictionaryId), Arc<CDict<'static>>>,
    decoders: Cache<(TabletId, DictionaryId), Arc<DDict<'static>>>,
}

impl Codecs {
    pub(super) fn new() -> Self {
        Self { encoders: Cache::new(ENCODERS), decoders: Cache::new(DECODERS) }
    }

    /// `None` unless that saves a sixteenth.
    pub(super) fn compress(
        &self,
        store: &dyn Engine,
        (tablet, id): (TabletId, DictionaryId),
        plain: &[u8],
    ) -> Option<Value> {
        let load = || CDict::try_create(&store.get(tablet, &dictionary_key(id)).ok()??, LEVEL);
        let encoder = self
            .encoders
            .get_or_insert_with(&(tablet, id), || load().map(Arc::new).ok_or(()))
            .ok()?;
        let mut frame = Vec::with_capacity(zstd_safe::compress_bound(plain.len()));
        COMPRESSOR
            .with_borrow_mut(|it| it.compress_using_cdict(&mut frame, plain, &encoder))
            .ok()?;
        (frame.len() < plain.len() / 16 * 15 && plain.len() <= LARGEST).then(|| frame.into())
    }

    /// The plain form of a stored value. `read` gets the value of another key in the tablet.
    pub(super) fn decompress(
        &self,
        tablet: TabletId,
        (key, stored): (&[u8], Value),
        read: impl FnOnce(&[u8]) -> Result<Option<Value>>,
    ) -> Result<Value> {
        let Some(id) = dictionary_of(key, &stored) else { return Ok(stored) };
        let malformed = || Error::Compressed { tablet };
        let decoder = self.decoders.get_or_insert_with(&(tablet, id), || {
            let dictionary = read(&dictionary_key(id))?;
            dictionary.and_then(|it| DDict::try_create(&it)).map(Arc::new).ok_or_else(malformed)
        })?;
        let size = zstd_safe::get_frame_content_size(&stored).ok().flatten();
        let size = size.and_then(|it| usize::try_from(it).ok()).filter(|it| *it <= LARGEST);
        let mut plain = Vec::with_capacity(size.ok_or_else(malformed)?);
        DECOMPRESSOR
            .with_borrow_mut(|it| it.decompress_using_ddict(&mut plain, &stored, &decoder))
            .map_err(|_| malformed())?;
        Ok(plain.into())
    }
}
