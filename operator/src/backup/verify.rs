//! Has a node read a backup back by the check of its archive, one step in each reconciliation.
//!
//! A node remembers the damage that it finds in a table until the next check of that table begins. So all steps go to one node, and a
//! table has one check at a time. How far that is lives in memory: the next operator begins again.

use std::collections::HashMap;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use stator_admin::api::{self, CheckArchive, CheckPosition, Checked, Reason as Refusal};
use stator_admin_client::{Client, Error as RequestError};
use tokio::time::Instant;

use crate::clusters::{Cluster, Feature};
use crate::figures::number;
use crate::kinds::{Backup, BackupObjectStatus, BackupPhase, Reason, Verdict, Verification};

/// A Backup is verified once for each value of this annotation.
pub(crate) const VERIFY: &str = "stator.dev/verify";
/// A check that takes no step for so long is given up: its object is gone, or paused.
const IDLE: Duration = Duration::from_secs(120);

pub(super) static CHECKS: LazyLock<Checks> = LazyLock::new(Checks::default);

/// The checks that are under way, by the id of their table.
#[derive(Default)]
pub(super) struct Checks(Mutex<HashMap<String, (Instant, Check)>>);

#[derive(Clone)]
struct Check {
    /// The id of the backup, and the value of its annotation.
    subject: (String, String),
    node: Client,
    /// The last step, with the objects and bytes of all.
    found: Checked,
}

/// The value of the annotation, while it has no result.
pub(crate) fn requested(object: &Backup) -> Option<&String> {
    let last = object.status.as_ref().and_then(|it| it.verification.as_ref());
    object.annotations().get(VERIFY).filter(|request| last.is_none_or(|it| it.request != **request))
}

impl Checks {
    /// Takes the next step for an available backup, if one is due. Returns what it waits for until its status has the result.
    pub(super) async fn advance(
        &self,
        object: &Backup,
        cluster: &Cluster,
        status: &mut BackupObjectStatus,
    ) -> Result<Option<Verdict>, RequestError> {
        let Some((request, id)) = requested(object).zip(status.backup_id.as_ref()) else {
            return Ok(None);
        };
        if status.backup_arn.is_none() {
            let text = format!(
                "only the backups of this cluster are verified: remove the annotation {VERIFY}"
            );
            return Ok(Some(Verdict::stalled(Reason::Refused, text)));
        }
        if let Some(verdict) = cluster.lacks(Feature::VERIFIED_BACKUPS).await? {
            return Ok(Some(verdict));
        }
        let backup = cluster.client.backup(id).await?;
        let node = fastrand::choice(&cluster.client.nodes).ok_or(RequestError::NoNode)?;
        let waits = |text: &str| Ok(Some(Verdict::reconciling(Reason::Verifying, text)));
        let Some(mut check) = self.take_turn(&backup, request, cluster.client.at(node.clone()))
        else {
            return waits("another backup of its table is verified first");
        };
        let step = CheckArchive {
            cluster: None,
            table: Some(backup.table),
            after: check.found.position.take(),
        };
        let answer = check.node.check_archive(&backup.object_store, &step).await;
        let found = answer.inspect_err(|error| {
            // Unless only the store has failed, the node may have restarted, and forgotten what it found.
            if !matches!(error, RequestError::Refused(it) if it.reason == Refusal::StoreUnavailable)
            {
                self.all().remove(&backup.table_id);
            }
        })?;
        let (objects, bytes) =
            (check.found.objects + found.objects, check.found.bytes + found.bytes);
        check.found = Checked { objects, bytes, ..found };
        if check.found.position.as_ref().is_some_and(|it| it.object.is_some()) {
            self.all().insert(backup.table_id, (Instant::now(), check));
            return waits(&format!("it is read back: {objects} objects so far"));
        }
        self.all().remove(&backup.table_id);
        let Some(result) = result(&backup.id, request, &check.found, Timestamp::now()) else {
            return waits("the node did not know it yet, and it is read again");
        };
        status.verification = Some(result);
        Ok(None)
    }

    /// The check of this backup, unless its table has another.
    fn take_turn(&self, backup: &api::Backup, request: &str, node: Client) -> Option<Check> {
        let subject = (backup.id.clone(), request.to_owned());
        let start = CheckPosition {
            table: backup.table.clone(),
            table_id: backup.table_id.clone(),
            object: Some(String::new()),
        };
        let new = Check {
            subject: subject.clone(),
            node,
            found: Checked { position: Some(start), ..Checked::default() },
        };
        let mut all = self.all();
        all.retain(|_, (last_step, _)| last_step.elapsed() < IDLE);
        let (_, check) = all.entry(backup.table_id.clone()).or_insert((Instant::now(), new));
        (check.subject == subject).then(|| check.clone())
    }

    fn all(&self) -> MutexGuard<'_, HashMap<String, (Instant, Check)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What a complete check says of a backup. One that it does not name has not passed.
fn result(id: &str, request: &str, found: &Checked, now: Timestamp) -> Option<Verification> {
    let promise = found.promises.iter().find(|it| it.backup.as_deref() == Some(id))?;
    Some(Verification {
        request: request.to_owned(),
        completion_time: Time(now),
        objects: number(found.objects),
        bytes: number(found.bytes),
        problem: promise.problem.clone(),
    })
}

/// Marks a backup that has failed its last verification. The nodes call it available: their hourly check reads no items.
pub(super) fn damage(status: &mut BackupObjectStatus) -> Option<Verdict> {
    let why = status.verification.as_ref()?.problem.as_ref()?;
    let text = format!(
        "{why}: make another Backup, or bring the objects back and give the annotation {VERIFY} a new value"
    );
    status.backup_status = Some(BackupPhase::Damaged);
    Some(Verdict::stalled(Reason::BackupDamaged, text))
}

#[cfg(test)]
mod tests {
    use stator_admin::api::Promise;

    use super::*;

    #[test]
    fn a_backup_passes_only_if_the_check_names_it_without_a_problem() {
        let promise = |id: &str, problem: Option<&str>| Promise {
            backup: Some(id.to_owned()),
            problem: problem.map(str::to_owned),
        };
        let found = Checked {
            promises: vec![promise("1", None), promise("2", Some("damaged"))],
            ..Checked::default()
        };
        let judge = |id| {
            let verification = Some(result(id, "once", &found, Timestamp::UNIX_EPOCH)?);
            let mut status = BackupObjectStatus { verification, ..Default::default() };
            Some((damage(&mut status).map(|it| it.reason), status.backup_status))
        };
        assert_eq!(judge("1"), Some((None, None)));
        assert_eq!(judge("2"), Some((Some(Reason::BackupDamaged), Some(BackupPhase::Damaged))));
        assert_eq!(judge("3"), None);
    }
}
