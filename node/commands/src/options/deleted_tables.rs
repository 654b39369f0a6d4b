//! The commands of `admin` about deleted tables that are kept for their streams.

use clap::Subcommand;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub enum DeletedTableCommand {
    /// List them, with their streams
    List,
    /// End the streams of one now, and destroy its records and data keys. There is no way back
    Purge {
        /// Its id, as `list` shows it
        id: String,
    },
}
