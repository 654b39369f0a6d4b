//! `restoreFrom` of a `Table`, as the nodes get it.

use stator_admin::api::{self, RestoreSource, RestoredState};

use super::restore;
use crate::context::Context;
use crate::driver::{Object, read};
use crate::error::Error;
use crate::kinds::{Backup, BackupPhase, PointInTime, Reason, RestoreFrom, Table, Verdict};

/// The verdict if an object would take over a table in place of the restore that it asks for.
pub(super) async fn not_restored(
    object: &Table,
    there: Option<&api::Table>,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    let there = there.filter(|it| restore::is_takeover(object, it));
    let Some((from, there)) = object.spec.restore_from.as_ref().zip(there) else {
        return Ok(None);
    };
    let source = find(from, &object.home(), context).await?;
    Ok(restore::mismatch(source.ok().as_ref(), there))
}

/// The source that an object names, or why there is none now.
pub(super) async fn find(
    from: &RestoreFrom,
    namespace: &str,
    context: &Context,
) -> Result<Result<RestoreSource, Verdict>, Error> {
    let backup = match &from.backup_ref {
        Some(named) => read::get(context, namespace, &named.name).await?,
        None => None,
    };
    Ok(source(from, backup.as_ref()))
}

/// `backup` is the object that `backupRef` names, if it exists.
fn source(from: &RestoreFrom, backup: Option<&Backup>) -> Result<RestoreSource, Verdict> {
    match (&from.backup_ref, &from.point_in_time, &from.object_store) {
        (Some(named), None, None) => of_backup(&named.name, backup),
        (None, Some(at), None) => at_second(at),
        (None, None, Some(stored)) => {
            let source = at_second(&stored.at)?;
            Ok(RestoreSource {
                cluster: Some(stored.cluster.clone()),
                object_store: stored.name.clone(),
                state: stored.backup_id.clone().map_or(source.state, RestoredState::Backup),
                table: source.table,
            })
        }
        _ => Err(Verdict::stalled(Reason::InvalidSpec, "spec.restoreFrom: names one source")),
    }
}

fn at_second(at: &PointInTime) -> Result<RestoreSource, Verdict> {
    let read = |text: &String| {
        let moment = crate::figures::moment(text);
        let text =
            "spec.restoreFrom: restoreDateTime is a time after 1970, such as 2026-11-20T10:00:00Z";
        moment.map(RestoredState::At).ok_or_else(|| Verdict::stalled(Reason::InvalidSpec, text))
    };
    let state = at.restore_date_time.as_ref().map_or(Ok(RestoredState::Latest), read)?;
    Ok(RestoreSource { table: at.table_name.clone(), cluster: None, object_store: None, state })
}

fn of_backup(name: &str, backup: Option<&Backup>) -> Result<RestoreSource, Verdict> {
    let waits = |text| Verdict::reconciling(Reason::WaitingForBackup, text);
    let backup = backup.ok_or_else(|| waits(format!("there is no Backup {name}")))?;
    let status = backup.status.clone().unwrap_or_default();
    let why = status.conditions.first().map(|it| format!(": {}", it.message)).unwrap_or_default();
    match (status.backup_status, status.backup_id.zip(status.table_name)) {
        // The nodes look at the bucket, which may have been repaired since the last check.
        (Some(BackupPhase::Available | BackupPhase::Damaged), Some((id, table))) => {
            Ok(RestoreSource {
                table,
                cluster: status.cluster,
                object_store: Some(backup.spec.settings.store().to_owned()),
                state: RestoredState::Backup(id),
            })
        }
        (Some(BackupPhase::Failed | BackupPhase::Deleted), _) => {
            let text = format!("the Backup {name} cannot be restored{why}");
            Err(Verdict::stalled(Reason::Unrestorable, text))
        }
        (Some(BackupPhase::Creating | BackupPhase::Available | BackupPhase::Damaged) | None, _) => {
            Err(waits(format!("waits for the Backup {name}{why}")))
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn check(from: Value, phase: Option<&str>) -> Result<Value, Reason> {
        let status =
            json!({"backupStatus": phase, "backupId": "7", "tableName": "orders", "cluster": "c1"});
        let backup =
            json!({"metadata": {}, "spec": {"tableRef": {"name": "it"}}, "status": status});
        let backup: Option<Backup> = phase.map(|_| serde_json::from_value(backup).unwrap());
        let found = source(&serde_json::from_value(from).unwrap(), backup.as_ref());
        found.map(|it| json!(it)).map_err(|verdict| verdict.reason)
    }

    #[test]
    fn only_a_backup_that_is_available_is_a_source() {
        let named = || json!({"backupRef": {"name": "nightly"}});
        let source = json!({"table": "orders", "cluster": "c1", "objectStore": "default", "state": {"backup": "7"}});
        assert_eq!(check(named(), Some("AVAILABLE")), Ok(source));
        assert_eq!(check(named(), None), Err(Reason::WaitingForBackup));
        assert_eq!(check(named(), Some("CREATING")), Err(Reason::WaitingForBackup));
        assert_eq!(check(named(), Some("DELETED")), Err(Reason::Unrestorable));
    }

    #[test]
    fn a_time_is_read_with_its_offset() {
        let at = |time| json!({"pointInTime": {"tableName": "orders", "restoreDateTime": time}});
        let source = json!({"table": "orders", "state": {"at": 5_000}});
        assert_eq!(check(at("1970-01-01T01:00:05+01:00"), None), Ok(source));
        assert_eq!(check(at("1969-01-01T00:00:00Z"), None), Err(Reason::InvalidSpec));
        let stored = json!({"objectStore": {"cluster": "c1", "tableName": "orders"}});
        let latest = json!({"table": "orders", "cluster": "c1", "state": "latest"});
        assert_eq!(check(stored, None), Ok(latest));
    }
}
