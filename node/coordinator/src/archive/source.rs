//! Finds what a table is to be restored from, before anything is made.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use stator_admin::api::Period;
use stator_archive::Error;
use stator_catalog::{INITIAL_PARTITIONS, NewTable, decode_about, decode_backup};
use stator_model::{
    ArchivedTable, Backup, BackupId, BackupState, ClusterId, DEFAULT_STORE, KeyRange, Loading,
    RecoverFrom, Restore, TableDefinition, TableDescription, TableOwner, TableSize, Timestamp,
    UnixMillis, Until,
};

use super::packs::size;
use super::status::{Ask, Status, Window, ask_until};
use super::{Store, StoreError, store};
use crate::{Environment, within};

mod last_backup;

/// How long the leaders of a table may take to upload its latest changes.
const UPLOAD_TIME: Duration = Duration::from_secs(3);
/// How long the archive is searched for an instant. If that is not enough the restore begins, and says so if something is missing.
const PLAN_TIME: Duration = Duration::from_secs(3);

/// What is to be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// A table of this cluster that has point-in-time recovery.
    PointInTime {
        /// The table.
        table: Arc<TableDescription>,
        /// The second; `None` for all that was acknowledged by now or, while uploads fail, all that the archive has.
        at: Option<UnixMillis>,
    },
    /// A backup of this cluster.
    Backup(BackupId),
    /// A table that a store has, whatever the catalog knows: one that was deleted, or of another cluster.
    Archived {
        /// The name of the store.
        store: String,
        /// The cluster that wrote it; `None` for this one.
        cluster: Option<ClusterId>,
        /// Its name. Of several tables of that name, the last that was made by the instant.
        table: String,
        /// The second; `None` takes each partition to the end of its log.
        at: Option<UnixMillis>,
    },
    /// A backup that a store has.
    ArchivedBackup {
        /// The name of the store.
        store: String,
        /// The cluster that made it.
        cluster: ClusterId,
        /// Its id.
        id: BackupId,
    },
}

/// Why there is no restore. Its text says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unrestorable {
    /// The table has no point-in-time recovery.
    #[error("point-in-time recovery is not enabled for table {0:?}")]
    NoRecovery(String),
    /// The second is before the table's window, or after it.
    #[error("{at} is not between {earliest} and {latest}, which is what can be restored")]
    OutsideWindow {
        /// The second.
        at: UnixMillis,
        /// `EarliestRestorableDateTime`.
        earliest: UnixMillis,
        /// `LatestRestorableDateTime`.
        latest: UnixMillis,
    },
    /// Timestamps cannot tell the second from others.
    #[error(
        "the clocks made a step, so no second from {from} to {to} can be restored: take an earlier or a later one, or the latest time"
    )]
    Unclear {
        /// The first such moment.
        from: UnixMillis,
        /// The last.
        to: UnixMillis,
    },
    /// Partitions of the table have no leader. That may pass.
    #[error("not all partitions of table {0:?} answer: try again")]
    Unavailable(String),
    /// The catalog has no such backup.
    #[error("there is no backup {0}")]
    NoBackup(BackupId),
    /// The backup is under way, or has failed.
    #[error("backup {0} is not available")]
    BackupNotAvailable(BackupId),
    /// The store has no such table of that cluster.
    #[error("object store {store:?} has no table {table:?} of cluster {cluster}{}", Others(others))]
    NotArchived {
        /// The name of the store.
        store: String,
        /// The cluster.
        cluster: ClusterId,
        /// The name of the table.
        table: String,
        /// The clusters of which it has one.
        others: Vec<ClusterId>,
    },
    /// A new table has a namesake in the archive, and its owner has not said what is to become of that.
    #[error(
        "the archive has a table {table:?} of another cluster ({}): set recoverFrom of the object store \"default\" to that id to \
         get the table back, or to None to begin empty or from restoreFrom",
        listed(clusters)
    )]
    ArchiveFound {
        /// The name of the table.
        table: String,
        /// The clusters that have written one.
        clusters: Vec<ClusterId>,
    },
    /// The store cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The store fails ([`Error::Store`], which may pass), or the archive lacks something: the instant is in a gap, or objects are damaged.
    #[error(transparent)]
    Archive(#[from] Error),
}

fn listed(clusters: &[ClusterId]) -> String {
    clusters.iter().map(ClusterId::to_string).collect::<Vec<_>>().join(", ")
}

struct Others<'a>(&'a [ClusterId]);

impl std::fmt::Display for Others<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.0.is_empty() { Ok(()) } else { write!(f, "; it has one of {}", listed(self.0)) }
    }
}

