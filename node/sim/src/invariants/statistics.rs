//! **The catalog's figures are those of a recount.** At quiescence each partition's count of items and
//! their bytes equal what lies in its tablet, in the replica's handle and in the stored state alike;
//! of partitions that were one, their sum does. Entries applied twice or half would show. That every item lies within
//! the range of its partition says [`garbage`](super::garbage).
//!
//! Reference: docs/internals/adr/0005.

use std::collections::BTreeMap;

use stator_model::{Epoch, ItemView, NodeId, PartitionId, TableId};
use stator_replica::{Published, ReplicaHandle};
use stator_store::keys::{self, Key};
use stator_store::state::PartitionState;
use stator_store::{Engine, StoredItem, own_entries};

use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "statistics";

/// Recounts every partition of which there is a replica on this node.
///
/// # Errors
/// The first violation.
pub fn hold(node: NodeId, picture: &Published, engine: &dyn Engine) -> Verdict {
    // By table, what is stored of partitions that were split less what there is; `None` if some of them are elsewhere.
    let mut excess: BTreeMap<TableId, Option<Figures>> = BTreeMap::new();
    for partition in picture.catalog.partitions() {
        let id = partition.id;
        let Some(handle) = picture.replicas.get(&id) else {
            let is_here = partition.replicas.iter().any(|(at, _)| *at == node);
            ensure(!is_here, NAME, || format!("{id} has no replica"))?;
            excess.insert(partition.table, None);
            continue;
        };
        let state = stored_state(id, handle, engine)?;
        let counted = recount(handle, engine, &state)?;
        let (shown, stored) = (handle.statistics(), (state.items, state.bytes));
        ensure(shown == stored, NAME, || format!("{id} shows {shown:?}, and stores {stored:?}"))?;
        if state.epoch == Epoch::new(1) {
            ensure(counted == stored, NAME, || {
                format!("{id} has {counted:?} items and bytes, and stores {stored:?}")
            })?;
        } else if let Some((items, bytes)) = excess.entry(partition.table).or_insert(Some((0, 0))) {
            *items = items.wrapping_add(stored.0).wrapping_sub(counted.0);
            *bytes = bytes.wrapping_add(stored.1).wrapping_sub(counted.1);
        }
    }
    excess.iter().try_for_each(|(table, excess)| {
        ensure(excess.is_none_or(|excess| excess == (0, 0)), NAME, || {
            format!("the partitions of {table} count {excess:?} more than there is")
        })
    })
}

/// Items and their bytes.
type Figures = (u64, u64);

fn stored_state(
    id: PartitionId,
    handle: &ReplicaHandle,
    engine: &dyn Engine,
) -> Result<PartitionState, Violation> {
    let value = engine
        .get(handle.tablet(), &keys::state_key(id))
        .map_err(|error| Violation::new(NAME, format!("{id}: {error}")))?
        .ok_or_else(|| Violation::new(NAME, format!("{id} has no state in its tablet")))?;
    PartitionState::decode(&value).map_err(|error| Violation::new(NAME, format!("{id}: {error}")))
}

fn recount(
    handle: &ReplicaHandle,
    engine: &dyn Engine,
    state: &PartitionState,
) -> Result<(u64, u64), Violation> {
    let broken = |error: &dyn std::fmt::Display| {
        Violation::new(NAME, format!("{}: {error}", handle.tablet()))
    };
    let view = engine.snapshot().map_err(|error| broken(&error))?;
    let (mut items, mut bytes) = (0, 0);
    for entry in own_entries(&*view, handle.tablet(), (handle.partition(), &state.range), &[]) {
        let (key, value) = entry.map_err(|error| broken(&error))?;
        let Key::Item(_) = Key::parse(&key).map_err(|error| broken(&error))? else {
            continue;
        };
        let item = StoredItem::parse(value).map_err(|error| broken(&error))?;
        items += 1;
        bytes += u64::from(item.size().0);
    }
    Ok((items, bytes))
}
