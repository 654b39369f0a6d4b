//! What a write has beside its item if it replaces one that [cannot be decoded](crate::undecodable).

use stator_model::{PartitionId, TableDescription};
use stator_operation::{EntryWrite, LocalWrites};
use stator_store::keys;

use super::Staged;
use crate::entry::WriteSet;
use crate::rebuild;

impl Staged {
    /// Deletes the item's `entries` in local indexes, before `local` is staged. Those in global indexes cannot be found, so these are made anew.
    pub(super) fn forget_undecodable(
        &mut self,
        partition: PartitionId,
        table: &TableDescription,
        entries: &[EntryWrite],
        local: Option<&LocalWrites>,
        writes: &mut WriteSet,
    ) {
        let is_known = |entry: &EntryWrite| {
            let mut known = local.iter().flat_map(|local| &local.entries);
            known.any(|known| known.before.is_some() && known.location == entry.location)
        };
        for entry in entries.iter().filter(|entry| !is_known(entry)) {
            writes.push(keys::entry_bound(entry.location.as_bytes()).into(), None);
            self.totals.count_entry(entry);
        }
        for (key, value) in rebuild::records(partition, table) {
            writes.push(key.into(), Some(value));
        }
    }
}