/// What a table is restored from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The table: as it is now, or as it was when it was backed up or archived last.
    pub table: Arc<TableDescription>,
    /// How much it held.
    pub size: TableSize,
    /// The restore. At the end of an archive its moment is the last that all partitions have.
    pub restore: Restore,
}

impl Source {
    /// The table that is restored. Its key must be the source's. It begins without a stream, expiry and recovery, whatever is defined.
    pub fn new_table(
        &self,
        name: String,
        mut definition: TableDefinition,
        owner: TableOwner,
        random: [u8; 32],
    ) -> NewTable {
        (definition.stream, definition.expiry_attribute, definition.settings.recovery) =
            (None, None, None);
        // Indexes need room, too.
        let partitions = NonZeroU32::new(self.size.partitions.min(INITIAL_PARTITIONS / 2));
        NewTable {
            // Items keep their locations, so that each partition reads one range of the archive.
            hash_secret: self.table.hash_secret,
            loading: Some(Loading::Restore(Box::new(self.restore.clone()))),
            ..NewTable::new(name, definition, owner, partitions.unwrap_or(NonZeroU32::MIN), random)
        }
    }

    fn new(
        store: &Store,
        cluster: ClusterId,
        (table, size): (Arc<TableDescription>, TableSize),
        until: Until,
        moment: UnixMillis,
    ) -> Self {
        let restore = Restore {
            store: store.declared.name.clone(),
            source: ArchivedTable::of(cluster, &table),
            until,
            moment,
            backup: None,
            items: size.items,
            left: Vec::new(),
            paused_expiry: None,
            problem: None,
        };
        Self { table, size, restore }
    }

    /// Whether the archive has it, as far as that can be said in time.
    async fn checked(
        mut self,
        here: &impl Environment,
        store: &Store,
    ) -> Result<Self, Unrestorable> {
        let Restore { source, until, .. } = &self.restore;
        let plan = within(here, PLAN_TIME, store.archive.plan(source, &KeyRange::ALL, *until))
            .await
            .transpose()?;
        if let Some(plan) = plan.filter(|_| self.restore.until == Until::End) {
            self.restore.moment = plan.common_until().millis();
        }
        Ok(self)
    }
}

/// Finds it, in some seconds if the store answers.
///
/// # Errors
/// If it cannot be restored, or not now.
pub async fn find(here: &impl Environment, wanted: Wanted) -> Result<Source, Unrestorable> {
    match wanted {
        Wanted::PointInTime { table, at } => point_in_time(here, table, at).await,
        Wanted::Backup(id) => {
            let backup = here.view(|picture| picture.catalog.backup(id).cloned());
            let backup = backup.ok_or(Unrestorable::NoBackup(id))?;
            let store = store(here, &backup.store)?;
            of_backup(here, &store, store.archive.cluster(), &backup).await
        }
        Wanted::Archived { store: name, cluster, table, at } => {
            let store = store(here, &name)?;
            archived(here, &store, cluster.unwrap_or_else(|| store.archive.cluster()), &table, at)
                .await
        }
        Wanted::ArchivedBackup { store: name, cluster, id } => {
            let store = store(here, &name)?;
            let backup = recorded(&store, cluster, id).await?;
            of_backup(here, &store, cluster, &backup).await
        }
    }
}

async fn point_in_time(
    here: &impl Environment,
    table: Arc<TableDescription>,
    at: Option<UnixMillis>,
) -> Result<Source, Unrestorable> {
    let now = here.wall();
    let start =
        table.window_start(now).ok_or_else(|| Unrestorable::NoRecovery(table.name.clone()))?;
    check_clear(&own_unclear(here), at)?;
    let store = store(here, DEFAULT_STORE)?;
    let (ask, deadline) = (Ask::about(&table), here.now() + UPLOAD_TIME);
    let unavailable = || Unrestorable::Unavailable(table.name.clone());
    let wanted = match at {
        Some(at) => Timestamp::before(at.min(now).whole_second()),
        None => {
            if let Some(Some(past)) = within(here, PLAN_TIME, store.past_state(here)).await {
                return Err(past.into());
            }
            let status =
                ask_until(here, &ask.clone().proven(), deadline, |it| it.all.is_some()).await;
            status.all.ok_or_else(unavailable)?.highest.max(Timestamp::before(now))
        }
    };
    let is_enough = |status: &Status| {
        status.all.is_some_and(|all| all.until >= wanted) || status.problem.is_some()
    };
    let status = ask_until(here, &ask.wanting(wanted), deadline, is_enough).await;
    let all = status.all.ok_or_else(unavailable)?;
    let Window { earliest, latest, .. } = Window::of(here, start, &status);
    let kept = here.view(|picture| picture.catalog.difference(table.id).map(|it| it.second));
    let (until, moment) = match at {
        // The second before a difference outlasts the window.
        Some(at) if Some(at.whole_second()) == kept && at < earliest.whole_second() => (wanted, at),
        Some(at) if at < start.whole_second() || at.whole_second() > now || wanted > all.until => {
            return Err(Unrestorable::OutsideWindow { at, earliest, latest });
        }
        // The earliest moment is inside of its second, which some clients round down. After a gap that is in the gap.
        Some(at) if at >= earliest || at >= earliest.whole_second() && all.gap.is_none() => {
            (wanted.max(all.opened), at)
        }
        // Before a gap, or in one.
        Some(at) => (wanted, at),
        // Uploads that fail may never bring the rest.
        None if status.problem.is_some() => {
            (wanted.min(all.until).max(all.opened), latest.min(now))
        }
        None => (wanted.max(all.opened), now),
    };
    let held = (Arc::clone(&table), size(here, &table).await);
    let source = Source::new(&store, store.archive.cluster(), held, Until::At(until), moment);
    // The restore waits for what is on its way.
    if until >= all.opened && (!all.has_own_bases || until > all.until) {
        super::status::ask_all(here, &Ask::about(&table).wanting(until)).await;
        return Ok(source);
    }
    source.checked(here, &store).await
}

