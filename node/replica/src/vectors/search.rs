//! Finds the nearest entries of a range. The spaces only say which are read: each filter and each rank is of what the store has.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{Item, KeyRange, pause};
use stator_operation::search_vectors::{Hits, VectorQuery};
use stator_store::{Engine, Result, StoredItem, Value, keys};
use stator_vector::{Candidates, Probe};

use super::{Key, Spaces};
use crate::ReplicaHandle;

/// A search begins with so many candidates, and two more for each result.
const WIDTH: usize = 30;
/// And with so many more for each doubling of the entries from 65,536 on, so that it misses no more in a large graph.
const MORE_WIDTH: usize = 16;
/// If their codes are too alike to rule others out, it takes so many times as many. After that it scans.
const WIDER: [usize; 3] = [1, 8, 64];
/// A scan ends after so many bytes, and the caller asks for the rest.
const SCANNED_BYTES: u64 = 32 << 20;

struct Search<'a> {
    engine: &'a dyn Engine,
    handle: &'a ReplicaHandle,
    range: &'a KeyRange,
    query: &'a VectorQuery,
    probe: Probe<'a>,
}

pub(crate) fn search(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    range: &KeyRange,
    query: &VectorQuery,
) -> Result<Hits> {
    let search = Search {
        engine,
        handle,
        range,
        query,
        probe: Probe::new(query.index.distance, &query.vector),
    };
    search.in_spaces()?.map_or_else(|| search.scan(), Ok)
}

impl Search<'_> {
    /// `None` if there are no spaces, or they are of no help.
    fn in_spaces(&self) -> Result<Option<Hits>> {
        // IMPORTANT: before the spaces are read. An entry is in them before it counts as unchanged.
        let Some((spaces, mut read)) = self.changed() else { return Ok(None) };
        let (mut hits, each) = (Hits::default(), self.query.count + read.len());
        read.iter().try_for_each(|key| self.read(&mut hits, key))?;
        let doublings = (self.handle.items() >> 15).max(1).ilog2() as usize;
        let width = WIDTH + doublings * MORE_WIDTH + 2 * self.query.count;
        for times in WIDER {
            let Candidates { keys, others } = self.candidates(&spaces, (times * width, each));
            for (least, key) in keys {
                if hits.has_room_for(self.query, least)
                    && self.range.holds(&key)
                    && read.insert(Arc::clone(&key))
                {
                    self.read(&mut hits, &key)?;
                }
            }
            if others.is_none_or(|least| !hits.has_room_for(self.query, least)) {
                return Ok(Some(hits));
            }
        }
        Ok(None)
    }

    /// The spaces, and the entries of the range that they may lack.
    fn changed(&self) -> Option<(Arc<Spaces>, BTreeSet<Key>)> {
        let tracking = self.handle.vectors.lock();
        let tracking = tracking.as_ref()?;
        let later = tracking
            .changed
            .range::<[u8], _>((Bound::Included(&*self.range.start), Bound::Unbounded));
        let keys = later.map(|(key, _)| Arc::clone(key)).take_while(|key| self.range.holds(key));
        Some((tracking.spaces.clone()?, keys.collect()))
    }

    fn candidates(&self, spaces: &Spaces, amounts: (usize, usize)) -> Candidates {
        let filter = self.query.filter.as_ref().map(|it| |item: &Item| it.holds(item));
        let all = spaces.read();
        let Some(space) = all.get(&spaces.id(&self.range.start)) else {
            return Candidates::default();
        };
        // No pause while the lock is held.
        pause::allow(Rc::new(|| {}), || {
            space.candidates(&self.query.vector, filter.as_ref().map(|it| it as _), amounts)
        })
    }

    fn read(&self, hits: &mut Hits, location: &[u8]) -> Result<()> {
        let stored = self.engine.get(self.handle.tablet(), &keys::item_bound(location))?;
        stored.map_or(Ok(()), |it| self.examine(hits, it))
    }

    fn examine(&self, hits: &mut Hits, stored: Value) -> Result<()> {
        pause::point();
        hits.examine(self.query, &StoredItem::parse(stored)?, |vector| self.probe.rank(vector));
        Ok(())
    }

    fn scan(&self) -> Result<Hits> {
        let (view, (start, end), mut hits) =
            (self.engine.snapshot()?, keys::item_bounds(self.range), Hits::default());
        for entry in view.scan(self.handle.tablet(), Bound::Included(&start), Bound::Excluded(&end))
        {
            let (key, stored) = entry?;
            if hits.examined >= SCANNED_BYTES {
                hits.unseen = keys::item_location(&key).map(Bytes::copy_from_slice);
                break;
            }
            self.examine(&mut hits, stored)?;
        }
        Ok(hits)
    }
}
