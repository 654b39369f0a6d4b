//! Compresses and decompresses single values.

use std::cell::RefCell;
use std::num::NonZeroU32;

use stator_model::TabletId;
use zstd::zstd_safe::{self, CCtx, CDict, CParameter, DCtx, DDict, ResetDirective, SafeResult};

use super::OWN;
use crate::{StoredItem, Value, keys};

const LEVEL: i32 = 3;
/// The first byte of a frame.
const MAGIC: u8 = 0x28;
/// The byte of a frame, and the bit in it, that says whether it ends with a checksum (RFC 8878).
const CHECKSUM_FLAG: (usize, u8) = (4, 0b100);
/// No stored item is larger.
const LARGEST: usize = 4 << 20;

/// The id of a dictionary within its tablet.
pub(super) type DictionaryId = NonZeroU32;

/// Names one dictionary, for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Dictionary {
    pub(super) tablet: TabletId,
    pub(super) id: DictionaryId,
}

impl Dictionary {
    /// Its key in its tablet.
    pub(super) fn key(self) -> Vec<u8> {
        [OWN, &self.id.get().to_be_bytes()].concat()
    }
}

thread_local! {
    static COMPRESSOR: RefCell<CCtx<'static>> = RefCell::new(CCtx::create());
    static DECOMPRESSOR: RefCell<DCtx<'static>> = RefCell::new(DCtx::create());
}

/// The dictionary of a stored value; `None` if it is plain.
#[inline]
pub(super) fn dictionary_of(key: &[u8], stored: &[u8]) -> Option<DictionaryId> {
    let is_frame = stored.first() == Some(&MAGIC) && keys::holds_item(key);
    is_frame.then(|| zstd_safe::get_dict_id_from_frame(stored))?
}

/// A dictionary, prepared to compress.
pub(super) struct Encoder(CDict<'static>);

impl Encoder {
    pub(super) fn new(dictionary: &[u8]) -> Option<Self> {
        CDict::try_create(dictionary, LEVEL).map(Self)
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.sizeof()
    }

    /// `None` unless that saves a sixteenth.
    pub(super) fn compress(&self, plain: &[u8]) -> Option<Value> {
        let mut frame = Vec::with_capacity(zstd_safe::compress_bound(plain.len()));
        let compress = |context: &mut CCtx<'static>| -> SafeResult {
            context.reset(ResetDirective::SessionOnly)?;
            context.set_parameter(CParameter::ChecksumFlag(true))?;
            context.ref_cdict(&self.0)?;
            context.compress2(&mut frame, plain)
        };
        COMPRESSOR.with_borrow_mut(compress).ok()?;
        (frame.len() < plain.len() / 16 * 15 && plain.len() <= LARGEST).then(|| frame.into())
    }
}

/// A dictionary, prepared to decompress.
pub(super) struct Decoder(DDict<'static>);

impl Decoder {
    pub(super) fn new(dictionary: &[u8]) -> Option<Self> {
        DDict::try_create(dictionary).map(Self)
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.sizeof()
    }

    /// `None` if the result does not fit the checksum. Without a checksum, it must at least be an item.
    pub(super) fn decompress(&self, frame: &[u8]) -> Option<Value> {
        let size = usize::try_from(zstd_safe::get_frame_content_size(frame).ok()??).ok();
        let mut plain = Vec::with_capacity(size.filter(|size| *size <= LARGEST)?);
        DECOMPRESSOR
            .with_borrow_mut(|context| context.decompress_using_ddict(&mut plain, frame, &self.0))
            .ok()?;
        let plain = Value::from(plain);
        let has_checksum = frame.get(CHECKSUM_FLAG.0)? & CHECKSUM_FLAG.1 != 0;
        (has_checksum || StoredItem::parse(plain.clone()).is_ok()).then_some(plain)
    }
}
