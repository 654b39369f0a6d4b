//! The stores that the backups of a table go to. A lost cluster may have left backups there, so a new table waits for them.

use std::sync::Arc;

use kube::ResourceExt;
use stator_admin::api::Owner;
use stator_model::DEFAULT_STORE;

use crate::annotations::is_paused;
use crate::backup::SCHEDULE;
use crate::clusters::{Cluster, Feature};
use crate::driver::{Object, Scope, read};
use crate::error::Error;
use crate::kinds::{Backup, BackupSchedule, ObjectStore, Reason, Table};

/// Their names; none for nodes that would refuse them.
pub(super) async fn of(
    table: &Table,
    cluster: &Cluster,
    scope: &Scope,
) -> Result<Vec<String>, Error> {
    if !scope.has_backup_kinds() {
        return Ok(Vec::new());
    }
    let schedules = read::list(&scope.context, &table.home(), "").await?;
    let unscheduled = read::list(&scope.context, &table.home(), &format!("!{SCHEDULE}")).await?;
    let mut stores = stores(table, &schedules, &unscheduled);
    // The first table waits for all stores: Backups that were made by hand are in no manifest.
    if cluster.tables().await?.iter().all(|it| it.owner == Owner::Api) {
        let has_default = scope.context.store_defaults.is_some();
        stores.extend(of_namespace(&scope.all(&table.home()), has_default));
    }
    if !stores.is_empty() && cluster.lacks(Feature::VERIFIED_BACKUPS).await?.is_some() {
        stores.clear();
    }
    Ok(stores)
}

/// The stores that a new database searches; none without the default one. `has_default`: the chart gives each database that.
pub(super) fn of_namespace(objects: &[Arc<ObjectStore>], has_default: bool) -> Vec<String> {
    // The chart's store is there in namespaces that never get its Secrets, too.
    let lacks_secret = |store: &ObjectStore| {
        let reasons = [Reason::WaitingForSecret, Reason::KeyMissing].map(Reason::name);
        has_default && store.conditions().iter().any(|it| reasons.contains(&&*it.reason))
    };
    let counts = |store: &ObjectStore| {
        !is_paused(store) && store.metadata.deletion_timestamp.is_none() && !lacks_secret(store)
    };
    match objects.iter().find(|it| it.name_any() == DEFAULT_STORE) {
        Some(default) if counts(default) => {
            objects.iter().filter(|it| counts(it)).map(|it| it.name_any()).collect()
        }
        None if has_default => vec![DEFAULT_STORE.to_owned()],
        Some(_) | None => Vec::new(),
    }
}

pub(super) fn stores(
    table: &Table,
    schedules: &[BackupSchedule],
    backups: &[Backup],
) -> Vec<String> {
    let schedules = schedules.iter().filter(|it| it.spec.selects(table));
    let backups = backups.iter().filter(|it| it.spec.table_ref.name == table.name_any());
    let templates = schedules.map(|it| it.spec.template.clone().unwrap_or_default());
    let settings = templates.chain(backups.map(|it| it.spec.settings.clone()));
    let mut stores: Vec<_> = settings.map(|it| it.store().to_owned()).collect();
    stores.sort();
    stores.dedup();
    stores
}
