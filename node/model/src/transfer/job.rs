//! An export or an import as the catalog has it: what was asked for, how far it is, and how it ended.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;

use super::{Compression, ExportFormat, Extent, InputFormat};
use crate::archive::NoId;
use crate::{BackupId, TableDescription, Timestamp, UnixMillis};

/// The id of a job, as its ARN ends. Ids are in the order in which jobs began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct JobId {
    /// `StartTime`.
    pub started: UnixMillis,
    /// Random.
    pub tag: u32,
}

/// Like the id of a backup.
impl fmt::Display for JobId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        BackupId { created: self.started, tag: self.tag }.fmt(f)
    }
}

impl FromStr for JobId {
    type Err = NoId;

    fn from_str(text: &str) -> Result<Self, NoId> {
        text.parse().map(|BackupId { created, tag }| Self { started: created, tag })
    }
}

/// An export or an import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Job {
    /// Its id.
    pub id: JobId,
    /// `ClientToken`.
    pub token: Option<String>,
    /// The caller whose rights it has, as `stator_access` writes it; `None` if it began below feature level 14.
    pub requester: Option<String>,
    /// The table, as it was when the job began.
    pub table: Arc<TableDescription>,
    /// Where its files are.
    pub place: Place,
    /// What it does.
    pub task: Task,
    /// The parts that are done.
    pub progress: Progress,
    /// When and how it ended, if it has.
    pub end: Option<(UnixMillis, Ending)>,
}

/// Files in a bucket, as a request names them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// `S3Bucket`.
    pub bucket: String,
    /// `S3BucketOwner`.
    pub owner: Option<String>,
    /// `S3Prefix` or `S3KeyPrefix`.
    pub prefix: Option<String>,
}

impl Place {
    /// The prefix up to its last slash.
    pub fn folder(&self) -> &str {
        self.prefix.as_deref().and_then(|it| it.rsplit_once('/')).map_or("", |(folder, _)| folder)
    }
}

/// What a job does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Task {
    /// It writes files.
    Export(Export),
    /// It reads files.
    Import(Import),
}

/// What an export writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Export {
    /// The format of its files.
    pub format: ExportFormat,
    /// What they hold. Its moments are whole seconds.
    pub extent: Extent,
    /// Whether the request had `ExportType`, which only then is described.
    pub is_typed: bool,
    /// Whether the request named the last moment of the extent. If not, that is when the request came.
    pub is_timed: bool,
    /// `FilterSpecification`, in JSON.
    pub filter: Option<String>,
    /// The key of KMS that each upload asks the object store to encrypt with.
    pub kms_key: Option<String>,
}

/// What an import reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    /// The format of its files.
    pub format: InputFormat,
    /// Their compression.
    pub compression: Compression,
}

/// What the parts of a job that are done amount to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// How many they are.
    pub parts: u32,
    /// Records that were exported, or items that were imported.
    pub items: u64,
    /// The size of the items that were exported, or of the text that was imported.
    pub bytes: u64,
    /// Rows that were not imported.
    pub errors: u64,
    /// Where the next part begins: a location for an export, the key of an object for an import.
    pub cursor: Bytes,
    /// The rows of that object that are done.
    pub rows: u64,
    /// The timestamps after which and up to which an export has the changes, once they are fixed.
    pub period: Option<(Timestamp, Timestamp)>,
    /// The files of an export, until its manifest has them.
    pub files: Vec<Listed>,
}

/// What the manifest of an export says of a data file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its records.
    pub items: u64,
    /// The MD5 of its bytes.
    pub md5: [u8; 16],
}

/// How a job ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// It did all.
    Completed,
    /// The table of an import was deleted first.
    Cancelled,
    /// It did not do all.
    Failed {
        /// `FailureCode`.
        code: String,
        /// `FailureMessage`.
        message: String,
    },
}

impl Ending {
    /// The code of an import that has read all its files, and found bad rows in them.
    pub const BAD_ROWS: &str = "ItemValidationError";

    /// A failure.
    pub fn failed(code: &str, message: impl Into<String>) -> Self {
        Self::Failed { code: code.to_owned(), message: message.into() }
    }

    /// Whether an import that ends so leaves its table.
    pub fn keeps_table(&self) -> bool {
        match self {
            Self::Completed => true,
            Self::Cancelled => false,
            Self::Failed { code, .. } => code == Self::BAD_ROWS,
        }
    }
}

impl Job {
    /// What it writes, if it is an export.
    pub const fn export(&self) -> Option<&Export> {
        match &self.task {
            Task::Export(export) => Some(export),
            Task::Import(_) => None,
        }
    }

    /// When its record goes, once it has ended: after 90 days, as in the service.
    pub fn expires(&self) -> Option<UnixMillis> {
        let (ended, _) = self.end.as_ref()?;
        Some(UnixMillis(ended.0.saturating_add(90 * crate::archive::DAY_MILLIS)))
    }
}
