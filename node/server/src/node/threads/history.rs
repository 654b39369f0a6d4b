//! Counts changes of leaders and snapshots, and logs them at a bounded rate.

use std::sync::Arc;

use stator_model::NodeId;
use stator_replica::{LeaderCause, LeaderChange, SnapshotOrder};
use tokio::runtime::Handle;

use super::Picture;
use crate::lines::Lines;
use crate::metrics::ReplicaMetrics;

/// See the module.
pub(super) struct History {
    metrics: ReplicaMetrics,
    picture: Arc<Picture>,
    runtime: Handle,
    /// Each kind has its own bound, so that a thousand handovers hide no election.
    orderly_changes: Arc<Lines>,
    failovers: Arc<Lines>,
    snapshots: Arc<Lines>,
}

/// What was sent of a snapshot.
#[derive(Clone, Copy, Default)]
pub(super) struct SnapshotOutcome {
    pub(super) is_whole: bool,
    pub(super) pieces: u64,
    pub(super) bytes: usize,
    pub(super) millis: u64,
}

impl History {
    pub(super) fn new(metrics: ReplicaMetrics, picture: Arc<Picture>, runtime: Handle) -> Self {
        let [orderly_changes, failovers, snapshots] = Default::default();
        Self { metrics, picture, runtime, orderly_changes, failovers, snapshots }
    }

    pub(super) fn leader_changed(
        &self,
        LeaderChange { partition, term, before, cause }: LeaderChange,
    ) {
        self.metrics.leader_changed(cause);
        let lines = match cause {
            LeaderCause::Start | LeaderCause::Handover => &self.orderly_changes,
            LeaderCause::Timeout | LeaderCause::QuorumLost => &self.failovers,
        };
        if self.may_log(lines, |count| tracing::info!(count, "more leaders have changed")) {
            let change = match cause {
                LeaderCause::QuorumLost => "no longer leads",
                LeaderCause::Start | LeaderCause::Handover | LeaderCause::Timeout => "leads",
            };
            let (term, before) = (term.get(), before.map(|node| self.name(node)));
            tracing::info!(%partition, term, before, cause = cause.name(), "this node {change}");
        }
    }

    pub(super) fn snapshot_sent(&self, order: &SnapshotOrder, outcome: SnapshotOutcome) {
        let SnapshotOutcome { is_whole: whole, pieces, bytes, millis } = outcome;
        self.metrics.snapshot_sent(order.cause(), whole);
        if self.may_log(&self.snapshots, |count| tracing::info!(count, "more snapshots were sent"))
        {
            let (partition, term, cause) = (order.partition(), order.term(), order.cause().name());
            let to = self.name(order.node());
            tracing::info!(%partition, term, to, cause, whole, pieces, bytes, millis, "snapshot sent");
        }
    }

    fn may_log(&self, lines: &Arc<Lines>, sum_up: fn(u64)) -> bool {
        let _inside = self.runtime.enter();
        lines.may_write(sum_up)
    }

    fn name(&self, node: NodeId) -> String {
        let picture = self.picture.load();
        picture.catalog.node(node).map_or_else(|| node.to_string(), |it| it.name.clone())
    }
}
