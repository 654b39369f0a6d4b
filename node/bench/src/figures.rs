//! The figures, one file each.

pub mod archive;
pub mod archive_bill;
mod batches;
pub mod dead_keys;
pub mod disk;
pub mod expiry;
pub mod headline;
pub mod hot_item;
pub mod insights;
mod jobs;
pub mod listeners;
pub mod memory;
pub mod overload;
pub mod partitions;
pub mod put_rate;
pub mod read_cpu;
pub mod regions;
pub mod scan;
pub mod sending;
pub mod sidecar;
pub mod size;
pub mod start;
pub mod steady;
pub mod table_class;
pub mod transactions;
pub mod triggers;
pub mod vectors;
pub mod wide_cluster;
pub mod work;

use crate::figure::Figure;

/// All figures. Each is also a stage in `.ci/acceptance/stages.toml`.
pub const FIGURES: &[Figure] = &[
    headline::FIGURE,
    read_cpu::FIGURE,
    put_rate::FIGURE,
    overload::FIGURE,
    listeners::STREAM,
    listeners::INDEX,
    triggers::FIGURE,
    archive::CPU,
    archive::LAG,
    archive::RESTORE,
    archive_bill::FIGURE,
    regions::LAG,
    transactions::FIGURE,
    sidecar::HIT,
    sidecar::IDLE,
    hot_item::FIGURE,
    insights::FIGURE,
    table_class::FIGURE,
    vectors::FIGURE,
    wide_cluster::FIGURE,
    memory::FIGURE,
    scan::FIGURE,
    start::FIGURE,
    partitions::FIGURE,
    size::FIGURE,
    expiry::FIGURE,
    dead_keys::FIGURE,
    disk::FIGURE,
    sending::FIGURE,
    steady::FIGURE,
];
