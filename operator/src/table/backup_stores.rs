//! The stores that the backups of a table go to. A lost cluster may have left backups there, so a new table waits for them.

use kube::ResourceExt;
use kube::api::ListParams;

use super::Reconciler;
use crate::backups::SCHEDULE;
use crate::clusters::{Cluster, Feature};
use crate::databases::api;
use crate::error::Error;
use crate::kinds::{Backup, BackupSchedule, Table};

impl Reconciler {
    /// Their names; none for nodes that would refuse them.
    pub(super) async fn backup_stores(
        &self,
        table: &Table,
        cluster: &Cluster,
    ) -> Result<Vec<String>, Error> {
        let (context, namespace) = (&self.context, table.namespace());
        if !context.has_backup_kinds() {
            return Ok(Vec::new());
        }
        let schedules = api(context, namespace.as_deref()).list(&ListParams::default()).await?;
        let unscheduled = ListParams::default().labels(&format!("!{SCHEDULE}"));
        let backups = api(context, namespace.as_deref()).list(&unscheduled).await?;
        let mut stores = stores(table, &schedules.items, &backups.items);
        if !stores.is_empty() && cluster.lacks(Feature::VERIFIED_BACKUPS).await?.is_some() {
            stores.clear();
        }
        Ok(stores)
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
