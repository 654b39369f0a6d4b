//! A snapshot that has come, as the core has to do with it.

use std::sync::Arc;

use stator_model::{TabletId, planted};

use super::{Core, Replica};
use crate::apply::ApplyTask;
use crate::event::ReceivedSnapshot;
use crate::group::{Refused, Restored, Taken};
use crate::handle::ReplicaHandle;
use crate::machine::{CatalogMachine, Machine};

impl Core {
    /// A snapshot is in the store. What becomes of it raft decides.
    pub(super) fn snapshot_received(&mut self, received: ReceivedSnapshot) {
        let ReceivedSnapshot { sender, partition, address, restored } = received;
        let tablet = restored.tablet;
        // IMPORTANT: the old tablet may hold one of the two copies of a child that is not opened yet. The leader sends another snapshot.
        let must_wait = self.splits.is_of(partition) && !planted!(SplitSkippedBySnapshot);
        let replica = if must_wait || self.is_lost(sender) {
            None
        } else {
            self.replicas.activate(partition)
        };
        match replica.map(|replica| replica.group.offer(address, restored)) {
            Some(Ok(Taken::Yes)) => {}
            Some(Ok(Taken::Drop(unused))) => self.output.drop.push(unused),
            Some(Err(fault)) => {
                self.output.drop.push(tablet);
                self.output.refuse(Refused { from: sender, partition, fault });
            }
            None => self.output.drop.push(tablet),
        }
    }
}

impl Replica {
    /// The replica is what the snapshot holds from here on. Returns the tablet that it had.
    pub(super) fn begin_anew(
        &mut self,
        restored: Restored,
        apply: &mut Vec<ApplyTask>,
    ) -> TabletId {
        let Restored { tablet, state, catalog } = restored;
        let partition = self.group.handle().partition();
        let handle = Arc::new(ReplicaHandle::new(partition, tablet, &state));
        let before = self.group.replace_handle(Arc::clone(&handle));
        if let Some(catalog) = catalog {
            self.machine = Machine::Catalog(Box::new(CatalogMachine::new(*catalog, Vec::new())));
        }
        apply.push(ApplyTask::Open { handle, state });
        before.tablet()
    }
}
