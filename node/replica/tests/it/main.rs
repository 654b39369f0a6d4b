//! The core and the applier, driven by hand: what is answered when, and what a restart finds.
#![expect(
    clippy::unwrap_used,
    clippy::indexing_slicing,
    reason = "in a test, and in what tests share, a panic is the report"
)]

mod rig;
mod snapshots;
mod trio;

mod archive;
mod batches;
mod clocks;
mod deferral;
mod deleted;
mod evaluation;
mod expiry;
mod feeds;
mod followers;
mod groups;
mod hibernation;
mod hostile;
mod late;
mod local_indexes;
mod long_entries;
mod members;
mod peers;
mod pressure;
mod recover;
mod restart;
mod splits;
mod trim;
