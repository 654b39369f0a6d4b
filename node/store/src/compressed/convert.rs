//! The steps by which a tablet changes its class. Each is one batch, with the state after it.

use std::ops::Bound;
use std::sync::PoisonError;

use bytes::Bytes;
use stator_model::{TableClass, TabletId};

use super::codec::{Decoder, Dictionary, DictionaryId, dictionary_of};
use super::state::{self, Phase, State};
use super::{CompressedEngine, OWN, train};
use crate::{Batch, Conversion, Error, ReadView, Result, Urgency, Value, keys};

/// Bytes of one step, about. Other commits wait while these are written.
const STEP_BYTES: usize = 256 << 10;

/// A value in another form.
struct Rewrite {
    key: Bytes,
    old: Value,
    new: Value,
}

pub(super) struct Step<'a> {
    pub(super) engine: &'a CompressedEngine,
    pub(super) tablet: TabletId,
    pub(super) is_live: &'a dyn Fn() -> bool,
}

impl Step<'_> {
    pub(super) fn take(&self, class: TableClass) -> Result<Conversion> {
        let (store, compresses) = (&*self.engine.inner, class == TableClass::InfrequentAccess);
        let Some(state) = State::read(store, self.tablet)? else {
            return if compresses { self.train() } else { Ok(Conversion::Done) };
        };
        let phase = match (&state.phase, compresses) {
            (Phase::Compressed, true) => return Ok(Conversion::Done),
            (Phase::Compressing(from), true) | (Phase::Expanding(from), false) => {
                return self.pass(&state, from);
            }
            (Phase::Compacting, true) => {
                store.compact(self.tablet.keyspace, Urgency::IfWorthwhile);
                Phase::Compressed
            }
            // IMPORTANT: in a step of its own. A pass counts on all later commits to write the new form.
            (Phase::Expanding(_), true) => Phase::Compressing(Bytes::new()),
            (_, false) => Phase::Expanding(Bytes::new()),
        };
        self.commit(Batch::new(), &[], Some(State { phase, ..state }), 0)
    }

    fn items<'v>(
        &self,
        view: &'v dyn ReadView,
        from: &[u8],
    ) -> impl Iterator<Item = Result<(Bytes, Value)>> + use<'v> {
        let entries =
            view.scan(self.tablet, Bound::Included(from), Bound::Excluded(&keys::entries_end()));
        entries.filter(|entry| entry.as_ref().map_or(true, |(key, _)| keys::holds_item(key)))
    }

    fn train(&self) -> Result<Conversion> {
        let (view, tablet) = (self.engine.inner.snapshot()?, self.tablet);
        let id = state::next_id(&*view, tablet)?;
        let Some(bytes) = train::dictionary(self.items(&*view, &[]), id, self.engine.sizes)? else {
            return Ok(Conversion::Done);
        };
        let (mut batch, phase) = (Batch::new(), Phase::Compressing(Bytes::new()));
        state::spend_id(&mut batch, tablet, id);
        batch.put(tablet, &Dictionary { tablet, id }.key(), bytes);
        self.commit(batch, &[], Some(State { dictionary: id, phase }), 0)
    }

    /// Gives the values from a key on the form of new ones.
    fn pass(&self, state: &State, from: &[u8]) -> Result<Conversion> {
        let (CompressedEngine { inner, cache, sizes, .. }, tablet) = (self.engine, self.tablet);
        let (view, compresses) = (inner.snapshot()?, state.for_new_values().is_some());
        let (dictionary, read) =
            (Dictionary { tablet, id: state.dictionary }, |key: &[u8]| view.get(tablet, key));
        let encoder = compresses.then(|| cache.encoder(dictionary, read)).flatten();
        let (mut rewrites, mut count, mut bytes, mut next) = (Vec::new(), 0, 0, None);
        for entry in self.items(&*view, from) {
            let (key, old) = entry?;
            if count >= sizes.step || bytes >= STEP_BYTES {
                next = Some(key);
                break;
            }
            let new = match (dictionary_of(&key, &old), compresses) {
                (None, true) => encoder.as_ref().and_then(|encoder| encoder.compress(&old)),
                (Some(_), false) => Some(cache.plain(tablet, &key, old.clone(), read)?),
                (None, false) | (Some(_), true) => None,
            };
            count += 1;
            bytes += old.len() + new.as_ref().map_or(0, |new| new.len());
            rewrites.extend(new.map(|new| Rewrite { key, old, new }));
        }
        let phase = match compresses {
            true => Some(next.map_or(Phase::Compacting, Phase::Compressing)),
            false => next.map(Phase::Expanding),
        };
        let mut batch = Batch::new();
        if compresses {
            self.check(&*view, state.dictionary, &rewrites)?;
        } else if phase.is_none() {
            batch.delete(tablet, &dictionary.key());
            cache.forget(|cached| *cached == dictionary);
        }
        self.commit(batch, &rewrites, phase.map(|phase| State { phase, ..*state }), count)
    }

    /// Fails unless each frame gives its plain value with the dictionary as it is stored, and not as it is cached.
    fn check(&self, view: &dyn ReadView, id: DictionaryId, rewrites: &[Rewrite]) -> Result<()> {
        let tablet = self.tablet;
        let stored = view.get(tablet, &Dictionary { tablet, id }.key())?;
        let decoder = stored.and_then(|bytes| Decoder::new(&bytes));
        let is_wrong = |Rewrite { old, new, .. }: &&Rewrite| {
            decoder.as_ref().and_then(|decoder| decoder.decompress(new)).as_ref() != Some(old)
        };
        let wrong = rewrites.iter().find(is_wrong);
        wrong.map_or(Ok(()), |rewrite| Err(Error::undecodable(tablet, &rewrite.key)))
    }

    fn commit(
        &self,
        mut batch: Batch,
        rewrites: &[Rewrite],
        state: Option<State>,
        passed: u64,
    ) -> Result<Conversion> {
        let Self { engine, tablet, is_live } = *self;
        let _alone = engine.writing.write().unwrap_or_else(PoisonError::into_inner);
        if !is_live() || engine.inner.pressure(tablet.keyspace).should_skip() {
            return Ok(Conversion::Later);
        }
        // Key by key: a scan would walk over all deleted items between them, while all commits wait.
        let view = engine.inner.snapshot()?;
        for Rewrite { key, old, new } in rewrites {
            // IMPORTANT: unless it was written or deleted since it was read.
            if view.get(tablet, key)?.as_ref() == Some(old) {
                batch.put(tablet, key, new.clone());
            }
        }
        match &state {
            Some(state) => batch.put(tablet, OWN, state.encode()),
            None => batch.delete(tablet, OWN),
        }
        engine.inner.commit(batch)?;
        engine.current().insert(tablet, state.and_then(|it| it.for_new_values()));
        Ok(Conversion::Passed(passed))
    }
}
