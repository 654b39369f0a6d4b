//! The tombstones of a global table: read by merges where an item is missing, and dropped once all regions have their deletes.

use std::ops::Bound;

use bytes::Bytes;
use stator_model::{LastWrite, Location, TableDescription, planted};
use stator_store::{Engine, Error, Tombstone, keys};

use crate::ReplicaHandle;
use crate::changes::read_state;
use crate::entry::{Effect, STEP_BYTES};
use crate::event::Upkeep;

/// One step over the tombstones of a partition.
pub struct Sweep {
    /// Drops those that have had their time.
    pub upkeep: Upkeep,
    /// How many of those that it looked at stay.
    pub kept: u64,
    /// The key with which the next step begins, if any is left.
    pub next: Option<Bytes>,
}

/// The delete that has left no item here, if its tombstone is there.
pub(crate) fn last_delete(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    location: &Location,
) -> Result<Option<LastWrite>, Error> {
    let value = engine.get(handle.tablet(), &keys::tombstone_key(location))?;
    let tombstone = value.map(|value| Tombstone::decode(&value)).transpose()?;
    Ok(tombstone.map(|it| LastWrite { stamp: it.stamp, is_delete: true }))
}

/// Looks at so many tombstones at most, from a key on.
///
/// # Errors
/// If the store fails, or holds what it should not.
pub fn sweep(
    engine: &dyn Engine,
    handle: &ReplicaHandle,
    table: &TableDescription,
    (from, most): (&[u8], usize),
) -> Result<Sweep, Error> {
    let (found, view) = (handle.applied(), engine.snapshot()?);
    let range = read_state(&*view, handle.partition(), handle.tablet())?.range;
    let (start, end) = keys::tombstone_bounds(&range);
    let start = start.as_slice().max(from).min(&end);
    // IMPORTANT: the horizon of the version under which alone the upkeep is done. Merges under it refuse what comes from below.
    let horizon = table.global().map(|it| it.horizon).filter(|_| !planted!(TombstoneDroppedEarly));
    let upkeep = Upkeep::new(handle.partition(), table.version, found, Vec::new());
    let (mut sweep, mut bytes) = (Sweep { upkeep, kept: 0, next: None }, 0);
    let all = view.scan(handle.tablet(), Bound::Included(start), Bound::Excluded(&end));
    for (count, entry) in all.enumerate() {
        let (key, value) = entry?;
        if count >= most || bytes >= STEP_BYTES {
            sweep.next = Some(key);
            break;
        }
        let written = Tombstone::decode(&value)?.written;
        if horizon.is_some_and(|horizon| written > horizon) {
            sweep.kept += 1;
        } else {
            let effect = Effect { key, value: None };
            bytes += effect.bytes();
            sweep.upkeep.effects.push(effect);
        }
    }
    Ok(sweep)
}
