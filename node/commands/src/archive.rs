//! Backups, restores and the check of an archive on the command line.

use std::process::ExitCode;

use stator_admin::api::{
    Backup, Behind, CheckArchive, CheckPosition, Checked, NewBackup, Period, Promise, Recovery,
    Restoring, Table,
};
use stator_admin::cluster_restore::Goal;
use stator_model::UnixMillis;

use super::cluster_restore::Mode;
use super::error::Error;
use super::{AdminCli, EXIT_FAILED, plain, report, show};
use crate::options::{ArchiveCommand, BackupCommand, RestoreCommand};
use crate::system;

impl AdminCli {
    pub(super) async fn backup(&self, command: &BackupCommand) -> Result<(), Error> {
        match command {
            BackupCommand::List => {
                let all = self.client.backups().await?;
                self.show(&all, || backups(&all.backups));
            }
            BackupCommand::Create { table, name, object_store } => {
                let new = NewBackup {
                    object: format!("admin-{:032x}", u128::from_be_bytes(system::secret())),
                    table: table.clone(),
                    name: name.clone(),
                    object_store: object_store.clone(),
                    retention_seconds: None,
                };
                let backup = self.client.create_backup(&new).await?;
                self.show(&backup, || backup.id.clone());
            }
            BackupCommand::Delete { id } => {
                self.client.delete_backup(plain(id)?).await?;
                self.done(|| format!("there is no backup {id} any more"));
            }
        }
        Ok(())
    }

    pub(super) async fn restore(&self, command: &RestoreCommand) -> Result<ExitCode, Error> {
        match command {
            RestoreCommand::Cancel { table } => {
                self.client.cancel_restore(plain(table)?).await?;
                self.done(|| format!("{table} is being deleted"));
                Ok(ExitCode::SUCCESS)
            }
            RestoreCommand::Cluster { lost, dry_run, at, latest, accept_loss } => {
                let goal =
                    at.map_or(if *latest { Goal::Latest } else { Goal::CommonInstant }, Goal::At);
                let mode = match (dry_run, accept_loss) {
                    (true, _) => Mode::DryRun,
                    (false, true) => Mode::AcceptLoss,
                    (false, false) => Mode::Careful,
                };
                self.restore_cluster(lost, goal, mode).await
            }
            RestoreCommand::ReleaseExpiry(lost) => self.release_expiry(lost).await,
        }
    }

    pub(super) async fn archive(&self, command: &ArchiveCommand) -> Result<ExitCode, Error> {
        match command {
            ArchiveCommand::List { object_store, cluster } => {
                self.list_archive(plain(object_store)?, cluster.as_deref()).await
            }
            ArchiveCommand::Check { table, object_store, cluster } => {
                let step =
                    CheckArchive { cluster: cluster.clone(), table: table.clone(), after: None };
                self.check_archive(plain(object_store)?, step).await
            }
            ArchiveCommand::Release { table } => {
                self.client.release_difference(plain(table)?).await?;
                self.done(|| format!("no difference of {table} is kept"));
                Ok(ExitCode::SUCCESS)
            }
        }
    }

    /// Prints the findings of each table when it is done, and progress to standard error until then.
    async fn check_archive(&self, store: &str, mut step: CheckArchive) -> Result<ExitCode, Error> {
        let (mut sum, mut is_damaged) = (Checked::default(), false);
        loop {
            let found = self.client.check_archive(store, &step).await?;
            let Some(position) = found.position.clone() else { break };
            let mut unreadable = [sum.unreadable, found.unreadable].concat();
            unreadable.sort();
            unreadable.dedup();
            let (objects, bytes) = (sum.objects + found.objects, sum.bytes + found.bytes);
            sum = Checked { objects, bytes, unreadable, ..found };
            if position.object.is_some() {
                report(&format!("{}: {objects} objects so far", position.table));
            } else {
                let done = std::mem::take(&mut sum);
                is_damaged |= !done.unreadable.is_empty() || done.difference.is_some();
                is_damaged |= done.promises.iter().any(|it| it.problem.is_some());
                self.show(&done, || findings(&position, &done));
            }
            step.after = Some(position);
        }
        match step.after {
            Some(_) => Ok(if is_damaged { ExitCode::from(EXIT_FAILED) } else { ExitCode::SUCCESS }),
            None => Err(Error::NoArchive),
        }
    }
}

