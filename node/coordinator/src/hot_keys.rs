//! The hottest keys of a table: each node counts those that it serves, and the node that an operator asks adds them up.
//!
//! IMPORTANT: keys are data of users. They go into this answer, and never into a log or a metric.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use prost::Message;
use stator_admin::api::{Failure, HotKey, HotKeys, KeyRankings, Reason};
use stator_capacity::{KeyCount, Rankings};
use stator_catalog::{FeatureLevel, NodeState};
use stator_model::{Access, KeyAttribute, KeyAttributes, KeyType, KeyValue, NodeId, TableId};

use crate::throughput::{counted_keys, key_counts};
use crate::{Environment, Rpc};

/// Keys in a ranking, at most.
const LISTED: usize = 25;
/// How long another node may take to answer.
const PATIENCE: Duration = Duration::from_secs(1);

/// The answer of a node. The question is the id of a table or an index.
#[derive(Message)]
struct Counts {
    #[prost(message, repeated, tag = "1")]
    all: Vec<Count>,
}

#[derive(Message)]
struct Count {
    /// Its place in [`Rankings`].
    #[prost(uint32, tag = "1")]
    ranking: u32,
    #[prost(fixed64, tag = "2")]
    hash: u64,
    #[prost(bytes = "vec", tag = "3")]
    key: Vec<u8>,
    #[prost(uint64, tag = "4")]
    reads: u64,
    #[prost(uint64, tag = "5")]
    writes: u64,
}

/// Counts by their hashes.
#[derive(Default)]
struct Sums(Rankings<BTreeMap<u64, Count>>);

impl Sums {
    fn add(&mut self, count: Count) {
        let Some(ranking) = self.0.get_mut(count.ranking as usize) else { return };
        let add = |sum: &mut Count| {
            sum.reads = sum.reads.saturating_add(count.reads);
            sum.writes = sum.writes.saturating_add(count.writes);
        };
        ranking.entry(count.hash).and_modify(add).or_insert(count);
    }

    fn rank(self, index: Option<String>, schema: &KeyAttributes) -> KeyRankings {
        let [partitions, items, throttled_partitions, throttled_items] = self.0;
        let whole: Vec<_> = schema.attributes().cloned().collect();
        KeyRankings {
            index,
            accessed_partition_keys: UNITS.rank(partitions, &schema.partition),
            accessed_keys: UNITS.rank(items, &whole),
            throttled_partition_keys: THROTTLES.rank(throttled_partitions, &schema.partition),
            throttled_keys: THROTTLES.rank(throttled_items, &whole),
        }
    }
}

/// What a ranking goes by.
struct Measure {
    /// How many reads a write is worth.
    write_weight: u64,
    /// What a count of 1 is shown as.
    scale: f64,
}

const UNITS: Measure = Measure { write_weight: 3, scale: 0.5 };
const THROTTLES: Measure = Measure { write_weight: 1, scale: 1.0 };

impl Measure {
    fn rank(&self, counts: BTreeMap<u64, Count>, attributes: &[KeyAttribute]) -> Vec<HotKey> {
        let mut counts: Vec<_> = counts.into_values().collect();
        counts.sort_by_key(|it| {
            Reverse(it.writes.saturating_mul(self.write_weight).saturating_add(it.reads))
        });
        let show = |count: &Count| {
            let (values, is_truncated) = decode(&count.key, attributes);
            let [reads, writes] = [count.reads, count.writes].map(|it| it as f64 * self.scale);
            HotKey { values, is_truncated, reads, writes }
        };
        counts.iter().take(LISTED).map(show).collect()
    }
}

/// The values with which a key begins, and whether it ends too early for all of them.
fn decode(mut key: &[u8], attributes: &[KeyAttribute]) -> (Vec<String>, bool) {
    let text = |value| match value {
        KeyValue::S(text) => text,
        KeyValue::N(number) => number.to_string(),
        KeyValue::B(bytes) => BASE64_STANDARD.encode(bytes),
    };
    let mut values = Vec::new();
    for KeyAttribute { key_type, .. } in attributes {
        let Some((value, rest)) = key_type.decode_ordered(key) else {
            values.extend(beginning(key, *key_type).map(text));
            return (values, true);
        };
        values.push(text(value));
        key = rest;
    }
    (values, false)
}

