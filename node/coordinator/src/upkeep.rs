//! Keeps the records of partitions in order: changes that have had their time go, so do unused entries of expiry, and the space of what is
//! deleted is given back.
//!
//! The first two are entries of a partition's log, so only its leader asks for them. Space is given back by each replica for itself.
//! The leader of the catalog purges the deleted tables whose streams have had their time.

mod backlog;
mod relief;

use std::sync::Arc;
use std::time::Duration;

use stator_catalog::Command;
use stator_model::{PartitionId, TableDescription, Timestamp, UnixMillis};
use stator_replica::{
    CatalogRequest, Damage, Event, ReplicaHandle, deleted, expiry, outdated, rebuild, relieve,
    unshown,
};

use self::backlog::Backlog;
use self::relief::Relief;
pub use self::relief::relief_of;
use crate::base::aging_time;
use crate::{Environment, Observation, replica};

/// How often partitions are looked at that have more to do than is done at one time.
const GO_ON_AFTER: Duration = Duration::from_millis(100);
/// Change logs give space back once in so many intervals.
const INTERVALS_TO_GIVE_BACK: u32 = 6;
/// Where the disk is nearly full, they do at least so often, and their oldest records go.
const RELIEVE_EVERY: Duration = Duration::from_secs(2);

const UNREADABLE: &str = "a partition's records cannot be read";

/// A replica, and the table that its partition is of.
type Held = (Arc<ReplicaHandle>, Arc<TableDescription>);

/// Keeps all records here in order, for ever.
pub(crate) async fn run(here: &impl Environment) {
    let interval = here.settings().intervals.upkeep;
    let relieve_every = interval.min(RELIEVE_EVERY);
    let (mut pause, mut is_nearly_full, mut given_back) = (interval, false, here.now());
    let (mut backlog, mut looked) = (Backlog::default(), here.now());
    loop {
        here.sleep(pause).await;
        let every = if is_nearly_full { relieve_every } else { interval * INTERVALS_TO_GIVE_BACK };
        let gives_back = here.now() >= given_back + every;
        if gives_back {
            given_back = here.now();
            give_back(here).await;
        }
        // After that: what was given back is not missing any more.
        let relief = Relief::find(here).await;
        is_nearly_full = relief.is_needed();
        let may_go = gives_back && !here.settings().keeps_streams;
        let mut due = here.view(|picture| owned(picture.led()));
        if backlog.is_empty() || is_nearly_full || here.now() >= looked + interval {
            looked = here.now();
            purge_tables(here);
        } else {
            due.retain(|(handle, _)| backlog.contains(handle.partition()));
        }
        backlog.is_urgent = is_nearly_full;
        let relief = if may_go { relief } else { Relief::default() };
        backlog = take_steps(here, due, &backlog, &relief).await;
        pause = match backlog.is_empty() {
            false => GO_ON_AFTER,
            true if is_nearly_full => relieve_every,
            true => interval.saturating_sub(here.now().saturating_sub(looked)).max(GO_ON_AFTER),
        };
    }
}

/// Gives back the space of what is deleted of change logs.
pub async fn give_back(here: &impl Environment) {
    for (handle, table) in here.view(|picture| owned(picture.held())) {
        let given_back = deleted(here.engine(), &handle, &table).and_then(|range| match range {
            Some(range) => here.engine().drop_deleted(handle.tablet(), (&range.start, &range.end)),
            None => Ok(()),
        });
        here.readable(handle.partition(), "a change log cannot be made smaller", given_back);
        here.step().await;
    }
}

/// Has each partition that is led here take a step; returns whether there may be more to do.
pub async fn keep_up(here: &impl Environment) -> bool {
    purge_tables(here);
    let led = here.view(|picture| owned(picture.led()));
    !take_steps(here, led, &Backlog::default(), &Relief::default()).await.is_empty()
}

/// When a deleted table is purged.
pub(crate) fn end_of_remains(
    here: &impl Environment,
    table: &TableDescription,
) -> Option<UnixMillis> {
    Some(UnixMillis(table.streams_disabled()?.0.saturating_add(kept_millis(here))))
}

