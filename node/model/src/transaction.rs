//! What transactions leave in partitions while they are under way.

use std::fmt;

use crate::{SharedItem, Timestamp};

/// One run of a transaction. Random.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AttemptId(pub [u8; 16]);

/// The key of the row in which a transaction is decided: a hash of its token, or random. All its attempts share it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RowKey(pub [u8; 16]);

/// What an attempt holds of an item, until it is finished there.
#[derive(Clone, Debug)]
pub struct Intent {
    /// The attempt.
    pub attempt: AttemptId,
    /// Where it is decided.
    pub row: RowKey,
    /// The partition's timestamp when the item was prepared.
    pub prepared: Timestamp,
    /// What becomes of the item if the attempt commits.
    pub kind: IntentKind,
}

/// What an intent is for.
#[derive(Clone)]
pub enum IntentKind {
    /// The item stays as it is. Several attempts may hold it so.
    Check,
    /// It becomes this.
    Put(SharedItem),
    /// It goes.
    Delete,
}

/// An attempt that has committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Commit {
    /// The attempt.
    pub attempt: AttemptId,
    /// The highest timestamp of its prepares. It is the stamp of all its writes, and an instant has all of them or none.
    pub at: Timestamp,
    /// How many items it changes.
    pub writes: u8,
}

impl Intent {
    /// Whether it changes its item.
    pub const fn writes(&self) -> bool {
        !matches!(self.kind, IntentKind::Check)
    }
}

impl fmt::Debug for AttemptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "attempt {:032x}", u128::from_be_bytes(self.0))
    }
}

impl fmt::Debug for RowKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "row {:032x}", u128::from_be_bytes(self.0))
    }
}

impl fmt::Debug for IntentKind {
    /// Without the item: contents of items stay out of logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Check => f.write_str("Check"),
            Self::Put(item) => f.debug_tuple("Put").field(&item.size()).finish(),
            Self::Delete => f.write_str("Delete"),
        }
    }
}
