//! The loads of partitions: counted where the work is done, and summed over the replicas for operators.
//!
//! ```text
//! question: the first and the last id, 8 bytes each, little endian
//! answer:   for each replica between them id │ bytes │ read units a second │ write units a second, likewise
//! ```

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use bytes::Bytes;
use stator_admin::api::Usage;
use stator_catalog::FeatureLevel;
use stator_model::{Access, Location, PartitionId};
use stator_operation::CapacityUnits;
use stator_operation::read::Place;
use stator_replica::ReplicaHandle;

use crate::{Environment, Rpc};

/// How long other nodes may take to answer. What does not arrive in time is left out.
const PATIENCE: Duration = Duration::from_millis(250);

/// Counts a write.
pub(crate) fn count_write(handle: &ReplicaHandle, location: &Location, units: CapacityUnits) {
    handle.meter().count(Access::Write, units.halves(), || Some(sample(location)));
}

/// Counts a read.
pub(crate) fn count_read(handle: &ReplicaHandle, place: &Place, units: CapacityUnits) {
    handle.meter().count(Access::Read, units.halves(), || match place {
        Place::Item(location) | Place::Versioned(location, _) => Some(sample(location)),
        Place::Range(walk) => walk.collection().map(|collection| collection.start),
        Place::Near(..) | Place::Shards(_) | Place::Changes(_) => None,
    });
}

/// A copy: the location may share the memory of a large message.
fn sample(location: &Location) -> Bytes {
    Bytes::copy_from_slice(location.as_bytes())
}

/// What these partitions hold and serve, as far as their nodes answer.
pub async fn by_all(
    env: &impl Environment,
    ids: RangeInclusive<PartitionId>,
) -> BTreeMap<PartitionId, Usage> {
    let question: Bytes =
        [ids.start(), ids.end()].iter().flat_map(|id| id.get().to_le_bytes()).collect();
    let others: Vec<_> = env.view(|view| {
        let is_known = view.catalog.has_level(FeatureLevel::SPLITS);
        let nodes = view.catalog.nodes().map(|node| node.id);
        nodes.filter(|node| is_known && *node != env.id() && env.is_up(*node)).collect()
    });
    let ask = |node| env.ask(node, Rpc::Loads, question.clone(), PATIENCE);
    let answers = env.all(others.into_iter().map(ask).collect()).await;
    let mut all: BTreeMap<PartitionId, Usage> = BTreeMap::new();
    for answer in answers.into_iter().flatten().chain([answer(env, &question)]) {
        for replica in answer.as_chunks::<8>().0.as_chunks::<4>().0 {
            let [id, bytes, read, write] = replica.map(u64::from_le_bytes);
            let sum = all.entry(PartitionId::new(id)).or_default();
            sum.bytes = sum.bytes.max(bytes);
            sum.read_units = sum.read_units.saturating_add(read);
            sum.write_units = sum.write_units.saturating_add(write);
        }
    }
    all
}

/// Answers another node what the replicas here hold and serve.
pub fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    let [first, last] = question.as_chunks::<8>().0 else { return Bytes::new() };
    let ids = u64::from_le_bytes(*first)..=u64::from_le_bytes(*last);
    env.view(|view| {
        let asked = view.replicas.iter().filter(|(id, _)| ids.contains(&id.get()));
        let numbers = asked.flat_map(|(id, handle)| {
            let load = handle.meter().load();
            [id.get(), handle.bytes(), load.read, load.write]
        });
        numbers.flat_map(u64::to_le_bytes).collect()
    })
}
