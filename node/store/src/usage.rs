//! What the files of a keyspace hold, and what is being done about their dead bytes.

use std::collections::BTreeMap;
use std::iter::Sum;
use std::ops::AddAssign;
use std::path::PathBuf;

use stator_model::TabletId;

/// See [`Engine::keyspace_usage`](crate::Engine::keyspace_usage).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyspaceUsage {
    /// Its number.
    pub keyspace: u8,
    /// An estimate from samples, which is up to a minute old. A tablet with less than a 500th of the keyspace may be missing.
    pub tablets: BTreeMap<TabletId, FileBytes>,
    /// The merges that run.
    pub merges: Vec<MergeProgress>,
    /// Whether a full compaction is requested, or runs.
    pub is_compacting: bool,
    /// Why the last one that was due did not take place.
    pub obstacle: Option<Obstacle>,
}

impl KeyspaceUsage {
    /// Those of all its tablets.
    pub fn bytes(&self) -> FileBytes {
        self.tablets.values().copied().sum()
    }
}

/// Bytes of table files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileBytes {
    /// Of the newest values of keys.
    pub live: u64,
    /// Of deletions, of what is deleted or replaced, and of dropped tablets.
    pub dead: u64,
}

impl AddAssign for FileBytes {
    fn add_assign(&mut self, other: Self) {
        self.live += other.live;
        self.dead += other.dead;
    }
}

impl Sum for FileBytes {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        let mut sum = Self::default();
        parts.for_each(|part| sum += part);
        sum
    }
}

/// A merge of one level into another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MergeProgress {
    /// The upper level.
    pub from: usize,
    /// The lower one. The last level is also merged into itself.
    pub to: usize,
    /// Values that it has read. Those that are deleted or replaced do not count, so it may end early.
    pub done: u64,
    /// Values of both levels.
    pub total: u64,
}

/// When a keyspace that is asked to compact does so.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Urgency {
    /// If that frees as much as a keyspace without writes is compacted for.
    IfWorthwhile,
    /// In any case.
    Always,
}

/// What prevents a full compaction.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    /// What stays has to be written before the old files go.
    #[error("it needs {} MiB of the disk, and may take {}: enlarge the disk", needed >> 20, available >> 20)]
    NoRoom {
        /// Bytes that it may write.
        needed: u64,
        /// Bytes that merges may take.
        available: u64,
    },
    /// A merge cannot read this file.
    #[error("{} is damaged: wait for the repair", .0.display())]
    Damage(PathBuf),
}
