//! The replicas here that were found damaged, until they are rebuilt.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use stator_replica::ReplicaHandle;

use crate::{Environment, Observation};

/// See the module.
#[derive(Default)]
pub(crate) struct Damaged(Mutex<Vec<Arc<ReplicaHandle>>>);

impl Damaged {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Vec<Arc<ReplicaHandle>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Marks a replica as damaged, and reports that once. Its group does the rest.
pub(crate) fn found(env: &impl Environment, handle: &Arc<ReplicaHandle>, why: &str) {
    let mut known = env.shared().state::<Damaged>().lock();
    if !handle.has_ended() && !known.iter().any(|it| Arc::ptr_eq(it, handle)) {
        handle.mark_damaged();
        known.push(Arc::clone(handle));
        env.note(Observation::ReplicaDamaged {
            partition: handle.partition(),
            why: why.to_owned(),
        });
    }
}

/// Marks a replica if a read of it has met damage. Returns whether another replica is to answer instead.
///
/// A value that cannot be decrypted or decoded is no damage: a key may be missing, or the format may be newer.
pub(crate) fn is_met<T>(
    env: &impl Environment,
    handle: &Arc<ReplicaHandle>,
    read: &stator_store::Result<T>,
) -> bool {
    let Err(stator_store::Error::Unreadable { file, offset, .. }) = read else { return false };
    found(env, handle, &format!("{} is damaged at byte {offset}", file.display()));
    handle.must_yield()
}
