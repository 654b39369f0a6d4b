//! What a lost cluster has left of a table without point-in-time recovery: its last backup.

use stator_archive::Error;
use stator_model::{Backup, BackupKind, BackupState, ClusterId, DEFAULT_STORE, RecoverFrom};

use super::{Source, Unrestorable, clusters_with, of_backup, recorded};
use crate::Environment;
use crate::archive::{Store, store};

/// Records of backups that are read at the same time.
const AT_ONCE: usize = 32;

impl Source {
    /// The same as [`lost`](super::lost), by the backups in the store `default` and in these.
    pub(crate) async fn last_backup(
        here: &impl Environment,
        name: &str,
        stores: &[String],
    ) -> Result<Option<Self>, Unrestorable> {
        let default = store(here, DEFAULT_STORE)?;
        let chosen = match default.declared.recover_from {
            RecoverFrom::Nothing => return Ok(None),
            RecoverFrom::Undecided => None,
            RecoverFrom::Cluster(cluster) => Some(cluster),
        };
        let (mut searched, mut found) = (vec![default], Vec::new());
        for other in stores.iter().filter(|it| *it != DEFAULT_STORE) {
            searched.push(store(here, other)?);
        }
        for store in &searched {
            for cluster in clusters_with(store, name).await? {
                // This cluster had the table, and its owner has deleted it.
                if cluster == store.archive.cluster() && !store.is_foreign(here).await? {
                    return Ok(None);
                }
                match newest(here, store, cluster, name).await {
                    Ok(backup) => found.extend(backup.map(|it| (store, cluster, it))),
                    Err(error @ Error::Store(_)) => return Err(error.into()),
                    // An old archive may be under a key that is gone.
                    Err(_) if chosen.is_some_and(|it| it != cluster) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        // IMPORTANT: only the newest counts. `recoverFrom` stays in manifests, and names old items after the next loss.
        let last = found.into_iter().max_by_key(|(_, _, backup)| backup.id);
        match last.filter(|(_, _, backup)| backup.kind != BackupKind::System) {
            None => Ok(None),
            Some((store, cluster, backup)) if chosen == Some(cluster) => {
                of_backup(here, store, cluster, &backup).await.map(Some)
            }
            Some((_, cluster, _)) => {
                Err(Unrestorable::ArchiveFound { table: name.to_owned(), clusters: vec![cluster] })
            }
        }
    }
}

/// The last complete backup that a cluster has made of a table of this name.
async fn newest(
    here: &impl Environment,
    store: &Store,
    cluster: ClusterId,
    name: &str,
) -> Result<Option<Backup>, Error> {
    for ids in store.archive.backups(cluster).await?.rchunks(AT_ONCE) {
        let mut reads = Vec::new();
        for id in ids.iter().rev() {
            reads.push(recorded(store, cluster, *id));
        }
        for record in here.all(reads).await {
            match record {
                Ok(it)
                    if it.table.name == name && matches!(it.state, BackupState::Available(_)) =>
                {
                    return Ok(Some(it));
                }
                Ok(_) | Err(Error::Missing(_) | Error::Damaged { .. }) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(None)
}
