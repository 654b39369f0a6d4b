//! Deletes the items that have expired, wherever this node leads.
//!
//! A round has one step of a [backfill], and one batch of each tablet's [sweep](sweeper). The deletes of a batch are ordinary writes, and are
//! sent together so that they share entries of the log. While the node is busy, work is followed by a rest as long as itself: expiry slows
//! down, but never stops.

mod backfill;
mod sweeper;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stator_model::{Expiry, TableDescription, TableStatus, TabletId, UnixMillis};
use stator_operation::ItemCommand;
use stator_operation::expire_item::ExpireItem;
use stator_replica::ReplicaHandle;
use stator_replica::expiry::{self, Due};

use self::backfill::Backfills;
use self::sweeper::{Batch, Sweeper};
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
    let mut backfills = Backfills::default();
    loop {
        let round_began = here.now();
        let tablets = led_tablets(here);
        backfills.follow(tablets.values());
        if backfills.take_turn(here).await {
            give_way(here, round_began).await;
        }
        sweepers.retain(|tablet, _| tablets.contains_key(tablet));
        for led in tablets.values() {
            let sweeper = sweepers.entry(led.tablet).or_insert_with(|| Sweeper::new(interval));
            if sweeper.is_due(round_began) {
                let began = here.now();
                led.expire_batch(here, sweeper, round_began).await;
                if sweeper.is_due(round_began) {
                    give_way(here, began).await;
                }
            }
        }
        report(here, &sweepers, &backfills);
        let next = sweepers.values().map(Sweeper::due_at).chain(backfills.due_at()).min();
        let pause = next.unwrap_or(round_began + interval).saturating_sub(here.now());
        match pause.is_zero() {
            true => here.yield_now().await,
            false => here.changed(pause).await,
        }
    }
}

/// Rests as long as the work has taken, if the node is busy.
async fn give_way(here: &impl Environment, work_began: Duration) {
    if here.is_busy() {
        here.sleep(here.now().saturating_sub(work_began)).await;
    }
}

/// Takes a step of each backfill, and deletes the first batch of each tablet. Returns whether there may be more to do.
pub async fn expire_first(here: &impl Environment) -> bool {
    let tablets = led_tablets(here);
    let mut backfills = Backfills::default();
    backfills.follow(tablets.values());
    let mut has_more = backfills.step_all(here).await;
    for led in tablets.values() {
        let mut sweeper = Sweeper::new(here.settings().intervals.expiry);
        led.expire_batch(here, &mut sweeper, here.now()).await;
        has_more |= sweeper.oldest_left().is_some();
    }
    has_more
}

fn report(here: &impl Environment, sweepers: &BTreeMap<TabletId, Sweeper>, backfills: &Backfills) {
    let oldest = sweepers.values().filter_map(Sweeper::oldest_left);
    let oldest = oldest.chain(backfills.oldest_left()).min();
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
        let partitions = || self.handles.iter().map(|handle| handle.partition()).collect();
        let (from, until) = sweeper.next_search(now, here.wall(), partitions);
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
        let command = |(expiry, location)| (expiry, ExpireItem::new(&self.table, location, expiry));
        let Deletes { failed, .. } =
            delete(here, &self.table, entries.into_iter().map(command).collect()).await;
        sweeper.advance(here.now(), Batch { tried, failed, next, search_time });
    }
}

/// What came of a batch of deletes. The others have found their items changed, or gone.
struct Deletes {
    done: usize,
    /// The times of expiry of those that have failed.
    failed: Vec<Expiry>,
}

/// Sends these deletes together.
async fn delete(
    here: &impl Environment,
    table: &TableDescription,
    commands: Vec<(Expiry, ExpireItem)>,
) -> Deletes {
    let delete = |(expiry, command)| async move {
        write(here, ItemCommand::Expire(command).into()).await.map_err(|error| (expiry, error))
    };
    let mut done = 0;
    let mut failures = Vec::new();
    for result in here.all(commands.into_iter().map(delete).collect()).await {
        match result {
            Ok(written) if written.attributes().is_some() => {
                done += 1;
                here.note(Observation::Expired);
            }
            Ok(_) => {}
            Err(failure) => failures.push(failure),
        }
    }
    Task::Expiry.update(here, |status| status.done += done as u64);
    if let Some((_, error)) = failures.first() {
        Task::Expiry.retries(here, format!("table {}: {error}", table.name));
    }
    Deletes { done, failed: failures.into_iter().map(|(expiry, _)| expiry).collect() }
}
