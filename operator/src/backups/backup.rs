//! The controller of `Backup` objects: asks the nodes for one backup for each, and reports how it is.
//!
//! [`decide`] decides from the object and the backups that the nodes find. This module does the rest.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::Event;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::{Controller, watcher};
use stator_admin::api::{self, NewBackup, RELEASE_LEVEL, Reason as Refusal};
use stator_admin_client::{Client, Error as RequestError};
use xxhash_rust::xxh3::xxh3_64;

use self::decide::{Decision, decide, describe, outlives, owner, pruned};
use super::schedule::SCHEDULE;
use super::{AT_ONCE, Reconciler, verify};
use crate::clusters::Cluster;
use crate::context::{MANAGER, RESYNC, is_paused, requeue, requeue_for};
use crate::error::Error;
use crate::kinds::{
    Backup, BackupDeletionPolicy, BackupObjectStatus, BackupPhase, Phase, Reason, Verdict,
};
use crate::table::failed;

mod decide;
#[cfg(test)]
mod tests;

/// The object waits until the nodes have deleted its backup.
const FINALIZER: &str = "stator.dev/backup";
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

pub(super) async fn run(
    reconciler: &Arc<Reconciler>,
    changed: impl Stream<Item = watcher::Result<Backup>> + Send + 'static,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    Controller::for_stream(changed, reconciler.backups.clone())
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(stop)
        .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::clone(reconciler))
        .for_each(async |_| {})
        .await;
}

async fn reconcile(backup: Arc<Backup>, reconciler: Arc<Reconciler>) -> Result<Action, Error> {
    let handle = |event| async {
        match event {
            Event::Apply(backup) => reconciler.apply_backup(&backup).await,
            Event::Cleanup(backup) => reconciler.delete_backup(&backup).await,
        }
    };
    reconciler.context.finalized(backup, FINALIZER, handle).await
}

impl Reconciler {
    async fn apply_backup(&self, object: &Backup) -> Result<Action, Error> {
        let namespace = object.namespace().unwrap_or_default();
        if self.databases.is_early(&namespace) {
            return Ok(requeue(Phase::Reconciling));
        }
        let mut status = object.status.clone().unwrap_or_default();
        if is_paused(object) {
            self.report_backup(object, &Verdict::paused(), status).await?;
            return Ok(Action::await_change());
        }
        let cluster = self.databases.cluster(&namespace).await?;
        let mut verdict = match (status.failure.clone(), &cluster) {
            (Some(failure), _) => Verdict::stalled(Reason::BackupFailed, failure),
            (None, Err(verdict)) => verdict.clone(),
            (None, Ok(it)) => self.follow(object, &it.client, &mut status).await.or_else(failed)?,
        };
        if let (Reason::BackupAvailable, Ok(cluster)) = (verdict.reason, &cluster) {
            let waits = self.checks.advance(object, cluster, &mut status).await;
            let waits = waits.or_else(|error| failed(error).map(Some))?;
            verdict = waits.or(verify::damage(&mut status)).unwrap_or(verdict);
        }
        let given_up = status.backup_id.clone().filter(|_| status.failure.is_some());
        let expiry = status.backup_expiry_date_time.clone();
        self.report_backup(object, &verdict, status).await?;
        // Only once the status has the failure. Until it is deleted, the nodes go on with a backup that is past its deadline.
        if let (Some(id), Ok(cluster)) = (given_up, cluster) {
            cluster.client.delete_backup(&id).await?;
        }
        let left =
            expiry.and_then(|it| Duration::try_from(it.0.duration_since(Timestamp::now())).ok());
        Ok(match left.filter(|left| verdict.phase == Phase::Ready && *left < RESYNC) {
            Some(left) => Action::requeue(left + super::INTERVAL),
            None => requeue_for(&verdict),
        })
    }

    /// Finds the backup of an object, or begins it.
    async fn follow(
        &self,
        object: &Backup,
        nodes: &Client,
        status: &mut BackupObjectStatus,
    ) -> Result<Verdict, RequestError> {
        let found = find(object, nodes).await?;
        let new = self.new_backup(object);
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
    fn new_backup(&self, object: &Backup) -> Option<NewBackup> {
        let table = ObjectRef::new(&object.spec.table_ref.name).within(&object.namespace()?);
        let table = self.tables.get(&table)?;
        Some(NewBackup {
            object: owner(object),
            table: table.spec.table.table_name.clone().unwrap_or_else(|| table.name_any()),
            name: object.name_any(),
            object_store: Some(object.spec.settings.store().to_owned()),
            retention_seconds: object.spec.settings.retention_seconds(),
        })
    }

    async fn delete_backup(&self, object: &Backup) -> Result<Action, Error> {
        if object.spec.deletion_policy == Some(BackupDeletionPolicy::Retain) {
            return Ok(Action::await_change());
        }
        let status = object.status.clone().unwrap_or_default();
        let delete = async |cluster: &Cluster| {
            let id = match &status.backup_id {
                Some(id) => Some(id.clone()),
                // It may have been begun without the status saying so.
                None => {
                    let all = cluster.client.backups().await?.backups;
                    all.into_iter().find(|it| it.object == Some(owner(object))).map(|it| it.id)
                }
            };
            let Some(id) = id else { return Ok(()) };
            if !outlives(object) || cluster.client.status().await?.feature_level < RELEASE_LEVEL {
                return cluster.client.delete_backup(&id).await;
            }
            match cluster.client.set_backup_object(&id, None).await {
                // It has expired, or is of a cluster that is lost.
                Err(RequestError::Refused(failure)) if failure.reason == Refusal::NotFound => {
                    Ok(())
                }
                released => released,
            }
        };
        let Some(why) = self.databases.let_go(object, delete).await? else {
            return Ok(Action::await_change());
        };
        let verdict = Verdict::stalled(Reason::InUse, format!("it is to be deleted, but {why}"));
        self.report_backup(object, &verdict, status).await?;
        Err(Error::Stays)
    }

    async fn report_backup(
        &self,
        object: &Backup,
        verdict: &Verdict,
        mut status: BackupObjectStatus,
    ) -> Result<(), Error> {
        let (generation, before) = (object.metadata.generation, status.conditions.clone());
        status.observed_generation = generation;
        status.conditions = verdict.conditions(&before, generation, Timestamp::now());
        if object.status.as_ref() != Some(&status) {
            self.context.write_status(object, MANAGER, &status).await?;
            self.context.announce(object, verdict, &before).await;
        }
        Ok(())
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
