//! `Backup`: asks the nodes for one backup for each, and reports how it is.
//!
//! [`decide`] decides from the object and the backups that the nodes find. This module does the rest.

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use stator_admin::api::{self, NewBackup, RELEASE_LEVEL, Reason as Refusal};
use stator_admin_client::{Client, Error as RequestError};
use xxhash_rust::xxh3::xxh3_64;

use self::decide::{Decision, decide, describe, outlives, owner, pruned};
use crate::clusters::{Cluster, Feature};
use crate::driver::{Kind, OUTSIDE_PACE, Object, Outcome, PACE, Scope};
use crate::error::{Error, failed};
use crate::kinds::{
    Backup, BackupDeletionPolicy, BackupObjectStatus, BackupPhase, Phase, Reason, Table, Verdict,
};

mod decide;
#[cfg(test)]
mod tests;
pub(crate) mod verify;

/// The label of Backups with the name of the schedule that created them.
pub(crate) const SCHEDULE: &str = "stator.dev/schedule";
/// The label of the Backup that a table leaves with `deletionPolicy: BackupThenDelete`.
pub(crate) const FINAL: &str = "stator.dev/final-backup";
/// The longest name of an object.
const NAME_CHARS: usize = 253;

/// The name of a Backup that the operator creates: `stem-ending`, with a hash in place of the end of a stem that is too long.
pub(crate) fn generated_name(stem: &str, ending: &str) -> String {
    let room = NAME_CHARS - ending.len() - 1;
    if stem.len() <= room {
        return format!("{stem}-{ending}");
    }
    let hash = format!("{:016x}", xxh3_64(stem.as_bytes()));
    format!("{}{hash}-{ending}", stem.chars().take(room - hash.len()).collect::<String>())
}

impl Kind for Backup {
    const FINALIZER: Option<&'static str> = Some("stator.dev/backup");

    async fn advance(
        &self,
        scope: &Scope,
        status: &mut BackupObjectStatus,
    ) -> Result<Outcome, Error> {
        let cluster = scope.cluster(&self.home(), Feature::BACKUPS).await?;
        if let Some(failure) = &status.failure {
            let outcome = Outcome::from(Verdict::stalled(Reason::BackupFailed, failure));
            // Only now that the status has the failure. Until it is deleted, the nodes go on with a backup that is past its deadline.
            let is_deleted = match (&status.backup_id, cluster) {
                (Some(id), Ok(cluster)) => cluster.client.delete_backup(id).await.is_ok(),
                (id, _) => id.is_none(),
            };
            return Ok(if is_deleted { outcome } else { outcome.within(OUTSIDE_PACE) });
        }
        let cluster = match cluster {
            Ok(cluster) => cluster,
            Err(verdict) => return Ok(verdict.into()),
        };
        let mut verdict = follow(self, scope, &cluster.client, status).await.or_else(failed)?;
        if status.failure.is_some() {
            return Ok(Outcome::after(verdict, PACE));
        }
        if verdict.reason == Reason::BackupAvailable {
            let waits = verify::CHECKS.advance(self, &cluster, status).await;
            let waits = waits.or_else(|error| failed(error).map(Some))?;
            verdict = waits.or(verify::damage(status)).unwrap_or(verdict);
        }
        let expiry =
            status.backup_expiry_date_time.as_ref().filter(|_| verdict.phase == Phase::Ready);
        let deleted =
            expiry.and_then(|it| it.0.max(Timestamp::now()).checked_add(OUTSIDE_PACE).ok());
        Ok(Outcome::from(verdict).until(deleted))
    }

    async fn release(
        &self,
        scope: &Scope,
        _: &mut BackupObjectStatus,
    ) -> Result<Option<Verdict>, Error> {
        if self.spec.deletion_policy == Some(BackupDeletionPolicy::Retain) {
            return Ok(None);
        }
        let delete = async |it: &Cluster| delete(self, &it.client).await;
        Ok(scope.let_go(self, Feature::BACKUPS, delete).await?.verdict(Reason::InUse))
    }
}

