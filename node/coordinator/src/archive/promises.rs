//! What this cluster says can be restored from a store: its available backups, and the windows of its tables.
//!
//! Checks begin here and not with a listing of the bucket, which would not show a table whose objects are all gone.

use stator_archive::{Promises, Span};
use stator_catalog::Catalog;
use stator_model::{ArchivedTable, Backup, BackupState, DEFAULT_STORE, Timestamp, Until};

use super::status::{Ask, ask_all};
use crate::Environment;

/// The tables of which a store should have something, in order of their names, and then of their ids.
pub(crate) fn promised_tables(catalog: &Catalog, store: &str) -> Vec<ArchivedTable> {
    let Some(cluster) = catalog.cluster() else { return Vec::new() };
    let archived = catalog.tables().filter(|it| store == DEFAULT_STORE && it.archiving.is_some());
    let backed_up = available(catalog, store).map(|(backup, _)| &backup.table);
    let mut tables: Vec<_> =
        archived.chain(backed_up).map(|table| ArchivedTable::of(cluster, table)).collect();
    tables.sort_by(|left, right| (&left.name, left.id).cmp(&(&right.name, right.id)));
    tables.dedup();
    tables
}

/// What is promised of a table in a store. The window is left out while a base is under way, or a partition has no leader.
pub(crate) async fn promises(
    here: &impl Environment,
    store: &str,
    table: &ArchivedTable,
) -> Promises {
    let (backups, described) = here.view(|picture| {
        let own = available(&picture.catalog, store).filter(|(it, _)| it.table.id == table.id);
        let backups = own.map(|(backup, until)| (backup.id, until)).collect();
        (backups, picture.catalog.table(&table.id).filter(|_| store == DEFAULT_STORE).cloned())
    });
    let start = described.as_ref().and_then(|it| it.window_start(here.wall()));
    let Some((described, start)) = described.zip(start) else {
        return Promises { backups, window: None };
    };
    let all = ask_all(here, &Ask::about(&described)).await.all.filter(|all| all.has_own_bases);
    let window =
        all.map(|all| Span { from: all.opened.max(Timestamp::before(start)), to: all.until });
    Promises { backups, window: window.filter(|it| it.from <= it.to) }
}

/// The backups in a store that are complete, with their instants.
pub(super) fn available<'a>(
    catalog: &'a Catalog,
    store: &'a str,
) -> impl Iterator<Item = (&'a Backup, Until)> {
    catalog.backups().filter(move |it| it.store == store).filter_map(|backup| match backup.state {
        BackupState::Available(until) => Some((&**backup, until)),
        BackupState::Begun | BackupState::Fixed(_) | BackupState::Failed(_) => None,
    })
}
