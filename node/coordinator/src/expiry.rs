//! Deletes the items that have expired, wherever this node leads.
//!
//! Tablets take turns, each with one batch. The deletes of a batch are ordinary writes, and are sent together so that they share entries
//! of the log. While the node is busy, each batch is followed by a rest as long as itself: expiry slows down, but never stops.

mod sweeper;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stator_model::{Expiry, Location, TableDescription, TableStatus, TabletId, UnixMillis};
use stator_operation::ItemCommand;
use stator_operation::expire_item::ExpireItem;
use stator_replica::ReplicaHandle;
use stator_replica::expiry::{self, Due};

use self::sweeper::{Backfills, Batch, Sweeper};
use crate::base::route::write;
use crate::{Environment, Observation, Task};

/// The partitions in one tablet that are led here.
struct Led {
    tablet: TabletId,
    table: Arc<TableDescription>,
    handles: Vec<Arc<ReplicaHandle>>,
}

/// Deletes what has expired, for ever.
pub(crate) async fn run(here: &impl Environment) {
    let interval = here.settings().intervals.expiry;
    let mut sweepers: BTreeMap<TabletId, Sweeper> = BTreeMap::new();
    loop {
        let round_began = here.now();
        let tablets = led_tablets(here);
        sweepers.retain(|tablet, _| tablets.contains_key(tablet));
        for led in tablets.values() {
            let sweeper = sweepers.entry(led.tablet).or_insert_with(|| Sweeper::new(interval));
            if sweeper.is_due(round_began) {
                let began = here.now();
                led.expire_batch(here, sweeper, round_began).await;
                if sweeper.is_due(round_began) && here.is_busy() {
                    here.sleep(here.now().saturating_sub(began)).await;
                }
            }
        }
        report(here, &sweepers);
        let next = sweepers.values().map(Sweeper::due_at).min().unwrap_or(round_began + interval);
        match next.checked_sub(here.now()).filter(|pause| !pause.is_zero()) {
            Some(pause) => here.sleep(pause).await,
            None => here.yield_now().await,
        }
    }
}

/// Deletes the first batch of each tablet. Returns whether there may be more to do.
pub async fn expire_first(here: &impl Environment) -> bool {
    let mut has_more = false;
    for led in led_tablets(here).values() {
        let mut sweeper = Sweeper::new(here.settings().intervals.expiry);
        led.expire_batch(here, &mut sweeper, here.now()).await;
        has_more |= sweeper.oldest_left().is_some();
    }
    has_more
}

fn report(here: &impl Environment, sweepers: &BTreeMap<TabletId, Sweeper>) {
    let oldest = sweepers.values().filter_map(Sweeper::oldest_left).min();
    let behind_since = oldest.map(|Expiry(seconds)| UnixMillis(seconds.saturating_mul(1000)));
    Task::Expiry.update(here, |status| status.behind_since = behind_since);
    if !sweepers.values().any(Sweeper::has_failed) {
        Task::Expiry.succeeded(here);
    }
}

fn led_tablets(here: &impl Environment) -> BTreeMap<TabletId, Led> {
    // A deleted table may wait for its last backup, and takes no writes.
    let expires = |table: &TableDescription| {
        table.expiry_attribute().is_some()
            && table.status != TableStatus::Deleting
            && table.loading.is_none()
    };
    here.view(|view| {
        let mut tablets = BTreeMap::new();
        for (handle, table) in view.led().filter(|(_, table)| expires(table)) {
            let tablet = handle.tablet();
            let empty = || Led { tablet, table: Arc::clone(table), handles: Vec::new() };
            tablets.entry(tablet).or_insert_with(empty).handles.push(Arc::clone(handle));
        }
        tablets
    })
}

impl Led {
    async fn expire_batch(&self, here: &impl Environment, sweeper: &mut Sweeper, now: Duration) {
        let (from, until) = sweeper.next_search(now, here.wall(), || self.backfills(here));
        let ranges: Vec<_> = self.handles.iter().map(|handle| handle.range()).collect();
        let most = here.settings().expired_at_once;
        let began = here.now();
        let found = expiry::due(here.engine(), self.tablet, &ranges, from, until, most);
        let search_time = here.now().saturating_sub(began);
        let found = self.handles.first().and_then(|first| {
            here.readable(first.partition(), "it cannot be read what has expired", found)
        });
        // What is unreadable now is left to the next full sweep, after the repair.
        let Due { entries, next } = found.unwrap_or_default();
        let tried = entries.iter().map(|(expiry, _)| *expiry).collect();
        let failed = self.delete(here, entries).await;
        sweeper.advance(here.now(), Batch { tried, failed, next, search_time });
    }

    fn backfills(&self, here: &impl Environment) -> Backfills {
        // Upkeep reads the same record, and reports if it cannot.
        let backfill = |handle| expiry::backfill(here.engine(), handle).unwrap_or_default();
        self.handles.iter().map(|handle| (handle.partition(), backfill(handle))).collect()
    }

    /// Returns the entries whose deletes have failed.
    async fn delete(
        &self,
        here: &impl Environment,
        entries: Vec<(Expiry, Location)>,
    ) -> Vec<Expiry> {
        let delete = |(expiry, location)| async move {
            let command = ItemCommand::Expire(ExpireItem::new(&self.table, location, expiry));
            write(here, command.into()).await.map_err(|error| (expiry, error))
        };
        let mut failures = Vec::new();
        for result in here.all(entries.into_iter().map(delete).collect()).await {
            match result {
                Ok(written) if written.attributes().is_some() => {
                    Task::Expiry.update(here, |status| status.done += 1);
                    here.note(Observation::Expired);
                }
                Ok(_) => {}
                Err(failure) => failures.push(failure),
            }
        }
        if let Some((_, error)) = failures.first() {
            Task::Expiry.retries(here, format!("table {}: {error}", self.table.name));
        }
        failures.into_iter().map(|(expiry, _)| expiry).collect()
    }
}