/// Finds the backup of an object, or begins it.
async fn follow(
    object: &Backup,
    scope: &Scope,
    nodes: &Client,
    status: &mut BackupObjectStatus,
) -> Result<Verdict, RequestError> {
    let found = find(object, nodes).await?;
    let new = new_backup(object, scope);
    let table = new.as_ref().map_or(&object.spec.table_ref.name, |new| &new.table);
    let decision = pruned(object, table, &found).map(Decision::Describe);
    Ok(match decision.unwrap_or_else(|| decide(object, &found, Timestamp::now())) {
        Decision::Report(verdict) => verdict,
        Decision::Describe(backup) if backup.released && backup.arn.is_some() => {
            nodes.set_backup_object(&backup.id, Some(owner(object))).await?;
            describe(&nodes.backup(&backup.id).await?, status)
        }
        Decision::Describe(backup) => describe(backup, status),
        Decision::Gone(verdict) => {
            status.backup_status = Some(BackupPhase::Deleted);
            verdict
        }
        Decision::GiveUp(failure) => {
            status.backup_status = Some(BackupPhase::Failed);
            status.failure = Some(failure.clone());
            Verdict::stalled(Reason::BackupFailed, failure)
        }
        Decision::Begin => {
            let Some(new) = new else {
                let text = format!("there is no Table {}", object.spec.table_ref.name);
                return Ok(Verdict::reconciling(Reason::WaitingForTable, text));
            };
            match nodes.create_backup(&new).await {
                Err(RequestError::Refused(it)) if it.reason == Refusal::UnderWay => {
                    Verdict::reconciling(Reason::WaitingForTable, it.message)
                }
                begun => describe(&begun?, status),
            }
        }
    })
}

/// What the nodes are asked for; `None` if the Table object does not exist.
fn new_backup(object: &Backup, scope: &Scope) -> Option<NewBackup> {
    let table = scope.get::<Table>(&object.home(), &object.spec.table_ref.name)?;
    Some(NewBackup {
        object: owner(object),
        table: table.spec.table.table_name.clone().unwrap_or_else(|| table.name_any()),
        name: object.name_any(),
        object_store: Some(object.spec.settings.store().to_owned()),
        retention_seconds: object.spec.settings.retention_seconds(),
    })
}

/// Has the nodes delete the backup of an object, or keep it for a while without one.
async fn delete(object: &Backup, nodes: &Client) -> Result<(), RequestError> {
    let id = match object.status.as_ref().and_then(|it| it.backup_id.clone()) {
        Some(id) => Some(id),
        // It may have been begun without the status saying so.
        None => {
            let all = nodes.backups().await?.backups;
            all.into_iter().find(|it| it.object == Some(owner(object))).map(|it| it.id)
        }
    };
    let Some(id) = id else { return Ok(()) };
    if !outlives(object) || nodes.status().await?.feature_level < RELEASE_LEVEL {
        return nodes.delete_backup(&id).await;
    }
    match nodes.set_backup_object(&id, None).await {
        // It has expired, or is of a cluster that is lost.
        Err(RequestError::Refused(failure)) if failure.reason == Refusal::NotFound => Ok(()),
        released => released,
    }
}

/// The backups that an object may stand for: the one of its status, or else all of its name.
async fn find(object: &Backup, nodes: &Client) -> Result<Vec<api::Backup>, RequestError> {
    match object.status.as_ref().and_then(|it| it.backup_id.as_ref()) {
        Some(id) => match nodes.backup(id).await {
            // It may be of a cluster that is lost.
            Err(RequestError::Refused(failure)) if failure.reason == Refusal::NotFound => {}
            found => return Ok(vec![found?]),
        },
        // A schedule gives no name twice.
        None if object.labels().contains_key(SCHEDULE) => return Ok(Vec::new()),
        None => {}
    }
    Ok(nodes.backups_named(object.spec.settings.store(), &object.name_any()).await?.backups)
}
