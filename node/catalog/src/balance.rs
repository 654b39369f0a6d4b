//! Balancing by bytes and load: what the leader of the catalog measures, plans and begins (ADR 35).
//!
//! ```text
//! reports of nodes ──measure──► weights of partitions ──plan──► moves ──begin──► commands for the catalog
//! ```
//!
//! Only its memory of earlier moves is lost with a leader. All else follows from the catalog and the next reports.

mod plan;
mod weights;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use stator_model::{Epoch, NodeId, PartitionId};

pub use self::plan::Burden;
use self::plan::Planner;
use self::weights::Weights;
pub use self::weights::{Disk, Report, Usage};
use crate::{Catalog, Command, ReplicaCommand};

/// For so long nothing returns to a node that the balancer took it from.
const NO_RETURN: Duration = Duration::from_mins(30);
/// Partitions that one command leaves to the balancer, at most.
const WEIGHED_AT_ONCE: usize = 1_000;

/// Below these, differences are not worth a move.
#[derive(Clone, Copy, Debug)]
pub struct Floors {
    /// A partition with so many bytes is weighed, and none weighs less.
    pub bytes: f64,
    /// Replicas move for so much load, and leaders for a tenth. Once a node has it, partitions with a hundredth are weighed.
    pub load: f64,
}

impl Floors {
    /// Those of a server. That load takes about a twentieth of a core.
    pub const SERVER: Self = Self { bytes: 4.0 * 1024.0 * 1024.0, load: 500.0 };
}

/// What moves, and for what.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The first place of a partition, for load.
    Leader,
    /// A replica, for the share of a disk.
    Disk,
    /// A replica, for load.
    Load,
}

/// One step of a plan.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Move {
    /// What moves.
    pub kind: Kind,
    /// Of which partition.
    pub partition: PartitionId,
    /// The node that gives it up.
    pub from: NodeId,
    /// The node that gets it.
    pub to: NodeId,
    /// What is copied for it.
    pub bytes: f64,
    /// What the two nodes have before, in load or in shares of their disks.
    pub before: (f64, f64),
    epoch: Epoch,
    /// The node that leads, and so sends a replica.
    sender: NodeId,
}

/// How nodes are burdened, and what is to change.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// The nodes that take part, once all changes are done that are under way.
    pub nodes: Vec<Burden>,
    /// The next moves, in their order.
    pub moves: Vec<Move>,
    /// Whether they wait for repairs.
    pub waits_for_repairs: bool,
}

/// A replica or the first place of a partition, on a node: the partition, the node, and whether it is the first place.
type Place = (PartitionId, NodeId, bool);

/// See the module.
#[derive(Debug)]
pub struct Balancer {
    floors: Floors,
    weights: Weights,
    /// When the balancer took something from a node.
    left: BTreeMap<Place, Duration>,
    /// The last plan had moves. Then nodes are made more even than it takes to begin, so that noise does not begin it again.
    is_under_way: bool,
}

impl Balancer {
    /// One that has measured nothing yet. Loads are averaged over about `span`.
    pub fn new(floors: Floors, span: Duration) -> Self {
        Self { floors, weights: Weights::new(span), left: BTreeMap::new(), is_under_way: false }
    }

    /// Takes in the reports of the nodes that have answered, and plans. `now` is on a clock that never goes back.
    pub fn plan(
        &mut self,
        catalog: &Catalog,
        reports: &BTreeMap<NodeId, Report>,
        now: Duration,
    ) -> Plan {
        self.weights.measure(catalog, reports, now);
        self.left.retain(|_, at| now < *at + NO_RETURN);
        let (nodes, moves) = Planner::new(self, catalog, reports).run();
        self.is_under_way = !moves.is_empty()
            || self.is_under_way && catalog.partitions().any(|it| it.change.is_some());
        let full = reports.iter().filter(|(_, it)| it.disk.is_some_and(|disk| disk.left == 0));
        let full: Vec<_> = full.map(|(node, _)| *node).collect();
        Plan { nodes, waits_for_repairs: !moves.is_empty() && catalog.is_repairing(&full), moves }
    }

    /// What of a plan for this catalog is to be done now. A node sends or receives one replica at a time.
    pub fn begin(&mut self, catalog: &Catalog, plan: &Plan, now: Duration) -> Vec<Command> {
        let mut heavy = self.weights.newly_heavy(catalog, self.floors);
        if !heavy.is_empty() {
            heavy.truncate(WEIGHED_AT_ONCE);
            // The plan was made without them.
            return vec![Command::Weigh(heavy)];
        }
        if plan.waits_for_repairs || catalog.is_balance_paused() {
            return Vec::new();
        }
        let mut busy = busy_nodes(catalog);
        // A move counts on those before it that concern its nodes or its partition.
        let (mut waiting, mut touched, mut commands) =
            (BTreeSet::new(), BTreeSet::new(), Vec::new());
        for step @ &Move { kind, partition, from, to, epoch, sender, .. } in &plan.moves {
            let is_leader = kind == Kind::Leader;
            let has_time = is_leader || !busy.contains(&sender) && !busy.contains(&to);
            if !touched.insert(partition)
                || !has_time
                || waiting.contains(&from)
                || waiting.contains(&to)
            {
                waiting.extend([from, to]);
                continue;
            }
            self.begun(step, now);
            commands.push(Command::Replicas(match is_leader {
                true => ReplicaCommand::Prefer { partition, epoch, node: to },
                false => {
                    busy.extend([sender, to]);
                    ReplicaCommand::Change { partition, epoch, add: Some(to), remove: Some(from) }
                }
            }));
        }
        commands
    }

    /// Remembers a move, so that none soon undoes it.
    pub(crate) fn begun(&mut self, step: &Move, now: Duration) {
        self.left.insert((step.partition, step.from, step.kind == Kind::Leader), now);
    }
}

/// The nodes that send or receive a replica.
fn busy_nodes(catalog: &Catalog) -> BTreeSet<NodeId> {
    let ends =
        catalog.partitions().filter_map(|it| Some([it.replicas.first()?.0, it.change?.add?.0]));
    ends.flatten().collect()
}
