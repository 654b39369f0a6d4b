//! What the leader of the catalog does now and then: deletes backups that have expired, rotates keys, rolls the log up, deletes what
//! nothing needs, and looks for [losses](super::losses). It touches the objects of its own cluster only.

use std::sync::Arc;
use std::time::Duration;

use stator_archive::{Error, GRACE_MILLIS, Needs, RolledShares};
use stator_catalog::{ArchiveCommand, Catalog, Command};
use stator_model::{
    Backup, BackupKind, BackupState, DEFAULT_STORE, ObjectStore, PartitionId, TableId, UnixMillis,
    Until,
};

use super::{Store, claims, housekeeping_failed, losses, store, stores};
use crate::base::catalog::{catch_up, propose};
use crate::base::leads;
use crate::{DEADLINE, Environment, Task};

/// How often it is looked whether a store has new keys.
const LOOK_EVERY: Duration = Duration::from_secs(2);
/// A new leader waits for this part of the time between two rounds, and so does one that has found a new loss.
const FIRST_AFTER: u32 = 6;

/// Keeps house as long as the catalog is led here.
pub(crate) async fn run(here: &impl Environment) {
    let every = here.settings().archive.housekeeping_every;
    let (mut due, mut seen) = (here.now() + every / FIRST_AFTER, Vec::<Arc<ObjectStore>>::new());
    while here.view(|picture| leads(picture, PartitionId::CATALOG)) {
        let declared = stores(here);
        for new in declared.iter().filter(|it| it.keys.0.len() > 1 && !seen.contains(it)) {
            if let Ok(store) = store(here, &new.name) {
                report(here, &new.name, rotate_keys(here, &store).await);
            }
        }
        // The copy that a store has moved to may lack something.
        let has_moved = |new: &Arc<ObjectStore>| {
            seen.iter().any(|old| old.name == new.name && !old.is_in_place_of(new))
        };
        if declared.iter().any(has_moved) {
            due = due.min(here.now() + every / FIRST_AFTER);
        }
        seen = declared;
        if here.now() >= due {
            let began = here.now();
            let has_lost = Task::Housekeeping.round(here, keep_house(here)).await;
            due = began + if has_lost { every / FIRST_AFTER } else { every };
        }
        here.sleep(LOOK_EVERY.min(every)).await;
    }
}

async fn rotate_keys(here: &impl Environment, store: &Store) -> Result<(), Error> {
    match store.is_foreign(here).await? {
        true => Ok(()),
        false => store.archive.rotate_keys().await,
    }
}

/// One round of it. Returns whether it has found a new loss.
pub async fn keep_house(here: &impl Environment) -> bool {
    let now = here.wall();
    let catalog = here.view(|picture| Arc::clone(&picture.catalog));
    let has_expired =
        |backup: &&Arc<Backup>| catalog.end_of_backup(backup).is_some_and(|at| at <= now);
    let expired: Vec<_> = catalog.backups().filter(has_expired).map(|it| it.id).collect();
    for id in expired {
        // One that is being restored goes the next time.
        let _ = propose(here, Command::Archive(ArchiveCommand::DeleteBackup(id))).await;
    }
    let mut has_lost = false;
    for declared in stores(here) {
        if let Ok(store) = store(here, &declared.name) {
            report(here, &declared.name, keep_store(here, &store).await);
            store.archive.clear_cache();
            let found = losses::look(here, &store).await;
            report(here, &declared.name, found.map(|is_new| has_lost |= is_new));
        }
    }
    has_lost
}

