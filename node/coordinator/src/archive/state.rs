//! What the tasks of one node know of each other's work for the archive. None of it outlives the process.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use stator_archive::Span;
use stator_model::{TableId, Timestamp, UnixMillis};
use tokio::sync::{Notify, Semaphore};

use super::{Store, proofs};

/// Partitions that a node restores at one time. Each sorts changes in memory.
const RESTORES: usize = 2;

/// See the module.
#[derive(Debug)]
pub struct Archives {
    /// By their names. One is used only while the catalog declares it as it was opened.
    pub(super) stores: Mutex<BTreeMap<String, Arc<Store>>>,
    uploads: Mutex<BTreeMap<TableId, Weak<Upload>>>,
    /// One base is written at a time.
    pub(super) base: Semaphore,
    /// One proof is made at a time. Its turn is taken before that of its base, and outlasts it.
    pub(super) proof: Semaphore,
    pub(super) restores: Semaphore,
}

impl Default for Archives {
    fn default() -> Self {
        let (stores, uploads) = Default::default();
        let [base, proof] = [1, 1].map(Semaphore::new);
        Self { stores, uploads, base, proof, restores: Semaphore::new(RESTORES) }
    }
}

impl Archives {
    pub(super) fn begin(&self, table: TableId) -> Arc<Upload> {
        let (state, hurry, packed) = Default::default();
        let upload = Arc::new(Upload { table, state, hurry, packed });
        let mut uploads = lock(&self.uploads);
        uploads.retain(|_, upload| upload.strong_count() > 0);
        uploads.insert(table, Arc::downgrade(&upload));
        upload
    }

    pub(super) fn upload(&self, table: TableId) -> Option<Arc<Upload>> {
        lock(&self.uploads).get(&table)?.upgrade()
    }

    /// Since when something of a table waits for this node to upload it. `None` if nothing does.
    pub fn waits_since(&self, table: TableId) -> Option<UnixMillis> {
        self.upload(table)?.state().waits_since()
    }
}

/// The upload of one table.
#[derive(Debug)]
pub(super) struct Upload {
    pub(super) table: TableId,
    state: Mutex<UploadState>,
    /// The next pack is wanted now.
    pub(super) hurry: Notify,
    /// Progress was noted, or a base may be due for another reason.
    pub(super) packed: Notify,
}

#[derive(Debug, Default)]
pub(super) struct UploadState {
    /// The archive is to have all changes up to this timestamp soon.
    pub(super) wanted: Timestamp,
    /// When the oldest change was made that is being uploaded.
    pub(super) oldest: Option<UnixMillis>,
    /// Since when packs fail, and why.
    pub(super) packs_fail: Option<(UnixMillis, String)>,
    /// Likewise bases.
    pub(super) bases_fail: Option<(UnixMillis, String)>,
    /// Counts how often the archive was found to lack something.
    pub(super) doubts: u64,
    /// The last stretch of time that it was found to have lost.
    pub(super) gap: Option<Span>,
    pub(super) scrub: Option<proofs::Request>,
}

impl UploadState {
    pub(super) fn waits_since(&self) -> Option<UnixMillis> {
        let failures = self.packs_fail.iter().chain(&self.bases_fail);
        failures.map(|(since, _)| *since).chain(self.oldest).min()
    }

    pub(super) fn problem(&self) -> Option<String> {
        self.packs_fail.as_ref().or(self.bases_fail.as_ref()).map(|(_, why)| why.clone())
    }
}

impl Upload {
    pub(super) fn state(&self) -> MutexGuard<'_, UploadState> {
        lock(&self.state)
    }

    /// Has all partitions that are led here be closed up to this timestamp, and uploaded.
    pub(super) fn want(&self, until: Timestamp) {
        let mut state = self.state();
        state.wanted = state.wanted.max(until);
        // A store that fails is not asked more often for that.
        if state.packs_fail.is_none() {
            self.hurry.notify_one();
        }
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
