//! `admin trigger`.

use std::path::PathBuf;

use clap::Subcommand;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum TriggerCommand {
    /// List them, with their states, lags, the records that they have given up, and last errors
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
        /// Drop the records from before that time that still wait. Without this, such a replay is refused
        #[arg(long)]
        skip_waiting: bool,
    },
    /// List the failed batches that it has put into an object store
    Failed {
        /// Its name
        name: String,
    },
    /// Send those batches again, and delete them there
    Resend {
        /// Its name
        name: String,
        /// The id of one batch; all if absent
        batch: Option<String>,
    },
    /// Delete one of those batches without sending it
    Drop {
        /// The name of the trigger
        name: String,
        /// The id of the batch
        batch: String,
    },
    /// Delete one, and forget its position
    Delete {
        /// Its name
        name: String,
    },
}