async fn keep_store(here: &impl Environment, store: &Store) -> Result<(), Error> {
    let (archive, cluster) = (&store.archive, store.archive.cluster());
    let (names, records) = (archive.table_names(cluster).await?, archive.backups(cluster).await?);
    let is_used = here.view(|picture| claims::is_used(&picture.catalog, &store.declared.name));
    // A store may be declared only to restore from it.
    if !is_used && (names.is_empty() && records.is_empty() || store.is_foreign(here).await?) {
        return Ok(());
    }
    store.claim(here).await?;
    // IMPORTANT: nothing of this store needs what was written for another one in the same place.
    if let Some(other) = other_name(here, store).await? {
        let why = format!(
            "object store {other:?} has written to the same place, so nothing is deleted there: give each store its own prefix, then \
             delete object {cluster}/stores/{other}"
        );
        housekeeping_failed(here, Task::Housekeeping, &store.declared.name, why);
        return Ok(());
    }
    report(here, &store.declared.name, archive.rotate_keys().await);
    report(here, &store.declared.name, store.merge_shared(here).await);
    let mut rolled = RolledShares::default();
    for name in names {
        for table in archive.tables(cluster, &name).await? {
            // IMPORTANT: by a catalog that has all that was decided, and by a clock that others agree with.
            let Some(catalog) = current(here).await else { return Ok(()) };
            let now = here.wall();
            let needs = needs(&catalog, &store.declared.name, table.id, now);
            report(here, &name, archive.retain(&table, &needs, now).await.map(drop));
            report(here, &name, archive.roll_up(&table, now, &mut rolled).await);
        }
    }
    let Some(catalog) = current(here).await else { return Ok(()) };
    let (name, now) = (&store.declared.name, here.wall());
    let is_needed = |table| needs(&catalog, name, table, now) != Needs::default();
    report(here, name, archive.sweep_shared(&rolled, is_needed, now).await);
    let is_gone = |id: &&stator_model::BackupId| {
        catalog.backup(**id).is_none() && id.created.0 + GRACE_MILLIS <= now.0
    };
    for id in records.iter().filter(is_gone) {
        archive.delete_backup(*id).await?;
    }
    Ok(())
}

/// Another store that is in use, and is the same place under another name.
async fn other_name(here: &impl Environment, store: &Store) -> Result<Option<String>, Error> {
    let (names, declared) = (store.archive.names().await?, stores(here));
    let is_in_use = |name: &String| {
        declared.iter().any(|it| it.name == *name)
            || here.view(|picture| picture.catalog.backups().any(|it| it.store == *name))
    };
    Ok(names.into_iter().filter(|name| *name != store.declared.name).find(is_in_use))
}

async fn current(here: &impl Environment) -> Option<Arc<Catalog>> {
    let is_current = catch_up(here, here.now() + DEADLINE).await;
    here.view(|picture| {
        (is_current && leads(picture, PartitionId::CATALOG)).then(|| picture.catalog.clone())
    })
}

/// What is needed of the archive that this cluster has of a table in a store.
pub fn needs(catalog: &Catalog, store: &str, table: TableId, now: UnixMillis) -> Needs {
    let (mut needs, is_default) = (Needs::default(), store == DEFAULT_STORE);
    if is_default && let Some(table) = catalog.table(&table).filter(|it| it.archiving.is_some()) {
        needs.add_from(table.window_start(now).unwrap_or(now));
    }
    let difference = catalog.difference(table).filter(|_| is_default);
    needs.before_break = difference.map(|it| Until::second(it.second));
    for backup in catalog.backups().filter(|backup| backup.table.id == table) {
        match backup.state {
            BackupState::Begun | BackupState::Fixed(_) if is_default || backup.store == store => {
                needs.add_from(backup.id.created);
            }
            BackupState::Available(until) if backup.store == store => needs.instants.push(until),
            BackupState::Begun
            | BackupState::Fixed(_)
            | BackupState::Available(_)
            | BackupState::Failed(_) => {}
        }
        // The window of a deleted table goes on closing, as if the table was there.
        if is_default && backup.kind == BackupKind::System {
            needs.add_from(backup.table.window_start(now).unwrap_or(now));
        }
    }
    for job in catalog.jobs_under_way().filter(|job| is_default && job.table.id == table) {
        job.export().into_iter().for_each(|export| needs.add_from(export.extent.span().0));
    }
    let restores = catalog.tables().filter_map(|it| it.restore());
    let restores = restores.filter(|it| it.store == store && it.source.id == table);
    needs.instants.extend(restores.map(|it| it.until));
    needs
}

/// Notes a failure that is about a table or a store.
fn report(here: &impl Environment, about: &str, outcome: Result<(), Error>) {
    if let Err(error) = outcome {
        housekeeping_failed(here, Task::Housekeeping, about, error.to_string());
    }
}
