//! Entries of followers that wait to be applied together (ADR 44). Each task costs a write of its partition's state.

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_model::PartitionId;

use super::{ApplyTask, CommittedEntry};
use crate::entry::WriteSet;
use crate::handle::ReplicaHandle;

/// See the module.
#[derive(Default)]
pub struct Gathered {
    followers: BTreeMap<PartitionId, (Arc<ReplicaHandle>, Vec<CommittedEntry>)>,
    bytes: u64,
}

impl Gathered {
    /// Keeps the plain writes of tables' followers: no answer, election or split waits for those. Returns what is to be applied now.
    ///
    /// IMPORTANT: only plain writes of other partitions overtake what is kept.
    pub fn sift(&mut self, tasks: impl IntoIterator<Item = ApplyTask>) -> Vec<ApplyTask> {
        let mut due = Vec::new();
        for task in tasks {
            let bytes = task.bytes();
            match task {
                ApplyTask::Entries { handle, entries } if entries.iter().all(is_plain) => {
                    let partition = handle.partition();
                    let is_awaited = handle.is_serving()
                        || partition == PartitionId::CATALOG
                        || entries.iter().any(|entry| !entry.deferred.is_empty());
                    if self
                        .followers
                        .get(&partition)
                        .is_some_and(|(kept, _)| is_awaited || !Arc::ptr_eq(kept, &handle))
                    {
                        due.extend(self.take());
                    }
                    if is_awaited {
                        due.push(ApplyTask::Entries { handle, entries });
                    } else {
                        self.followers
                            .entry(partition)
                            .or_insert((handle, Vec::new()))
                            .1
                            .extend(entries);
                        self.bytes += bytes;
                    }
                }
                ApplyTask::Entries { .. } | ApplyTask::Open { .. } | ApplyTask::Close { .. } => {
                    due.extend(self.take().chain([task]));
                }
            }
        }
        due
    }

    /// All that is kept, as one task for each replica.
    pub fn take(&mut self) -> impl Iterator<Item = ApplyTask> + use<> {
        let followers = std::mem::take(self).followers.into_values();
        followers.map(|(handle, entries)| ApplyTask::Entries { handle, entries: entries.into() })
    }

    /// Whether nothing is kept.
    pub fn is_empty(&self) -> bool {
        self.followers.is_empty()
    }

    /// Bytes of the entries that are kept.
    pub const fn bytes(&self) -> u64 {
        self.bytes
    }
}

fn is_plain(entry: &CommittedEntry) -> bool {
    entry.writes().is_some_and(WriteSet::is_plain)
}
