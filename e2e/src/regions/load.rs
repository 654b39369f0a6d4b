//! One writer in each region of a global table, and what the table may hold once they end.
//!
//! All write the same few keys, each writes keys of its own once, and each deletes items that were there before. In the end a key must hold
//! the last acknowledged write of one of the writers that wrote it, or a write that got no answer. So no acknowledged write is lost but to
//! one of another region, and nothing that was deleted returns.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use aws_sdk_dynamodb::types::{AttributeValue, PutRequest, WriteRequest};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval};

use super::table::same;
use super::{Items, LIMIT, REGIONS, Table, World, signed_for};
use crate::random::Random;
use crate::wait::{eventually, until_ok};

/// Keys that all write.
const SHARED: u64 = 20;
/// The time between two writes of a writer, at least.
const PACE: Duration = Duration::from_millis(20);
/// How long a writer waits for an answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// What one writer did with one key. `None` is a delete.
#[derive(Debug, Default)]
struct Written {
    acknowledged: Option<Option<String>>,
    unanswered: Vec<Option<String>>,
}

/// See the module.
#[derive(Debug)]
pub struct Load {
    name: String,
    before: Items,
    is_over: Arc<AtomicBool>,
    /// Acknowledged writes, by writer.
    counts: Vec<Arc<AtomicU64>>,
    writers: JoinSet<BTreeMap<String, Written>>,
}

impl Load {
    /// Fills a table with so many items of 1 KB. No writer writes yet.
    ///
    /// # Panics
    /// If they are not stored.
    pub async fn fill(table: &Table, count: u64) -> Self {
        let before: Items =
            (0..count).map(|it| (format!("old-{it}"), format!("{it:01000}"))).collect();
        let put = |(key, value): (&String, &String)| {
            let [key, value] = [key, value].map(|text| AttributeValue::S(text.clone()));
            let put = PutRequest::builder().item("k", key).item("v", value).build();
            WriteRequest::builder().put_request(put.expect("it has an item")).build()
        };
        for puts in before.iter().map(put).collect::<Vec<_>>().chunks(25) {
            let batch = table.client.batch_write_item().request_items(&table.name, puts.to_vec());
            let left = batch.send().await.expect("they are stored").unprocessed_items;
            assert!(left.is_none_or(|left| left.is_empty()));
        }
        let (name, is_over) = (table.name.clone(), Arc::default());
        Self { name, before, is_over, counts: Vec::new(), writers: JoinSet::new() }
    }

    /// Starts the writer of a region.
    pub fn write_in(&mut self, world: &World, at: usize, mut random: Random) {
        let client = signed_for(&world[at].client_in_turn(PATIENCE), REGIONS[at]);
        let (table, count) =
            (Table { client, name: self.name.clone() }, Arc::<AtomicU64>::default());
        let (is_over, old) = (Arc::clone(&self.is_over), self.before.len() as u64);
        self.counts.push(Arc::clone(&count));
        self.writers.spawn(async move {
            let (mut all, mut turns) = (BTreeMap::<_, Written>::new(), interval(PACE));
            turns.set_missed_tick_behavior(MissedTickBehavior::Skip);
            for number in (0_u64..).take_while(|_| !is_over.load(Ordering::Relaxed)) {
                turns.tick().await;
                let value = Some(format!("{at}-{number}"));
                let (key, value) = match random.below(6) {
                    0 => (format!("own-{at}-{number}"), value),
                    1 => (format!("old-{}", random.below(old.max(1))), None),
                    2 => (format!("shared-{}", random.below(SHARED)), None),
                    _ => (format!("shared-{}", random.below(SHARED)), value),
                };
                let answer = table.write(&key, value.as_deref()).await;
                let written = all.entry(key).or_default();
                if answer.is_ok() {
                    written.acknowledged = Some(value);
                    count.fetch_add(1, Ordering::Relaxed);
                } else {
                    written.unanswered.push(value);
                }
            }
            all
        });
    }

    /// Waits until each writer has got so many acknowledgements more.
    pub async fn until_written(&self, more: u64) {
        let now = || self.counts.iter().map(|count| count.load(Ordering::Relaxed));
        let wanted: Vec<u64> = now().map(|count| count + more).collect();
        let is_done = async || now().zip(&wanted).all(|(now, wanted)| now >= *wanted).then_some(());
        eventually("each region to take writes", LIMIT, is_done).await;
    }

    /// Ends the writers, and waits until the table is the same in these regions, and what it may be. Returns how many writes were
    /// acknowledged.
    pub async fn end_and_compare(self, world: &World, regions: &[usize]) -> u64 {
        self.is_over.store(true, Ordering::Relaxed);
        let writers = self.writers.join_all().await;
        until_ok(LIMIT, async || {
            let first = world.table(regions[0], &self.name).scan(None).await?;
            let written = writers.iter().flat_map(BTreeMap::keys);
            for key in first.keys().chain(self.before.keys()).chain(written) {
                let written = || writers.iter().filter_map(|all| all.get(key));
                let mut may_be: Vec<_> =
                    written().filter_map(|it| it.acknowledged.clone()).collect();
                if may_be.is_empty() {
                    may_be.push(self.before.get(key).cloned());
                }
                may_be.extend(written().flat_map(|it| it.unanswered.clone()));
                if !may_be.contains(&first.get(key).cloned()) {
                    return Err(format!("{key} is {:?}, none of {may_be:?}", first.get(key)));
                }
            }
            for at in &regions[1..] {
                let found = world.table(*at, &self.name).scan(None).await?;
                same(&found, &first).map_err(|why| format!("in {}, {why}", REGIONS[*at]))?;
            }
            Ok(())
        })
        .await;
        self.counts.iter().map(|count| count.load(Ordering::Relaxed)).sum()
    }
}
