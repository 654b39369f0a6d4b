//! What an object store has of each cluster, by the bucket alone. Any node answers, page by page: first tables, then backups.

use std::collections::BTreeMap;
use std::time::Duration;

use stator_admin::api::{self, BackupStatus, Clusters, Contents, Failure, Instants};
use stator_archive::{Error, Promises, Span, Verifier};
use stator_model::{ArchivedTable, Backup, BackupId, BackupState, ClusterId};

use super::backups::describe;
use super::check::STEP_TIMES;
use super::stores::{cluster, failing, in_time, open, silent};
use crate::archive::{Store, described, inventory, recorded};
use crate::{Environment, within};

/// Tables that are read at the same time, and records of backups.
const AT_ONCE: (usize, usize) = (8, 32);
/// What `after` begins with: before the name of the last table, and before the id of the last backup.
const AFTER: (&str, &str) = ("table.", "backup.");

/// The clusters that have written to a store.
///
/// # Errors
/// If the store cannot be read.
pub async fn clusters(here: &impl Environment, name: &str) -> Result<Clusters, Failure> {
    let store = open(here, name)?;
    let found = in_time(here, async { store.archive.clusters().await.map_err(failing) }).await?;
    Ok(Clusters { clusters: found.iter().map(ClusterId::to_string).collect() })
}

/// One page of what it has of one of them.
///
/// # Errors
/// If the store cannot be read, or its ring lacks a key of that cluster.
pub async fn page(
    here: &impl Environment,
    name: &str,
    id: &str,
    after: Option<&str>,
) -> Result<Contents, Failure> {
    let (store, cluster) = (open(here, name)?, cluster(id)?);
    let (verifier, end) = (store.archive.verifier(), here.now() + STEP_TIMES.0);
    let reader = Reader { here, store: &store, verifier, cluster, end };
    let read = within(here, STEP_TIMES.1, reader.page(after)).await;
    read.ok_or_else(|| silent(STEP_TIMES.1))?.map_err(failing)
}

struct Reader<'a, E> {
    here: &'a E,
    store: &'a Store,
    verifier: Verifier,
    cluster: ClusterId,
    /// When the page ends.
    end: Duration,
}

impl<E: Environment> Reader<'_, E> {
    async fn page(&self, after: Option<&str>) -> Result<Contents, Error> {
        let mut page = Contents { cluster: self.cluster.to_string(), ..Contents::default() };
        if after.is_none() {
            page.inventory = inventory(self.store, self.cluster).await?;
        }
        let last_backup = after.and_then(|it| it.strip_prefix(AFTER.1)?.parse().ok());
        if last_backup.is_none() {
            let last_table = after.and_then(|it| it.strip_prefix(AFTER.0)).unwrap_or_default();
            self.add_tables(&mut page, last_table).await?;
        }
        if page.next.is_none() {
            self.add_backups(&mut page, last_backup).await?;
        }
        Ok(page)
    }

    async fn add_tables(&self, page: &mut Contents, after: &str) -> Result<(), Error> {
        let mut names = self.store.archive.table_names(self.cluster).await?;
        names.retain(|name| name.as_str() > after);
        for names in names.chunks(AT_ONCE.0) {
            let mut reads = Vec::new();
            for name in names {
                reads.push(self.tables(name));
            }
            for tables in self.here.all(reads).await {
                page.tables.extend(tables?);
            }
            if self.here.now() >= self.end {
                page.next = names.last().map(|last| format!("{}{last}", AFTER.0));
                break;
            }
        }
        Ok(())
    }

    async fn tables(&self, name: &str) -> Result<Vec<api::ArchivedTable>, Error> {
        let mut all = Vec::new();
        for table in self.store.archive.tables(self.cluster, name).await? {
            let (name, id) = (table.name.clone(), table.id.to_string());
            let named = api::ArchivedTable { name, id, ..Default::default() };
            all.push(match self.table(&table, named.clone()).await {
                Err(error @ (Error::Missing(_) | Error::Damaged { .. })) => {
                    api::ArchivedTable { problem: Some(error.to_string()), ..named }
                }
                read => read?,
            });
        }
        Ok(all)
    }

    async fn table(
        &self,
        table: &ArchivedTable,
        named: api::ArchivedTable,
    ) -> Result<api::ArchivedTable, Error> {
        let (about, _) = described(self.store, table).await?;
        let verdict = self.verifier.verify(table, &Promises::default()).await?;
        let instants = |span: &Span| Instants { from: span.from.bits(), to: span.to.bits() };
        Ok(api::ArchivedTable {
            created: about.created.0,
            has_recovery: about.settings.recovery.is_some(),
            subscribers: about.triggers.subscribers(),
            restorable: verdict.spans.iter().map(instants).collect(),
            latest: verdict.end.map(|end| end.millis().0),
            last_change: verdict.last_change.map(|it| it.millis().0),
            problem: verdict.unreadable.first().map(Error::to_string),
            ..named
        })
    }

    async fn add_backups(&self, page: &mut Contents, after: Option<BackupId>) -> Result<(), Error> {
        let mut ids = self.store.archive.backups(self.cluster).await?;
        ids.retain(|id| Some(*id) > after);
        for ids in ids.chunks(AT_ONCE.1) {
            let (mut reads, mut by_table) = (Vec::new(), BTreeMap::<_, Vec<Backup>>::new());
            for id in ids {
                reads.push(recorded(self.store, self.cluster, *id));
            }
            for record in self.here.all(reads).await {
                match record {
                    Ok(backup) => by_table.entry(backup.table.id).or_default().push(backup),
                    // Without its record nothing is known of a backup, not even its table.
                    Err(Error::Missing(_) | Error::Damaged { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
            let mut checks = Vec::new();
            for backups in by_table.values() {
                checks.push(self.verified(backups));
            }
            for backups in self.here.all(checks).await {
                page.backups.extend(backups?);
            }
            if self.here.now() >= self.end {
                page.next = ids.last().map(|last| format!("{}{last}", AFTER.1));
                break;
            }
        }
        page.backups.sort_by(|left, right| left.id.cmp(&right.id));
        Ok(())
    }

    /// Backups of one table, with the status that the bucket gives them.
    async fn verified(&self, backups: &[Backup]) -> Result<Vec<api::Backup>, Error> {
        let Some(first) = backups.first() else { return Ok(Vec::new()) };
        let instants = backups.iter().filter_map(|backup| match backup.state {
            BackupState::Available(until) => Some((backup.id, until)),
            BackupState::Begun | BackupState::Fixed(_) | BackupState::Failed(_) => None,
        });
        let promises = Promises { backups: instants.collect(), window: None };
        let table = ArchivedTable::of(self.cluster, &first.table);
        let lost = self.verifier.verify(&table, &promises).await?.lost_backups;
        let judged = |backup: &Backup| {
            let object_store = self.store.declared.name.clone();
            let described = api::Backup { object_store, ..describe(backup, self.cluster) };
            match lost.iter().find(|(id, _)| *id == backup.id) {
                Some((_, why)) => api::Backup {
                    status: BackupStatus::Damaged,
                    failure: Some(why.to_string()),
                    ..described
                },
                None => described,
            }
        };
        Ok(backups.iter().map(judged).collect())
    }
}