/// What is left of a string or a binary that was cut, perhaps within a character.
fn beginning(cut: &[u8], key_type: KeyType) -> Option<KeyValue> {
    let ended = |length| Some(key_type.decode_ordered(&[cut.get(..length)?, &[0, 1]].concat())?.0);
    (1..=cut.len()).rev().take(4).filter(|_| key_type != KeyType::N).find_map(ended)
}

/// The hottest keys of a table and of its indexes.
///
/// # Errors
/// If there is no such table.
pub async fn of_table(env: &impl Environment, name: &str) -> Result<HotKeys, Failure> {
    let table = env.view(|view| view.catalog.table_by_name(name).cloned());
    let table =
        table.ok_or_else(|| Failure::new(Reason::NotFound, format!("there is no table {name}")))?;
    let indexes = table.secondary_indexes().map(|index| (index.id, Some(index.name.clone())));
    let mut work = Vec::new();
    for (id, index) in std::iter::once((table.id, None)).chain(indexes) {
        if let Some((_, schema)) = env.view(|view| counted_keys(&view.catalog, env.settings(), id))
        {
            work.push(async move {
                let (sums, missing) = ask_all(env, id).await;
                (sums.rank(index, &schema), missing)
            });
        }
    }
    let (counted, missing): (_, Vec<_>) = env.all(work).await.into_iter().unzip();
    let missing: BTreeSet<_> = missing.into_iter().flatten().collect();
    Ok(HotKeys { table: name.to_owned(), counted, missing_nodes: missing.into_iter().collect() })
}

/// The sums, and the nodes that are not in them. Nodes without a replica count, too: they throttle transactions.
async fn ask_all(env: &impl Environment, id: TableId) -> (Sums, Vec<String>) {
    let (others, is_known): (Vec<_>, _) = env.view(|view| {
        let others =
            view.catalog.nodes().filter(|it| it.id != env.id() && it.state != NodeState::Lost);
        (
            others.map(|it| (it.id, it.name.clone())).collect(),
            view.catalog.has_level(FeatureLevel::INSIGHTS),
        )
    });
    let ask = |(node, name): (NodeId, String)| async move {
        let question = Bytes::copy_from_slice(id.as_bytes());
        let answer = if is_known {
            env.ask(node, Rpc::HotKeys, question, PATIENCE).await.ok()
        } else {
            None
        };
        answer.and_then(|bytes| Counts::decode(bytes).ok()).ok_or(name)
    };
    let (mut sums, mut missing) = (of_node(env, id), Vec::new());
    for answer in env.all(others.into_iter().map(ask).collect()).await {
        match answer {
            Ok(counts) => counts.all.into_iter().for_each(|count| sums.add(count)),
            Err(name) => missing.push(name),
        }
    }
    (sums, missing)
}

fn of_node(env: &impl Environment, id: TableId) -> Sums {
    let mut sums = Sums::default();
    for access in [Access::Read, Access::Write] {
        for (ranking, counts) in (0..).zip(key_counts(env, (id, access))) {
            for KeyCount { hash, key, weight } in counts {
                let (reads, writes) = access.pick((weight, 0), (0, weight));
                sums.add(Count { ranking, hash, key, reads, writes });
            }
        }
    }
    sums
}

/// Answers another node.
pub fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    let Ok(id) = question.try_into().map(TableId::from_bytes) else { return Bytes::new() };
    let all = of_node(env, id).0.into_iter().flat_map(BTreeMap::into_values).collect();
    Counts { all }.encode_to_vec().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_is_cut_anywhere_shows_its_beginning() {
        let attribute = KeyAttribute { name: String::new(), key_type: KeyType::S };
        let (text, mut key) = ("a\0€𝄞z", Vec::new());
        KeyValue::S(text.to_owned()).encode_ordered(&mut key);
        for length in 1..=key.len() {
            let (values, is_truncated) = decode(&key[..length], std::slice::from_ref(&attribute));
            assert!(
                text.starts_with(&values[0]) && values[0].len() + 4 >= length,
                "{length}: {values:?}"
            );
            assert_eq!(is_truncated, length < key.len());
        }
    }
}
