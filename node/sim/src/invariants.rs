//! What must hold, one file each. Some are decided at the end from what clients saw; the others watch
//! the node while it runs and across its deaths.

pub mod agreement;
pub mod applied;
pub mod archive;
pub mod change_log;
pub mod epochs;
pub mod expiry;
pub mod garbage;
pub mod global_indexes;
pub mod jobs;
pub mod local_indexes;
pub mod log_keeps;
pub mod log_size;
pub mod members;
pub mod names;
pub mod prefixes;
pub mod progress;
pub mod ranges;
pub mod regions;
pub mod registers;
pub mod replicas;
pub mod searches;
pub mod serial;
pub mod sidecars;
pub mod splits;
pub mod staleness;
pub mod statistics;
pub mod transactions;
pub(crate) mod triggers;

use std::collections::HashMap;

use stator_catalog::Catalog;
use stator_log::{Checkpoint, Record, Recovered};
use stator_model::{LogIndex, PartitionId, Timestamp};
use stator_replica::{ApplyTask, Published, Refused};

use self::agreement::Committed;
use self::archive::ItemWrites;
use self::transactions::Effects;
use crate::violation::{Verdict, Violation};

/// The checks that watch a node: they outlive its processes.
#[derive(Default)]
pub struct Watch {
    applied: applied::Watch,
    log: log_keeps::Watch,
    prefixes: prefixes::Watch,
    splits: splits::Watch,
    largest: u64,
    has_peers: bool,
    /// What it is about to apply, if it has peers.
    committed: Vec<Committed>,
    /// What it is about to write of items, if tables are archived.
    item_writes: Option<Vec<ItemWrites>>,
    /// The effects of the entries that it is about to apply.
    effects: Vec<Effects>,
    members: members::Report,
    /// It had changes forgotten that were from then or before.
    forgotten: Timestamp,
}

impl Watch {
    /// The checks of a node that is the whole cluster, or of one that has peers.
    pub fn new(has_peers: bool, is_archived: bool) -> Self {
        Self { has_peers, item_writes: is_archived.then(Vec::new), ..Self::default() }
    }

    /// Changes from then or before are about to be forgotten.
    pub fn forgets(&mut self, until: Timestamp) {
        self.forgotten = self.forgotten.max(until);
    }

    /// Up to when changes were forgotten.
    pub fn forgotten(&self) -> Timestamp {
        self.forgotten
    }

    /// Entries are about to be applied.
    pub fn committed(&mut self, tasks: &[ApplyTask]) {
        self.item_writes.iter_mut().for_each(|writes| writes.extend(ItemWrites::of(tasks)));
        self.effects.extend(Effects::of(tasks));
        if self.has_peers {
            self.committed.extend(Committed::of(tasks));
            self.members.committed(tasks);
        }
    }

    /// The entries that came up since the last time.
    pub fn take_committed(&mut self) -> Vec<Committed> {
        std::mem::take(&mut self.committed)
    }

    /// The writes of items that came up since the last time.
    pub fn take_item_writes(&mut self) -> Vec<ItemWrites> {
        self.item_writes.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// The effects that came up since the last time.
    pub fn take_effects(&mut self) -> Vec<Effects> {
        std::mem::take(&mut self.effects)
    }

    /// What it said of members since the last time.
    pub fn take_members(&mut self) -> members::Report {
        std::mem::take(&mut self.members)
    }

    /// The core refused messages of peers.
    ///
    /// # Errors
    /// If there are any: every peer is honest.
    pub fn refused(&self, refused: &[Refused]) -> Verdict {
        match refused.first() {
            None => Ok(()),
            Some(first) => Err(Violation::new("agreement", format!("a peer said {first:?}"))),
        }
    }

    /// A process has read its log.
    ///
    /// # Errors
    /// If the log forgot something.
    pub fn recovered(&mut self, recovered: &Recovered) -> Verdict {
        self.applied.restarted();
        self.splits.restarted();
        self.prefixes.restarted(recovered)?;
        self.log.recovered(recovered)
    }

    /// The core, whose catalog is this, hands records out.
    ///
    /// # Errors
    /// If they name a tablet that was named before, or lose the child of a split.
    pub fn handed_to_log(&mut self, records: &[Record], catalog: &Catalog) -> Verdict {
        if self.has_peers {
            self.members.handed_to_log(records, catalog);
        }
        self.splits.handed_to_log(records)?;
        self.prefixes.minted(records)
    }

    /// Records are about to be written as one batch.
    pub fn log_begins(&mut self, records: &[Record]) {
        let bytes = records.iter().map(|record| match record {
            Record::Entry { body, .. } => body.len() + 64,
            Record::Installed { state, .. } => state.len() + 64,
            Record::HardState { .. } | Record::Destroyed { .. } => 64,
        });
        let bytes = u64::try_from(bytes.sum::<usize>()).unwrap_or(u64::MAX);
        self.largest = self.largest.max(bytes);
        self.log.begins(records);
    }

    /// Bytes of the largest batch so far, about.
    pub fn largest(&self) -> u64 {
        self.largest
    }

    /// A checkpoint is about to be written.
    pub fn log_begins_checkpoint(&mut self, checkpoint: &Checkpoint) {
        let entries = checkpoint.groups.iter().flat_map(|group| &group.entries);
        let bytes: usize = entries.map(|entry| entry.body.len() + 64).sum();
        let bytes = bytes + checkpoint.groups.len() * 256 + checkpoint.destroyed.len() * 32;
        self.largest = self.largest.max(u64::try_from(bytes).unwrap_or(u64::MAX));
        self.log.begins_checkpoint(checkpoint);
    }

    /// What was about to be written is synced.
    pub fn log_synced(&mut self) {
        self.log.synced();
    }

    /// Entries up to these indexes are about to be released.
    pub fn log_released(&mut self, durable: &HashMap<PartitionId, LogIndex>) {
        self.log.released(durable);
    }

    /// A picture is about to be shown.
    ///
    /// # Errors
    /// If its catalog has gaps, or its replicas overlap.
    pub fn published(&mut self, picture: &Published) -> Verdict {
        splits::hold(picture)?;
        ranges::hold(&picture.catalog)
    }

    /// The store holds a partition up to here.
    ///
    /// # Errors
    /// If it held more before.
    pub fn applied(&mut self, partition: PartitionId, index: LogIndex) -> Verdict {
        self.applied.advanced(partition, index)
    }

    /// The store has synced these.
    pub fn persisted(&mut self, durable: impl Iterator<Item = (PartitionId, LogIndex)>) {
        self.applied.persisted(durable);
    }

    /// The node is ready again.
    ///
    /// # Errors
    /// If it is not as far as it was.
    pub fn ready(&self, picture: &Published) -> Verdict {
        // A node that follows others is ready before it is as far as they are.
        if self.has_peers { Ok(()) } else { self.applied.ready(picture) }
    }
}
