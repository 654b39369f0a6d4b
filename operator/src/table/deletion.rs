//! The deletion of a `Table` object: first the nodes release its table, or delete it.
//!
//! That never takes for ever: after five minutes, without a pool, or with the annotation [`ABANDON`] the object goes all the same. Only the
//! backup of `BackupThenDelete` is waited for as long as it takes, unless the namespace is deleted: its nodes stop at once.

use kube::ResourceExt;
use kube::api::PostParams;
use stator_admin::api::{self, Fate, Owner, Reason as Refusal, ReleaseTable};
use stator_admin_client::{Client, Error as RequestError};

use super::owner;
use crate::annotations::ABANDON;
use crate::backup::{FINAL, generated_name};
use crate::clusters::Cluster;
use crate::context::Context;
use crate::driver::sweep::{Owned, Sweep};
use crate::driver::{Object, Scope, read};
use crate::error::Error;
use crate::kinds::{
    Backup, BackupPhase, BackupSettings, BackupSpec, DeletionPolicy, Reason, Reference, Table,
    Verdict,
};

/// Has the nodes release the table. Returns why the object stays, if it does.
pub(super) async fn release(table: &Table, scope: &Scope) -> Result<Option<Verdict>, Error> {
    if table.annotations().contains_key(ABANDON) {
        return Ok(None);
    }
    if table.spec.table.deletion_protection_enabled == Some(true) {
        let text =
            "it is to be deleted, and protected: set deletionProtectionEnabled to false first";
        return Ok(Some(Verdict::stalled(Reason::DeletionProtected, text)));
    }
    let Ok(definition) = table.spec.table.validate(&table.name_any()) else { return Ok(None) };
    let failure = match scope.context.clusters.get(&table.home()) {
        Some(cluster) => {
            match release_at(table, &definition.name, &cluster, &scope.context).await {
                Err(Error::Cluster(error)) => error.to_string(),
                done => return done,
            }
        }
        None => "no node of the cluster answers".to_owned(),
    };
    scope.abandon(table, &failure).await.map(|()| None)
}

async fn release_at(
    table: &Table,
    name: &str,
    cluster: &Cluster,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    let fate = match table.spec.deletion_policy.unwrap_or_default() {
        DeletionPolicy::Retain => Fate::Retain,
        DeletionPolicy::Delete => Fate::Delete,
        DeletionPolicy::BackupThenDelete => match back_up(table, name, cluster, context).await? {
            Ok(fate) => fate,
            Err(verdict) => return Ok(Some(verdict)),
        },
    };
    match cluster.client.release_table(name, &ReleaseTable { object: owner(table), fate }).await {
        Err(RequestError::Refused(failure)) if failure.reason == Refusal::NotFound => Ok(None),
        done => Ok(done.map(|()| None)?),
    }
}

/// Has the last backup of a table be made. Returns what may become of the table, or why that is not known yet.
async fn back_up(
    table: &Table,
    name: &str,
    cluster: &Cluster,
    context: &Context,
) -> Result<Result<Fate, Verdict>, Error> {
    let (namespace, there) = (table.home(), cluster.table(name).await?);
    // Nothing of the object's own is there to be backed up. The nodes delete a table that is half restored.
    if !there.is_some_and(|it| it.owner == Owner::Object(owner(table)) && it.restore.is_none())
        || context.is_namespace_deleted(&namespace).await?
    {
        return Ok(Ok(Fate::Retain));
    }
    let wanted = final_backup(table);
    let backup = match read::get(context, &namespace, &wanted.name_any()).await? {
        Some(backup) => backup,
        None => context.api(Some(&namespace)).create(&PostParams::default(), &wanted).await?,
    };
    Ok(waits_for(&backup).map_or(Ok(Fate::Delete), Err))
}

/// Such a table serves on, and belongs to no object.
impl Sweep for Table {
    const REASON: &'static str = "TableRetained";
    const FATE: &'static str = "continues to serve";

    async fn owned(cluster: &Cluster, _: &str) -> Result<Vec<Owned>, RequestError> {
        let owned = |table: &api::Table| match &table.owner {
            Owner::Object(object) => {
                Some(Owned { name: table.name.clone(), object: object.clone() })
            }
            Owner::Retained | Owner::Api => None,
        };
        Ok(cluster.tables().await?.iter().filter_map(owned).collect())
    }

    async fn forget(orphan: &Owned, nodes: &Client) -> Result<(), RequestError> {
        let release = ReleaseTable { object: orphan.object.clone(), fate: Fate::Retain };
        nodes.release_table(&orphan.name, &release).await
    }
}

/// The Backup that a table leaves.
fn final_backup(table: &Table) -> Backup {
    let uid: String = table.uid().unwrap_or_default().chars().take(8).collect();
    let name = generated_name(&table.name_any(), &format!("final-{uid}"));
    let (table_ref, settings) = (Reference { name: table.name_any() }, BackupSettings::default());
    let mut backup = Backup::new(&name, BackupSpec { table_ref, settings, deletion_policy: None });
    backup.labels_mut().insert(FINAL.to_owned(), "true".to_owned());
    backup
}

/// Why a table cannot be deleted yet whose last Backup is this one; `None` if it can.
pub(super) fn waits_for(backup: &Backup) -> Option<Verdict> {
    let why = backup.status.as_ref().and_then(|it| it.conditions.first());
    let (name, why) =
        (backup.name_any(), why.map(|it| format!(" ({})", it.message)).unwrap_or_default());
    match backup.phase().filter(|_| backup.metadata.deletion_timestamp.is_none()) {
        Some(BackupPhase::Available) => None,
        Some(BackupPhase::Creating) | None => {
            let text = format!("the table is deleted once the Backup {name} is available{why}");
            Some(Verdict::reconciling(Reason::BackingUp, text))
        }
        Some(BackupPhase::Damaged | BackupPhase::Failed | BackupPhase::Deleted) => {
            let text = format!(
                "the table stays, because the Backup {name} cannot be restored{why}: delete that to retry, or change deletionPolicy"
            );
            Some(Verdict::stalled(Reason::BackupFailed, text))
        }
    }
}
