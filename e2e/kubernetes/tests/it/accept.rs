//! What may happen to a cluster that lives long. `make accept` runs these tests, for they take long as well; some need hosts that
//! are containers, as those of `make cluster` are.

mod archive;
mod certificates;
mod disks;
mod hosts;
mod lost_disks;
mod many_tables;
mod mistakes;
mod obstacles;
mod operators;
mod prometheus;
mod regions;
mod released;
mod scaling;
mod settings;
mod sidecars;
mod versions;
