//! A run in which replicas are found damaged or move to another keyspace, and operators ask for scrubs.
//!
//! The stores stay sound, so every other check holds as before. A scrub that finds a difference is a violation.

use std::sync::Arc;

use stator_catalog::REPLICAS;
use stator_coordinator::{members, scrub};
use stator_model::PartitionId;
use stator_replica::{Damage, ReplicaHandle};

use super::World;

impl World<'_> {
    /// Now and then a node finds damage, moves a replica, or begins a scrub.
    pub(super) fn ail(&mut self) -> Option<()> {
        let every = self.plan.ailing?;
        let at = self.random.chance(2, every).then(|| self.random.place(self.nodes.len()))?;
        let process = self.nodes.get(at)?.process.as_ref()?;
        if self.random.chance(1, 2) {
            scrub::begin_here(&*process.around);
            return Some(());
        }
        let replicas = &process.picture.replicas;
        let handle = replicas.values().nth(self.random.place(replicas.size()))?;
        // One that waits for its first snapshot has nothing that could be damaged.
        if handle.applied().get() == 0 {
            return Some(());
        }
        let (moment, node, partition) = (self.moment, at + 1, handle.partition());
        if partition != PartitionId::CATALOG && self.random.chance(1, 3) {
            // A node withdraws the wish if the partition changes.
            let wants_move = !handle.wants_move();
            self.trace
                .note(format_args!("{moment} n{node}: {partition} wants to move: {wants_move}"));
            handle.set_wants_move(wants_move);
            self.summary.moved += u64::from(wants_move);
        } else {
            self.trace.note(format_args!("{moment} n{node}: {partition} is damaged"));
            handle.mark_damaged(Damage::Lasting);
            self.summary.damaged += 1;
        }
        Some(())
    }

    /// Whether no replica is damaged, or wants to move, that its group could rebuild.
    pub(super) fn is_all_repaired(&self) -> bool {
        if self.plan.ailing.is_none() {
            return true;
        }
        let sites = self.sites();
        sites.iter().all(|(_, view, _)| {
            let can_be_rebuilt = |handle: &Arc<ReplicaHandle>| {
                let voters = members(&view.catalog, handle.partition());
                let views = sites.iter().filter(|(node, ..)| voters.contains(node));
                let mut replicas =
                    views.filter_map(|(_, view, _)| view.replicas.get(&handle.partition()));
                voters.len() >= REPLICAS && replicas.any(|it| !it.is_damaged())
            };
            let waits = |handle: &ReplicaHandle| handle.is_damaged() || handle.wants_move();
            !view.replicas.values().any(|handle| waits(handle) && can_be_rebuilt(handle))
        })
    }
}
