//! The stores that the backups of a table go to. A lost cluster may have left backups there, so a new table waits for them.

use kube::ResourceExt;

use crate::backup::SCHEDULE;
use crate::clusters::{Cluster, Feature};
use crate::driver::{Object, Scope, read};
use crate::error::Error;
use crate::kinds::{Backup, BackupSchedule, Table};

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
    if !stores.is_empty() && cluster.lacks(Feature::VERIFIED_BACKUPS).await?.is_some() {
        stores.clear();
    }
    Ok(stores)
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
