//! What to do about a `Backup` object: a pure function of the object and the backups that the nodes find.
//!
//! An object stands for one backup, for its whole life. If a backup of its name exists already, as it does when the manifests of a lost
//! cluster are applied again, the operator cannot know whether that one is meant or a new one, and a user decides. But one that
//! this cluster has kept after its object was pruned is meant.

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use stator_admin::api::{self, BackupStatus};

use super::SCHEDULE;
use crate::annotations::{ADOPT, is_deleted_now};
use crate::figures::{number, time};
use crate::kinds::{Backup, BackupObjectStatus, BackupPhase, Reason, Verdict};

/// The deadline of an object that names none.
const DEADLINE_SECONDS: i64 = 86_400;

/// See the module.
#[derive(Debug, PartialEq)]
pub(super) enum Decision<'a> {
    /// The nodes are to begin its backup.
    Begin,
    /// This is its backup.
    Describe(&'a api::Backup),
    /// A user has to decide.
    Report(Verdict),
    /// Its backup does not exist any more.
    Gone(Verdict),
    /// It has failed, for this reason.
    GiveUp(String),
}

/// What a cluster calls the object. One that is deleted and created again is another.
pub(super) fn owner(object: &Backup) -> String {
    let (namespace, uid) = (object.namespace(), object.uid());
    format!("{}/{}/{}", namespace.unwrap_or_default(), object.name_any(), uid.unwrap_or_default())
}

/// The backup that a new object takes over without a question: one of its table that an earlier object of its name has left here.
pub(super) fn pruned<'a>(
    object: &Backup,
    table: &str,
    found: &'a [api::Backup],
) -> Option<&'a api::Backup> {
    let is_new = object.status.as_ref().is_none_or(|it| it.backup_id.is_none())
        && found.iter().all(|it| it.object != Some(owner(object)));
    // Only the backups of this cluster have an ARN.
    found.iter().rfind(|it| is_new && it.released && it.arn.is_some() && it.table == table)
}

/// Whether the backup of an object that is deleted stays for some days.
pub(super) fn outlives(object: &Backup) -> bool {
    matches!(object.phase(), Some(BackupPhase::Available | BackupPhase::Damaged))
        && !object.labels().contains_key(SCHEDULE)
        && !is_deleted_now(object)
}

/// Decides. `found` has the backup of the status if that exists, and else all of the object's name, the oldest first.
pub(super) fn decide<'a>(
    object: &Backup,
    found: &'a [api::Backup],
    now: Timestamp,
) -> Decision<'a> {
    let status = object.status.clone().unwrap_or_default();
    let limit = object.spec.settings.deadline_seconds.unwrap_or(DEADLINE_SECONDS);
    let is_late =
        object.creation_timestamp().is_some_and(|it| now.duration_since(it.0).as_secs() >= limit);
    let give_up = || {
        let last = status.conditions.first().map(|it| format!(" ({})", it.message));
        let last = last.unwrap_or_default();
        Decision::GiveUp(format!(
            "it was not available within {limit} seconds{last}: make another Backup"
        ))
    };
    let is_own = |it: &&api::Backup| match &status.backup_id {
        Some(id) => it.id == *id,
        None => it.object == Some(owner(object)),
    };
    if let Some(own) = found.iter().find(is_own) {
        let is_overdue = is_late && own.status == BackupStatus::Creating;
        return if is_overdue { give_up() } else { Decision::Describe(own) };
    }
    if status.backup_id.is_some() {
        return Decision::Gone(match status.backup_expiry_date_time.filter(|it| it.0 <= now) {
            Some(at) => Verdict::stalled(Reason::BackupExpired, format!("it expired at {}", at.0)),
            None => Verdict::stalled(
                Reason::BackupGone,
                "its backup was deleted, or lost with its cluster before it was complete",
            ),
        });
    }
    let adopt = object.annotations().get(ADOPT).is_some_and(|value| value == "true");
    match found
        .iter()
        .rfind(|it| matches!(it.status, BackupStatus::Available | BackupStatus::Damaged))
    {
        Some(earlier) if adopt => Decision::Describe(earlier),
        Some(api::Backup { table, cluster, created, .. }) => {
            let text = format!(
                "a backup of this name exists, of the table {table} as the cluster {cluster} had it at {}: for this object to stand for \
                 it, set the annotation {ADOPT} to \"true\"; for a new backup, use another name",
                time(*created).0
            );
            Decision::Report(Verdict::stalled(Reason::BackupFound, text))
        }
        None if adopt => {
            let text = format!(
                "there is no backup of this name to adopt: for a new one, remove the annotation {ADOPT}"
            );
            Decision::Report(Verdict::stalled(Reason::BackupGone, text))
        }
        None if is_late => give_up(),
        None => Decision::Begin,
    }
}

/// Takes over what the nodes say of the backup of an object, and returns how that is.
pub(super) fn describe(backup: &api::Backup, status: &mut BackupObjectStatus) -> Verdict {
    let (table, created) = (&backup.table, time(backup.created));
    let (phase, verdict) = match backup.status {
        BackupStatus::Creating => {
            let text =
                format!("the nodes upload the table to the ObjectStore {}", backup.object_store);
            (BackupPhase::Creating, Verdict::reconciling(Reason::BackupCreating, text))
        }
        BackupStatus::Available => {
            let text = format!("it has the table {table} as it was at {}", created.0);
            (BackupPhase::Available, Verdict::ready(Reason::BackupAvailable, text))
        }
        // IMPORTANT: no `failure`. The backup of an object that has one is deleted.
        BackupStatus::Damaged => {
            let why = backup.failure.as_deref().unwrap_or_default();
            let text = format!("{why}: bring the objects back, or make another Backup");
            (BackupPhase::Damaged, Verdict::stalled(Reason::BackupDamaged, text))
        }
        BackupStatus::Failed => {
            let failure = backup.failure.clone().unwrap_or_default();
            status.failure = Some(failure.clone());
            (BackupPhase::Failed, Verdict::stalled(Reason::BackupFailed, failure))
        }
    };
    status.backup_status = Some(phase);
    status.backup_id = Some(backup.id.clone());
    status.backup_arn.clone_from(&backup.arn);
    status.cluster = Some(backup.cluster.clone());
    status.table_name = Some(table.clone());
    status.backup_creation_date_time = Some(created);
    status.backup_expiry_date_time = backup.expires.map(time);
    status.item_count = Some(number(backup.item_count));
    status.backup_size_bytes = Some(number(backup.size_bytes));
    status.size = Some(rounded(backup.size_bytes));
    verdict
}

/// Bytes in the largest unit of which there are at least ten.
pub(super) fn rounded(bytes: u64) -> String {
    let units = [(40, "Ti"), (30, "Gi"), (20, "Mi"), (10, "Ki")];
    let (shift, unit) =
        units.into_iter().find(|(shift, _)| bytes >> shift >= 10).unwrap_or((0, ""));
    format!("{}{unit}", bytes >> shift)
}
