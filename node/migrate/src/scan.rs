//! A parallel consistent Scan that resumes.

use std::ops::AddAssign;
use std::path::PathBuf;
use std::sync::Arc;

use aws_sdk_dynamodb::types::ReturnConsumedCapacity;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use stator_transfer::text::dynamodb_json;
use tokio::sync::{Mutex, Semaphore};
use tokio::task::JoinSet;

use crate::error::{Error, Result, join};
use crate::pace::Pace;
use crate::state::{load, save};
use crate::table::Table;
use crate::values::{SdkItem, from_json, from_table, to_sdk};
use crate::{Millis, now};

const PAGE_ITEMS: f64 = 1000.0;
const SAVE_EVERY: Millis = 500;

/// How hard all tables together are read.
pub struct Limits {
    pub(crate) read_units: u32,
    pub(crate) parallel: u16,
    /// Of reads from the source.
    pub(crate) pace: Pace,
    /// One for each page or file that is in memory.
    pub(crate) slots: Semaphore,
}

impl Limits {
    /// So many read units of the source each second, in so many segments at once.
    pub fn new(read_units: u32, parallel: u16) -> Arc<Self> {
        let parallel = parallel.max(1);
        Arc::new(Self {
            read_units,
            parallel,
            pace: Pace::new(read_units),
            slots: Semaphore::new(parallel.into()),
        })
    }

    /// The limit for a page that takes about the units of one segment for a second, if so many items have taken so many units.
    #[expect(clippy::cast_possible_truncation, reason = "it is clamped")]
    fn page_items(&self, items: i32, units: f64) -> i32 {
        let share = (f64::from(self.read_units) / f64::from(self.parallel)).max(2.0);
        (share * f64::from(items) / units.max(1.0)).clamp(1.0, PAGE_ITEMS) as i32
    }
}

/// What is done with each page. After a crash a page may be visited again, but it is counted once.
pub(crate) trait Visitor: Send + Sync + 'static {
    type Sum: Clone + Default + AddAssign + Serialize + DeserializeOwned + Send;

    fn table(&self) -> &Table;
    fn visit(
        &self,
        items: Vec<SdkItem>,
        units: f64,
    ) -> impl Future<Output = Result<Self::Sum>> + Send;
    fn report(&self, sum: &Self::Sum);
}

#[derive(Clone, Serialize, Deserialize)]
enum Segment {
    New,
    /// A key, in DynamoDB JSON.
    After(String),
    Done,
}

#[derive(Serialize, Deserialize)]
struct Checkpoint<Sum> {
    segments: Vec<Segment>,
    sum: Sum,
    #[serde(skip)]
    saved_at: Millis,
}

struct Scan<V: Visitor> {
    visitor: V,
    limits: Arc<Limits>,
    path: PathBuf,
    checkpoint: Mutex<Checkpoint<V::Sum>>,
}

/// Visits all items, but for those that the file at `path` says were visited.
pub(crate) async fn run<V: Visitor>(
    visitor: V,
    limits: &Arc<Limits>,
    path: PathBuf,
) -> Result<V::Sum> {
    let checkpoint = load(&path)?.unwrap_or_else(|| Checkpoint {
        segments: vec![Segment::New; limits.parallel.into()],
        sum: V::Sum::default(),
        saved_at: 0,
    });
    visitor.report(&checkpoint.sum);
    let segments = checkpoint.segments.clone();
    let total = u16::try_from(segments.len()).map_err(|_| Error::Damaged(path.clone()))?;
    let scan = Arc::new(Scan {
        visitor,
        limits: Arc::clone(limits),
        path,
        checkpoint: Mutex::new(checkpoint),
    });
    let mut tasks: JoinSet<_> = (0..total)
        .zip(segments)
        .map(|(index, at)| Arc::clone(&scan).read(index, total, at))
        .collect();
    join(&mut tasks).await?;
    let checkpoint = scan.checkpoint.lock().await;
    save(&scan.path, &*checkpoint)?;
    Ok(checkpoint.sum.clone())
}

impl<V: Visitor> Scan<V> {
    async fn read(self: Arc<Self>, index: u16, total: u16, mut at: Segment) -> Result {
        let Table { side, name, .. } = self.visitor.table();
        let request = side.tables.scan().table_name(name).consistent_read(true);
        let request = request.segment(index.into()).total_segments(total.into());
        let mut request = request
            .return_consumed_capacity(ReturnConsumedCapacity::Total)
            .limit(self.limits.page_items(1, 1.0));
        loop {
            let start = match &at {
                Segment::New => None,
                Segment::After(key) => {
                    Some(to_sdk(from_json(key).ok_or_else(|| Error::Damaged(self.path.clone()))?))
                }
                Segment::Done => return Ok(()),
            };
            let _slot = self.limits.slots.acquire().await;
            let page = side
                .call("Scan", || request.clone().set_exclusive_start_key(start.clone()).send())
                .await?;
            let units = page.consumed_capacity.and_then(|it| it.capacity_units).unwrap_or_default();
            request = request.limit(self.limits.page_items(page.count.max(1), units));
            let sum = self.visitor.visit(page.items.unwrap_or_default(), units).await?;
            at = match page.last_evaluated_key.filter(|key| !key.is_empty()) {
                Some(key) => Segment::After(dynamodb_json(&from_table(key)?)),
                None => Segment::Done,
            };
            self.advance(index, &at, sum).await?;
        }
    }

    async fn advance(&self, index: u16, at: &Segment, sum: V::Sum) -> Result {
        let mut checkpoint = self.checkpoint.lock().await;
        if let Some(segment) = checkpoint.segments.get_mut(usize::from(index)) {
            segment.clone_from(at);
        }
        checkpoint.sum += sum;
        if checkpoint.saved_at + SAVE_EVERY < now() {
            save(&self.path, &*checkpoint)?;
            checkpoint.saved_at = now();
        }
        self.visitor.report(&checkpoint.sum);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_grow_for_small_items_and_shrink_for_large_ones() {
        let limits = Limits::new(80, 8);
        assert_eq!([1.0, 10.0, 1000.0].map(|units| limits.page_items(10, units)), [100, 10, 1]);
    }
}
