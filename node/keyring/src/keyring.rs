//! Data keys: which tablet has which, and which root key wraps it.
//!
//! Only this process writes the folder, and each change goes to the keys in memory under the same lock. Ids of tables and tablets are
//! never used again, and a sealed value names its key.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use arc_swap::ArcSwap;
use aws_lc_rs::hmac;
use rpds::RedBlackTreeMapSync as SharedMap;
use stator_model::{TableId, TabletId};
use stator_store::encrypted::{Cipher, Ciphers};

use crate::files::Folder;
use crate::key::{Key, KeyId, id_in, random};
use crate::roots::{self, Refreshed, Roots};
use crate::{Error, Service};

const NODE: &str = "node";
const TABLE: &str = "table-";

/// The keys of one data directory. All its methods may wait for the disk.
pub struct Keyring {
    folder: Folder,
    roots: Roots,
    /// By table; `None` is the node. Its lock makes changes of the folder take turns.
    owners: Mutex<BTreeMap<Option<TableId>, Owned>>,
    keys: ArcSwap<Keys>,
}

struct Owned {
    key: Arc<Key>,
    /// The name of the root key that wraps it.
    root: String,
    tablets: BTreeSet<TabletId>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Stored {
    #[prost(string, tag = "1")]
    root: String,
    /// Its id and its secret, sealed together with the name of the file.
    #[prost(bytes = "vec", tag = "2")]
    sealed: Vec<u8>,
}

/// The data keys at one moment.
#[derive(Clone)]
pub struct Keys {
    node: Arc<Key>,
    by_id: SharedMap<KeyId, Arc<Key>>,
    by_tablet: SharedMap<TabletId, (Option<TableId>, Arc<Key>)>,
}

impl Keyring {
    /// Opens the keys in a folder, or makes the first if `is_new`. `services` are at least one; the first wraps all that names no other.
    ///
    /// # Errors
    /// If a service that wraps anything here does not answer, or is not among them, or a file is damaged.
    pub fn open(
        path: &Path,
        services: Vec<(String, Service)>,
        is_new: bool,
    ) -> Result<Self, Error> {
        let (folder, roots) = (Folder::open(path)?, Roots::new(services));
        if is_new && folder.read::<Stored>(NODE)?.is_none() {
            let first = roots.names().next().unwrap_or_default();
            roots.refresh(&folder, first)?;
            store(&folder, &roots, None, &Key::new(random(), random()), first)?;
        }
        let node = load(&folder, &roots, None)?;
        let mut keys = Keys {
            node: Arc::clone(&node.key),
            by_id: SharedMap::default(),
            by_tablet: SharedMap::default(),
        };
        let mut owners = BTreeMap::from([(None, node)]);
        for id in folder.list(TABLE)? {
            let table = u128::from_str_radix(&id, 16)
                .map_err(|_| folder.damaged(&format!("{TABLE}{id}")))?;
            let table = Some(TableId::from_bytes(table.to_be_bytes()));
            owners.insert(table, load(&folder, &roots, table)?);
        }
        owners
            .values()
            .for_each(|owned| keys.by_id.insert_mut(owned.key.id, Arc::clone(&owned.key)));
        roots.delete_others(&folder)?;
        Ok(Self { folder, roots, owners: Mutex::new(owners), keys: ArcSwap::from_pointee(keys) })
    }

    /// The data keys as they are now.
    pub fn keys(&self) -> Arc<Keys> {
        self.keys.load_full()
    }

