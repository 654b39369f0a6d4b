//! Why keys cannot be had.

use std::io;
use std::path::{Path, PathBuf};

/// See the module.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file operation failed.
    #[error("cannot {action} {path}")]
    Io {
        /// What was tried.
        action: &'static str,
        /// On what.
        path: PathBuf,
        /// Why it failed.
        #[source]
        source: io::Error,
    },
    /// A file is missing, or is not as it was written.
    #[error("{path} is missing or damaged: restore it from a copy, or replace this node")]
    Damaged {
        /// The file.
        path: PathBuf,
    },
    /// Data is under a key that the configuration does not have.
    #[error("this directory has data under the key {name:?}: put that back into encryption.keys")]
    NotConfigured {
        /// The key.
        name: String,
    },
    /// A service does not answer, or refuses.
    #[error("the key {name:?} cannot be used: {why}")]
    Service {
        /// The key.
        name: String,
        /// What its service said.
        why: String,
    },
}

impl Error {
    pub(crate) fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io { action, path, source }
    }
}
