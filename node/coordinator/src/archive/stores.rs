//! The object stores of a node: those of the catalog, and the one that the node was started with. A store whose declaration changes is
//! opened anew, so that new credentials and keys need no restart.

use std::fmt;
use std::sync::{Arc, OnceLock};

use stator_archive::{Archive, BucketError};
use stator_model::{ClusterId, DEFAULT_STORE, HashSecret, ObjectStore};
use tokio::sync::Mutex;

use super::claims::{CLAIM_EVERY, Claims};
use super::housekeeping_failed;
use super::sharing::Batches;
use super::state::lock;
use crate::archive::Archives;
use crate::{Environment, Task};

/// An object store that is open.
pub struct Store {
    /// How it is declared.
    pub declared: Arc<ObjectStore>,
    /// What is in it.
    pub archive: Archive,
    /// Locked during a claim, so that the uploads of all tables make one.
    pub(super) claims: Mutex<Claims>,
    /// Set by the first claim of this process here.
    pub(super) has_claimed: OnceLock<()>,
    pub(super) batches: Batches,
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.declared.fmt(f)
    }
}

/// A store cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// There is none of this name.
    #[error(
        "there is no object store {0:?}: apply an ObjectStore of that name, or declare one with `stator-node admin object-store put`"
    )]
    Unknown(String),
    /// It cannot be opened as it is declared.
    #[error("object store {0:?} cannot be opened: {1}")]
    Unusable(String, BucketError),
}

/// The store of this name. Sends no request.
///
/// # Errors
/// If there is none, with what to configure.
pub fn store(here: &impl Environment, name: &str) -> Result<Arc<Store>, StoreError> {
    let (declared, cluster) = here
        .view(|picture| (picture.catalog.object_store(name).cloned(), picture.catalog.cluster()));
    let declared = declared.or_else(|| here.own_store().filter(|_| name == DEFAULT_STORE));
    let mut open = lock(&here.shared().state::<Archives>().stores);
    let Some((declared, cluster)) = declared.zip(cluster) else {
        open.remove(name);
        return Err(StoreError::Unknown(name.to_owned()));
    };
    if let Some(store) = open.get(name).filter(|store| store.declared == declared) {
        return Ok(Arc::clone(store));
    }
    let store = Arc::new(Store::open(here, declared, cluster)?);
    open.insert(name.to_owned(), Arc::clone(&store));
    Ok(store)
}

/// All stores, in order of their names.
pub fn stores(here: &impl Environment) -> Vec<Arc<ObjectStore>> {
    let mut all: Vec<_> = here.view(|picture| picture.catalog.object_stores().cloned().collect());
    if all.iter().all(|store| store.name != DEFAULT_STORE) {
        all.extend(here.own_store());
        all.sort_by(|left, right| left.name.cmp(&right.name));
    }
    all
}

/// Looks for the data keys of this node in their stores, for ever. One that a bucket has lost is only in memory, and would go with
/// the crash for which the backups were made. A node that has stopped to upload must look, too.
pub(crate) async fn keep_keys(here: &impl Environment) {
    loop {
        here.sleep(CLAIM_EVERY.min(here.settings().archive.housekeeping_every)).await;
        let look = async {
            for declared in stores(here) {
                let Ok(store) = store(here, &declared.name) else { continue };
                if let Err(error) = store.archive.keep_key().await {
                    housekeeping_failed(here, Task::DataKeys, &declared.name, error.to_string());
                }
            }
        };
        Task::DataKeys.round(here, look).await;
    }
}

impl Store {
    /// Sends no request.
    pub(crate) fn open(
        here: &impl Environment,
        declared: Arc<ObjectStore>,
        cluster: ClusterId,
    ) -> Result<Self, StoreError> {
        let unusable = |error| StoreError::Unusable(declared.name.clone(), error);
        let bucket = here.connect(&declared).map_err(unusable)?;
        let keys = (declared.keys.0.clone(), here.secret());
        let archive =
            Archive::new(bucket, cluster, keys, (here.settings().archive.sizes, here.scratch()));
        let (claims, has_claimed, batches) = Default::default();
        Ok(Self { declared, archive, claims, has_claimed, batches })
    }

    /// A number that is another one if the archive is elsewhere. A node's own folder moves with its data directory.
    pub(super) fn place(&self) -> u64 {
        let uri = &self.declared.uri;
        let is_folder = uri.kind == stator_model::StoreKind::Folder;
        let text =
            if is_folder { uri.bucket.rsplit('/').take(1).collect() } else { uri.to_string() };
        HashSecret::from_bytes([0; 16]).hash(text.as_bytes()).0
    }
}
