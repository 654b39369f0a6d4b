//! Object stores for operators: how they are declared, and whether they work. Any node answers, within the time of a request.

use std::sync::Arc;
use std::time::Duration;

use stator_admin::api::{self, DeclareStore, Failure, Reason, Stores};
use stator_catalog::{ArchiveCommand, Catalog};
use stator_model::{ClusterId, ObjectStore, StoreKind};

use super::archive::invalid;
use super::{CATCH_UP_TIME, unavailable};
use crate::archive::{self, Store, Unmoved};
use crate::base::catalog::catch_up;
use crate::{Environment, within};

/// How long a request of an operator waits for a store.
const STORE_TIME: Duration = Duration::from_secs(7);

/// All stores, each just probed.
///
/// # Errors
/// If the catalog is not known here.
pub async fn all(here: &impl Environment) -> Result<Stores, Failure> {
    if here.view(|picture| picture.catalog.cluster()).is_none() {
        return Err(unavailable(stator_model::PartitionId::CATALOG));
    }
    let stores = archive::stores(here);
    let mut probes = Vec::new();
    for store in &stores {
        probes.push(probed(here, store));
    }
    Ok(Stores { object_stores: here.all(probes).await })
}

/// One store as it was declared last, just probed.
///
/// # Errors
/// If there is none of this name.
pub async fn one(here: &impl Environment, name: &str) -> Result<api::Store, Failure> {
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    let missing = || Failure::new(Reason::NotFound, format!("there is no object store {name:?}"));
    let store = archive::stores(here).into_iter().find(|it| it.name == name).ok_or_else(missing)?;
    Ok(probed(here, &store).await)
}

async fn probed(here: &impl Environment, declared: &ObjectStore) -> api::Store {
    let probe = async {
        archive::probe(here, &declared.name).await.map_err(failing)?;
        // That reads an object for each start of a node, and matters only while keys are rotated.
        match declared.keys.0.len() {
            0 | 1 => Ok(declared.keys.0.keys().copied().collect()),
            _ => keys_needed(&*open(here, &declared.name)?).await,
        }
    };
    api::Store::describing(declared, in_time(here, probe).await.map_err(|it| it.message))
}

async fn keys_needed(store: &Store) -> Result<Vec<u32>, Failure> {
    let mut needed = store.archive.keys_in_use().await.map_err(failing)?;
    // Another node may use it at any moment.
    needed.extend(store.declared.keys.0.keys().next_back());
    needed.dedup();
    Ok(needed)
}

/// The command that declares a store.
pub(super) async fn put(
    here: &impl Environment,
    name: &str,
    declared: &DeclareStore,
) -> Result<ArchiveCommand, Failure> {
    let new = Arc::new(declared.validate(name).map_err(invalid)?);
    // A folder may be mounted later.
    if new.uri.kind != StoreKind::Folder {
        let unusable = |why| Failure::new(Reason::BadRequest, format!("spec: {why}"));
        here.connect(&new).map_err(unusable)?;
    }
    let old = here.view(|picture| picture.catalog.object_store(name).cloned());
    let moves = old.is_some_and(|old| !old.is_in_place_of(&new));
    if moves {
        let refused = |why: Unmoved| match why {
            Unmoved::Lacks { .. } | Unmoved::SameName => {
                Failure::new(Reason::Conflict, why.to_string())
            }
            Unmoved::Store(_) | Unmoved::Archive(_) | Unmoved::Taken(_) => failing(why),
        };
        in_time(here, async { archive::check_move(here, &new).await.map_err(refused) }).await?;
    }
    check_keys(here, &new).await?;
    Ok(if moves { ArchiveCommand::MoveStore(new) } else { ArchiveCommand::PutStore(new) })
}

/// IMPORTANT: a declaration replaces the key ring. Without a key that the archive needs, nothing could be restored, and nothing would
/// show that until it is tried.
async fn check_keys(here: &impl Environment, new: &Arc<ObjectStore>) -> Result<(), Failure> {
    let old = archive::stores(here).into_iter().find(|it| it.name == new.name);
    let keys = old.iter().flat_map(|old| &old.keys.0);
    let dropped = keys.filter(|(number, key)| new.keys.0.get(number) != Some(key));
    let dropped: Vec<u32> = dropped.map(|(number, _)| *number).collect();
    let cluster = here.view(|picture| picture.catalog.cluster());
    let Some(cluster) = cluster.filter(|_| !dropped.is_empty()) else { return Ok(()) };
    let in_use = async {
        let store = Store::open(here, Arc::clone(new), cluster).map_err(failing)?;
        // Another forming of the cluster has these keys to look after.
        if store.is_foreign(here).await.map_err(failing)? {
            return Ok(Vec::new());
        }
        // A new cluster may have got a wrong ring first. A backup in any store passes through the default one.
        let is_idle = |catalog: &Catalog| {
            catalog.backups().next().is_none() && catalog.tables().all(|it| it.archiving.is_none())
        };
        if here.view(|picture| is_idle(&picture.catalog)) {
            store.archive.drop_idle_keys().await.map_err(failing)?;
        }
        store.archive.keys_in_use().await.map_err(failing)
    };
    let in_use = in_time(here, in_use).await.map_err(|failure| {
        failing(format!("keyRing: no key is removed or changed while {failure}"))
    })?;
    let Some(number) = dropped.iter().find(|number| in_use.contains(number)) else { return Ok(()) };
    let message = format!(
        "keyRing.{number}: the archive needs this key as it was: put it back, add a higher one, and remove it once it is no longer \
         listed as needed"
    );
    Err(Failure::new(Reason::Conflict, message))
}

pub(super) fn open(here: &impl Environment, name: &str) -> Result<Arc<Store>, Failure> {
    archive::store(here, name).map_err(failing)
}

pub(super) fn cluster(id: &str) -> Result<ClusterId, Failure> {
    id.parse().map_err(|_| Failure::new(Reason::BadRequest, "cluster: is 32 hexadecimal digits"))
}

/// Waits for something that asks a store, no longer than a request may.
pub(super) async fn in_time<T: Send>(
    here: &impl Environment,
    work: impl Future<Output = Result<T, Failure>> + Send,
) -> Result<T, Failure> {
    within(here, STORE_TIME, work).await.unwrap_or_else(|| Err(silent(STORE_TIME)))
}

pub(super) fn silent(time: Duration) -> Failure {
    failing(format!("the object store does not answer within {} seconds", time.as_secs()))
}

pub(super) fn failing(why: impl ToString) -> Failure {
    Failure::new(Reason::StoreUnavailable, why.to_string())
}
