//! Why a replica is to be rebuilt: it is damaged, or it moves to another keyspace.

use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use super::ReplicaHandle;
use crate::patch::Patch;

const SOUND: u8 = 0;

/// What is wrong with a replica. The later one outranks the earlier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Some items cannot be decoded. That is over once all of them are replaced.
    Undecodable = 1,
    /// A file is damaged. Only a rebuild ends that.
    Lasting = 2,
    /// The replica differs from the others. So not even what it can read is good for a patch.
    Diverged = 3,
}

#[derive(Default)]
pub(super) struct Flags {
    /// A [`Damage`], or [`SOUND`].
    damage: AtomicU8,
    /// It leads, and no healthy replica could take over.
    is_last_copy: AtomicBool,
    wants_move: AtomicBool,
    /// The task that has made it owns it, so no group waits for a task that has ended.
    patch: Mutex<Weak<Patch>>,
    wants_newer_patch: AtomicBool,
}

impl ReplicaHandle {
    /// Notes that the tablet does not hold what it should. The group rebuilds the replica, which then has another handle.
    pub fn mark_damaged(&self, damage: Damage) {
        self.rebuild.damage.fetch_max(damage as u8, Ordering::AcqRel);
    }

    /// Notes that all its items can be decoded again. Other damage stays.
    pub fn mark_decodable(&self) {
        let (from, order) = (Damage::Undecodable as u8, Ordering::SeqCst);
        if self.rebuild.damage.compare_exchange(from, SOUND, order, order).is_ok() {
            self.set_last_copy(false);
        }
    }

    /// How it was [marked](Self::mark_damaged).
    pub fn damage(&self) -> Option<Damage> {
        let marked = self.rebuild.damage.load(Ordering::Acquire);
        [Damage::Undecodable, Damage::Lasting, Damage::Diverged]
            .into_iter()
            .find(|damage| *damage as u8 == marked)
    }

    /// Whether it was.
    pub fn is_damaged(&self) -> bool {
        self.rebuild.damage.load(Ordering::Acquire) != SOUND
    }

    /// Has the group rebuild this replica in another keyspace, or no longer. It serves meanwhile, and then has another handle.
    pub fn set_wants_move(&self, wants_move: bool) {
        self.rebuild.wants_move.store(wants_move, Ordering::Release);
    }

    /// Whether that is [set](Self::set_wants_move).
    pub fn wants_move(&self) -> bool {
        self.rebuild.wants_move.load(Ordering::Acquire)
    }

    /// Whether it takes a snapshot that its log would not need.
    pub(crate) fn wants_rebuild(&self) -> bool {
        self.is_damaged() || self.wants_move()
    }

    /// Whether it is damaged, and no other replica can answer in its place.
    pub fn is_last_copy(&self) -> bool {
        self.is_damaged() && !self.must_yield()
    }

    /// Whether it is damaged, and leaves requests and snapshots to other replicas. A last copy serves what it can.
    pub fn must_yield(&self) -> bool {
        self.is_damaged()
            && !self.rebuild.is_last_copy.load(Ordering::Acquire)
            && self.lease().is_some()
    }

    /// Has this last copy send its snapshots from a patch, for as long as the caller keeps that.
    pub fn offer_patch(&self, patch: &Arc<Patch>) {
        self.rebuild.wants_newer_patch.store(false, Ordering::Release);
        *self.rebuild.patch.lock().unwrap_or_else(PoisonError::into_inner) = Arc::downgrade(patch);
    }

    /// Whether its group waits for another one.
    pub fn wants_newer_patch(&self) -> bool {
        self.rebuild.wants_newer_patch.load(Ordering::Acquire)
    }

    pub(crate) fn want_newer_patch(&self) {
        self.rebuild.wants_newer_patch.store(true, Ordering::Release);
    }

    pub(crate) fn patch(&self) -> Option<Arc<Patch>> {
        let patch = self.rebuild.patch.lock().unwrap_or_else(PoisonError::into_inner).upgrade();
        patch.filter(|_| self.is_last_copy() && self.damage() == Some(Damage::Lasting))
    }

    pub(crate) fn set_last_copy(&self, is_last_copy: bool) {
        self.rebuild.is_last_copy.store(is_last_copy, Ordering::Release);
    }
}
