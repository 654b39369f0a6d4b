//! The controller of `BackupSchedule` objects: creates and deletes `Backup` objects. It never asks the nodes.
//!
//! A schedule finds its Backups by a label and does not own them: when it is deleted, they stay until their retention ends.

use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::core::PartialObjectMeta;
use kube::runtime::controller::{Action, Config};
use kube::runtime::events::EventType;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::{Controller, watcher};
use kube::{Resource, ResourceExt};
use serde_json::json;

use self::plan::{Plan, plan};
use super::{AT_ONCE, Reconciler, api};
use crate::context::MANAGER;
use crate::error::Error;
use crate::kinds::{Backup, BackupSchedule, Phase};

mod plan;
#[cfg(test)]
mod tests;

pub(super) use plan::is_available;

/// The label of Backups with the name of the schedule that created them.
pub(crate) const SCHEDULE: &str = "stator.dev/schedule";
/// Their annotation with its retention, which outlives the schedule.
pub(super) const RETENTION: &str = "stator.dev/retention";
/// How often a schedule looks at its tables and Backups, at least. That sends no request.
const LOOK_EVERY: Duration = Duration::from_secs(60);
/// How long a change of a Backup may take to be in the store of another watch.
const SETTLE: Duration = Duration::from_millis(200);

pub(super) async fn run(
    reconciler: &Arc<Reconciler>,
    scope: Option<&str>,
    (schedules, changed): (
        Store<BackupSchedule>,
        impl Stream<Item = watcher::Result<BackupSchedule>> + Send + 'static,
    ),
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let schedule_of = |backup: PartialObjectMeta<Backup>| {
        Some(ObjectRef::new(backup.labels().get(SCHEDULE)?).within(&backup.namespace()?))
    };
    let scheduled = watcher::Config::default().labels(SCHEDULE);
    Controller::for_stream(changed, schedules)
        .watches(api(&reconciler.context, scope), scheduled, schedule_of)
        .with_config(Config::default().concurrency(AT_ONCE).debounce(SETTLE))
        .graceful_shutdown_on(stop)
        .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::clone(reconciler))
        .for_each(async |_| {})
        .await;
}

async fn reconcile(schedule: Arc<BackupSchedule>, all: Arc<Reconciler>) -> Result<Action, Error> {
    all.context.measure(&*schedule, all.follow_schedule(&schedule)).await
}

impl Reconciler {
    async fn follow_schedule(&self, schedule: &BackupSchedule) -> Result<Action, Error> {
        // This fails only if a controller ends, and then the process ends, too.
        let _ = self.backups.wait_until_ready().await;
        let (namespace, now) = (schedule.namespace(), Timestamp::now());
        let (mut tables, mut backups) = (self.tables.state(), self.backups.state());
        tables.retain(|it| it.namespace() == namespace);
        backups.retain(|it| it.namespace() == namespace);
        let Plan { create, annotate, delete, skipped, verdict, mut status } =
            plan(schedule, &tables, &backups, now);
        let api = api::<Backup>(&self.context, namespace.as_deref());
        let how = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        for backup in create {
            self.wrote(api.create(&how, &backup).await.map(drop))?;
        }
        let retention = Patch::Merge(
            json!({"metadata": {"annotations": {RETENTION: schedule.spec.retention()}}}),
        );
        for name in annotate {
            self.wrote(
                api.patch_metadata(&name, &PatchParams::default(), &retention).await.map(drop),
            )?;
        }
        for name in delete {
            self.wrote(api.delete(&name, &DeleteParams::default()).await.map(drop))?;
        }
        let (generation, before) = (schedule.metadata.generation, status.conditions.clone());
        status.observed_generation = generation;
        status.conditions = verdict.conditions(&before, generation, now);
        if schedule.status.as_ref() != Some(&status) {
            self.context.write_status(schedule, MANAGER, &status).await?;
            self.context.announce(schedule, &verdict, &before).await;
        }
        for note in skipped {
            self.context.record_event(schedule, EventType::Warning, "BackupSkipped", &note).await;
        }
        let pace = if verdict.phase == Phase::Reconciling { super::INTERVAL } else { LOOK_EVERY };
        let left = status.next_schedule_time.map(|next| next.0.duration_since(Timestamp::now()));
        let left = left.map(|left| Duration::try_from(left).unwrap_or_default());
        Ok(Action::requeue(left.map_or(pace, |left| left.min(pace))))
    }

    /// Counts a write. One that was made already is no failure.
    pub(super) fn wrote(&self, result: kube::Result<()>) -> Result<(), Error> {
        match result {
            Ok(()) => self.context.metrics.wrote(&Backup::kind(&())),
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}
