//! What replicas hold of a table, counted where they are.
//!
//! ```text
//! question: ids of partitions, 8 bytes each, little endian
//! answer:   version 1 byte │ protobuf
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_model::{LocalIndexId, NodeId, PartitionId, TableDescription, TableId};
use stator_operation::TableStatistics;
use stator_replica::ReplicaHandle;

use crate::{Environment, Rpc};

/// How long others may take to count. What does not arrive in time is not counted.
const PATIENCE: Duration = Duration::from_secs(1);
const VERSION: u8 = 1;

#[derive(Clone, PartialEq, Message)]
struct HeldMessage {
    #[prost(uint64, tag = "1")]
    items: u64,
    #[prost(uint64, tag = "2")]
    bytes: u64,
    #[prost(message, repeated, tag = "3")]
    indexes: Vec<IndexMessage>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct IndexMessage {
    #[prost(uint32, tag = "1")]
    index: u32,
    #[prost(uint64, tag = "2")]
    entries: u64,
    #[prost(uint64, tag = "3")]
    bytes: u64,
}

/// The bytes of an answer.
fn encode(held: &TableStatistics) -> Bytes {
    let index = |(id, (entries, bytes)): (&LocalIndexId, &(u64, u64))| IndexMessage {
        index: id.0.into(),
        entries: *entries,
        bytes: *bytes,
    };
    let indexes = held.local_indexes.iter().map(index).collect();
    let message = HeldMessage { items: held.items, bytes: held.bytes, indexes };
    [&[VERSION][..], &message.encode_to_vec()].concat().into()
}

/// The answer in these bytes; `None` if they are none.
fn decode(bytes: &[u8]) -> Option<TableStatistics> {
    let (_, message) = bytes.split_first().filter(|(version, _)| **version == VERSION)?;
    let HeldMessage { items, bytes, indexes } = HeldMessage::decode(message).ok()?;
    let mut held = TableStatistics { items, bytes, ..TableStatistics::default() };
    for IndexMessage { index, entries, bytes } in indexes {
        held.add_local_index(LocalIndexId(u8::try_from(index).ok()?), entries, bytes);
    }
    Some(held)
}

/// IMPORTANT: counters wrap. Of partitions that were one only the sum is right, and one of them may count below zero.
fn add(sum: &mut TableStatistics, more: &TableStatistics) {
    sum.items = sum.items.wrapping_add(more.items);
    sum.bytes = sum.bytes.wrapping_add(more.bytes);
    for (index, (entries, bytes)) in &more.local_indexes {
        sum.add_local_index(*index, *entries, *bytes);
    }
}

/// What a table and its indexes hold, wherever their replicas are, and whether that is all: a node may not have answered in time.
pub async fn by_all(env: &impl Environment, table: &TableDescription) -> (TableStatistics, bool) {
    let indexes = table.global_indexes.iter().map(|index| index.id);
    let all = std::iter::once(table.id).chain(indexes).map(|id| of_one(env, id));
    let mut all = env.all(all.collect()).await.into_iter();
    let (mut sum, mut is_all) = all.next().unwrap_or_default();
    for (index, (held, is_whole)) in table.global_indexes.iter().zip(all) {
        sum.global_indexes.insert(index.id, (held.items, held.bytes));
        is_all &= is_whole;
    }
    (sum, is_all)
}

async fn of_one(env: &impl Environment, table: TableId) -> (TableStatistics, bool) {
    let (mut sum, elsewhere, mut is_all) = env.view(|view| {
        let (mut sum, mut is_all) = (TableStatistics::default(), true);
        let mut elsewhere: BTreeMap<NodeId, Vec<u8>> = BTreeMap::new();
        for partition in view.catalog.partitions_of(table) {
            if let Some(handle) = view.replicas.get(&partition.id) {
                count(&mut sum, handle);
                // While it is split, the child's share is missing or counted twice.
                is_all &= handle.range() == partition.range;
                continue;
            }
            let mut nodes = partition.replicas.iter().map(|(node, _)| *node);
            match nodes.find(|node| env.is_up(*node) && !view.health.is_out_of_reach(*node)) {
                Some(node) => {
                    elsewhere.entry(node).or_default().extend(partition.id.get().to_le_bytes());
                }
                None => is_all = false,
            }
        }
        (sum, elsewhere, is_all)
    });
    let ask = |(node, ids): (NodeId, Vec<u8>)| env.ask(node, Rpc::Held, ids.into(), PATIENCE);
    for answer in env.all(elsewhere.into_iter().map(ask).collect()).await {
        match answer.ok().and_then(|answer| decode(&answer)) {
            Some(held) => add(&mut sum, &held),
            None => is_all = false,
        }
    }
    (whole(sum), is_all)
}

/// What is shown of a sum. It is below zero only where a part of it is missing.
fn whole(mut sum: TableStatistics) -> TableStatistics {
    let whole = |count: u64| if count.cast_signed() < 0 { 0 } else { count };
    (sum.items, sum.bytes) = (whole(sum.items), whole(sum.bytes));
    for (entries, bytes) in sum.local_indexes.values_mut() {
        (*entries, *bytes) = (whole(*entries), whole(*bytes));
    }
    sum
}

/// Answers another node what the replicas here hold of these partitions.
pub fn answer(env: &impl Environment, ids: &[u8]) -> Bytes {
    env.view(|view| {
        let mut sum = TableStatistics::default();
        for id in ids.as_chunks::<8>().0 {
            if let Some(handle) = view.replicas.get(&PartitionId::new(u64::from_le_bytes(*id))) {
                count(&mut sum, handle);
            }
        }
        encode(&sum)
    })
}

/// Adds what a replica holds, as of what it has applied.
fn count(sum: &mut TableStatistics, replica: &ReplicaHandle) {
    let (items, bytes) = replica.statistics();
    sum.items = sum.items.wrapping_add(items);
    sum.bytes = sum.bytes.wrapping_add(bytes);
    for held in replica.local_indexes() {
        sum.add_local_index(held.index, held.entries, held.bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_these_bytes_for_ever() {
        let mut held = TableStatistics { items: 2, bytes: 3, ..TableStatistics::default() };
        held.add_local_index(LocalIndexId(4), 5, 6);
        let bytes = [1, 0x08, 2, 0x10, 3, 0x1a, 6, 0x08, 4, 0x10, 5, 0x18, 6];
        assert_eq!(encode(&held)[..], bytes);
        assert_eq!(decode(&bytes), Some(held));
        assert_eq!(decode(&[]), None);
        assert_eq!(decode(&[2]), None);
        assert_eq!(decode(&[1, 0x1a, 3, 0x08, 0x80, 2]), None, "no index has that number");
    }
}