    /// What masks the keys of the store.
    pub fn mask(&self) -> [u8; 16] {
        let secret =
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.keys().node.secret), b"mask");
        *secret.as_ref().first_chunk().expect("SHA-256 has 32 bytes")
    }

    /// The names of the services.
    pub fn services(&self) -> impl Iterator<Item = &str> {
        self.roots.names()
    }

    /// A tablet is of this table from now on, or of the node. If the table has no key yet, it gets one, under the root key of `service`
    /// if that is at hand.
    ///
    /// # Errors
    /// If that cannot be written.
    pub fn assign(
        &self,
        tablet: TabletId,
        table: Option<TableId>,
        service: Option<&str>,
    ) -> Result<(), Error> {
        let mut owners = self.lock();
        let mut keys = Keys::clone(&self.keys());
        let before = keys.by_tablet.get(&tablet).map(|(table, _)| *table);
        // IMPORTANT: a tablet keeps its table, whose key must stay for as long as it does.
        if before.is_some_and(|before| before.is_some() || table.is_none()) {
            return Ok(());
        }
        if !owners.contains_key(&table) {
            let of_node = owners.get(&None).map(|node| &*node.root).unwrap_or_default();
            let root =
                service.filter(|name| self.roots.get(name).is_some()).unwrap_or(of_node).to_owned();
            let id = std::iter::repeat_with(random).find(|id| !keys.by_id.contains_key(id));
            let key = Arc::new(Key::new(id.expect("it has no end"), random()));
            store(&self.folder, &self.roots, table, &key, &root)?;
            keys.by_id.insert_mut(key.id, Arc::clone(&key));
            owners.insert(table, Owned { key, root, tablets: BTreeSet::new() });
        }
        owners.entry(None).and_modify(|node| _ = node.tablets.remove(&tablet));
        if let Some(owned) = owners.get_mut(&table) {
            owned.tablets.insert(tablet);
            keys.by_tablet.insert_mut(tablet, (table, Arc::clone(&owned.key)));
        }
        self.keys.store(Arc::new(keys));
        Ok(())
    }

    /// Destroys the keys of tables without a tablet. To be called once all tablets that a start has found are assigned.
    ///
    /// # Errors
    /// If a file cannot be removed.
    pub fn destroy_unused(&self) -> Result<(), Error> {
        let tables: Vec<_> = self.lock().keys().copied().collect();
        tables.into_iter().try_for_each(|table| self.release(table, None))
    }

    /// Asks a service, and has its newest key wrap the root key. One caller at a time.
    ///
    /// # Errors
    /// If the service does not answer or refuses. All stays as it was.
    pub fn refresh(&self, service: &str) -> Result<Refreshed, Error> {
        self.roots.refresh(&self.folder, service)
    }

    /// Moves each data key under the root key that `wanted` names for its table, or for the node; `None` leaves it. Returns how many
    /// cannot be moved, because their service has never answered, or is not configured.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn rewrap(
        &self,
        wanted: impl Fn(Option<TableId>) -> Option<String>,
    ) -> Result<usize, Error> {
        let roots: Vec<_> =
            self.lock().iter().map(|(table, owned)| (*table, owned.root.clone())).collect();
        let mut waiting = 0;
        for (table, root) in roots {
            let Some(name) = wanted(table).filter(|name| *name != root) else { continue };
            if self.roots.get(&name).is_none() {
                waiting += 1;
            } else if let Some(owned) = self.lock().get_mut(&table) {
                store(&self.folder, &self.roots, table, &owned.key, &name)?;
                owned.root = name;
            }
        }
        Ok(waiting)
    }

    /// How many data keys are under the root key of a service.
    pub fn wrapped_by(&self, service: &str) -> usize {
        self.lock().values().filter(|owned| owned.root == service).count()
    }

    /// Forgets a tablet of a table, and destroys the key if none is left.
    fn release(&self, table: Option<TableId>, tablet: Option<TabletId>) -> Result<(), Error> {
        let mut owners = self.lock();
        let (Some(owned), mut keys) = (owners.get_mut(&table), Keys::clone(&self.keys())) else {
            return Ok(());
        };
        if let Some(tablet) = tablet {
            owned.tablets.remove(&tablet);
            keys.by_tablet.remove_mut(&tablet);
        }
        let is_unused = owned.tablets.is_empty() && table.is_some();
        if is_unused {
            keys.by_id.remove_mut(&owned.key.id);
            owners.remove(&table);
        }
        self.keys.store(Arc::new(keys));
        if is_unused { self.folder.remove(&file(table)) } else { Ok(()) }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Option<TableId>, Owned>> {
        self.owners.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn file(table: Option<TableId>) -> String {
    table.map_or(NODE.to_owned(), |id| {
        format!("{TABLE}{:032x}", u128::from_be_bytes(*id.as_bytes()))
    })
}

fn store(
    folder: &Folder,
    roots: &Roots,
    table: Option<TableId>,
    key: &Key,
    root: &str,
) -> Result<(), Error> {
    let (name, wrapping) =
        (file(table), roots.get(root).ok_or_else(|| folder.damaged(&roots::file(root)))?);
    let sealed = wrapping.seal(name.as_bytes(), &[&key.id[..], &key.secret].concat());
    folder.write(&name, &Stored { root: root.to_owned(), sealed })
}

fn load(folder: &Folder, roots: &Roots, table: Option<TableId>) -> Result<Owned, Error> {
    let name = file(table);
    let Stored { root, sealed } = folder.read(&name)?.ok_or_else(|| folder.damaged(&name))?;
    if !roots.is_known(folder, &root)? {
        return Err(folder.damaged(&name));
    }
    let wrapping = roots.load(folder, &root)?.ok_or_else(|| folder.damaged(&roots::file(&root)))?;
    let key = wrapping.open(name.as_bytes(), &sealed).and_then(|plain| {
        let (id, secret) = plain.split_first_chunk()?;
        Some(Key::new(*id, secret.try_into().ok()?))
    });
    Ok(Owned {
        key: Arc::new(key.ok_or_else(|| folder.damaged(&name))?),
        root,
        tablets: BTreeSet::new(),
    })
}

impl Keys {
    /// Encrypts under the key of a tablet; under the node's if there is no tablet, or it is of no table.
    pub fn encrypt(&self, tablet: Option<TabletId>, context: &[u8], plain: &[u8]) -> Vec<u8> {
        let key = tablet.and_then(|tablet| self.by_tablet.get(&tablet));
        key.map_or(&self.node, |(_, key)| key).seal(context, plain)
    }

    /// `None` if its key is not here, or it is not what was encrypted with this context.
    pub fn decrypt(&self, context: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
        self.by_id.get(&id_in(sealed)?)?.open(context, sealed)
    }
}

impl Cipher for Keys {
    fn seal(&self, tablet: TabletId, key: &[u8], value: &[u8]) -> Vec<u8> {
        self.encrypt(Some(tablet), key, value)
    }

    fn open(
        &self,
        tablet: TabletId,
        key: &[u8],
        sealed: &[u8],
    ) -> stator_store::Result<Option<Vec<u8>>> {
        match self.decrypt(key, sealed) {
            None if self.by_tablet.contains_key(&tablet) => {
                Err(stator_store::Error::Undecryptable { tablet })
            }
            opened => Ok(opened),
        }
    }
}

impl Ciphers for Keyring {
    fn current(&self) -> Arc<dyn Cipher> {
        self.keys()
    }

    fn dropped(&self, tablets: &[TabletId]) -> stator_store::Result<()> {
        let release = |tablet: &TabletId| {
            let table = self.keys().by_tablet.get(tablet).map(|(table, _)| *table);
            table.map_or(Ok(()), |table| self.release(table, Some(*tablet)))
        };
        tablets.iter().try_for_each(release).map_err(|error| stator_store::Error::Io {
            operation: "destroying a key",
            path: self.folder.path().to_owned(),
            source: std::io::Error::other(error),
        })
    }
}
