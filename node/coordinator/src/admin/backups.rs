//! Backups, and what the archive has of a table, as operators see them. Any node answers.

use stator_admin::api::{
    self, BackupStatus, Backups, Behind, Failure, Period, Reason, Recovery, Restoring,
};
use stator_archive::Error;
use stator_catalog::decode_backup;
use stator_model::{
    ArchivedTable, Backup, BackupId, BackupKind, BackupState, ClusterId, Difference, KeyRange,
    PartitionId, Restore, TableDescription, Until,
};

use super::stores::{failing, in_time, open};
use super::{CATCH_UP_TIME, unavailable};
use crate::Environment;
use crate::archive::{Freshness, Store, window};
use crate::base::catalog::catch_up;

/// Backups in an answer, at most.
const PAGE: usize = 1_000;
/// Records of other clusters that are read at the same time.
const AT_ONCE: usize = 32;
/// How long changes may wait to be uploaded before their archive counts as behind.
const BEHIND_MILLIS: u64 = 60_000;

/// The backups that follow the one with this id, up to a thousand.
///
/// # Errors
/// If that is no id, or the catalog is not known here.
pub async fn page(here: &impl Environment, after: Option<&str>) -> Result<Backups, Failure> {
    let after = after.map(id).transpose()?;
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    let mut backups = own(here, PAGE + 1, |backup| after.is_none_or(|after| backup.id > after))?;
    let more = backups.len() > PAGE;
    backups.truncate(PAGE);
    Ok(Backups { backups, more })
}

/// One backup.
///
/// # Errors
/// If there is none, or it cannot be said for certain.
pub async fn one(here: &impl Environment, text: &str) -> Result<api::Backup, Failure> {
    let id = id(text)?;
    let is_current = catch_up(here, here.now() + CATCH_UP_TIME).await;
    let spec =
        here.view(|it| Some(stator_admin::TableSpec::describing(&it.catalog.backup(id)?.table)));
    let backup = own(here, 1, |backup| backup.id == id)?.pop();
    backup.map(|backup| api::Backup { spec, ..backup }).ok_or_else(|| match is_current {
        true => Failure::new(Reason::NotFound, format!("there is no backup {id}")),
        false => unavailable(PartitionId::CATALOG),
    })
}

/// The backup that an object has just asked for.
///
/// # Errors
/// If the catalog here does not have it yet.
pub fn of_object(here: &impl Environment, object: String) -> Result<api::Backup, Failure> {
    let kind = BackupKind::Object(object);
    own(here, 1, |backup| backup.kind == kind)?.pop().ok_or_else(super::unknown)
}

/// The backups of this name in a store that objects asked for, in this cluster or in others, the oldest first.
///
/// # Errors
/// If the store cannot be read.
pub async fn named(here: &impl Environment, store: &str, name: &str) -> Result<Backups, Failure> {
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    let is_wanted = |it: &Backup| it.name == name && matches!(it.kind, BackupKind::Object(_));
    let mut backups = own(here, PAGE, |backup| backup.store == store && is_wanted(backup))?;
    let opened = open(here, store)?;
    let others = async { of_others(here, &opened, &is_wanted).await.map_err(failing) };
    backups.extend(in_time(here, others).await?);
    backups.sort_by_key(|backup| backup.created);
    Ok(Backups { backups, more: false })
}

async fn of_others(
    here: &impl Environment,
    store: &Store,
    is_wanted: &(impl Fn(&Backup) -> bool + Sync),
) -> Result<Vec<api::Backup>, Error> {
    let (archive, mut found) = (&store.archive, Vec::new());
    for cluster in archive.clusters().await?.into_iter().filter(|it| *it != archive.cluster()) {
        for ids in archive.backups(cluster).await?.chunks(AT_ONCE) {
            let mut reads = Vec::new();
            for id in ids {
                reads.push(archive.backup(cluster, *id));
            }
            for (id, record) in ids.iter().zip(here.all(reads).await) {
                let backup = match record {
                    Ok(record) => decode_backup(*id, &record).ok().filter(is_wanted),
                    Err(error @ Error::Store(_)) => return Err(error),
                    // What is damaged, or encrypted under a key that is gone, must not keep new backups from being made.
                    Err(_) => None,
                };
                let object_store = store.declared.name.clone();
                if let Some(mut backup) = backup {
                    backup.damage = damage(store, cluster, &backup).await?;
                    found.push(api::Backup { object_store, ..describe(&backup, cluster) });
                }
            }
        }
    }
    Ok(found)
}

