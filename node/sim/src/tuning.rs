//! How the nodes of a run are set. That changes as the run comes to rest.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stator_catalog::balance::Floors;
use stator_coordinator::{
    ArchiveSettings, Intervals, PARTITION_BYTES, RegionSettings, Settings, TransactionSettings,
    TransferSettings,
};
use stator_replica::STALENESS;

use crate::plan::Plan;
use crate::receiver::Receiver;

/// Longer than any run, however its clocks jump.
pub const FOR_EVER: Duration = Duration::from_secs(10_000 * 60 * 60);

/// Little at one time, so that much takes several goes.
const SETTINGS: Settings = Settings {
    shortest_export: stator_operation::transfer::SHORTEST_PERIOD,
    default_insights: None,
    staleness: STALENESS,
    follower_reads_from: None,
    fed_at_once: 3,
    position_noted_every: Duration::from_millis(200),
    expired_at_once: 3,
    changes_kept: Duration::from_millis(2_500),
    keeps_streams: false,
    looked_at_once: 3,
    // As long as there is anything to do, there may be more.
    many_records: 1,
    intervals: Intervals::SERVER,
    vector_bytes: 1 << 20,
    archive: ArchiveSettings::SERVER,
    transactions: TransactionSettings::SERVER,
    regions: RegionSettings::SERVER,
    transfer: TransferSettings::SERVER,
    partition_bytes: PARTITION_BYTES,
    keyspace_bytes: u64::MAX,
    balance_floors: Floors::SERVER,
};

/// See the module. All nodes share it with the world.
pub struct Tuning {
    troubled: Settings,
    /// Archived partitions without writes are left alone: a cluster that closes them does not come to rest.
    calm: Settings,
    /// All rows of transactions have had their time.
    last: Settings,
    is_calm: AtomicBool,
    is_last: AtomicBool,
    receiver: Mutex<Receiver>,
}

impl Tuning {
    /// That of this plan, at its beginning.
    pub fn new(plan: &Plan) -> Self {
        let transactions = plan.transactions.map_or(SETTINGS.transactions, |it| it.settings);
        // Few reads meet here, so even a single one asks for its read index.
        let follower_reads_from = plan.features.reads_at_followers.then_some(1);
        let mut troubled = Settings { transactions, follower_reads_from, ..SETTINGS };
        if let Some(plan) = plan.replication {
            (troubled.regions, troubled.changes_kept) = (plan.settings, plan.changes_kept);
            troubled.fed_at_once = plan.shipped_at_once;
        }
        if let Some(plan) = plan.busy {
            (troubled.intervals, troubled.transfer) = (plan.intervals, plan.transfer);
            troubled.partition_bytes = plan.partition_bytes;
        }
        if plan.ailing.is_some() {
            troubled.intervals.load = Duration::from_millis(500);
            troubled.balance_floors.bytes = 20.0;
        }
        if plan.features.switches_class && plan.busy.is_none() {
            // Conversions begin after a fifth of it.
            troubled.intervals.load = Duration::from_secs(1);
        }
        if plan.triggers.is_some() {
            troubled.changes_kept = FOR_EVER;
        }
        let mut calm = troubled;
        if let Some(plan) = plan.archive {
            troubled.changes_kept = plan.changes_kept.unwrap_or(FOR_EVER);
            troubled.archive = ArchiveSettings {
                sizes: plan.sizes,
                idle_closed_every: plan.idle_closed_every,
                housekeeping_every: Duration::from_secs(10),
            };
            calm = troubled;
            calm.archive.idle_closed_every = FOR_EVER;
        }
        let mut last = calm;
        last.transactions.kept = Duration::ZERO;
        let (is_calm, is_last, receiver) = Default::default();
        Self { troubled, calm, last, is_calm, is_last, receiver }
    }

    /// The targets of triggers.
    pub(crate) fn receiver(&self) -> MutexGuard<'_, Receiver> {
        self.receiver.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether nothing goes wrong from now on.
    pub fn set_calm(&self, is_calm: bool) {
        self.is_calm.store(is_calm, Ordering::Relaxed);
        self.receiver().is_troubled = !is_calm;
    }

    /// No transaction writes any more, and nothing of one is on its way: rows need not be kept.
    pub fn forget_rows(&self) {
        self.is_last.store(true, Ordering::Relaxed);
    }

    /// How nodes are set now.
    pub fn settings(&self) -> &Settings {
        match (self.is_last.load(Ordering::Relaxed), self.is_calm.load(Ordering::Relaxed)) {
            (true, _) => &self.last,
            (false, true) => &self.calm,
            (false, false) => &self.troubled,
        }
    }
}
