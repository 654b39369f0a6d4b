//! The object stores of a run: two folders of one bucket. Nodes are started with the default one; the other has to be declared.

use std::sync::Arc;

use stator_archive::{Archive, Bucket, Within, in_memory};
use stator_model::{ClusterId, DEFAULT_STORE, ObjectStore, StoreKind, StoreUri};

use crate::bucket::RemoteBucket;
use crate::plan::{ArchivePlan, Faults};
use crate::random::Random;

/// The name of the store that holds copies of backups.
pub const SECOND_STORE: &str = "second";

/// See the module. All nodes share them with the world.
pub struct Stores {
    /// How tables are archived.
    pub plan: ArchivePlan,
    /// The bucket.
    pub bucket: Arc<RemoteBucket>,
}

impl Stores {
    /// Empty ones.
    pub fn new(plan: ArchivePlan, random: Random) -> Self {
        let stores = Self { plan, bucket: Arc::new(RemoteBucket::new(random)) };
        stores.set_calm(false);
        stores
    }

    /// Whether nothing goes wrong from now on.
    pub fn set_calm(&self, is_calm: bool) {
        self.bucket.set_faults(if is_calm { Faults::default() } else { self.plan.faults });
    }

    /// How the store of this name is declared.
    pub fn declared(&self, name: &str) -> Arc<ObjectStore> {
        let (bucket, prefix) = ("world".to_owned(), name.to_owned());
        let mut store = ObjectStore::new(name, StoreUri { kind: StoreKind::S3, bucket, prefix });
        store.limits.pack_every = self.plan.pack_every;
        let key = if name == DEFAULT_STORE { [1; 32] } else { [2; 32] };
        store.keys.0.extend(self.plan.is_encrypted.then_some((1, key)));
        Arc::new(store)
    }

    /// A store as nodes reach it.
    pub fn connect(&self, store: &ObjectStore) -> Arc<dyn Bucket> {
        Within::folder(Arc::<RemoteBucket>::clone(&self.bucket), &store.uri.prefix)
    }

    /// The store of this name as the checks read it: at once, and without faults.
    pub fn open(&self, name: &str, cluster: ClusterId, random: &mut Random) -> Archive {
        self.open_through((self.folder(name), name), cluster, random)
    }

    /// Its objects, in the same way.
    pub fn folder(&self, name: &str) -> Arc<dyn Bucket> {
        Within::folder(self.bucket.objects(), name)
    }

    /// The store of this name, with its objects read from this bucket.
    pub fn open_through(
        &self,
        (bucket, name): (Arc<dyn Bucket>, &str),
        cluster: ClusterId,
        random: &mut Random,
    ) -> Archive {
        let keys = (self.declared(name).keys.0.clone(), random.secret());
        Archive::new(bucket, cluster, keys, (self.plan.sizes, in_memory()))
    }
}
