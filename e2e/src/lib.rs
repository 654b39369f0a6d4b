//! The harness of the end-to-end tests: it starts the real `stator-node`, kills it, starts it again
//! on the same files, and talks to it with the AWS SDK.
//!
//! It owns processes and temporary directories, nothing else: what a test expects of the database
//! stands in the test, or in [`oracle`], which shares no code with the server. When a test fails,
//! the log of every process that ran on its files is printed and the files are kept.

pub mod certificates;
pub mod client;
#[cfg(target_os = "linux")]
pub mod cluster;
pub mod consumer;
pub mod disk;
#[cfg(target_os = "linux")]
pub mod effort;
pub mod encryption;
pub mod features;
pub mod majority;
pub mod network;
pub mod oracle;
pub mod partitions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub mod power_loss;
pub mod preload;
pub mod provider;
pub mod random;
pub mod read_paths;
pub mod regions;
pub mod run;
pub mod runner;
pub mod scripted;
pub mod site;
mod slot;
pub mod stores;
pub mod tap;
pub mod triggers;
pub mod turns;
pub mod wait;
pub mod writers;
