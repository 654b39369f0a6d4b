//! Makes the spaces of a replica, and keeps them up to date, in short steps.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError, RwLock};

use stator_model::vector::VectorIndex;
use stator_model::{AttributeValue, KeyRange, to_item_of};
use stator_store::{Engine, ReadView, Result, StoredItem, Value, keys};
use stator_vector::Space;

use super::{Spaces, Tracking};
use crate::ReplicaHandle;

/// Entries that one step reads.
const READS: usize = 512;
/// Points that one step links.
const LINKS: usize = 64;

/// See the module. A replica has at most one, and loses its spaces with it.
pub struct Builder {
    handle: Arc<ReplicaHandle>,
    index: Arc<VectorIndex>,
    range: KeyRange,
    spaces: Arc<Spaces>,
    /// From this key of the store on, entries are not read yet.
    next: Option<Vec<u8>>,
    /// The spaces with points to link.
    unlinked: BTreeSet<u64>,
    bytes: usize,
}

impl Builder {
    /// One that has read nothing yet.
    pub fn new(handle: Arc<ReplicaHandle>, index: Arc<VectorIndex>, has_hash: bool) -> Self {
        *handle.vectors.lock() = Some(Tracking::default());
        handle.vectors.has_builder.store(true, Ordering::SeqCst);
        let (range, spaces) =
            (handle.range(), Arc::new(Spaces { has_hash, by_hash: RwLock::default() }));
        let next = Some(keys::item_bounds(&range).0);
        Self { handle, index, range, spaces, next, unlinked: BTreeSet::new(), bytes: 0 }
    }

    /// Whether it is of no use any more: it has missed a change, or the replica has ended or was split.
    pub fn is_outdated(&self) -> bool {
        self.handle.has_ended()
            || self.handle.range() != self.range
            || self.handle.vectors.lock().is_none()
    }

    /// The memory of its spaces, about.
    pub const fn bytes(&self) -> u64 {
        self.bytes as u64
    }

    /// How many entries it has yet to read or to link. [`u64::MAX`] while it reads all.
    pub fn left(&self) -> u64 {
        let changed = self.handle.vectors.lock().as_ref().map_or(0, |it| it.changed.len());
        let spaces = self.spaces.read();
        let unlinked: usize =
            self.unlinked.iter().filter_map(|id| spaces.get(id)).map(Space::unlinked).sum();
        if self.next.is_some() { u64::MAX } else { (changed + unlinked) as u64 }
    }

    /// Works for some milliseconds. Reading comes first: a point that is not linked costs a search less than an entry that is not read.
    ///
    /// # Errors
    /// If the store fails, or holds what is not an entry.
    pub fn step(&mut self, engine: &dyn Engine) -> Result<()> {
        let changed: Vec<_> = (self.handle.vectors.lock().iter().flat_map(|it| &it.changed))
            .take(READS)
            .map(|(key, change)| (Arc::clone(key), *change))
            .collect();
        // IMPORTANT: after the changes, so that it has them.
        let view = engine.snapshot()?;
        for (key, change) in &changed {
            self.set(key, view.get(self.handle.tablet(), &keys::item_bound(key))?)?;
            if let Some(tracking) = &mut *self.handle.vectors.lock()
                && tracking.changed.get(key) == Some(change)
            {
                tracking.changed.remove(key);
            }
        }
        match self.next.clone() {
            Some(from) => self.load(&*view, &from)?,
            None if changed.len() < READS => self.link(),
            None => {}
        }
        Ok(())
    }

    fn load(&mut self, view: &dyn ReadView, from: &[u8]) -> Result<()> {
        let (_, end) = keys::item_bounds(&self.range);
        let mut entries =
            view.scan(self.handle.tablet(), Bound::Included(from), Bound::Excluded(&end));
        for entry in entries.by_ref().take(READS) {
            let (key, value) = entry?;
            self.set(keys::item_location(&key).unwrap_or_default(), Some(value))?;
        }
        self.next = entries.next().transpose()?.map(|(key, _)| key.into());
        if let (None, Some(tracking)) = (&self.next, &mut *self.handle.vectors.lock()) {
            tracking.spaces = Some(Arc::clone(&self.spaces));
        }
        Ok(())
    }

    fn link(&mut self) {
        for _ in 0..LINKS {
            let Some(id) = self.unlinked.pop_first() else { return };
            let plan = self.spaces.read().get(&id).and_then(Space::plan);
            plan.into_iter().for_each(|plan| self.change(id, |space| space.link(plan)));
        }
    }

    fn set(&mut self, location: &[u8], stored: Option<Value>) -> Result<()> {
        let (id, entry) = (self.spaces.id(location), stored.map(StoredItem::parse).transpose()?);
        let mut searched =
            entry.map(|it| to_item_of(&it, &|name| self.index.uses(name))).unwrap_or_default();
        if let Some(AttributeValue::B(vector)) = searched.remove(&self.index.attribute) {
            self.change(id, |space| space.put(location, &vector, searched));
        } else {
            self.change(id, |space| space.remove(location));
        }
        let compacted = self.spaces.read().get(&id).and_then(Space::compacted);
        if let Some(mut other) = compacted {
            // The old one is freed when searches no longer wait.
            self.change(id, |space| std::mem::swap(space, &mut other));
        }
        Ok(())
    }

    fn change(&mut self, id: u64, change: impl FnOnce(&mut Space)) {
        let mut spaces = self.spaces.by_hash.write().unwrap_or_else(PoisonError::into_inner);
        self.bytes -= spaces.get(&id).map_or(0, Space::bytes);
        let space = spaces
            .entry(id)
            .or_insert_with(|| Space::new(self.index.distance, self.index.dimensions));
        change(space);
        if space.is_empty() {
            spaces.remove(&id);
        } else {
            self.bytes += space.bytes();
            self.unlinked.extend((space.unlinked() > 0).then_some(id));
        }
    }
}

impl Drop for Builder {
    fn drop(&mut self) {
        self.handle.vectors.has_builder.store(false, Ordering::SeqCst);
        *self.handle.vectors.lock() = None;
    }
}
