//! Reports of the leaders of partitions to the leader of the catalog. Each is repeated until the catalog shows it.

use std::sync::Arc;

use bytes::Bytes;
use stator_catalog::{Command, PartitionDescription, ReplicaCommand, SplitCommand};
use stator_model::{DescriptionVersion, Epoch, NodeId, PartitionId, ReplicaId, TableId, planted};

use super::Core;
use crate::group::{Fault, Refused};
use crate::message::{Aligned, Configured, Filled, PeerBatches, Rebuild, SplitDone};

/// What a partition's leader has found out, and the catalog does not know.
#[derive(Clone, Copy, Debug)]
pub(super) enum Report {
    /// The partition has a leader.
    Ready,
    /// It runs under this version of its table's description.
    Configured(DescriptionVersion),
    /// Its group has the members that this epoch asks for.
    Aligned(Epoch),
    /// What was split off this partition in this epoch has a leader. Of that leader.
    Split(Epoch),
    /// An index has all items that the partition had when it came.
    Filled(TableId),
    /// Writes were lost that this index had, or that its table had.
    Rebuild(TableId),
}

impl Report {
    /// Reports of a peer about the filling of indexes. What names no index is passed over.
    pub(super) fn of_filled(filled: &Filled) -> Option<(PartitionId, Self)> {
        Some((PartitionId::new(filled.partition), Self::Filled(index(&filled.index)?)))
    }

    /// Likewise about what is to be rebuilt.
    pub(super) fn of_rebuild(rebuild: &Rebuild) -> Option<(PartitionId, Self)> {
        Some((PartitionId::new(rebuild.partition), Self::Rebuild(index(&rebuild.index)?)))
    }

    /// What follows from it where the catalog is led.
    pub(super) fn command(self, partition: PartitionId) -> Command {
        match self {
            Self::Ready => Command::PartitionReady { partition },
            Self::Configured(version) => Command::PartitionConfigured { partition, version },
            Self::Aligned(epoch) => Command::Replicas(ReplicaCommand::Changed { partition, epoch }),
            Self::Split(epoch) => Command::Split(SplitCommand::Done { partition, epoch }),
            Self::Filled(index) => Command::IndexFilled { partition, index },
            Self::Rebuild(index) => Command::RebuildIndex { index },
        }
    }

    fn send(self, partition: PartitionId, leader: NodeId, batches: &mut PeerBatches) {
        let id = partition.get();
        let bytes = |index: TableId| Bytes::copy_from_slice(index.as_bytes());
        match self {
            Self::Ready => batches.ready(leader, partition),
            Self::Configured(version) => {
                batches.configured(leader, Configured { partition: id, version: version.get() });
            }
            Self::Aligned(epoch) => {
                batches.aligned(leader, Aligned { partition: id, epoch: epoch.get() });
            }
            Self::Split(epoch) => {
                batches.split(leader, SplitDone { partition: id, epoch: epoch.get() });
            }
            Self::Filled(index) => {
                batches.filled(leader, Filled { partition: id, index: bytes(index) });
            }
            Self::Rebuild(index) => {
                batches.rebuild(leader, Rebuild { partition: id, index: bytes(index) });
            }
        }
    }

    /// Whether the catalog does not show it yet. It does if the report is late.
    fn is_unknown_to(self, record: &PartitionDescription) -> bool {
        match self {
            Self::Ready => !record.ready,
            Self::Configured(version) => record.version < version,
            Self::Aligned(epoch) => {
                let is_current = epoch == record.epoch || planted!(StaleEpochAccepted);
                is_current && record.change.is_some()
            }
            Self::Split(epoch) => epoch == record.epoch && record.split.is_some(),
            Self::Filled(_) | Self::Rebuild(_) => true,
        }
    }
}

fn index(bytes: &[u8]) -> Option<TableId> {
    <[u8; 16]>::try_from(bytes).ok().map(TableId::from_bytes)
}

impl Core {
    /// Reports something about a partition that is led here. Returns whether the report goes to another node: it may be lost.
    pub(super) fn report(&mut self, partition: PartitionId, report: Report) -> bool {
        if self.replicas.catalog().is_some_and(|machine| machine.deciding().is_some()) {
            self.replicas.command(report.command(partition));
            return false;
        }
        let Some(leader) = self.replicas.catalog_leader() else { return false };
        report.send(partition, leader, &mut self.to_peers);
        true
    }

    /// A peer reports something about a partition that it leads. If this replica does not lead the catalog, the peer finds the
    /// leader and reports it again.
    pub(super) fn peer_reports(&mut self, from: NodeId, partition: PartitionId, report: Report) {
        let Some(record) = self.decided(partition).filter(|it| report.is_unknown_to(it)) else {
            return;
        };
        if record.members().iter().any(|(node, _)| *node == from) {
            self.replicas.command(report.command(partition));
        } else if let Report::Aligned(_) = report {
            let fault = Fault::NotAMember { replica: ReplicaId::default() };
            self.output.refuse(Refused { from, partition, fault });
        }
    }

    /// A partition, as this replica has decided it, if it leads the catalog.
    fn decided(&self, partition: PartitionId) -> Option<&Arc<PartitionDescription>> {
        self.replicas.catalog()?.deciding()?.partition(partition)
    }
}
