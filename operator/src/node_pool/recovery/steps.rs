//! The steps of a recovery, and the commands of each. Pure.
//!
//! ```text
//! the catalog has no majority ─► Compare ─► Catalog ─────────── one node is left ──────────► Done
//!                                              └──────► Declare ─► Partitions ───────────────┘
//! only partitions have none ───────────────────────────────┘
//! ```

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use stator_admin::api::{Id, Node, NodeState};
use stator_model::NodeId;

use crate::kinds::{Reason, Verdict};
use crate::node_pool::lost::ACCEPTED;
use crate::node_pool::observed::Observed;
use crate::node_pool::plan::{Plan, set_state};

/// How the names of the pods end that run the command. Those of nodes end with a number.
const SUFFIX: &str = "-recovery";
/// What the command prints before `TERM/INDEX`, in all releases.
const ENDS_AT: &str = ": its catalog ends at ";

/// A recovery that a user has accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Recovery {
    pub(super) lost: Vec<Id<NodeId>>,
    /// The names of the other nodes, in order of their ids.
    pub(super) survivors: Vec<String>,
    pub(super) step: Step,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Step {
    /// All nodes are stopped, and each disk shows where its catalog ends.
    Compare,
    /// The catalog goes on at the node that has most of it. These are the term and the index of each survivor.
    Catalog(Vec<(u64, u64)>),
    /// The nodes run, until each knows which are lost.
    Declare,
    /// They are stopped again, and each goes on with the partitions whose last replica it has.
    Partitions,
    Done,
}

/// One run of `stator-node recover`.
pub(super) struct Run {
    pub(super) pod: String,
    pub(super) node: String,
    pub(super) options: Vec<String>,
}

/// Whether a pod is that of a [`Run`].
pub(super) fn is_run(pod: &str) -> bool {
    pod.ends_with(SUFFIX)
}

impl Recovery {
    /// The value of the annotation that accepts this loss.
    pub(super) fn consent(&self) -> String {
        self.lost.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }

    /// The runs of its step, in the cluster with this id.
    pub(super) fn runs(&self, cluster: &str) -> Vec<Run> {
        let run = |node: &String, step, options| Run {
            pod: format!("{node}-{step}{SUFFIX}"),
            node: node.clone(),
            options,
        };
        let lost = || self.lost.iter().map(|id| format!("--lost={id}"));
        let accept = || format!("--accept-loss={cluster}");
        let survivors = self.survivors.iter();
        match &self.step {
            Step::Compare => survivors.map(|it| run(it, "compare", Vec::new())).collect(),
            Step::Catalog(ends) => {
                let ends = survivors.zip(ends);
                // Of equals the first, which has the lowest id. The command refuses any other.
                let best = ends.clone().min_by_key(|(_, end)| Reverse(**end));
                let seen =
                    ends.map(|(node, (term, index))| format!("--seen={node}={term}/{index}"));
                let options = lost().chain(seen).chain([accept()]).collect();
                best.map(|(node, _)| run(node, "catalog", options)).into_iter().collect()
            }
            Step::Partitions => survivors.map(|it| run(it, "partitions", vec![accept()])).collect(),
            Step::Declare | Step::Done => Vec::new(),
        }
    }

    /// Goes to the next step, after all runs have succeeded with these outputs.
    pub(super) fn advance(&mut self, outputs: &[String]) -> Result<(), Verdict> {
        self.step = match self.step {
            Step::Compare => {
                let ends: Option<_> = outputs.iter().map(|it| end(it)).collect();
                let text = format!(
                    "the logs of the pods *{SUFFIX} do not say where their catalogs end: delete these pods to retry"
                );
                Step::Catalog(ends.ok_or_else(|| Verdict::stalled(Reason::DisksLost, text))?)
            }
            Step::Catalog(_) if self.survivors.len() > 1 => Step::Declare,
            Step::Catalog(_) | Step::Partitions => Step::Done,
            Step::Declare | Step::Done => return Ok(()),
        };
        Ok(())
    }

    /// Those of these nodes that have yet to be declared lost.
    pub(super) fn undeclared<'a>(&self, nodes: &'a [Node]) -> Vec<&'a Node> {
        nodes
            .iter()
            .filter(|it| self.lost.contains(&it.id) && it.state != NodeState::Lost)
            .collect()
    }

    /// Has the plan do nothing but that.
    pub(super) fn declare(&self, plan: &mut Plan, observed: &Observed) {
        let nodes = observed.cluster.iter().flat_map(|it| self.undeclared(&it.nodes));
        plan.actions = nodes.map(|node| set_state(node, NodeState::Lost)).collect();
        let text =
            format!("the nodes that are left learn which are lost; {}", plan.verdict.message);
        plan.verdict = Verdict::reconciling(Reason::Recovering, text);
    }
}

fn end(output: &str) -> Option<(u64, u64)> {
    let (term, index) = output.split_once(ENDS_AT)?.1.lines().next()?.split_once('/')?;
    term.parse().ok().zip(index.parse().ok())
}

/// The plan for so many sets while the command has their disks.
pub(super) fn stopped(sets: usize, observed: &Observed) -> Plan {
    let mut runs = observed.pods.iter().filter(|pod| is_run(&pod.name));
    let verdict = match runs.find_map(|pod| Some((&pod.name, pod.trouble.as_ref()?))) {
        None => Verdict::reconciling(
            Reason::Recovering,
            "all nodes stop, and `stator-node recover` runs on the disks that are left",
        ),
        Some((pod, why)) => {
            let text = format!(
                "the pod {pod} fails, and is retried; to give up, remove the annotation {ACCEPTED}: {why}"
            );
            Verdict::stalled(Reason::DisksLost, text)
        }
    };
    Plan::stopped(sets, verdict, observed)
}
