//! Backups whose schedule was deleted or renamed: each is deleted at the end of the retention that it carries.

use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::DeleteParams;
use kube::runtime::reflector::Store;
use tokio::time::{MissedTickBehavior, interval};

use super::schedule::{RETENTION, SCHEDULE, is_available};
use super::{INTERVAL, Reconciler, api};
use crate::context::is_paused;
use crate::kinds::{Backup, BackupSchedule};

/// Deletes those that have expired. Never ends.
pub(super) async fn expire(reconciler: &Reconciler, schedules: Store<BackupSchedule>) {
    // This fails only if a controller ends, and then the process ends, too.
    let _ = tokio::join!(schedules.wait_until_ready(), reconciler.backups.wait_until_ready());
    let mut looks = interval(INTERVAL);
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        looks.tick().await;
        let backups = reconciler.backups.state();
        for backup in expired(&schedules.state(), &backups, Timestamp::now()) {
            let (name, namespace) = (backup.name_any(), backup.namespace());
            let api = api::<Backup>(&reconciler.context, namespace.as_deref());
            if let Err(error) =
                reconciler.wrote(api.delete(&name, &DeleteParams::default()).await.map(drop))
            {
                tracing::warn!(name, namespace, %error, "cannot delete a Backup that has expired");
            }
        }
    }
}

pub(super) fn expired<'a>(
    schedules: &[Arc<BackupSchedule>],
    backups: &'a [Arc<Backup>],
    now: Timestamp,
) -> Vec<&'a Backup> {
    let scheduled = backups.iter().map(|it| &**it).filter(|it| {
        it.labels().contains_key(SCHEDULE) && it.metadata.deletion_timestamp.is_none()
    });
    let is_old = |backup: &Backup| {
        let retention =
            backup.annotations().get(RETENTION).and_then(|it| stator_admin::seconds_or_days(it));
        let age = backup.creation_timestamp().map(|it| now.duration_since(it.0).as_secs());
        age.zip(retention).is_some_and(|(age, retention)| age >= retention.into())
    };
    let has_schedule = |backup: &Backup| {
        schedules.iter().any(|it| {
            it.metadata.namespace == backup.metadata.namespace
                && it.metadata.name.as_ref() == backup.labels().get(SCHEDULE)
        })
    };
    // IMPORTANT: the newest of a table in a store stays, however old it is.
    let has_successor = |backup: &Backup| {
        scheduled.clone().any(|it| {
            it.metadata.namespace == backup.metadata.namespace
                && it.spec.table_ref == backup.spec.table_ref
                && it.spec.settings.store() == backup.spec.settings.store()
                && it.creation_timestamp() > backup.creation_timestamp()
                && is_available(it)
        })
    };
    scheduled
        .clone()
        .filter(|it| is_old(it) && !is_paused(*it) && !has_schedule(it) && has_successor(it))
        .collect()
}
