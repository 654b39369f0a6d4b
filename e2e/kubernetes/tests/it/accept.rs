//! What may happen to a cluster that lives long. These tests take long as well, so only `.ci/accept` runs
//! them. Some need hosts that are containers, as those of `make cluster` are.

mod archive;
mod bad_day;
mod certificates;
mod damage;
mod disks;
mod drill;
mod hand_made;
mod hosts;
mod kinds;
mod lost_disks;
mod many_tables;
mod mistakes;
mod moves;
mod obstacles;
mod operators;
mod prometheus;
mod regions;
mod released;
mod rollout;
mod runners;
mod scaling;
mod settings;
mod sidecars;
mod tenants;
mod values;
mod versions;
