//! A digest of all that a partition holds at one moment, by which its replicas are compared.
//!
//! It is of keys and values as they are replicated, so it does not depend on files, tablets or encryption. Nodes of different versions
//! compare it: another way to compute it needs a feature level.

use stator_model::{KeyRange, PartitionId, TabletId};
use xxhash_rust::xxh3::Xxh3Default;

use crate::{ReadView, Result, Value, keys, own_entries};

/// A digest that is being computed. It pins its view.
pub struct Digester {
    view: Box<dyn ReadView>,
    tablet: TabletId,
    partition: PartitionId,
    range: KeyRange,
    /// The first key that is not read yet.
    from: Vec<u8>,
    hash: Xxh3Default,
}

impl Digester {
    /// Of what a view has of a partition with this range. Its state is left out: each version of the program encodes that for itself.
    pub fn new(
        view: Box<dyn ReadView>,
        tablet: TabletId,
        (partition, range): (PartitionId, KeyRange),
    ) -> Self {
        let from = [keys::state_key(partition).as_slice(), &[0]].concat();
        Self { view, tablet, partition, range, from, hash: Xxh3Default::new() }
    }

    /// All that its view has of the partition from a key on, with its state.
    pub fn entries(
        &self,
        from: &[u8],
    ) -> impl Iterator<Item = Result<(bytes::Bytes, Value)>> + use<'_> {
        own_entries(&*self.view, self.tablet, (self.partition, &self.range), from)
    }

    /// Reads up to so many entries, and stops after so many bytes. Returns the bytes read, and the digest if that was all.
    ///
    /// # Errors
    /// If the store cannot be read. The digester is of no use then.
    pub fn step(&mut self, entries: usize, bytes: usize) -> Result<(usize, Option<u128>)> {
        let (mut read, own) = (0, (self.partition, &self.range));
        for (count, entry) in own_entries(&*self.view, self.tablet, own, &self.from).enumerate() {
            let (key, value) = entry?;
            if count >= entries.max(1) || read >= bytes {
                self.from = key.to_vec();
                return Ok((read, None));
            }
            for part in [&*key, &*value] {
                self.hash.update(&(part.len() as u64).to_le_bytes());
                self.hash.update(part);
                read += part.len();
            }
        }
        Ok((read, Some(self.hash.digest128())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, Engine, MemoryEngine};

    fn digest(prefix: u64, items: &[(&[u8], &[u8])], at_once: usize) -> u128 {
        let (engine, tablet) =
            (MemoryEngine::new(), TabletId { keyspace: 1, prefix: prefix << 32 });
        let (mut batch, partition) = (Batch::new(), PartitionId::new(7));
        batch.put(tablet, &keys::state_key(partition), prefix.to_le_bytes().as_slice());
        items.iter().for_each(|(key, value)| batch.put(tablet, &keys::item_bound(key), *value));
        engine.commit(batch).unwrap();
        let mut digester =
            Digester::new(engine.snapshot().unwrap(), tablet, (partition, KeyRange::ALL));
        (0..10).find_map(|_| digester.step(at_once, usize::MAX).unwrap().1).unwrap()
    }

    #[test]
    fn a_digest_depends_on_the_records_and_on_nothing_else() {
        let whole = digest(1, &[(b"a", b"bc"), (b"d", b"e")], 10);
        assert_eq!(digest(2, &[(b"a", b"bc"), (b"d", b"e")], 1), whole);
        assert_ne!(digest(1, &[(b"ab", b"c"), (b"d", b"e")], 10), whole);
        assert_ne!(digest(1, &[(b"a", b"bc"), (b"d", b"f")], 1), whole);
        assert_ne!(digest(1, &[(b"a", b"bc")], 10), whole);
    }
}