fn kept_millis(here: &impl Environment) -> u64 {
    u64::try_from(here.settings().changes_kept.as_millis()).unwrap_or(u64::MAX)
}

/// Has the catalog purge what is due, if it is led here. What fails is found again.
fn purge_tables(here: &impl Environment) {
    if replica(here, PartitionId::CATALOG).is_none_or(|catalog| !catalog.is_serving()) {
        return;
    }
    let (catalog, now) = (
        here.view(|picture| Arc::clone(&picture.catalog)),
        aging_time(here, here.settings().changes_kept),
    );
    for table in catalog.deleted_tables() {
        if end_of_remains(here, table).is_some_and(|end| end <= now) {
            let (command, responder) = (Command::PurgeTable(table.id), Box::new(drop));
            here.send(Event::Catalog(CatalogRequest { command, responder }));
        }
    }
}

/// Has each of these partitions take a step; returns the backlog after that.
async fn take_steps(
    here: &impl Environment,
    due: Vec<Held>,
    backlog: &Backlog,
    relief: &Relief,
) -> Backlog {
    let mut unfinished = Vec::new();
    for (handle, table) in due {
        rebuild_indexes(here, &handle, &table);
        let partition = handle.partition();
        if take_step(here, &handle, &table, backlog.step(partition), relief.of(partition)).await {
            unfinished.push(partition);
        }
    }
    backlog.next(unfinished)
}

fn owned<'a>(
    replicas: impl Iterator<Item = (&'a Arc<ReplicaHandle>, &'a Arc<TableDescription>)>,
) -> Vec<Held> {
    replicas.map(|(handle, table)| (Arc::clone(handle), Arc::clone(table))).collect()
}

/// Has the core do what is due in a partition, for `most` records of its change log; returns whether there may be more to do.
async fn take_step(
    here: &impl Environment,
    handle: &ReplicaHandle,
    table: &TableDescription,
    most: usize,
    relief: Option<u64>,
) -> bool {
    let (engine, settings) = (here.engine(), here.settings());
    // IMPORTANT: the core does nothing before this time.
    let at = here.wall();
    let aged = aging_time(here, settings.changes_kept);
    let until = Timestamp::ZERO.after(UnixMillis(aged.0.saturating_sub(kept_millis(here))));
    let outdated = outdated(engine, handle, table, (until, at), most);
    if matches!(outdated, Ok(Some(_))) {
        here.note(Observation::ChangesOutdated(until));
    }
    let many = settings.many_records.min(most);
    // While TTL is on, the pass is a backfill, and a job of the task `expiry`.
    let unused_entries = match table.expiry_attribute() {
        Some(_) => Ok(None),
        None => expiry::next_step(engine, handle, table, settings.looked_at_once),
    };
    let steps = [
        (unused_entries.map(|step| step.map(|step| step.upkeep)), 1),
        (outdated, many),
        (relief.map_or(Ok(None), |part| relieve(engine, handle, table, part)), many),
        (unshown(engine, handle, table, most), many),
    ];
    here.step().await;
    let mut has_more = false;
    for (upkeep, many) in steps {
        if let Some(upkeep) = here.readable(handle.partition(), UNREADABLE, upkeep).flatten() {
            has_more |= upkeep.effects.len() >= many;
            here.send(Event::Upkeep(upkeep));
        }
    }
    has_more
}

/// Has global indexes made anew that lack what was lost.
fn rebuild_indexes(here: &impl Environment, handle: &ReplicaHandle, table: &TableDescription) {
    // A new index could not be filled until all undecodable items are replaced.
    if handle.damage() == Some(Damage::Undecodable) {
        return;
    }
    let wanted = rebuild::wanted(here.engine(), handle, table);
    let wanted = here.readable(handle.partition(), UNREADABLE, wanted);
    for index in wanted.into_iter().flatten() {
        let partition = handle.partition();
        here.note(Observation::IndexRebuilt { partition, table: table.name.clone() });
        here.send(Event::RebuildIndex { partition, index });
    }
}
