//! Whether a store may get another URI or endpoint: only if nothing is promised of it, or if its objects are there, too.

use std::sync::Arc;

use stator_archive::{Error, Ownership};
use stator_model::{DEFAULT_STORE, ObjectStore};

use super::promises::available;
use super::status::{Ask, ask_all};
use super::{Store, StoreError, store};
use crate::Environment;

/// Why a store must stay where it is.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unmoved {
    #[error(
        "{by} needs object store {store:?}, and the new place does not have {what}: correct the uri and the endpoint, or copy the \
         folder {cluster}/ there first. To begin with an empty store, delete the backups and disable recovery"
    )]
    Lacks { store: String, by: String, what: String, cluster: String },
    #[error("the new place cannot be used either: {0}")]
    Taken(Error),
    #[error("a new archive needs another prefix, or a folder with another name")]
    SameName,
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the new place of a store that is in use must be read first, but {0}")]
    Archive(#[from] Error),
}

/// Looks at the new place of a store, if anything needs its objects. The hourly check finds what else a copy lacks.
pub(crate) async fn check_move(
    here: &impl Environment,
    new: &Arc<ObjectStore>,
) -> Result<(), Unmoved> {
    let (cluster, backups) = here.view(|picture| {
        let all = available(&picture.catalog, &new.name).map(|(backup, _)| backup);
        let kept = all.filter(|it| it.is_kept() && it.damage.is_none());
        (picture.catalog.cluster(), kept.map(|it| it.id).collect::<Vec<_>>())
    });
    let by = match backups.first() {
        Some(id) => Some(format!("backup {id}")),
        None => user(here, &new.name).await.map(|name| format!("table {name:?}")),
    };
    let Some((by, cluster)) = by.zip(cluster) else { return Ok(()) };
    let (old, store) = (store(here, &new.name), Store::open(here, Arc::clone(new), cluster)?);
    // The old place is of no use to a past state, which begins a new archive.
    if let Ok(old) = old
        && old.past_state(here).await.is_some()
    {
        store.ownership(here).await.map_err(Unmoved::Taken)?;
        return if old.place() == store.place() { Err(Unmoved::SameName) } else { Ok(()) };
    }
    let what = match store.ownership(here).await {
        Ok(Ownership::Empty) | Err(Error::Foreign(_) | Error::PastState(_)) => {
            Some("the archive of this cluster".into())
        }
        Ok(Ownership::Marked | Ownership::Evident) => {
            let records = store.archive.backups(cluster).await?;
            let missing = backups.iter().find(|id| records.binary_search(id).is_err());
            missing.map(|id| format!("backup {id}"))
        }
        Err(error) => return Err(error.into()),
    };
    let (store, cluster) = (new.name.clone(), cluster.to_string());
    what.map_or(Ok(()), |what| Err(Unmoved::Lacks { store, by, what, cluster }))
}

/// The name of a table whose items are archived in a store. One whose uploads have never worked does not count.
async fn user(here: &impl Environment, store: &str) -> Option<String> {
    let tables: Vec<_> = here.view(|picture| picture.catalog.tables().cloned().collect());
    for table in tables {
        if store == DEFAULT_STORE
            && table.archiving.is_some()
            && ask_all(here, &Ask::about(&table)).await.all.is_some_and(|all| all.has_bases)
        {
            return Some(table.name.clone());
        }
    }
    None
}
