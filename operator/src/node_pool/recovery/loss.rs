//! Whether so many disks are gone that the catalog or a partition can never have a majority again. Pure.

use stator_admin::api::{CatalogRole, Id, Node, NodeState, Partition};
use stator_model::NodeId;

use super::steps::{Recovery, Step};
use crate::kinds::{Reason, Verdict};
use crate::node_pool::lost::ACCEPTED;
use crate::node_pool::observed::Observed;

/// See the module. Nodes are in order of their ids.
pub(super) struct Loss<'a> {
    /// The nodes that are declared lost, or whose pods run with empty disks.
    gone: Vec<&'a Node>,
    left: Vec<&'a Node>,
    /// Whether the majority of the catalog is among them.
    pub(super) has_catalog: bool,
}

impl<'a> Loss<'a> {
    /// `None` if too few are gone for any majority. The catalog lists the nodes of the `last` recovery until all is rebuilt.
    pub(super) fn suspect(observed: &'a Observed, last: &[Id<NodeId>]) -> Option<Self> {
        let cluster = observed.cluster.as_ref()?;
        let mut nodes: Vec<_> = cluster.nodes.iter().filter(|it| !last.contains(&it.id)).collect();
        nodes.sort_by_key(|node| node.id);
        let is_blank =
            |node: &Node| observed.pods.iter().any(|pod| pod.name == node.name && pod.is_blank);
        let (gone, left): (Vec<_>, Vec<_>) = nodes
            .into_iter()
            .partition(|it| it.state == NodeState::Lost || (!it.reached && is_blank(it)));
        let votes =
            |nodes: &[&Node]| nodes.iter().filter(|it| it.role == CatalogRole::Voter).count();
        // By votes, because a learner remembers its last leader for ever. A catalog that has all of them as lost went on without them.
        let is_declared = gone.iter().all(|it| it.state == NodeState::Lost);
        let has_catalog = !is_declared && votes(&gone) >= votes(&left).max(1);
        (has_catalog || gone.len() > 1).then_some(Self { gone, left, has_catalog })
    }

    /// Whether the majority of one of these partitions is gone.
    pub(super) fn has_any(&self, partitions: &[Partition]) -> bool {
        let gone =
            |it: &Partition| self.gone.iter().filter(|node| it.replicas.contains(&node.id)).count();
        partitions.iter().any(|it| gone(it) * 2 >= it.replicas.len())
    }

    /// The names of the nodes that are gone.
    pub(super) fn names(&self) -> String {
        let mut names: Vec<_> = self.gone.iter().map(|it| it.name.as_str()).collect();
        names.sort_unstable();
        names.join(", ")
    }

    /// What a user has to do. `accepted` is the value of the annotation.
    pub(super) fn verdict(&self, accepted: Option<&String>) -> Verdict {
        let next = match self.recovery() {
            Err(silent) => format!("start {silent} to go on with what is left"),
            Ok(recovery) => {
                let change = if accepted.is_some() { "changing" } else { "setting" };
                format!(
                    "give up the writes that only they had by {change} the annotation {ACCEPTED}={}",
                    recovery.consent()
                )
            }
        };
        let text = format!(
            "the disks of {} are gone, and the others cannot go on without them. Bring a disk back, or {next}",
            self.names()
        );
        Verdict::stalled(Reason::DisksLost, text)
    }

    /// The recovery, if this value of the annotation allows it.
    pub(super) fn accepted_by(&self, accepted: Option<&String>) -> Option<Recovery> {
        self.recovery().ok().filter(|it| accepted == Some(&it.consent()))
    }

    /// Fails with a node that does not answer: it may have the latest writes, or be gone, too.
    fn recovery(&self) -> Result<Recovery, &str> {
        if let Some(silent) = self.left.iter().find(|it| !it.reached) {
            return Err(&silent.name);
        }
        Ok(Recovery {
            lost: self.gone.iter().map(|it| it.id).collect(),
            survivors: self.left.iter().map(|it| it.name.clone()).collect(),
            step: if self.has_catalog { Step::Compare } else { Step::Declare },
        })
    }
}
