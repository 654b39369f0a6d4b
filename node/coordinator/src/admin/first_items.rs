//! What the new table of an object begins with: what a lost cluster left of it, the source that the object names, or nothing.
//!
//! In that order. An object keeps its source for ever: if that came first, the manifests of a lost cluster would bring the table back as
//! it began, without all that was written since.

use stator_admin::api::{DeclareTable, Failure, Reason, RestoreSource, RestoredState};
use stator_archive::Error;
use stator_catalog::NewTable;
use stator_model::definition::Key;
use stator_model::{DEFAULT_STORE, TableDescription, TableOwner, UnixMillis};

use super::backups;
use super::stores::{cluster, in_time};
use super::table::admit_policy;
use crate::Environment;
use crate::archive::{Source, Unrestorable, Wanted, find, lost, lost_by};

/// The table that is made in place of the `empty` one.
///
/// # Errors
/// If it must not be made, or not now.
pub(super) async fn new_table(
    here: &impl Environment,
    declared: &DeclareTable,
    empty: NewTable,
) -> Result<NewTable, Failure> {
    let source = match declared.spec.has_recovery() || declared.restore_from.is_some() {
        true => in_time(here, source(here, declared, &empty.name)).await?,
        false if declared.never_empty => None,
        false => last_backup(here, declared, &empty.name).await?,
    };
    admit_policy(&empty.definition, &empty.name, source.as_ref().map(|it| &*it.table))?;
    let Some(source) = source else {
        let message = "the table has no source, and is not to begin empty";
        return if declared.never_empty { Err(unrestorable(message)) } else { Ok(empty) };
    };
    let NewTable { name, definition, owner, .. } = empty;
    if source.table.key_schema != definition.key_schema {
        let (table, key) = (&source.table.name, Key(&source.table.key_schema));
        let message =
            format!("spec.keySchema: the table {table:?} that is restored has the key {key}");
        return Err(unrestorable(message));
    }
    Ok(source.new_table(name, definition, owner, here.secret()))
}

/// Refuses that an object takes over a table that clients have made in the place of a lost one. It would be Ready without those items.
pub(super) async fn admit_adoption(here: &impl Environment, name: &str) -> Result<(), Failure> {
    let is_anew = |it: &TableDescription| {
        it.owner == TableOwner::Api
            && it.restored.is_none()
            && it.loading.is_none()
            && it.replication.is_none()
    };
    if !here.view(|picture| picture.catalog.table_by_name(name).is_some_and(|it| is_anew(it))) {
        return Ok(());
    }
    let clusters = in_time(here, async { lost_by(here, name).await.map_err(failure) }).await?;
    let Some(cluster) = clusters.first() else { return Ok(()) };
    let message = format!(
        "clients created the table {name:?}, and the archive has one of that name from another cluster ({cluster}): to get that back, \
         delete the new one by DeleteTable; to keep the new one, set recoverFrom of the object store \"default\" to None"
    );
    Err(Failure::new(Reason::ArchiveFound, message))
}

async fn last_backup(
    here: &impl Environment,
    declared: &DeclareTable,
    name: &str,
) -> Result<Option<Source>, Failure> {
    let stores = &declared.backup_stores;
    let search = async { Source::last_backup(here, name, stores).await.map_err(failure) };
    match in_time(here, search).await {
        // A table that nothing backs up does not depend on a store.
        Err(it) if it.reason == Reason::StoreUnavailable && stores.is_empty() => Ok(None),
        found => found,
    }
}

async fn source(
    here: &impl Environment,
    declared: &DeclareTable,
    name: &str,
) -> Result<Option<Source>, Failure> {
    let left = match declared.spec.has_recovery() {
        true => lost(here, name).await.map_err(failure)?,
        false => None,
    };
    let Some(named) = &declared.restore_from else { return Ok(left) };
    let may_be = |left: &Source| {
        named.table == name && named.cluster == Some(left.restore.source.cluster.to_string())
    };
    if left.as_ref().is_some_and(|left| !may_be(left)) {
        return Ok(left);
    }
    let named = find(here, wanted(here, named)?).await.map_err(failure)?;
    // An earlier state of the very table that is lost is what its owner prefers.
    Ok(left.filter(|left| left.restore.source != named.restore.source).or(Some(named)))
}

fn wanted(here: &impl Environment, named: &RestoreSource) -> Result<Wanted, Failure> {
    let store = named.object_store.as_deref().unwrap_or(DEFAULT_STORE).to_owned();
    let (own, table) = here.view(|picture| {
        (picture.catalog.cluster(), picture.catalog.table_by_name(&named.table).cloned())
    });
    let cluster = named.cluster.as_deref().map(cluster).transpose()?;
    let at = match &named.state {
        RestoredState::Latest => None,
        RestoredState::At(moment) => Some(UnixMillis(*moment)),
        RestoredState::Backup(id) => {
            let id = backups::id(id)?;
            return Ok(match cluster.filter(|cluster| Some(*cluster) != own) {
                Some(cluster) => Wanted::ArchivedBackup { store, cluster, id },
                None => Wanted::Backup(id),
            });
        }
    };
    if cluster.is_some() || named.object_store.is_some() {
        return Ok(Wanted::Archived { store, cluster, table: named.table.clone(), at });
    }
    let missing = || unrestorable(format!("there is no table {:?} to restore", named.table));
    Ok(Wanted::PointInTime { table: table.ok_or_else(missing)?, at })
}

pub(super) fn failure(error: Unrestorable) -> Failure {
    let reason = match &error {
        Unrestorable::ArchiveFound { .. } => Reason::ArchiveFound,
        Unrestorable::Store(_) | Unrestorable::Archive(Error::Store(_)) => Reason::StoreUnavailable,
        Unrestorable::Unavailable(_) => Reason::UnderWay,
        Unrestorable::NoRecovery(_)
        | Unrestorable::OutsideWindow { .. }
        | Unrestorable::Unclear { .. }
        | Unrestorable::NoBackup(_)
        | Unrestorable::BackupNotAvailable(_)
        | Unrestorable::NotArchived { .. }
        | Unrestorable::Archive(_) => Reason::Unrestorable,
    };
    Failure::new(reason, error.to_string())
}

fn unrestorable(message: impl Into<String>) -> Failure {
    Failure::new(Reason::Unrestorable, message)
}
