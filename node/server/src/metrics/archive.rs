//! How the archive is doing on this node.

use std::sync::Arc;

use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;
use prometheus::{GaugeVec, IntCounter, IntGauge, Opts, Registry};
use stator_coordinator::Shared;
use stator_coordinator::archive::Archives;
use stator_model::{Backup, BackupState};
use stator_replica::Published;

use super::replica::TABLES;
use crate::clock;

/// What is counted when it happens.
pub(crate) struct ArchiveMetrics {
    failures: IntCounter,
    gaps: IntCounter,
    last_gap: IntGauge,
    last_housekeeping_failure: IntGauge,
}

impl ArchiveMetrics {
    /// Registers all metrics of the archive, for the tables that `look` returns.
    pub(crate) fn register(
        registry: &Registry,
        look: impl Fn() -> Arc<Published> + Send + Sync + 'static,
        shared: Arc<Shared>,
    ) -> prometheus::Result<Self> {
        let counter = |name, help| {
            let counter = IntCounter::new(name, help)?;
            registry.register(Box::new(counter.clone())).map(|()| counter)
        };
        registry.register(Box::new(PerTable {
            look: Box::new(look),
            shared,
            described: gauges()?,
        }))?;
        Ok(Self {
            failures: counter(
                "stator_archive_failures_total",
                "Attempts that failed: to upload, to restore, or to keep an object store in order. Each is made again.",
            )?,
            gaps: counter(
                "stator_archive_gaps_total",
                "How often changes of a partition were lost before the archive had them, or the archive lost objects. The log \
                 names the instants that cannot be restored.",
            )?,
            last_gap: super::gauge(
                registry,
                "stator_archive_last_gap_timestamp_seconds",
                "When this process last counted a gap; 0 if it has not.",
            )?,
            last_housekeeping_failure: super::gauge(
                registry,
                "stator_archive_last_housekeeping_failure_timestamp_seconds",
                "When this process last failed to check an object store or to keep it in order; 0 if it has not.",
            )?,
        })
    }

    pub(crate) fn failed(&self) {
        self.failures.inc();
    }

    pub(crate) fn housekeeping_failed(&self) {
        self.failed();
        self.last_housekeeping_failure.set(seconds_now());
    }

    pub(crate) fn gap(&self) {
        self.gaps.inc();
        self.last_gap.set(seconds_now());
    }
}

fn seconds_now() -> i64 {
    (clock::wall().0 / 1000).cast_signed()
}

/// What is read when Prometheus asks.
struct PerTable {
    look: Box<dyn Fn() -> Arc<Published> + Send + Sync>,
    shared: Arc<Shared>,
    /// Never set: they describe the families.
    described: [GaugeVec; 5],
}

fn gauges() -> prometheus::Result<[GaugeVec; 5]> {
    let gauge = |name, help| GaugeVec::new(Opts::new(name, help), &["table"]);
    Ok([
        gauge(
            "stator_archive_behind_seconds",
            "For how long something of an archived table has waited for this node to upload it; 0 if nothing waits. Only the first \
             1,000 tables by name have series.",
        )?,
        gauge(
            "stator_restore_partitions_left",
            "Partitions of a table that is being restored that lack items.",
        )?,
        gauge(
            "stator_backups_damaged",
            "Backups of a table that the last check could not restore.",
        )?,
        gauge(
            "stator_backup_newest_timestamp_seconds",
            "When the newest backup that can be restored was begun, for each table that has backups and no point-in-time recovery; 0 \
             if all are damaged.",
        )?,
        GaugeVec::new(
            Opts::new(
                "stator_archive_differs",
                "1 for a table that differs from its archive in this range of hashes, until an operator releases that.",
            ),
            &["table", "range"],
        )?,
    ])
}

impl Collector for PerTable {
    fn desc(&self) -> Vec<&Desc> {
        self.described.iter().flat_map(Collector::desc).collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let Ok([behind, left, damaged, newest, differs]) = gauges() else { return Vec::new() };
        let picture = (self.look)();
        let now = clock::steady(&picture.clock);
        for table in picture.catalog.tables().filter(|it| it.archiving.is_some()).take(TABLES) {
            let since = self.shared.state::<Archives>().waits_since(table.id).unwrap_or(now);
            behind
                .with_label_values(&[&table.name])
                .set(now.0.saturating_sub(since.0) as f64 / 1000.0);
        }
        for table in picture.catalog.tables() {
            if let Some(restore) = table.restore() {
                left.with_label_values(&[&table.name]).set(restore.left.len() as f64);
            }
        }
        let is_complete = |it: &&Arc<Backup>| matches!(it.state, BackupState::Available(_));
        for backup in picture.catalog.backups().filter(is_complete) {
            let (name, table) =
                ([&backup.table.name], picture.catalog.named_table(&backup.table.id));
            let has_only_backups = table.is_some_and(|it| it.settings.recovery.is_none());
            let newest = has_only_backups.then(|| newest.with_label_values(&name));
            match (&backup.damage, newest) {
                (Some(_), _) => damaged.with_label_values(&name).inc(),
                // They come in the order in which they were made.
                (None, Some(newest)) => newest.set(backup.id.created.0 as f64 / 1000.0),
                (None, None) => {}
            }
        }
        for (table, difference) in picture.catalog.differences() {
            differs.with_label_values(&[&table.name, &difference.range()]).set(1.0);
        }
        [behind, left, damaged, newest, differs].iter().flat_map(Collector::collect).collect()
    }
}
