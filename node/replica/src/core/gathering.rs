//! When a busy node lets writes wait for more (ADR 44).
//!
//! Each round of proposals costs every member a sync and two messages, however many groups take part. So a busy node begins no
//! small round until the last one is committed.

use std::collections::BTreeSet;
use std::time::Duration;

use stator_model::PartitionId;

use super::Replica;
use super::replicas::LocalReplicas;
use crate::machine::Machine;

/// From so many uncommitted writes on, a node is busy.
const GATHER_FROM: usize = 4;
/// A round of so many writes is not small.
const ENOUGH: usize = 32;
/// An older entry is not waited for: its followers are distant, or down.
const GATHER_TIME: Duration = Duration::from_millis(10);

/// See the module.
#[derive(Default)]
pub(super) struct Gathering {
    /// Groups that may have uncommitted entries to wait for.
    proposers: BTreeSet<PartitionId>,
    /// When the last round began. Nothing that is proposed during a wait begins one, so that the wait ends.
    began: Duration,
    is_waiting: bool,
}

impl Gathering {
    /// Decides whether the writes that are queued in these groups wait.
    pub(super) fn decide(
        &mut self,
        replicas: &LocalReplicas,
        active: &BTreeSet<PartitionId>,
        now: Duration,
    ) {
        let mut uncommitted = 0;
        self.proposers.retain(|id| {
            let is_recent = |proposed_at| now < proposed_at + GATHER_TIME;
            let writes = replicas.get(*id).map_or(0, |it| it.group.uncommitted_writes(is_recent));
            uncommitted += writes;
            writes > 0
        });
        let queued = || active.iter().filter_map(|id| replicas.get(*id)).map(queued_writes).sum();
        self.is_waiting = uncommitted >= GATHER_FROM
            && now < self.began + GATHER_TIME
            && (1..ENOUGH).contains(&queued());
    }

    /// Whether this replica may propose now.
    pub(super) fn admit(
        &mut self,
        partition: PartitionId,
        replica: &Replica,
        now: Duration,
    ) -> bool {
        if queued_writes(replica) == 0 {
            return true;
        }
        if !self.is_waiting {
            self.proposers.insert(partition);
            self.began = now;
        }
        !self.is_waiting
    }

    /// When the wait ends at the latest. As a rule a commit ends it before.
    pub(super) fn until(&self) -> Option<Duration> {
        self.is_waiting.then(|| self.began + GATHER_TIME)
    }
}

/// Those that may wait.
fn queued_writes(replica: &Replica) -> usize {
    match &replica.machine {
        Machine::Table(table) if replica.group.may_gather() => table.queued_writes(),
        Machine::Table(_) | Machine::Catalog(_) => 0,
    }
}
