//! Has the tables of a node share one request for their small packs, and merges those of all nodes (ADR 28).
//!
//! All tables begin their rounds at the same moments. The first that has a pack opens a batch, which is stored a little later. One
//! that comes too late opens the next, so a slow partition delays no other table.

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use stator_archive::{Error, Pack, SharedPack};
use stator_catalog::FeatureLevel;
use stator_model::{ArchivedTable, DEFAULT_STORE, PartitionId, TableId};
use stator_replica::Published;
use tokio::sync::OnceCell;

use super::state::lock;
use super::{Store, store};
use crate::Environment;
use crate::base::leads;

/// A batch is open for this part of the time between two rounds, and for so long at most.
const OPEN_FOR: (u32, Duration) = (5, Duration::from_millis(500));
/// Merges between two rounds of housekeeping.
const MERGES: u32 = 12;
/// The fewest rounds of uploads between two merges.
const ROUNDS_IN_A_MERGE: u32 = 4;

/// The shared packs of one store that are on their way.
#[derive(Default)]
pub(super) struct Batches {
    /// The one that takes more.
    open: Mutex<Weak<Batch>>,
    /// Held during a merge: two at a time would both copy the same packs.
    merging: tokio::sync::Mutex<()>,
}

struct Batch {
    closes: Duration,
    pack: Mutex<SharedPack>,
    /// One of its tables stores it for all. If that task ends meanwhile, the next does.
    stored: OnceCell<Result<(), Error>>,
}

/// Whether all nodes can read shared packs.
pub(super) fn is_enabled(picture: &Published) -> bool {
    picture.catalog.has_level(FeatureLevel::SHARED_PACKS)
}

/// The first multiple of `every` after a moment.
pub(super) fn next_round(after: Duration, every: Duration) -> Duration {
    let past = after.as_nanos().checked_rem(every.as_nanos()).unwrap_or(0);
    after + every.saturating_sub(Duration::from_nanos_u128(past))
}

/// Stores a pack: with those of other tables if it is small.
pub(super) async fn put(
    here: &impl Environment,
    store: &Store,
    table: &ArchivedTable,
    pack: Pack,
) -> Result<(), Error> {
    if !here.view(is_enabled) || !store.archive.should_share(&pack) {
        return store.put_pack(here, table, pack).await;
    }
    let batch = store.add_to_batch(table.id, pack, here.now());
    let put = || async {
        here.sleep(batch.closes.saturating_sub(here.now())).await;
        let shared = store.close_batch(&batch);
        store.claim(here).await?;
        store.archive.put_shared(shared).await
    };
    batch.stored.get_or_init(put).await.clone()
}

/// Whether this node has to merge shared packs. Housekeeping does that with those that the last archived table leaves.
pub(super) fn merges(picture: &Published) -> bool {
    leads(picture, PartitionId::CATALOG)
        && is_enabled(picture)
        && picture.catalog.tables().any(|table| table.archiving.is_some())
}

/// Merges them for as long as it has to.
pub(crate) async fn merge(here: &impl Environment) {
    loop {
        let round = store(here, DEFAULT_STORE).map(|it| it.declared.limits.pack_every);
        let every = here.settings().archive.housekeeping_every / MERGES;
        here.sleep(every.max(round.unwrap_or_default() * ROUNDS_IN_A_MERGE)).await;
        if !here.view(merges) {
            return;
        }
        if let Ok(store) = store(here, DEFAULT_STORE) {
            // Housekeeping merges too, and reports a failure that lasts.
            let _ = store.merge_shared(here).await;
        }
    }
}

impl Store {
    /// Stores a pack by itself.
    pub(super) async fn put_pack(
        &self,
        here: &impl Environment,
        table: &ArchivedTable,
        pack: Pack,
    ) -> Result<(), Error> {
        self.claim(here).await?;
        self.archive.put_pack(table, pack).await
    }

    pub(super) async fn merge_shared(&self, here: &impl Environment) -> Result<(), Error> {
        let _turn = self.batches.merging.lock().await;
        self.claim(here).await?;
        self.archive.keep_key().await?;
        self.archive.merge_shared(here.wall()).await
    }

    fn add_to_batch(&self, table: TableId, pack: Pack, now: Duration) -> Arc<Batch> {
        let mut open = lock(&self.batches.open);
        let batch = open.upgrade().filter(|it| !lock(&it.pack).is_full()).unwrap_or_else(|| {
            let closes = now + (self.declared.limits.pack_every / OPEN_FOR.0).min(OPEN_FOR.1);
            let pack = Mutex::new(self.archive.shared_pack());
            Arc::new(Batch { closes, pack, stored: OnceCell::new() })
        });
        lock(&batch.pack).add(table, pack);
        *open = Arc::downgrade(&batch);
        batch
    }

    /// IMPORTANT: no table is added after this, or it would note changes that were not stored.
    fn close_batch(&self, batch: &Arc<Batch>) -> SharedPack {
        let mut open = lock(&self.batches.open);
        if open.ptr_eq(&Arc::downgrade(batch)) {
            *open = Weak::new();
        }
        lock(&batch.pack).clone()
    }
}
