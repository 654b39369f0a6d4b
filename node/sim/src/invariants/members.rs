//! **No replica goes that a group counts on.** A node that destroys its replica, though the partition lives on, destroys
//! one that does not vote any more: the group has let it go before the catalog did. Else moves one after the
//! other could take a majority away.
//!
//! Reference: stator-catalog, "Invariants"; stator-replica (`members.rs`).

use std::collections::BTreeMap;

use stator_catalog::Catalog;
use stator_log::Record;
use stator_model::{LogIndex, NodeId, PartitionId, ReplicaId};
use stator_replica::ApplyTask;
use stator_store::state::ConfState;

use crate::violation::{Verdict, ensure};

const NAME: &str = "members";

/// What one node did to members of groups.
#[derive(Default)]
pub struct Report {
    changes: Vec<(PartitionId, LogIndex, ConfState)>,
    destroyed: Vec<(PartitionId, ReplicaId)>,
}

impl Report {
    /// Whether it destroyed a replica of a partition that lives on.
    pub fn has_destroyed(&self) -> bool {
        !self.destroyed.is_empty()
    }

    /// A node is about to apply these.
    pub fn committed(&mut self, tasks: &[ApplyTask]) {
        for task in tasks {
            let ApplyTask::Entries { handle, entries } = task else { continue };
            let changes = entries.iter().filter_map(|entry| {
                entry.members().map(|members| (handle.partition(), entry.index(), members.clone()))
            });
            self.changes.extend(changes);
        }
    }

    /// A node, whose catalog is this, has these for the log.
    pub fn handed_to_log(&mut self, records: &[Record], catalog: &Catalog) {
        let lives_on = |partition: PartitionId| {
            let table = catalog.partition(partition).and_then(|it| catalog.table(&it.table));
            table.is_some_and(|table| table.is_maintained())
        };
        self.destroyed.extend(records.iter().filter_map(|record| match record {
            Record::Destroyed { group, replica } if lives_on(*group) => Some((*group, *replica)),
            Record::Destroyed { .. }
            | Record::Entry { .. }
            | Record::HardState { .. }
            | Record::Installed { .. } => None,
        }));
    }
}

/// The members of groups, as far as any node has applied them.
#[derive(Default)]
pub struct Watch {
    members: BTreeMap<PartitionId, (LogIndex, ConfState)>,
}

impl Watch {
    /// Takes in what a node reported.
    ///
    /// # Errors
    /// If it has destroyed a replica that votes.
    pub fn received(&mut self, node: NodeId, report: Report) -> Verdict {
        for (partition, index, members) in report.changes {
            let known = self.members.entry(partition).or_default();
            if known.0 < index {
                *known = (index, members);
            }
        }
        for (partition, replica) in report.destroyed {
            let Some((index, members)) = self.members.get(&partition) else { continue };
            let votes = [&members.voters, &members.voters_outgoing].map(|it| it.contains(&replica));
            ensure(votes == [false; 2], NAME, || {
                format!("{node} destroys {replica} of {partition}, which votes since {index}")
            })?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voter_that_goes_is_found() {
        let (node, partition) = (NodeId::new(1), PartitionId::new(7));
        let members = |voters: &[u64]| {
            let voters = voters.iter().copied().map(ReplicaId::new).collect();
            ConfState { voters, ..ConfState::default() }
        };
        let report = |index, voters, destroyed| Report {
            changes: vec![(partition, LogIndex::new(index), members(voters))],
            destroyed: vec![(partition, ReplicaId::new(destroyed))],
        };
        let mut watch = Watch::default();
        assert_eq!(watch.received(node, report(5, &[2, 3, 4], 1)), Ok(()));
        assert_eq!(watch.received(node, report(4, &[1, 2, 3], 1)), Ok(()), "that was before");
        assert!(watch.received(node, report(5, &[], 2)).is_err());
    }
}
