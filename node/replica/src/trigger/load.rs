//! The initial load: a pass over the items of a partition, each as it is when the pass comes to it.
//!
//! IMPORTANT: items are read only while changes are recorded. The trigger gets those afterwards, so a copy ends as the table does.

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use stator_model::{DescriptionVersion, PartitionId, SharedItem, Timestamp};
use stator_operation::read::LoggedChange;
use stator_store::keys::{self, Key};
use stator_store::{Pass, ReadView, Result, StoredItem};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{Change, ENVELOPE_BYTES, LOAD, Position, Read, name};
use crate::ReplicaHandle;
use crate::changes::read_state;
use crate::entry::Effect;

pub(super) fn get(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    origin: DescriptionVersion,
) -> Result<Option<Pass>> {
    let key = keys::job_key(handle.partition(), &name(origin, LOAD));
    Ok(view.get(handle.tablet(), &key)?.map(|value| Pass::decode(&value)).transpose()?)
}

pub(super) fn set(partition: PartitionId, origin: DescriptionVersion, pass: &Pass) -> Effect {
    Effect { key: keys::job_key(partition, &name(origin, LOAD)).into(), value: Some(pass.encode()) }
}

/// The next items, each as an insert.
pub(super) fn read(
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    pass: &Pass,
    (most, room): (usize, usize),
) -> Result<Read> {
    let tablet = handle.tablet();
    let state = read_state(view, handle.partition(), tablet)?;
    let up_to = |changes, next: Option<Bytes>, is_cut| Read {
        changes,
        until: Position::Items(Pass { version: pass.version, next }),
        is_cut,
    };
    let Some((from, open)) = pass.next.as_ref().zip(state.shard) else {
        return Ok(up_to(Vec::new(), pass.next.clone(), false));
    };
    // A pass that a parent began may be before this range, or behind it.
    let (start, end) = keys::item_bounds(&state.range);
    let start = start.max(keys::item_bound(from)).min(end.clone());
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for entry in view.scan(tablet, Bound::Included(&start), Bound::Excluded(&end)) {
        let (key, value) = entry?;
        let Key::Item(location) = Key::parse(&key)? else { continue };
        if changes.len() >= most || bytes >= room {
            return Ok(up_to(changes, Some(Bytes::copy_from_slice(location.as_bytes())), true));
        }
        let item = StoredItem::decode(tablet, &key, value)?;
        bytes += item.value().len() + ENVELOPE_BYTES;
        let logged = LoggedChange {
            // The same in each partition and at each leader, and another in the next load.
            at: Timestamp::of_loaded(xxh3_64_with_seed(location.as_bytes(), pass.version.get())),
            old: None,
            new: Some(Arc::new(item) as SharedItem),
            by_service: false,
            has_unique_id: true,
        };
        changes.push(Change { logged, shard: Some(open.shard) });
    }
    Ok(up_to(changes, None, false))
}
