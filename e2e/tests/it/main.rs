//! End-to-end tests: the real binary, the real clients, the real disk.

mod access_keys;
mod at_once;
mod backups;
mod client_tls;
mod clients;
mod cluster;
mod costly;
mod crash;
mod damage;
mod disk;
mod encryption;
mod errors;
mod full_disks;
mod global_indexes;
mod items;
mod limits;
mod local_indexes;
#[cfg(target_os = "linux")]
mod longest;
mod manifests;
mod neighbours;
mod object_stores;
mod one_process;
mod packages;
mod pages;
mod permissions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod power_loss;
mod random_operations;
mod raw;
mod regions;
mod released;
mod rolling_restart;
mod sidecar;
mod splits;
mod statements;
mod streams;
mod suites;
mod table_settings;
mod tables;
mod throughput;
mod time_to_live;
mod tour;
mod traffic;
mod transactions;
mod transfer;
