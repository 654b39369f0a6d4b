//! The commands of `admin` about other regions.

use std::path::PathBuf;

use clap::Subcommand;

/// The commands about remote clusters.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum RegionCommand {
    /// Show this region and its cluster's id, and whether the other regions answer
    List,
    /// Trust the cluster of another region, or replace all its settings
    ///
    /// That cluster needs the same for this one. No node has to restart.
    Put {
        /// The name of its region
        region: String,
        /// Its id, as `region list` shows it there
        cluster: String,
        /// HOST:PORT of its port for regions
        #[arg(value_name = "ADDRESS")]
        at: String,
        /// The certificates of its authority, in PEM; needed if nodes have certificates
        #[arg(long, value_name = "FILE")]
        ca_certificate: Option<PathBuf>,
        /// Let its clients do everything here, by requests that they sign for this region
        #[arg(long)]
        accept_clients: bool,
    },
    /// Trust the cluster of a region no longer. Its replicas stay members until they are removed
    Delete {
        /// The name of its region
        region: String,
    },
}
