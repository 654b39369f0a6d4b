//! Deletes what a partition left in a tablet that others go on using, and the items of a deleted table whose streams stay.

use std::ops::Bound;

use stator_model::{PartitionId, TabletId};
use stator_store::state::PartitionState;
use stator_store::{Batch, Engine, Result, keys, own_entries, own_items};

use crate::{ReplicaHandle, undecodable};

/// Entries that are deleted at one time.
const AT_ONCE: usize = 1_000;

/// Deletes all that a partition has in a tablet, once no replica has it there any more; or only its items.
///
/// IMPORTANT: the partition's state goes last. As long as that is there, a start finds what is left and begins again.
#[derive(Debug)]
pub struct Clearing {
    tablet: TabletId,
    partition: PartitionId,
    /// The last key that was deleted, or that of the state.
    after: Vec<u8>,
    keeps_streams: bool,
}

impl Clearing {
    pub(crate) fn new(tablet: TabletId, partition: PartitionId) -> Self {
        Self { tablet, partition, after: keys::state_key(partition).to_vec(), keeps_streams: false }
    }

    /// That of the items of a replica, if it keeps only streams. Each replica does it for itself, and again after a start or a snapshot.
    pub(crate) fn of_items(handle: &ReplicaHandle) -> Option<Self> {
        let all = || Self::new(handle.tablet(), handle.partition());
        handle.has_only_streams().then(|| Self { keeps_streams: true, ..all() })
    }

    /// The tablet.
    pub const fn tablet(&self) -> TabletId {
        self.tablet
    }

    /// Deletes some of it, on a thread that may wait. Returns what is left to do.
    ///
    /// # Errors
    /// If the store fails, or holds what it should not.
    pub fn step(mut self, engine: &dyn Engine) -> Result<Option<Self>> {
        let (tablet, key) = (self.tablet, keys::state_key(self.partition));
        let Some(state) = engine.get(tablet, &key)? else { return Ok(None) };
        let range = PartitionState::decode(&state)?.range;
        let (view, mut batch) = (engine.snapshot()?, Batch::new());
        let from = [&*self.after, &[0]].concat();
        let own = (self.partition, &range);
        let entries: Box<dyn Iterator<Item = _>> = match self.keeps_streams {
            true => Box::new(own_items(&*view, tablet, own, &from)),
            false => Box::new(own_entries(&*view, tablet, own, &from)),
        };
        for entry in entries.take(AT_ONCE) {
            self.after = undecodable::key_of(entry)?;
            batch.delete(tablet, &self.after);
        }
        drop(view);
        if !batch.is_empty() {
            return engine.commit(batch).map(|()| Some(self));
        }
        let (start, end) = keys::item_bounds(&range);
        engine.drop_deleted(tablet, (&start, &end))?;
        if self.keeps_streams {
            return Ok(None);
        }
        batch.delete(tablet, &key);
        engine.commit(batch).map(|()| None)
    }
}

/// The partitions that have a state in a tablet.
pub(crate) fn partitions_in(
    engine: &dyn Engine,
    tablet: TabletId,
) -> Result<Vec<(PartitionId, PartitionState)>> {
    let view = engine.snapshot()?;
    let (start, end) = (keys::state_key(PartitionId::CATALOG), keys::item_bound(&[]));
    let states = view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end));
    let state = |entry: Result<(bytes::Bytes, stator_store::Value)>| {
        let (key, value) = entry?;
        let keys::Key::State(partition) = keys::Key::parse(&key)? else { return Ok(None) };
        Ok(Some((partition, PartitionState::decode(&value)?)))
    };
    states.filter_map(|entry| state(entry).transpose()).collect()
}