/// The times that the timestamps of this cluster cannot tell apart.
pub(crate) fn own_unclear(here: &impl Environment) -> Vec<Period> {
    here.view(|picture| super::inventory::unclear(&picture.catalog))
}

/// Refuses a second that is in one of these.
pub(crate) fn check_clear(unclear: &[Period], at: Option<UnixMillis>) -> Result<(), Unrestorable> {
    let found = at.and_then(|at| unclear.iter().find(|period| period.blurs(at.whole_second().0)));
    found.map_or(Ok(()), |it| {
        Err(Unrestorable::Unclear { from: UnixMillis(it.from), to: UnixMillis(it.to) })
    })
}

async fn of_backup(
    here: &impl Environment,
    store: &Store,
    cluster: ClusterId,
    backup: &Backup,
) -> Result<Source, Unrestorable> {
    let BackupState::Available(until) = backup.state else {
        return Err(Unrestorable::BackupNotAvailable(backup.id));
    };
    let mut source = Source::new(
        store,
        cluster,
        (Arc::clone(&backup.table), backup.size),
        until,
        backup.id.created,
    );
    // The catalog looks for each backup with the id of its cluster. One of an earlier forming is not there.
    let is_known = here.view(|picture| picture.catalog.backup(backup.id).is_some());
    let is_of_earlier =
        cluster == store.archive.cluster() && !is_known && store.is_foreign(here).await?;
    source.restore.backup = (!is_of_earlier).then_some(backup.id);
    source.checked(here, store).await
}

async fn archived(
    here: &impl Environment,
    store: &Store,
    cluster: ClusterId,
    name: &str,
    at: Option<UnixMillis>,
) -> Result<Source, Unrestorable> {
    if at.is_some() {
        let listed = super::inventory(store, cluster).await?.map(|it| it.unclear);
        let own = if cluster == store.archive.cluster() { own_unclear(here) } else { Vec::new() };
        check_clear(&[own, listed.unwrap_or_default()].concat(), at)?;
    }
    let lives = lives(store, cluster, name).await?;
    let made_by_then =
        lives.iter().filter(|(table, _)| at.is_none_or(|at| table.created <= at)).count();
    let Some((table, size)) = lives.into_iter().nth(made_by_then.saturating_sub(1)) else {
        let (others, store) = (clusters_with(store, name).await?, store.declared.name.clone());
        return Err(Unrestorable::NotArchived { store, cluster, table: name.to_owned(), others });
    };
    let until = at.map_or(Until::End, Until::second);
    Source::new(store, cluster, (Arc::new(table), size), until, at.unwrap_or_default())
        .checked(here, store)
        .await
}

/// A table that a store has, known by its id, at any instant.
pub(crate) async fn by_id(
    here: &impl Environment,
    store: &Store,
    table: &ArchivedTable,
    until: Until,
) -> Result<Source, Unrestorable> {
    let (described, size) = described(store, table).await?;
    let moment = match until {
        Until::At(instant) => instant.millis(),
        Until::End => UnixMillis::default(),
    };
    Source::new(store, table.cluster, (Arc::new(described), size), until, moment)
        .checked(here, store)
        .await
}

