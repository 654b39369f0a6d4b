//! The replicas here that were found damaged, until they are rebuilt or their items can be decoded again.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use stator_model::Location;
use stator_replica::{Damage, ReplicaHandle};
use stator_store::{Error, keys};

use crate::{Environment, Observation};

/// See the module.
#[derive(Default)]
pub(crate) struct Damaged(Mutex<Vec<Arc<ReplicaHandle>>>);

impl Damaged {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Vec<Arc<ReplicaHandle>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Why a replica has [`Damage::Undecodable`].
pub(crate) const UNDECODABLE: &str = "an item cannot be decoded";

/// Marks a replica as damaged, and reports that once. Its group does the rest.
pub(crate) fn found(
    env: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    damage: Damage,
    why: &str,
) {
    if handle.has_ended() {
        return;
    }
    let mut known = env.shared().state::<Damaged>().lock();
    handle.mark_damaged(damage);
    if !known.iter().any(|it| Arc::ptr_eq(it, handle)) {
        known.push(Arc::clone(handle));
        env.note(Observation::ReplicaDamaged {
            partition: handle.partition(),
            why: why.to_owned(),
        });
    }
}

/// Marks the replica of an item that cannot be decoded. Several may share its tablet.
pub(crate) fn mark_undecodable(env: &impl Environment, error: &Error) {
    let Error::Undecodable { tablet, key } = error else { return };
    let location = keys::item_location(key).or(keys::entry_location(key)).unwrap_or_default();
    let location = Location::from_bytes(Bytes::copy_from_slice(location));
    let holds =
        |handle: &&Arc<ReplicaHandle>| handle.tablet() == *tablet && handle.contains(&location);
    if let Some(handle) = env.view(|view| view.replicas.values().find(holds).cloned()) {
        found(env, &handle, Damage::Undecodable, UNDECODABLE);
    }
}

/// Marks a replica if a read of it has met damage. Returns whether another replica is to answer instead.
///
/// A value that cannot be decrypted is no damage, for a key may be missing. Nor is a record of an unknown format.
pub(crate) fn is_met<T>(
    env: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    read: &stator_store::Result<T>,
) -> bool {
    match read {
        Err(Error::Unreadable { file, offset, .. }) => {
            let why = format!("{} is damaged at byte {offset}", file.display());
            found(env, handle, Damage::Lasting, &why);
        }
        Err(Error::Undecodable { .. }) => found(env, handle, Damage::Undecodable, UNDECODABLE),
        Ok(_) | Err(_) => return false,
    }
    handle.must_yield()
}
