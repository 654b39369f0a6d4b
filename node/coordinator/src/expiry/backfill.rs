//! Reads the items that were there before TTL was switched on. Those that have expired are deleted at once, in the order of their keys,
//! and the others get their entries in the order of expiry.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stator_model::{DescriptionVersion, Expiry, Location, PartitionId, TableDescription};
use stator_operation::expire_item::ExpireItem;
use stator_replica::expiry::{self, Step};
use stator_replica::{Event, ReplicaHandle};
use stator_store::{Error, Pass};

use super::{Deletes, Led, delete};
use crate::Environment;
use crate::base::consumer::Waiter;

/// Looks in an interval while a partition does not know yet that TTL is on. A step is waited for as long as between two of them.
const LOOKS: u32 = 50;
const UNREADABLE: &str = "its items cannot be read for their times of expiry";

/// A partition, and the version that switched TTL on.
type Key = (PartitionId, Option<DescriptionVersion>);

/// The backfills of the partitions that are led here. They take turns, each with one step.
#[derive(Default)]
pub(super) struct Backfills(BTreeMap<Key, Backfill>);

struct Backfill {
    handle: Arc<ReplicaHandle>,
    table: Arc<TableDescription>,
    progress: Progress,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// When the next step is due; `None` after the last.
    due_at: Option<Duration>,
    /// The oldest expired item of the last step. Keys are hashed, so those ahead are about as old.
    oldest: Option<Expiry>,
}

impl Backfills {
    /// Keeps the progress of the partitions that are still led.
    pub(super) fn follow<'a>(&mut self, tablets: impl Iterator<Item = &'a Led>) {
        let earlier = std::mem::take(&mut self.0);
        let at_once = Progress { due_at: Some(Duration::ZERO), oldest: None };
        for Led { table, handles, .. } in tablets {
            for handle in handles {
                let key = (handle.partition(), since(table));
                let progress = earlier.get(&key).map_or(at_once, |backfill| backfill.progress);
                let (handle, table) = (Arc::clone(handle), Arc::clone(table));
                self.0.insert(key, Backfill { handle, table, progress });
            }
        }
    }

    /// When the next step is due.
    pub(super) fn due_at(&self) -> Option<Duration> {
        self.0.values().filter_map(|backfill| backfill.progress.due_at).min()
    }

    /// When the oldest item expired that waits, about.
    pub(super) fn oldest_left(&self) -> Option<Expiry> {
        self.0.values().filter_map(|backfill| backfill.progress.oldest).min()
    }

    /// Takes the step that is due for the longest. Returns whether there was one.
    pub(super) async fn take_turn(&mut self, here: &impl Environment) -> bool {
        let now = here.now();
        let due = self.0.values_mut().filter(|it| it.progress.due_at.is_some_and(|at| at <= now));
        let mut due: Vec<_> = due.collect();
        due.sort_by_key(|backfill| backfill.progress.due_at);
        for backfill in due {
            if backfill.advance(here).await {
                return true;
            }
        }
        false
    }

    /// Takes a step of each. Returns whether there was any.
    pub(super) async fn step_all(&mut self, here: &impl Environment) -> bool {
        let mut has_stepped = false;
        for backfill in self.0.values_mut() {
            has_stepped |= backfill.advance(here).await;
        }
        has_stepped
    }
}

fn since(table: &TableDescription) -> Option<DescriptionVersion> {
    table.time_to_live.as_ref().map(|time_to_live| time_to_live.since)
}

impl Backfill {
    /// Returns whether it has taken a step.
    async fn advance(&mut self, here: &impl Environment) -> bool {
        let interval = here.settings().intervals.expiry;
        let stepped = self.step(here).await;
        let stepped = here.readable(self.handle.partition(), UNREADABLE, stepped);
        let pause = match stepped {
            Some(true) => Some(Duration::ZERO),
            Some(false) if self.is_finished(here) => None,
            Some(false) => Some(interval / LOOKS),
            None => Some(interval),
        };
        self.progress.due_at = pause.map(|pause| here.now() + pause);
        self.progress.oldest.take_if(|_| pause.is_none());
        stepped == Some(true)
    }

    async fn step(&mut self, here: &impl Environment) -> Result<bool, Error> {
        let before = self.pass(here);
        let Some(Step { mut upkeep, read }) = self.read(here, here.settings().looked_at_once)?
        else {
            return Ok(false);
        };
        let now = here.wall();
        let mut expired = read.entries;
        expired.retain(|(expiry, _)| expiry.is_due(now));
        self.progress.oldest = expired.iter().map(|(expiry, _)| *expiry).min();
        let mut items_left = read.count;
        for batch in expired.chunks(here.settings().expired_at_once) {
            let command = |(expiry, location): &(Expiry, Location)| {
                (*expiry, ExpireItem::new(&self.table, location.clone(), *expiry).without_entry())
            };
            let Deletes { done, failed } =
                delete(here, &self.table, batch.iter().map(command).collect()).await;
            items_left -= done;
            // The rest get entries, and the sweep tries again at its own pace.
            if !failed.is_empty() {
                break;
            }
        }
        // IMPORTANT: only the store says which items need no entry any more.
        if !expired.is_empty() {
            let Some(step) = self.read(here, items_left)? else { return Ok(false) };
            upkeep = step.upkeep;
        }
        here.step().await;
        here.send(Event::Upkeep(upkeep));
        self.until_moved(here, before).await;
        Ok(true)
    }

    fn read(&self, here: &impl Environment, most: usize) -> Result<Option<Step>, Error> {
        expiry::next_step(here.engine(), &self.handle, &self.table, most)
    }

    /// A step reads the same record, and reports if it cannot.
    fn pass(&self, here: &impl Environment) -> Option<Pass> {
        expiry::backfill(here.engine(), &self.handle).unwrap_or_default()
    }

    fn is_finished(&self, here: &impl Environment) -> bool {
        self.pass(here) == since(&self.table).map(|version| Pass { version, next: None })
    }

    /// Waits until a step is applied, or seems to be lost. One that is taken twice does no harm.
    async fn until_moved(&self, here: &impl Environment, before: Option<Pass>) {
        let deadline = here.now() + here.settings().intervals.expiry / LOOKS;
        let mut waiter = Waiter::default();
        loop {
            let next = self.handle.applied().next();
            let time_left = deadline.saturating_sub(here.now());
            if self.pass(here) != before || time_left.is_zero() {
                return;
            }
            match self.handle.is_serving() {
                true => _ = waiter.at_most(time_left, here, &self.handle, next).await,
                false => return here.sleep(time_left).await,
            }
        }
    }
}
