//! `BackupSchedule`: creates and deletes `Backup` objects. It never asks the nodes.
//!
//! A schedule finds its Backups by a label and does not own them: when it is deleted, they stay until their retention ends.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::core::PartialObjectMeta;
use kube::runtime::events::EventType;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::{Controller, watcher};
use kube::{Resource, ResourceExt};
use serde_json::json;

use self::plan::{Plan, plan};
use crate::backup::SCHEDULE;
use crate::context::{Context, MANAGER};
use crate::driver::{Kind, OUTSIDE_PACE, Object, Outcome, Scope};
use crate::error::Error;
use crate::kinds::{Backup, BackupSchedule, BackupScheduleStatus, Phase, Reason, Verdict};

mod orphans;
mod plan;
#[cfg(test)]
mod tests;

/// The annotation of Backups with the retention of their schedule, which outlives the schedule.
const RETENTION: &str = "stator.dev/retention";
/// How often a schedule looks at its tables and Backups, at least. That sends no request.
const LOOK_EVERY: Duration = Duration::from_secs(60);

impl Kind for BackupSchedule {
    /// A change of a Backup may take so long to be in the store of another watch.
    const DEBOUNCE: Duration = Duration::from_millis(200);

    async fn advance(
        &self,
        scope: &Scope,
        status: &mut BackupScheduleStatus,
    ) -> Result<Outcome, Error> {
        let (namespace, context) = (self.home(), &scope.context);
        if !scope.has_kind::<Backup>() {
            let text = "the operator cannot list Backups: install their definition";
            return Ok(Verdict::reconciling(Reason::Failing, text).into());
        }
        let Plan { create, annotate, delete, skipped, verdict, status: planned } =
            plan(self, &scope.all(&namespace), &scope.all(&namespace), Timestamp::now());
        let api = context.api::<Backup>(Some(&namespace));
        let how = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        for backup in create {
            wrote(api.create(&how, &backup).await.map(drop), context)?;
        }
        let retention =
            Patch::Merge(json!({"metadata": {"annotations": {RETENTION: self.spec.retention()}}}));
        for name in annotate {
            let patched = api.patch_metadata(&name, &PatchParams::default(), &retention).await;
            wrote(patched.map(drop), context)?;
        }
        for name in delete {
            delete_backup(&namespace, &name, context).await?;
        }
        // IMPORTANT: only now. A status that has the due time keeps the next attempt from creating its Backups.
        *status = planned;
        for note in skipped {
            context.record_event(self, EventType::Warning, "BackupSkipped", &note).await;
        }
        let pace = if verdict.phase == Phase::Reconciling { OUTSIDE_PACE } else { LOOK_EVERY };
        Ok(Outcome::after(verdict, pace).until(status.next_schedule_time.as_ref().map(|it| it.0)))
    }

    fn last_known(&self) -> BackupScheduleStatus {
        BackupScheduleStatus { next_schedule_time: None, ..self.own_status() }
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        let schedule_of = |backup: PartialObjectMeta<Backup>| {
            Some(ObjectRef::new(backup.labels().get(SCHEDULE)?).within(&backup.namespace()?))
        };
        let scheduled = watcher::Config::default().labels(SCHEDULE);
        controller.watches(scope.context.api(scope.namespace()), scheduled, schedule_of)
    }

    async fn background(scope: &Arc<Scope>) {
        orphans::expire(scope).await;
    }
}

async fn delete_backup(namespace: &str, name: &str, context: &Context) -> Result<(), Error> {
    let api = context.api::<PartialObjectMeta<Backup>>(Some(namespace));
    wrote(api.delete(name, &DeleteParams::default()).await.map(drop), context)
}

/// Counts a write. One that was made already is no failure.
fn wrote(result: kube::Result<()>, context: &Context) -> Result<(), Error> {
    match result {
        Ok(()) => context.metrics.wrote(&Backup::kind(&())),
        Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}
