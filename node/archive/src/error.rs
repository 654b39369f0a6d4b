//! What can go wrong with the archive, in words for its owner.

use std::fmt;

use stator_model::{Timestamp, UnixMillis};

use crate::BucketError;

/// Objects that an error names, at most.
const NAMED: usize = 5;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The store did not do what it was asked. That may pass.
    #[error("the object store fails: {0}")]
    Store(String),
    /// An object that should be there is not.
    #[error("object {0} is missing")]
    Missing(String),
    /// An object is not what was written.
    #[error("object {object} is damaged: {problem}")]
    Damaged {
        /// Its name.
        object: String,
        /// How.
        problem: &'static str,
    },
    /// A later release wrote an object.
    #[error("object {object} is of format {version}, which this release does not know")]
    Newer {
        /// Its name.
        object: String,
        /// The version of its format.
        version: u8,
    },
    /// The key ring lacks a key, or has another one under its number.
    #[error(
        "the archive is encrypted under key {0}, which the key ring of the object store does not have, or has with another value"
    )]
    NoKey(u32),
    /// The folder of the cluster has a later state of it, as this claim shows.
    #[error(
        "ArchiveTaken: a past state. The archive has come further than the disks of this cluster, as {0} shows: they were put back \
         from snapshots, or a copy of them has run. Nothing is written or deleted there. Give the store another prefix, and declare \
         the old one under another name to restore from it"
    )]
    PastState(String),
    /// The folder of the cluster belongs to another forming of it, as this object shows.
    #[error(
        "ArchiveTaken: another cluster with the same id has written this archive, as {0} shows. This one can restore from it, and \
         writes and deletes nothing there: give the store another prefix, or form the cluster with another id"
    )]
    Foreign(String),
    /// Changes cannot be sorted on the node's disk.
    #[error("a temporary file cannot be used: {0}")]
    Scratch(String),
    /// The archive does not have what the instant needs.
    #[error("{}", Lack(spans, unreadable))]
    Unrestorable {
        /// The instants that it has.
        spans: Vec<Span>,
        /// The objects of the table that are damaged or missing, as far as that is known.
        unreadable: Vec<Error>,
    },
}

/// Instants at which all of a table can be restored: these two timestamps and all between them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The first.
    pub from: Timestamp,
    /// The last.
    pub to: Timestamp,
}

impl Span {
    /// Whether it has all instants of another.
    pub fn covers(self, other: Self) -> bool {
        self.from <= other.from && other.to <= self.to
    }

    /// Its first and its last second; `None` if no second begins in it.
    pub fn seconds(self) -> Option<(UnixMillis, UnixMillis)> {
        Some((self.from.first_second(), self.to.last_second())).filter(|(from, to)| from <= to)
    }
}

impl Error {
    /// What the store answered about this object.
    pub(crate) fn of_bucket(object: &str, error: BucketError) -> Self {
        match error {
            BucketError::Missing => Self::Missing(object.to_owned()),
            BucketError::Cold => Self::Damaged {
                object: object.to_owned(),
                problem: "a lifecycle rule has moved it to an archive tier, from which it must be brought back",
            },
            BucketError::Failed(why) => Self::Store(why),
        }
    }

    /// The object, if it is damaged or missing: others may do in its place.
    pub(crate) fn unreadable(&self) -> Option<&str> {
        match self {
            Self::Missing(object) | Self::Damaged { object, .. } => Some(object),
            Self::Store(_)
            | Self::Newer { .. }
            | Self::NoKey(_)
            | Self::PastState(_)
            | Self::Foreign(_)
            | Self::Scratch(_)
            | Self::Unrestorable { .. } => None,
        }
    }
}

impl From<BucketError> for Error {
    fn from(error: BucketError) -> Self {
        Self::Store(error.to_string())
    }
}

struct Lack<'a>(&'a [Span], &'a [Error]);

impl fmt::Display for Lack<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(spans, unreadable) = self;
        f.write_str("the archive does not have this instant")?;
        unreadable.iter().take(NAMED).try_for_each(|error| write!(f, "; {error}"))?;
        if unreadable.len() > NAMED {
            write!(f, "; so are {} more", unreadable.len() - NAMED)?;
        }
        let seconds = spans.iter().filter_map(|span| span.seconds());
        let seconds: Vec<_> = seconds.map(|(from, to)| format!("from {from} to {to}")).collect();
        match seconds.is_empty() {
            true => f.write_str("; no second of the table can be restored"),
            false => write!(f, "; the table can be restored {}", seconds.join(", and ")),
        }
    }
}
