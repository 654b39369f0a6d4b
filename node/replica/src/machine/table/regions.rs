//! What a write of a global table has beside its item: a stamp that may be another region's, a tombstone, a record for other regions.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::{LastWrite, LogIndex, RegionId, SharedItem, Stamp, Timestamp, planted};
use stator_operation::{ItemCommand, ItemWrite};
use stator_store::Tombstone;
use stator_store::change::Regions;
use stator_store::keys::{self, KeyKind};

use super::{Leading, Staged};
use crate::entry::{Effect, WriteSet};
use crate::machine::changes::is_unchanged;

/// A write of a global table.
pub(super) struct GlobalWrite<'a> {
    pub(super) command: &'a ItemCommand,
    pub(super) write: &'a ItemWrite,
    /// Its place in the change log.
    pub(super) timestamp: Timestamp,
    /// What it has found, if it has asked.
    pub(super) last_write: Option<LastWrite>,
}

impl GlobalWrite<'_> {
    /// Stages all but the item. `own` is its stamp if a client here has made it, `before` the old image of its record. Returns its
    /// stamp, and what the record says.
    pub(super) fn stage(
        self,
        own: Stamp,
        before: &mut Option<SharedItem>,
        staged: &mut Staged,
        writes: &mut WriteSet,
    ) -> (Stamp, Regions) {
        let Self { command, write, timestamp, last_write } = self;
        let (location, mut regions) = (command.location(), Regions::default());
        let stamp = if let ItemCommand::Merge(merge) = command {
            regions.origin = merge.from;
            merge.write.stamp
        } else {
            // It deletes the version that it has seen, and no later one of another region.
            regions.expired = last_write.map(|it| it.stamp).filter(|_| !planted!(ExpiryStampedNow));
            regions.expired.unwrap_or(own)
        };
        let after = match write {
            ItemWrite::Put(item) => Some(item),
            ItemWrite::Delete => None,
        };
        if after.is_none() {
            let tombstone = Tombstone { stamp, written: timestamp };
            writes.push(keys::tombstone_key(location).into(), Some(tombstone.encode().into()));
        }
        let key = Bytes::from(keys::item_key(location));
        staged.last_writes.insert(key, LastWrite { stamp, is_delete: after.is_none() });
        regions.is_unchanged = regions.origin == RegionId::HERE
            && is_unchanged(before.as_ref(), after)
            && !planted!(UnchangedNotRecorded);
        if regions.is_unchanged && before.is_none() {
            let key = command.description().key_schema.key_at(location);
            *before = key.map(|key| Arc::new(key) as SharedItem);
        }
        (stamp, regions)
    }
}

impl Leading {
    /// Whether an effect of upkeep is still right that was read when `found` was applied. A tombstone may have been written anew.
    pub(super) fn still_holds(&self, effect: &Effect, found: LogIndex) -> bool {
        let Some(location) = effect.key.strip_prefix(&[KeyKind::Tombstone as u8]) else {
            return true;
        };
        found >= self.last_writes.floor()
            && self.last_writes.get_after(found, &keys::item_bound(location)).is_none()
    }
}
