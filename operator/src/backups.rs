//! The controllers of `ObjectStore`, `Backup` and `BackupSchedule` objects.
//!
//! The nodes make and keep backups, and need no operator for it. These controllers declare stores, ask for backups, and report. They begin
//! once the API server knows their kinds: until then the operator works on tables and pools alone.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::ListParams;
use kube::runtime::reflector::Store;
use tokio::sync::watch;

use crate::clusters::Feature;
use crate::context::{Context, Shared};
use crate::databases::{Databases, api, until_known, watched};
use crate::error::Error;
use crate::kinds::{Backup, BackupSchedule, NodePool, ObjectStore, Table};
use crate::process::until;

mod backup;
mod cron;
mod default_store;
mod orphans;
mod schedule;
mod store;
mod verify;

pub(crate) use backup::{FINAL, generated_name};
pub(crate) use schedule::SCHEDULE;

/// Objects of a kind that are reconciled at the same time.
const AT_ONCE: u16 = 8;
/// How soon an object that waits for something is looked at again.
const INTERVAL: Duration = Duration::from_secs(10);

/// What the controllers work with.
struct Reconciler {
    context: Shared,
    databases: Databases,
    tables: Store<Table>,
    backups: Store<Backup>,
    checks: verify::Checks,
}

/// Reconciles the objects of a namespace, or of all, until the process stops.
pub(crate) async fn run(
    context: &Shared,
    scope: Option<&str>,
    (pools, tables): (Store<NodePool>, Store<Table>),
    stopped: &watch::Receiver<bool>,
) {
    let stop = || until(stopped.clone());
    let begin = async {
        until_known("ObjectStore, Backup and BackupSchedule", || look_for_kinds(context, scope))
            .await;
        // This fails only if a controller ends, and then the process ends, too.
        let _ = tokio::join!(pools.wait_until_ready(), tables.wait_until_ready());
    };
    tokio::select! {
        () = begin => {}
        () = stop() => return,
    }
    let (stores, changed_stores) = watched::<ObjectStore>(context, scope);
    let (backups, changed_backups) = watched::<Backup>(context, scope);
    let (schedules, changed_schedules) = watched::<BackupSchedule>(context, scope);
    context.metrics.count(stores.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    context.metrics.count(backups.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    context.metrics.count(schedules.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    let databases = Databases { context: Arc::clone(context), pools, feature: Feature::BACKUPS };
    let reconciler = Arc::new(Reconciler {
        context: Arc::clone(context),
        databases,
        tables,
        backups,
        checks: verify::Checks::default(),
    });
    let providing = async {
        tokio::select! {
            () = default_store::keep(&reconciler, stores.clone()) => {}
            () = orphans::expire(&reconciler, schedules.clone()) => {}
            () = stop() => {}
        }
    };
    tokio::join!(
        store::run(&reconciler, scope, (stores.clone(), changed_stores), stop()),
        backup::run(&reconciler, changed_backups, stop()),
        schedule::run(&reconciler, scope, (schedules.clone(), changed_schedules), stop()),
        providing,
    );
}

/// Notes in the context that the API server knows the kinds, and the operator may list them, if that is so.
pub(crate) async fn look_for_kinds(context: &Context, scope: Option<&str>) -> Result<(), Error> {
    let one = ListParams::default().limit(1);
    api::<ObjectStore>(context, scope).list_metadata(&one).await?;
    api::<Backup>(context, scope).list_metadata(&one).await?;
    api::<BackupSchedule>(context, scope).list_metadata(&one).await?;
    context.note_backup_kinds();
    Ok(())
}

/// A time of a spec as the admin API has it; `None` unless it is one after 1970.
pub(crate) fn moment(text: &str) -> Option<u64> {
    text.parse::<Timestamp>().ok()?.as_millisecond().try_into().ok()
}

/// A moment of the admin API as a status has it: to the second.
pub(crate) fn time(millis: u64) -> Time {
    let second = i64::try_from(millis / 1000).ok().and_then(|it| Timestamp::from_second(it).ok());
    Time(second.unwrap_or(Timestamp::MAX))
}

/// A count of the admin API as a status has it.
pub(crate) fn number(count: impl TryInto<i64>) -> i64 {
    count.try_into().unwrap_or(i64::MAX)
}
