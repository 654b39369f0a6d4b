//! The figures, one file each, in the order in which they are measured.

pub mod archive;
pub mod archive_bill;
pub mod backfill;
pub mod cores;
pub mod headline;
pub mod hot_item;
pub mod insights;
pub mod lag;
pub mod listeners;
pub mod memory;
pub mod migration;
pub mod overload;
pub mod partitions;
pub mod peer;
pub mod put_latency;
pub mod put_rate;
pub mod put_syncs;
pub mod rates;
pub mod read_cpu;
pub mod regions;
pub mod replicated_writes;
pub mod scan;
pub mod sidecar;
pub mod size;
pub mod snapshot;
pub mod start;
pub mod steady;
pub mod table_class;
pub mod tables;
pub mod transactions;
pub mod triggers;
pub mod vectors;
pub mod wide_cluster;
pub mod work;

use crate::figure::Figure;

/// All figures. The last two take half of the time.
pub const FIGURES: &[Figure] = &[
    headline::FIGURE,
    rates::FIGURE,
    peer::FIGURE,
    read_cpu::FIGURE,
    put_rate::FIGURE,
    put_latency::FIGURE,
    put_syncs::FIGURE,
    snapshot::FIGURE,
    overload::FIGURE,
    cores::FIGURE,
    listeners::STREAM,
    listeners::INDEX,
    lag::STREAM,
    lag::INDEX,
    triggers::CPU,
    triggers::LAG,
    backfill::FIGURE,
    archive::CPU,
    archive::LAG,
    archive::RESTORE,
    archive_bill::FIGURE,
    regions::LAG,
    transactions::WRITE,
    transactions::GET,
    sidecar::HIT,
    sidecar::DISTANT,
    sidecar::IDLE,
    hot_item::FIGURE,
    insights::FIGURE,
    migration::FIGURE,
    table_class::FIGURE,
    vectors::SEARCH,
    vectors::GROWTH,
    wide_cluster::FIGURE,
    memory::FIGURE,
    scan::FIGURE,
    start::FIGURE,
    tables::FIGURE,
    replicated_writes::FIGURE,
    partitions::FIGURE,
    steady::FIGURE,
    size::FIGURE,
];
