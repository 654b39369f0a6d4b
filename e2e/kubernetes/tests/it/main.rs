//! End-to-end tests on a Kubernetes cluster that has the chart installed: `make cluster`, then `make e2e`.
//!
//! They take any KUBECONFIG, and say that they are skipped where there is none; with CI=true that is a failure. Each works in a
//! namespace of its own, which a failed one leaves behind to be looked at.

#![expect(
    clippy::indexing_slicing,
    reason = "objects are JSON, and a test is to fail if one has another shape"
)]

mod accept;
mod app;
mod backups;
mod bucket;
mod capacity;
mod chart;
mod claims;
mod counters;
mod deletion;
mod first_table;
mod hosts;
mod image;
mod indexes;
mod manifests;
mod migrations;
mod mirrors;
mod namespace;
mod nodes;
mod operator;
mod plugin;
mod pool;
mod pool_rules;
mod regions;
mod released;
mod security;
mod sidecar;
mod step;
mod triggers;
