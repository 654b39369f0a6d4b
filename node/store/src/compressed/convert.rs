//! The steps by which a tablet changes its class. Each is one batch, with the state after it.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::PoisonError;

use bytes::Bytes;
use stator_model::{TableClass, TabletId};
use zstd::zstd_safe::get_dict_id_from_dict;

use super::codec::{dictionary_key, dictionary_of, is_compressible};
use super::state::{Phase, State};
use super::{CompressedEngine, OWN};
use crate::{Batch, Conversion, ReadView, Result, Value, keys};

/// Fewer bytes of items say too little about those to come.
const LEAST_BYTES: usize = 1 << 20;
/// The samples for a dictionary are spread over so many bytes.
const SAMPLED_BYTES: usize = 64 << 20;
/// They have up to so many together.
const SAMPLES_BYTES: usize = 4 << 20;
/// And up to so many each: a longer value is its own dictionary.
const SAMPLE_BYTES: usize = 16 << 10;
const DICTIONARY_BYTES: usize = 64 << 10;
/// Values of one step, and about their bytes. Other commits wait while these are written.
const STEP: (u64, usize) = (256, 256 << 10);

/// By key, the value that was read and the one that is to take its place.
type Rewrites = BTreeMap<Bytes, (Value, Value)>;

pub(super) struct Step<'a> {
    pub(super) engine: &'a CompressedEngine,
    pub(super) tablet: TabletId,
    pub(super) is_live: &'a dyn Fn() -> bool,
}

impl Step<'_> {
    pub(super) fn take(&self, class: TableClass, spare: u64) -> Result<Conversion> {
        let (store, compresses) = (&*self.engine.inner, class == TableClass::InfrequentAccess);
        let Some(state) = State::read(store, self.tablet)? else {
            return if compresses { self.train() } else { Ok(Conversion::Done) };
        };
        let phase = match (&state.phase, compresses) {
            (Phase::Compressed, true) => return Ok(Conversion::Done),
            (Phase::Compressing(from), true) | (Phase::Expanding(from), false) => {
                return self.pass(&state, from);
            }
            (Phase::Compacting, true) if store.compact(self.tablet.keyspace, spare)? => {
                Phase::Compressed
            }
            (Phase::Compacting, true) => return Ok(Conversion::Later),
            // IMPORTANT: in a step of its own. A pass counts on all later commits to write the new form.
            (Phase::Expanding(_), true) => Phase::Compressing(Bytes::new()),
            (_, false) => Phase::Expanding(Bytes::new()),
        };
        self.commit(Batch::new(), &Rewrites::new(), Some(State { phase, ..state }), 0)
    }

    fn items<'v>(
        &self,
        view: &'v dyn ReadView,
        from: &[u8],
    ) -> impl Iterator<Item = Result<(Bytes, Value)>> + use<'v> {
        let entries =
            view.scan(self.tablet, Bound::Included(from), Bound::Excluded(&keys::entries_end()));
        entries.filter(|entry| entry.as_ref().map_or(true, |(key, _)| is_compressible(key)))
    }

    fn train(&self) -> Result<Conversion> {
        // It fails for a few large items, until there are more.
        let trained =
            self.samples()?.and_then(|it| zstd::dict::from_samples(&it, DICTIONARY_BYTES).ok());
        let Some((dictionary, bytes)) =
            trained.and_then(|it| Some((get_dict_id_from_dict(&it)?, it)))
        else {
            return Ok(Conversion::Done);
        };
        let (mut batch, phase) = (Batch::new(), Phase::Compressing(Bytes::new()));
        batch.put(self.tablet, &dictionary_key(dictionary), bytes);
        self.commit(batch, &Rewrites::new(), Some(State { dictionary, phase }), 0)
    }

    fn samples(&self) -> Result<Option<Vec<Vec<u8>>>> {
        let view = self.engine.inner.snapshot()?;
        let (mut samples, mut apart, mut read, mut kept) = (Vec::<Vec<u8>>::new(), 1, 0, 0);
        for (count, entry) in self.items(&*view, &[]).enumerate() {
            let (_, value) = entry?;
            if count % apart == 0 {
                samples.push(value.get(..SAMPLE_BYTES).unwrap_or(&value).to_vec());
                kept += value.len().min(SAMPLE_BYTES);
            }
            if kept > SAMPLES_BYTES {
                samples = samples.into_iter().step_by(2).collect();
                (apart, kept) = (2 * apart, samples.iter().map(Vec::len).sum());
            }
            read += value.len();
            if read >= SAMPLED_BYTES {
                break;
            }
        }
        Ok((read >= LEAST_BYTES).then_some(samples))
    }

    /// Gives the values from a key on the form of new ones.
    fn pass(&self, state: &State, from: &[u8]) -> Result<Conversion> {
        let (CompressedEngine { inner, codecs, .. }, tablet) = (self.engine, self.tablet);
        let (view, wanted) = (inner.snapshot()?, state.for_new_values());
        let (mut rewrites, mut count, mut bytes, mut next) = (Rewrites::new(), 0, 0, None);
        for entry in self.items(&*view, from) {
            let (key, stored) = entry?;
            if count >= STEP.0 || bytes >= STEP.1 {
                next = Some(key);
                break;
            }
            let new = match (dictionary_of(&key, &stored), wanted) {
                (None, Some(id)) => codecs.compress(&**inner, (tablet, id), &stored),
                (Some(_), None) => Some(codecs.decompress(
                    tablet,
                    (&key, stored.clone()),
                    |key| view.get(tablet, key),
                )?),
                (None, None) | (Some(_), Some(_)) => None,
            };
            count += 1;
            bytes += stored.len() + new.as_ref().map_or(0, |it| it.len());
            rewrites.extend(new.map(|new| (key, (stored, new))));
        }
        let phase = match wanted {
            Some(_) => Some(next.map_or(Phase::Compacting, Phase::Compressing)),
            None => next.map(Phase::Expanding),
        };
        let mut batch = Batch::new();
        if phase.is_none() {
            batch.delete(tablet, &dictionary_key(state.dictionary));
        }
        self.commit(batch, &rewrites, phase.map(|phase| State { phase, ..*state }), count)
    }

    fn commit(
        &self,
        mut batch: Batch,
        rewrites: &Rewrites,
        state: Option<State>,
        passed: u64,
    ) -> Result<Conversion> {
        let Self { engine, tablet, is_live } = *self;
        let _alone = engine.writing.write().unwrap_or_else(PoisonError::into_inner);
        if !is_live() || engine.inner.pressure(tablet.keyspace).should_skip() {
            return Ok(Conversion::Later);
        }
        if let Some((first, last)) = rewrites.keys().next().zip(rewrites.keys().next_back()) {
            for entry in
                engine.inner.snapshot()?.scan(tablet, Bound::Included(first), Bound::Included(last))
            {
                let (key, stored) = entry?;
                // IMPORTANT: unless it was written or deleted since it was read.
                if let Some((_, new)) = rewrites.get(&key).filter(|(old, _)| *old == stored) {
                    batch.put(tablet, &key, new.clone());
                }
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
