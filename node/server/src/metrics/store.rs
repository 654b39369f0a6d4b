//! The metrics of the store.

use std::time::Duration;

use prometheus::{Histogram, IntCounter, IntGauge, Registry};
use stator_store::{FileBytes, Usage};

use super::{counter, gauge, histogram, signed};

/// Upper bounds in seconds: from a commit into memory to one that the store holds up.
const DURATIONS: &[f64] =
    &[0.000_01, 0.000_05, 0.000_1, 0.000_4, 0.001_6, 0.006_4, 0.025, 0.1, 0.25, 0.5, 1.0, 5.0];

/// The families of the store.
#[derive(Clone)]
pub(crate) struct StoreMetrics {
    apply_duration: Histogram,
    skips: IntCounter,
    persist_duration: Histogram,
    memtable: IntGauge,
    journal: IntGauge,
    table: IntGauge,
    live: IntGauge,
    dead: IntGauge,
    l0_runs: IntGauge,
}

impl StoreMetrics {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        Ok(Self {
            apply_duration: histogram(
                registry,
                "stator_store_apply_duration_seconds",
                "Time to apply a batch of committed entries to the store.",
                DURATIONS,
            )?,
            skips: counter(
                registry,
                "stator_store_skips_total",
                "Times that the node skipped a keyspace, because its flushes or compactions are late.",
            )?,
            persist_duration: histogram(
                registry,
                "stator_store_persist_duration_seconds",
                "Duration of a sync of the store. No reply waits for it.",
                DURATIONS,
            )?,
            memtable: gauge(
                registry,
                "stator_store_memtable_bytes",
                "Bytes of memtables, including those being flushed. Updated once a second.",
            )?,
            journal: gauge(
                registry,
                "stator_store_journal_bytes",
                "Bytes of journals, including preallocated space. Updated once a second.",
            )?,
            table: gauge(
                registry,
                "stator_store_table_bytes",
                "Bytes of table files. Updated once a second.",
            )?,
            live: gauge(
                registry,
                "stator_store_live_bytes",
                "Bytes of table files that can be read. An estimate, up to a minute old.",
            )?,
            dead: gauge(
                registry,
                "stator_store_dead_bytes",
                "Bytes of table files that are deleted or replaced, and wait for a merge. An estimate, up to a minute old.",
            )?,
            l0_runs: gauge(
                registry,
                "stator_store_level0_runs",
                "Runs in level 0 of the keyspace that has the most. Its writes slow down at 18 and stop at 26. Updated once a second.",
            )?,
        })
    }

    /// Counts a round of the applier: its duration if it wrote anything, and the number of keyspaces that it
    /// skipped.
    pub(crate) fn applied(&self, committed: Option<Duration>, skipped: u64) {
        if let Some(took) = committed {
            self.apply_duration.observe(took.as_secs_f64());
        }
        self.skips.inc_by(skipped);
    }

    /// Counts a sync.
    pub(crate) fn persisted(&self, took: Duration) {
        self.persist_duration.observe(took.as_secs_f64());
    }

    /// Sets the size of the store.
    pub(crate) fn uses(&self, usage: Usage, files: FileBytes) {
        self.live.set(signed(files.live));
        self.dead.set(signed(files.dead));
        self.memtable.set(signed(usage.memtables));
        self.l0_runs.set(i64::try_from(usage.l0_runs).unwrap_or(i64::MAX));
        self.journal.set(signed(usage.journals));
        self.table.set(signed(usage.tables));
    }
}