/// A table as it was archived last.
pub(crate) async fn described(
    store: &Store,
    table: &ArchivedTable,
) -> Result<(TableDescription, TableSize), Error> {
    let ArchivedTable { cluster, name, id } = table;
    let about = decode_about(&store.archive.about(table).await?);
    about.map_err(|_| senseless(format!("{cluster}/tables/{name}/{id}/about")))
}

/// A backup as a store has its record.
pub(crate) async fn recorded(
    store: &Store,
    cluster: ClusterId,
    id: BackupId,
) -> Result<Backup, Error> {
    let backup = decode_backup(id, &store.archive.backup(cluster, id).await?);
    backup.map_err(|_| senseless(format!("{cluster}/backups/{id}")))
}

/// The tables of this name that a cluster has archived, the oldest first.
async fn lives(
    store: &Store,
    cluster: ClusterId,
    name: &str,
) -> Result<Vec<(TableDescription, TableSize)>, Error> {
    let mut lives = Vec::new();
    for table in store.archive.tables(cluster, name).await? {
        lives.push(described(store, &table).await?);
    }
    lives.sort_by_key(|(table, _)| table.created);
    Ok(lives)
}

/// What a new table with point-in-time recovery begins with: what a lost cluster wrote last, or nothing. Never nothing silently.
///
/// # Errors
/// [`Unrestorable::ArchiveFound`] until the owner of the store has decided, and while the store cannot be asked.
pub async fn lost(here: &impl Environment, name: &str) -> Result<Option<Source>, Unrestorable> {
    let store = store(here, DEFAULT_STORE)?;
    let clusters = clusters_with(&store, name).await?;
    // This cluster had the table, and its owner has deleted it.
    let is_deleted = clusters.contains(&store.archive.cluster()) && !store.is_foreign(here).await?;
    if clusters.is_empty() || is_deleted {
        return Ok(None);
    }
    match store.declared.recover_from {
        RecoverFrom::Nothing => Ok(None),
        RecoverFrom::Cluster(cluster) if clusters.contains(&cluster) => {
            let source = archived(here, &store, cluster, name, None).await?;
            // IMPORTANT: `recoverFrom` stays in manifests. If the cluster that has recovered the table is lost, too, it names old items.
            let (mut later, end) = (Vec::new(), last_seen(&store, cluster, name).await?);
            for other in clusters.into_iter().filter(|other| *other != cluster) {
                match last_seen(&store, other, name).await {
                    Ok(seen) if seen > end => later.push(other),
                    Err(error @ Error::Store(_)) => return Err(error.into()),
                    // An old archive may be under a key that is gone.
                    Ok(_) | Err(_) => {}
                }
            }
            match later.is_empty() {
                true => Ok(Some(source)),
                false => {
                    Err(Unrestorable::ArchiveFound { table: name.to_owned(), clusters: later })
                }
            }
        }
        RecoverFrom::Cluster(_) | RecoverFrom::Undecided => {
            Err(Unrestorable::ArchiveFound { table: name.to_owned(), clusters })
        }
    }
}

/// When a cluster was last seen to have a table of this name. A rehearsal has made its table later than the original, but has
/// ended earlier.
async fn last_seen(store: &Store, cluster: ClusterId, name: &str) -> Result<UnixMillis, Error> {
    let Some((table, _)) = lives(store, cluster, name).await?.pop() else {
        return Ok(UnixMillis(0));
    };
    let last = store.archive.last_change(&ArchivedTable::of(cluster, &table)).await?;
    Ok(last.map_or(table.created, |last| last.millis().max(table.created)))
}

/// The other clusters that have left a table of this name in the default store, unless its owner wants nothing of them.
///
/// # Errors
/// While the store cannot be asked.
pub async fn lost_by(here: &impl Environment, name: &str) -> Result<Vec<ClusterId>, Unrestorable> {
    let store = match store(here, DEFAULT_STORE) {
        Err(StoreError::Unknown(_)) => return Ok(Vec::new()),
        store => store?,
    };
    if store.declared.recover_from == RecoverFrom::Nothing {
        return Ok(Vec::new());
    }
    let mut clusters = clusters_with(&store, name).await?;
    clusters.retain(|cluster| *cluster != store.archive.cluster());
    Ok(clusters)
}

/// The clusters of which a store has a table of this name.
async fn clusters_with(store: &Store, name: &str) -> Result<Vec<ClusterId>, Error> {
    let mut found = Vec::new();
    for cluster in store.archive.clusters().await? {
        if !store.archive.tables(cluster, name).await?.is_empty() {
            found.push(cluster);
        }
    }
    Ok(found)
}

const fn senseless(object: String) -> Error {
    Error::Damaged { object, problem: "this release cannot read the record in it" }
}
