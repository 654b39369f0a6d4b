//! The deletion of a `Table` object: first the nodes release its table, or delete it.
//!
//! That never takes for ever: after [`PATIENCE`], without a pool, or with the annotation [`ABANDON`] the object goes all the same. Only the
//! backup of `BackupThenDelete` is waited for as long as it takes, unless the namespace is deleted: its nodes stop at once.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::api::PostParams;
use kube::runtime::controller::Action;
use kube::runtime::events::EventType;
use kube::{Api, Resource, ResourceExt};
use stator_admin::api::{Fate, Owner, Reason as Refusal, ReleaseTable};
use stator_admin_client::Error as RequestError;

use super::{ABANDON, Reconciler, owner, status};
use crate::backups::{FINAL, generated_name};
use crate::clusters::Cluster;
use crate::error::Error;
use crate::kinds::{
    Backup, BackupPhase, BackupSettings, BackupSpec, DeletionPolicy, Reason, Reference, Table,
    Verdict,
};
use crate::node_pool::is_namespace_deleted;

/// How long an object that is deleted waits for the nodes.
pub(crate) const PATIENCE: Duration = Duration::from_secs(300);

impl Reconciler {
    /// Has the nodes release the table. An error keeps the object.
    pub(super) async fn release(&self, table: &Table, namespace: &str) -> Result<Action, Error> {
        let done = Ok(Action::await_change());
        if table.annotations().contains_key(ABANDON) {
            return done;
        }
        if table.spec.table.deletion_protection_enabled == Some(true) {
            let text =
                "it is to be deleted, and protected: set deletionProtectionEnabled to false first";
            let verdict = Verdict::stalled(Reason::DeletionProtected, text);
            self.report(table, &verdict, status::last_known(table)).await?;
            return Err(Error::Stays);
        }
        let Ok(definition) = table.spec.table.validate(&table.name_any()) else { return done };
        let failure = match self.context.clusters.get(namespace) {
            Some(cluster) => match self.release_at(table, &definition.name, &cluster).await {
                Ok(()) => return done,
                Err(Error::Cluster(error)) => error.to_string(),
                Err(error) => return Err(error),
            },
            None => "no node of the cluster answers".to_owned(),
        };
        if self.has_pool(namespace) && waited(table) < PATIENCE {
            return Err(Error::Stays);
        }
        let note = format!("the object is deleted, but the nodes do not know that: {failure}");
        self.context.record_event(table, EventType::Warning, Reason::Abandoned.name(), &note).await;
        done
    }

    async fn release_at(&self, table: &Table, name: &str, cluster: &Cluster) -> Result<(), Error> {
        let fate = match table.spec.deletion_policy.unwrap_or_default() {
            DeletionPolicy::Retain => Fate::Retain,
            DeletionPolicy::Delete => Fate::Delete,
            DeletionPolicy::BackupThenDelete => self.back_up(table, name, cluster).await?,
        };
        let release = ReleaseTable { object: owner(table), fate };
        match cluster.client.release_table(name, &release).await {
            Err(RequestError::Refused(failure)) if failure.reason == Refusal::NotFound => Ok(()),
            done => Ok(done?),
        }
    }

    /// Has the last backup of a table be made. Returns what may become of the table, or [`Error::Stays`] until that is known.
    async fn back_up(&self, table: &Table, name: &str, cluster: &Cluster) -> Result<Fate, Error> {
        let namespace = table.namespace().unwrap_or_default();
        let there = cluster.table(name).await?;
        // Nothing of the object's own is there to be backed up. The nodes delete a table that is half restored.
        if !there.is_some_and(|it| it.owner == Owner::Object(owner(table)) && it.restore.is_none())
            || is_namespace_deleted(&namespace, &self.context).await?
        {
            return Ok(Fate::Retain);
        }
        let api: Api<Backup> = Api::namespaced(self.context.client.clone(), &namespace);
        let wanted = final_backup(table);
        let backup = match api.get_opt(&wanted.name_any()).await? {
            Some(backup) => backup,
            None => api.create(&PostParams::default(), &wanted).await?,
        };
        let Some(verdict) = waits_for(&backup) else { return Ok(Fate::Delete) };
        self.report(table, &verdict, status::last_known(table)).await?;
        Err(Error::Stays)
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

/// How long ago the object was deleted.
pub(crate) fn waited(object: &impl Resource) -> Duration {
    let since = object.meta().deletion_timestamp.as_ref();
    since.map_or(Duration::ZERO, |since| {
        Duration::try_from(Timestamp::now().duration_since(since.0)).unwrap_or_default()
    })
}
