//! The object store that a node is started with, and its temporary files. `dev` has a store; `serve` gets its stores from the catalog.

use std::path::PathBuf;
use std::sync::Arc;

use stator_archive::{Bucket, MemoryBucket, Scratch, Within};
use stator_keyring::Scrambled;
use stator_model::object_store::CREDENTIALS;
use stator_model::{DEFAULT_STORE, ObjectStore, StoreKind, StoreUri};

use crate::cli::{Dev, Storage};
use crate::clock;

/// The folder in the data directory of `dev`.
const FOLDER: &str = "objects";
/// What stands for that folder where there is no data directory.
const IN_MEMORY: &str = "/in-memory/objects";

/// See the module. All nodes of one process share it.
#[derive(Clone, Default)]
pub(crate) struct OwnStore {
    declared: Option<Arc<ObjectStore>>,
    memory: Option<Arc<MemoryBucket>>,
}

impl OwnStore {
    /// That of `dev`.
    pub(crate) fn of(dev: &Dev) -> Self {
        let folder = |bucket| StoreUri { kind: StoreKind::Folder, bucket, prefix: String::new() };
        let (uri, memory) = match (&dev.object_store, dev.storage()) {
            (Some(uri), _) => (uri.clone(), None),
            (None, Storage::Directory(data)) => {
                let path = std::path::absolute(&data).unwrap_or(data).join(FOLDER);
                (folder(path.to_string_lossy().into_owned()), None)
            }
            (None, Storage::Memory) => {
                (folder(IN_MEMORY.to_owned()), Some(Arc::new(MemoryBucket::new(clock::wall))))
            }
        };
        let mut store = ObjectStore::new(DEFAULT_STORE, uri);
        if dev.object_store.is_some() {
            let set = |name: &str| Some((name.to_owned(), std::env::var(name).ok()?));
            store.credentials.0 = CREDENTIALS.into_iter().filter_map(set).collect();
            store.region =
                std::env::var("AWS_REGION").or_else(|_| std::env::var("AWS_DEFAULT_REGION")).ok();
            store.endpoint.clone_from(&dev.object_store_endpoint);
        } else {
            // Nothing charges for requests, and tests do not want to wait.
            store.limits.uploads_per_second = u32::MAX;
        }
        Self { declared: Some(Arc::new(store)), memory }
    }

    pub(super) fn declared(&self) -> Option<Arc<ObjectStore>> {
        self.declared.clone()
    }

    /// The bucket of a store, if that is the one in memory or a folder of it.
    pub(super) fn in_memory(&self, store: &ObjectStore) -> Option<Arc<dyn Bucket>> {
        let inside = store.uri.bucket.strip_prefix(IN_MEMORY)?;
        Some(Within::folder(self.memory.clone()?, &format!("{inside}/{}", store.uri.prefix)))
    }
}

/// Temporary files in a data directory, which have no names; in memory if there is none.
pub(super) fn scratch(data: Option<PathBuf>, is_encrypted: bool) -> Scratch {
    match data {
        Some(data) if is_encrypted => {
            Arc::new(move || Ok(Box::new(Scrambled::new(tempfile::tempfile_in(&data)?))))
        }
        Some(data) => Arc::new(move || Ok(Box::new(tempfile::tempfile_in(&data)?))),
        None => stator_archive::in_memory(),
    }
}
