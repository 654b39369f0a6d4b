//! An engine that lets nothing readable reach the one below it: values are encrypted, and keys are [masked](mask).

mod mask;

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::TabletId;

use self::mask::Mask;
use crate::{
    Batch, Engine, Entries, Error, FileSpan, Ingestion, KeyspaceUsage, Pressure, ReadView, Result,
    TableFile, Urgency, Value,
};

/// The keys of all tablets at one moment.
pub trait Cipher: Send + Sync {
    /// Encrypts a value of this tablet. It opens only together with the same `key`.
    fn seal(&self, tablet: TabletId, key: &[u8], value: &[u8]) -> Vec<u8>;

    /// The value; `None` if its tablet is dropped, and its key destroyed.
    ///
    /// # Errors
    /// [`Error::Undecryptable`].
    fn open(&self, tablet: TabletId, key: &[u8], sealed: &[u8]) -> Result<Option<Vec<u8>>>;
}

/// What keeps the keys.
pub trait Ciphers: Send + Sync {
    /// The keys as they are now. They stay usable whatever is dropped later.
    fn current(&self) -> Arc<dyn Cipher>;

    /// These tablets are dropped for good.
    ///
    /// # Errors
    /// If a key cannot be destroyed.
    fn dropped(&self, tablets: &[TabletId]) -> Result<()>;
}

/// See the module.
pub struct EncryptedEngine {
    inner: Arc<dyn Engine>,
    ciphers: Arc<dyn Ciphers>,
    mask: Mask,
}

impl EncryptedEngine {
    /// `secret` masks the keys, and must be the same for as long as `inner` has data.
    pub fn new(inner: Arc<dyn Engine>, ciphers: Arc<dyn Ciphers>, secret: [u8; 16]) -> Self {
        Self { inner, ciphers, mask: Mask(secret) }
    }
}

fn opened(
    cipher: &dyn Cipher,
    tablet: TabletId,
    masked: &[u8],
    found: Option<Value>,
) -> Result<Option<Value>> {
    Ok(found
        .map(|sealed| cipher.open(tablet, masked, &sealed))
        .transpose()?
        .flatten()
        .map(Value::from))
}

impl Engine for EncryptedEngine {
    fn get(&self, tablet: TabletId, key: &[u8]) -> Result<Option<Value>> {
        let masked = self.mask.apply(tablet, key);
        // The keys after the value: it may be under one that was made a moment ago.
        let found = self.inner.get(tablet, &masked)?;
        opened(&*self.ciphers.current(), tablet, &masked, found)
    }

    fn commit(&self, batch: Batch) -> Result<()> {
        let (cipher, mut sealed) = (self.ciphers.current(), Batch::new());
        for write in batch.into_writes() {
            let tablet = write.tablet();
            let masked = self.mask.apply(tablet, write.key_in_tablet());
            match write.value {
                Some(value) => sealed.put(tablet, &masked, cipher.seal(tablet, &masked, &value)),
                None => sealed.delete(tablet, &masked),
            }
        }
        self.inner.commit(sealed)
    }

    fn ingest(self: Arc<Self>, tablet: TabletId) -> Result<Box<dyn Ingestion>> {
        let inner = Arc::clone(&self.inner).ingest(tablet)?;
        Ok(Box::new(Sealing { inner, cipher: self.ciphers.current(), mask: self.mask, tablet }))
    }

    fn snapshot(&self) -> Result<Box<dyn ReadView>> {
        let inner = self.inner.snapshot()?;
        Ok(Box::new(View { inner, cipher: self.ciphers.current(), mask: self.mask }))
    }

    fn long_view(&self, tablet: TabletId) -> Result<Box<dyn ReadView>> {
        let inner = self.inner.long_view(tablet)?;
        Ok(Box::new(View { inner, cipher: self.ciphers.current(), mask: self.mask }))
    }

    fn persist(&self) -> Result<()> {
        self.inner.persist()
    }

    fn drop_tablets(&self, tablets: &[TabletId]) -> Result<()> {
        self.inner.drop_tablets(tablets)?;
        self.ciphers.dropped(tablets)
    }

    fn reclaim(&self) -> Result<usize> {
        self.inner.reclaim()
    }

    fn drop_deleted(&self, tablet: TabletId, (start, end): (&[u8], &[u8])) -> Result<()> {
        self.inner
            .drop_deleted(tablet, (&self.mask.apply(tablet, start), &self.mask.apply(tablet, end)))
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
        let plain = |file: FileSpan| {
            let (first, last) =
                (self.mask.remove(tablet, &file.first)?, self.mask.remove(tablet, &file.last)?);
            Some(FileSpan { first, last, ..file })
        };
        self.inner.files(tablet).into_iter().filter_map(plain).collect()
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

struct Sealing {
    inner: Box<dyn Ingestion>,
    cipher: Arc<dyn Cipher>,
    mask: Mask,
    tablet: TabletId,
}

impl Ingestion for Sealing {
    fn put(&mut self, key: &[u8], value: Value) -> Result<()> {
        let masked = self.mask.apply(self.tablet, key);
        self.inner.put(&masked, self.cipher.seal(self.tablet, &masked, &value).into())
    }

    fn finish(self: Box<Self>) -> Result<()> {
        self.inner.finish()
    }
}

struct View {
    inner: Box<dyn ReadView>,
    cipher: Arc<dyn Cipher>,
    mask: Mask,
}

impl ReadView for View {
    fn get(&self, tablet: TabletId, key: &[u8]) -> Result<Option<Value>> {
        let masked = self.mask.apply(tablet, key);
        opened(&*self.cipher, tablet, &masked, self.inner.get(tablet, &masked)?)
    }

    fn scan(&self, tablet: TabletId, start: Bound<&[u8]>, end: Bound<&[u8]>) -> Entries<'_> {
        let [start, end] = [start, end].map(|bound| bound.map(|key| self.mask.apply(tablet, key)));
        let entries = self.inner.scan(
            tablet,
            start.as_ref().map(Vec::as_slice),
            end.as_ref().map(Vec::as_slice),
        );
        let plain = move |entry: Result<(Bytes, Value)>| {
            let (masked, sealed) = entry?;
            let key = self.mask.remove(tablet, &masked).ok_or(Error::Undecryptable { tablet })?;
            Ok(opened(&*self.cipher, tablet, &masked, Some(sealed))?.map(|value| (key, value)))
        };
        Box::new(entries.map(plain).filter_map(Result::transpose))
    }
}
