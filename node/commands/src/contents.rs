//! `archive list`: what a store has of each cluster.

use std::process::ExitCode;

use stator_admin::api::{ArchivedTable, Contents, Instants, Period};
use stator_admin_client::Error as RequestError;
use stator_model::UnixMillis;

use super::archive::{backups, period};
use super::error::Error;
use super::{AdminCli, EXIT_FAILED, plain, report, show};

impl AdminCli {
    pub(super) async fn list_archive(
        &self,
        store: &str,
        only: Option<&str>,
    ) -> Result<ExitCode, Error> {
        let own = self.client.status().await?.cluster;
        let clusters = match only {
            Some(cluster) => vec![cluster.to_owned()],
            None => self.client.archived_clusters(store).await?.clusters,
        };
        if clusters.is_empty() {
            self.done(|| "no cluster has written to this object store".to_owned());
        }
        let mut code = ExitCode::SUCCESS;
        for cluster in clusters {
            match self.contents(store, &cluster).await {
                Ok(contents) => self.show(&contents, || words(&contents, contents.cluster == own)),
                // The others may be under keys that the ring has.
                Err(Error::Request(RequestError::Refused(failure))) => {
                    report(&format!("cluster {cluster} cannot be read: {failure}"));
                    code = ExitCode::from(EXIT_FAILED);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(code)
    }

    /// What a store has of a cluster. Prints progress if that takes long.
    pub(super) async fn contents(&self, store: &str, cluster: &str) -> Result<Contents, Error> {
        let progress = |so_far: &Contents| {
            let (tables, backups) = (so_far.tables.len(), so_far.backups.len());
            report(&format!("{cluster}: {tables} tables and {backups} backups verified so far"));
        };
        Ok(self.client.contents(plain(store)?, plain(cluster)?, progress).await?)
    }
}

fn words(contents: &Contents, is_own: bool) -> String {
    let last = contents.tables.iter().filter_map(|table| table.last_change).max();
    let last = last.map_or("no changes".to_owned(), |at| format!("last change {}", UnixMillis(at)));
    let own = if is_own { " (the id of this one)" } else { "" };
    let mut parts = vec![format!("cluster {}{own}: {last}", contents.cluster)];
    if !contents.tables.is_empty() {
        let head = ["TABLE", "ID", "RECOVERY", "CAN BE RESTORED"].map(str::to_owned).to_vec();
        parts
            .push(show::table([head].into_iter().chain(contents.tables.iter().map(row)).collect()));
    }
    if !contents.backups.is_empty() {
        parts.push(backups(&contents.backups));
    }
    parts.join("\n\n") + "\n"
}

fn row(table: &ArchivedTable) -> Vec<String> {
    let moments =
        |it: &Instants| Period { from: Instants::moment(it.from), to: Instants::moment(it.to) };
    let periods: Vec<_> = table.restorable.iter().map(moments).map(period).collect();
    let times = if periods.is_empty() { "no".to_owned() } else { periods.join(", and ") };
    let problem = table.problem.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
    let recovery = if table.has_recovery { "yes" } else { "no" };
    vec![table.name.clone(), table.id.clone(), recovery.to_owned(), times + &problem]
}