/// Why the backup of another cluster cannot be restored. No hourly check looks at it.
async fn damage(
    store: &Store,
    cluster: ClusterId,
    backup: &Backup,
) -> Result<Option<String>, Error> {
    let BackupState::Available(until) = backup.state else { return Ok(None) };
    let table = ArchivedTable::of(cluster, &backup.table);
    match store.archive.verifier().verify_instant(&table, &KeyRange::ALL, until).await {
        Err(error @ Error::Store(_)) => Err(error),
        verified => Ok(verified.err().map(|why| why.to_string())),
    }
}

/// The first backups of the catalog here that are wanted.
fn own(
    here: &impl Environment,
    most: usize,
    is_wanted: impl Fn(&Backup) -> bool,
) -> Result<Vec<api::Backup>, Failure> {
    here.view(|picture| {
        let cluster = picture.catalog.cluster().ok_or_else(|| unavailable(PartitionId::CATALOG))?;
        let described = |backup: &Backup| {
            let arn =
                format!("{}/backup/{}", here.service().table_arn(&backup.table.name), backup.id);
            api::Backup { arn: Some(arn), ..describe(backup, cluster) }
        };
        let wanted = picture.catalog.backups().filter(|backup| is_wanted(backup));
        Ok(wanted.take(most).map(|backup| described(backup)).collect())
    })
}

pub(super) fn describe(backup: &Backup, cluster: ClusterId) -> api::Backup {
    let (status, failure) = match &backup.state {
        BackupState::Begun | BackupState::Fixed(_) => (BackupStatus::Creating, None),
        BackupState::Available(_) if backup.damage.is_none() => (BackupStatus::Available, None),
        BackupState::Available(_) => (BackupStatus::Damaged, backup.damage.clone()),
        BackupState::Failed(why) => (BackupStatus::Failed, Some(why.clone())),
    };
    api::Backup {
        id: backup.id.to_string(),
        arn: None,
        name: backup.name.clone(),
        table: backup.table.name.clone(),
        table_id: backup.table.id.to_string(),
        of_deleted_table: backup.kind == BackupKind::System,
        spec: None,
        cluster: cluster.to_string(),
        object_store: backup.store.clone(),
        object: match &backup.kind {
            BackupKind::Object(object) => Some(object.clone()),
            BackupKind::User | BackupKind::System => None,
        },
        status,
        failure,
        created: backup.id.created.0,
        expires: backup.ends().map(|at| at.0),
        released: backup.released.is_some(),
        item_count: backup.size.items,
        size_bytes: backup.size.bytes,
    }
}

pub(super) fn id(text: &str) -> Result<BackupId, Failure> {
    let message = "the id of a backup is like 01489602797149-73d8d5bc";
    text.parse().map_err(|_| Failure::new(Reason::BadRequest, message))
}

/// The point-in-time recovery of a table, if it has that. The leaders of its partitions are asked, and the store is not.
pub async fn recovery(here: &impl Environment, table: &TableDescription) -> Option<Recovery> {
    let window = window(here, table, Freshness::AsItIs).await?;
    let behind = window.behind.filter(|it| here.wall().0 > it.since.0 + BEHIND_MILLIS);
    Some(Recovery {
        days: table.settings.recovery?.get(),
        window: window.has_bases.then_some(Period { from: window.earliest.0, to: window.latest.0 }),
        starting: window.is_known && !window.has_bases,
        behind: behind.map(|it| Behind {
            since: it.since.0,
            why: it.why.unwrap_or_else(|| "uploads are slow".to_owned()),
            kept_until: it.kept_until.0,
        }),
        gap: window.gap.map(|(from, to)| Period { from: from.0, to: to.0 }),
        proved: window.proved.map(|at| at.0),
    })
}

/// A difference as operators see it.
pub fn difference(table: &str, difference: &Difference) -> api::Difference {
    api::Difference {
        table: table.to_owned(),
        range: difference.range(),
        keys: difference.keys.0.clone(),
        second: difference.second.0,
    }
}

/// A restore as operators see it.
pub fn restoring(restore: &Restore) -> Restoring {
    Restoring {
        backup: restore.backup.map(|id| id.to_string()),
        table: restore.source.name.clone(),
        table_id: Some(restore.source.id.to_string()),
        cluster: restore.source.cluster.to_string(),
        moment: restore.moment.0,
        to_the_end: restore.until == Until::End,
        expected_items: restore.items,
        partitions_left: restore.left.len(),
        problem: restore.problem.clone(),
    }
}
