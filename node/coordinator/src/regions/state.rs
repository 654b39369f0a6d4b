//! What the tasks of a node show of their work for other regions: to the leader of the catalog, to operators, and in metrics.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use stator_model::{PartitionId, RegionId, TableId, UnixMillis};

use super::message::Standing;

/// A partition of a table, and the member that it ships to.
pub(super) type Lane = (TableId, RegionId, PartitionId);

/// See the module.
#[derive(Debug, Default)]
pub struct Regions {
    standings: Mutex<BTreeMap<Lane, Standing>>,
    /// The tombstones in the partitions that are led here, as the last sweep has counted them.
    tombstones: Mutex<BTreeMap<TableId, u64>>,
}

/// What waits for a member in the partitions that are led here.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Backlog {
    /// When the oldest write of it was made.
    pub since: Option<UnixMillis>,
    /// Bytes of its change records.
    pub bytes: u64,
    /// Whether it waits because clocks differ.
    pub is_clock_skewed: bool,
}

impl Backlog {
    pub(super) fn of<'a>(standings: impl Iterator<Item = &'a Standing> + Clone) -> Self {
        Self {
            since: standings.clone().filter_map(|it| it.waits_since).min().map(UnixMillis),
            bytes: standings.clone().fold(0, |sum, it| it.pending_bytes.saturating_add(sum)),
            is_clock_skewed: standings.into_iter().any(|it| it.is_clock_skewed),
        }
    }
}

/// Shows the standing of a lane, until it is dropped.
pub(super) struct Shown<'a>(&'a Regions, Lane);

impl Regions {
    /// What waits for a member of a table.
    pub fn backlog(&self, table: TableId, peer: RegionId) -> Backlog {
        Backlog::of(self.standings(table).iter().filter(|it| it.peer == u32::from(peer.0)))
    }

    /// The tombstones of a table.
    pub fn tombstones(&self, table: TableId) -> u64 {
        lock(&self.tombstones).get(&table).copied().unwrap_or(0)
    }

    pub(super) fn set_tombstones(&self, counted: BTreeMap<TableId, u64>) {
        *lock(&self.tombstones) = counted;
    }

    pub(super) fn standings(&self, table: TableId) -> Vec<Standing> {
        let all = lock(&self.standings);
        let from = all.range((table, RegionId::HERE, PartitionId::new(0))..);
        from.take_while(|((of, ..), _)| *of == table).map(|(_, it)| it.clone()).collect()
    }

    pub(super) fn change(&self, lane: Lane, change: impl FnOnce(&mut Standing)) {
        if let Some(standing) = lock(&self.standings).get_mut(&lane) {
            change(standing);
        }
    }

    pub(super) fn show(&self, lane: Lane, standing: Standing) -> Shown<'_> {
        lock(&self.standings).insert(lane, standing);
        Shown(self, lane)
    }
}

impl Shown<'_> {
    pub(super) fn change(&self, change: impl FnOnce(&mut Standing)) {
        self.0.change(self.1, change);
    }
}

impl Drop for Shown<'_> {
    fn drop(&mut self) {
        lock(&self.0.standings).remove(&self.1);
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
