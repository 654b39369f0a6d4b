//! Feeds the [monitor](crate::health) from the groups, and sends its reports.

use std::collections::BTreeSet;
use std::time::Duration;

use stator_model::{NodeId, PartitionId};

use super::Core;
use crate::event::Now;
use crate::group::Group;
use crate::handle::ReadPoint;
use crate::health::Local;
use crate::message::{Envelope, PeerMessage};

/// A copy of the catalog is fresh if it lacks nothing older.
const CATALOG_AGE: Duration = Duration::from_secs(5);

impl Core {
    /// Looks at the health of this node, and reports it to those that were greeted.
    ///
    /// IMPORTANT: also while the log takes nothing, and so no greeting leaves. Else a node could not say that its disk hangs.
    pub(super) fn report_health(&mut self, greeted: BTreeSet<NodeId>, now: Now) {
        self.health.look(&self.local_health(now.running), now);
        let steady = self.clocks.to_send(now.running);
        for to in greeted {
            let health = Some(Box::new(self.health.message(to, now.running)));
            match self.output.send.iter_mut().rfind(|envelope| envelope.to == to) {
                Some(Envelope { message, .. }) => {
                    (message.health, message.steady) = (health, steady)
                }
                // An older node would take it for a sign that the replicas here work.
                None if self.health.has_ever_reported(to) => {
                    let message = PeerMessage { health, ..PeerMessage::default() };
                    self.output.send.push(Envelope { to, message });
                }
                None => {}
            }
        }
    }

    fn local_health(&self, now: Duration) -> Local {
        let catalog = self.replicas.catalog_group();
        let is_fresh = |group: &Group| {
            group.handle().eventual_read_point(|| now, CATALOG_AGE) == ReadPoint::Now
        };
        let partitions = self.replicas.groups().filter(|(id, _)| *id != PartitionId::CATALOG);
        let lagging = partitions.map(|(_, group)| group.lagging_voters());
        Local {
            nodes: self.neighbours.nodes().collect(),
            rounds: self.neighbours.rounds(),
            leads: self.replicas.groups().any(|(_, group)| group.is_leading()),
            is_majority_alone: catalog.is_none_or(Group::is_sole_voter),
            is_catalog_fresh: catalog.is_some_and(is_fresh),
            catalog_index: catalog.map(Group::taken_in).unwrap_or_default(),
            lagging: lagging.filter(|nodes| !nodes.is_empty()).collect(),
        }
    }
}
