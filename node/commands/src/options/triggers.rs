//! `admin trigger`.

use std::path::PathBuf;

use clap::Subcommand;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum TriggerCommand {
    /// List them, with their states, lags and last errors
    List,
    /// Create or change the triggers of some manifests, and check their targets
    ///
    /// The Secrets that they name stand in the same files. Other objects there are left alone.
    Apply {
        /// Files, or folders of them; - is standard input
        #[arg(required = true)]
        files: Vec<PathBuf>,
    },
    /// Stop the calls of one. It keeps its position, and records wait for 24 hours
    Pause {
        /// Its name
        name: String,
    },
    /// Go on from there
    Resume {
        /// Its name
        name: String,
    },
    /// Begin again with the records from some time on
    Replay {
        /// Its name
        name: String,
        /// A time of the last 24 hours, such as 2027-01-01T09:30:00Z
        #[arg(long)]
        from: String,
    },
    /// Send the batches again that it has put into an object store, and delete them there
    Resend {
        /// Its name
        name: String,
    },
    /// Delete one, and forget its position
    Delete {
        /// Its name
        name: String,
    },
}