fn findings(CheckPosition { table, table_id, .. }: &CheckPosition, found: &Checked) -> String {
    let Checked { objects, bytes, unreadable, restorable, promises, difference, .. } = found;
    let head = format!(
        "{table} ({table_id}): {objects} objects, {bytes} bytes, {} damaged or missing",
        unreadable.len()
    );
    let times = restorable.iter().map(|it| format!("can be restored {}", period(*it)));
    let none = restorable.is_empty() && promises.is_empty();
    let none = none.then(|| "no second can be restored".to_owned());
    let lines = [head].into_iter().chain(unreadable.clone()).chain(times).chain(none);
    let lines = lines.chain(promises.iter().map(promise));
    lines.chain(difference.iter().map(ToString::to_string)).collect::<Vec<_>>().join("\n  ")
}

fn promise(Promise { backup, problem }: &Promise) -> String {
    let what = backup.as_ref().map_or("its window of recovery".into(), |id| format!("backup {id}"));
    match problem {
        Some(why) => format!("{what} CANNOT be restored: {why}"),
        None => format!("{what} can be restored"),
    }
}

pub(super) fn backups(backups: &[Backup]) -> String {
    let head = ["ID", "NAME", "TABLE", "STORE", "CREATED", "EXPIRES", "ITEMS", "BYTES", "STATUS"];
    let row = |it: &Backup| {
        let why = it.failure.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        vec![
            it.id.clone(),
            it.name.clone(),
            it.table.clone(),
            it.object_store.clone(),
            UnixMillis(it.created).to_string(),
            it.expires.map_or_else(|| "-".to_owned(), |at| UnixMillis(at).to_string()),
            it.item_count.to_string(),
            it.size_bytes.to_string(),
            format!("{}{why}", it.status.name()),
        ]
    };
    show::table(
        [head.map(str::to_owned).to_vec()].into_iter().chain(backups.iter().map(row)).collect(),
    )
}

/// The lines below the list of tables: what can be restored, what is being restored, and what is wrong with policies.
pub(super) fn notes(tables: &[Table]) -> impl Iterator<Item = String> {
    tables.iter().flat_map(|table| {
        let recovery = table.recovery.iter().flat_map(recovery);
        let restore = table.restore.iter().map(|it| restore(it, table.partitions));
        let warnings = table.policy_warnings.iter().map(|text| format!("warning: {text}"));
        let paused = table.paused_expiry.iter().map(|attribute| {
            format!("its time to live on {attribute} is paused until `restore release-expiry`")
        });
        recovery
            .chain(table.difference.iter().map(ToString::to_string))
            .chain(restore)
            .chain(paused)
            .chain(warnings)
            .map(|note| format!("{}: {note}", table.name))
    })
}

fn recovery(Recovery { window, behind, gap, proved, .. }: &Recovery) -> Vec<String> {
    let proved = match proved {
        Some(at) => Some(format!("was last proved equal to its archive at {}", UnixMillis(*at))),
        None => window.map(|_| "is not proved equal to its archive yet".to_owned()),
    };
    let window = window.map(|it| format!("can be restored {}", period(it)));
    let window = window.unwrap_or_else(|| "no second is known that can be restored".to_owned());
    let behind = behind.as_ref().map(|Behind { since, why, kept_until }| {
        let (since, until) = (UnixMillis(*since), UnixMillis(*kept_until));
        format!(
            "changes since {since} wait for the object store, and are kept until {until}: {why}"
        )
    });
    let gap = gap.map(|it| format!("the archive has a gap {}", period(it)));
    [window].into_iter().chain(behind).chain(gap).chain(proved).collect()
}

fn restore(restore: &Restoring, partitions: usize) -> String {
    let Restoring { table, expected_items, partitions_left, problem, .. } = restore;
    let why = problem.as_ref().map(|why| format!("; it does not go on: {why}")).unwrap_or_default();
    format!(
        "being restored from {table} at {}, about {expected_items} items; {partitions_left} of {partitions} partitions left{why}",
        UnixMillis(restore.moment)
    )
}

pub(super) fn period(Period { from, to }: Period) -> String {
    format!("from {} to {}", UnixMillis(from), UnixMillis(to))
}
