//! Which tablets are in use here, and by whom.
//!
//! The partitions that a split leaves share the tablet that there was, until one of them moves to another node or gets a snapshot. So a tablet
//! goes with the last partition that uses it. What one leaves in a tablet that others go on using is [cleared](crate::clear).

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{PartitionId, TabletId, planted};

/// See the module.
#[derive(Default)]
pub(super) struct Tablets(BTreeMap<TabletId, BTreeSet<PartitionId>>);

impl Tablets {
    /// A partition uses this one.
    pub(super) fn used(&mut self, tablet: TabletId, partition: PartitionId) {
        self.0.entry(tablet).or_default().insert(partition);
    }

    /// A partition does not use it any more. Returns whether none does.
    pub(super) fn left(&mut self, tablet: TabletId, partition: PartitionId) -> bool {
        let Some(users) = self.0.get_mut(&tablet) else { return true };
        users.remove(&partition);
        let is_unused = users.is_empty() || planted!(SharedTabletDropped);
        if is_unused {
            self.0.remove(&tablet);
        }
        is_unused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tablet_is_unused_once_the_last_partition_has_left() {
        let (tablet, mut tablets) = (TabletId { keyspace: 1, prefix: 1 << 32 }, Tablets::default());
        let (one, other) = (PartitionId::new(1), PartitionId::new(2));
        tablets.used(tablet, one);
        tablets.used(tablet, other);
        assert!(!tablets.left(tablet, one));
        assert!(tablets.left(tablet, other));
    }
}
